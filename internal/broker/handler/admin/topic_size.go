// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// GET_TOPIC_SIZE (901101): Goddard only.

package admin

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/deferred/timer/timedsize"
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/compact"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// TopicSize returns the handler of protocol.GetTopicSize.
func (h *StatsHandler) TopicSize(tiers compact.Tiers, timed *timedsize.Estimator) router.HandlerFunc {
	return func(x *remoting.Exchange) (*remoting.Command, error) {
		var req protocol.TopicHeader
		if err := header.Decode(x.Request.Fields, &req); err != nil {
			return nil, err
		}
		t, err := h.find(req.Topic)
		if err != nil {
			return nil, err
		}
		size := tiers.SizeOf(req.Topic, slices.Collect(handler.QueueIDs(x.Context(), t.Queues())))
		size.TimedBytes = timed.Bytes(req.Topic)
		size.LocalBytes += size.TimedBytes
		return handler.JSON(size), nil
	}
}
