// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clients

import (
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/consume/queueread"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/multiread"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ReadQueuesRoute returns the route of READ_QUEUES. Only servers may send it, because it passes neither the rights to
// single topics nor quotas. A new master delays it until all messages of the previous master are readable.
func ReadQueuesRoute(reader *queueread.Reader, pool *router.Pool) router.Route {
	serve := func(x *remoting.Exchange) (*remoting.Command, error) {
		var req multiread.Header
		if err := header.Decode(x.Request.Fields, &req); err != nil {
			return nil, err
		}
		queues, err := multiread.DecodeQueues(x.Request.Body)
		if err != nil {
			return nil, protocol.Errorf(protocol.InvalidParameter, "%v", err)
		}
		if req.WaitMillis <= 0 {
			return nil, readQueues(reader, x, &req, queues)
		}
		if router.IsForwarded(&x.Request) {
			req.WaitMillis = min(req.WaitMillis, forwardedPollTime)
		}
		to := x.ReplyTo().Held()
		return nil, reader.Wait(x.Conn, queues, time.Duration(req.WaitMillis)*time.Millisecond, func() { to.Send(&remoting.Command{}) })
	}
	return router.Route{
		Code:   protocol.ReadQueues,
		Name:   "read queues",
		Access: router.Internal.On(router.Topic).AtSettledMaster(),
		Handle: serve,
		Pool:   pool,
	}
}

// readQueues answers a request that does not wait, unless it returns an error.
func readQueues(reader *queueread.Reader, x *remoting.Exchange, req *multiread.Header, queues []multiread.Queue) error {
	var buffer []byte
	if room := reader.Room(queues, int(req.MaxBytes)); x.Memory.Grow(room) {
		x.Memory.Shrink(room) // The bytes stay reserved, and the records are counted against them.
		var release func()
		buffer, release = remoting.Borrow(room)
		defer release()
	}
	body, err := reader.Read(buffer, req, queues, &x.Memory)
	if err == nil {
		x.ReplyTo().Send(&remoting.Command{Body: body})
	}
	return err
}
