// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package scrub

// START_SCRUB (900030) and GET_SCRUB (900031), Goddard only. Masters and slaves answer for their own log.

import (
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Routes returns the routes of the requests about scrubbing.
func (s *Scrubber) Routes(pool *router.Pool) []router.Route {
	return []router.Route{
		{
			Code:   protocol.StartScrub,
			Name:   "start scrub",
			Access: router.Update.On(router.Cluster),
			Handle: s.serveStart,
			Pool:   pool,
		},
		{
			Code:   protocol.GetScrub,
			Name:   "scrub status",
			Access: router.Get.On(router.Cluster),
			Handle: s.serveStatus,
			Pool:   pool,
		},
	}
}

func (s *Scrubber) serveStart(*remoting.Exchange) (*remoting.Command, error) {
	return &remoting.Command{Body: javajson.Marshal(new(s.Start()), javajson.Standard)}, nil
}

func (s *Scrubber) serveStatus(*remoting.Exchange) (*remoting.Command, error) {
	return &remoting.Command{Body: javajson.Marshal(new(s.Status()), javajson.Standard)}, nil
}
