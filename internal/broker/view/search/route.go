// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package search

import (
	"runtime"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/match"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// maxWaitingSteps limits the steps that wait for a worker. A search sends one step at a time to each broker.
const maxWaitingSteps = 64

// Route returns the route of SEARCH_MESSAGES. The route has its own pool, which leaves half of the processors to
// producers and consumers, however many searches run.
func Route(topics *topic.Table, s *store.Store) router.Route {
	return router.Route{
		Code:   protocol.SearchMessages,
		Name:   "search",
		Access: router.Sub.On(router.Topic),
		Handle: handler{topics, s}.serve,
		Pool: router.NewPool(router.PoolConfig{
			Name:      "search",
			Workers:   max(runtime.GOMAXPROCS(0)/2, 1),
			Capacity:  maxWaitingSteps,
			ForClient: true,
		}),
	}
}

type handler struct {
	topics *topic.Table
	store  *store.Store
}

func (h handler) serve(x *remoting.Exchange) (*remoting.Command, error) {
	s := step{store: h.store, memory: &x.Memory}
	if err := header.Decode(x.Request.Fields, &s.req); err != nil {
		return nil, err
	}
	t := h.topics.Get(s.req.Topic)
	switch {
	case protocol.IsLMQ(s.req.Topic):
		return nil, protocol.Errorf(protocol.InvalidParameter,
			"a light message queue cannot be searched: search the topic to which its messages were sent")
	case t == nil:
		return nil, protocol.Errorf(protocol.TopicNotExist, "topic[%s] not exist", s.req.Topic)
	case s.req.QueueID < 0 || s.req.Offset < 0 || s.req.End < s.req.Offset:
		return nil, protocol.Errorf(protocol.InvalidParameter, "want 0 <= queueId and 0 <= queueOffset <= endOffset")
	}
	conditions, err := match.Decode(x.Request.Body)
	if err == nil {
		s.matcher, err = match.Compile(conditions)
	}
	if err != nil {
		return nil, protocol.Errorf(protocol.InvalidParameter, "%v", err)
	}
	if s.ahead, err = parseAhead(s.req.Ahead); err != nil {
		return nil, err
	}
	s.compacted = t.CleanupPolicy == topic.Compaction
	s.run(x.Context())
	if len(s.searchedAhead) > 0 {
		s.resp.Ahead = string(javajson.Marshal(s.searchedAhead, javajson.Standard))
	}
	s.resp.Seen = int64(s.seen)
	return &remoting.Command{Code: protocol.Success, Header: header.Of(&s.resp), Body: s.found}, nil
}
