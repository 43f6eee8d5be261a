// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

// GET_TOPIC_SIZE (901101): Goddard only.

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/deferred/timer/timedsize"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/compact"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func (h *statsHandler) topicSize(tiers compact.Tiers, timed *timedsize.Estimator) router.HandlerFunc {
	return func(x *remoting.Exchange) (*remoting.Command, error) {
		var req protocol.TopicHeader
		if err := header.Decode(x.Request.Fields, &req); err != nil {
			return nil, err
		}
		t, err := h.find(req.Topic)
		if err != nil {
			return nil, err
		}
		size := tiers.SizeOf(req.Topic, slices.Collect(listed(x.Context(), t.Queues())))
		size.TimedBytes = timed.Bytes(req.Topic)
		size.LocalBytes += size.TimedBytes
		return jsonAnswer(size), nil
	}
}
