// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// GET_TOPIC_SIZE (901101) and GET_TOPIC_CONTENTS (901102): Goddard only.

package admin

import (
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/deferred/timer/timedsize"
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/retain"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// SizeHandler serves the requests listed above on the stats pool, because sizes are estimated from samples on disk.
type SizeHandler struct {
	Stats *StatsHandler
	Tiers retain.Tiers
	Timed *timedsize.Estimator
}

// Size serves protocol.GetTopicSize.
func (h *SizeHandler) Size(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.TopicHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	t, err := h.Stats.find(req.Topic)
	if err != nil {
		return nil, err
	}
	return handler.JSON(h.sizeOf(req.Topic, slices.Collect(handler.QueueIDs(x.Context(), t.Queues())))), nil
}

func (h *SizeHandler) sizeOf(topic string, queueIDs []int32) *protocol.TopicSize {
	size := h.Tiers.SizeOf(topic, queueIDs)
	if t := h.Stats.Topics.Get(topic); t != nil {
		size.TimedBytes = h.Timed.Bytes(topic, t.Since)
	}
	size.LocalBytes += size.TimedBytes
	return &size
}

// A response to protocol.GetTopicContents ends at the first of these limits.
const (
	contentsTime = time.Second // This is well below the timeout of a request.
	contentsRows = 20_000      // Each topic and each listed queue is a row.
)

// Contents serves protocol.GetTopicContents.
func (h *SizeHandler) Contents(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.TopicContentsHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	body := protocol.TopicContents{Topics: map[string]protocol.TopicContent{}}
	ctx := x.Context()
	began := time.Now()
	rows := 0
	for name := range protocol.SplitTopics(x.Request.Body) {
		body.Answered++
		rows++
		if t := h.Stats.Topics.Get(name); t != nil {
			content := h.contentOf(name, slices.Collect(handler.QueueIDs(ctx, t.Queues())), req)
			body.Topics[name] = content
			rows += len(content.Queues)
		}
		if ctx.Err() != nil {
			return nil, handler.ErrClientGone
		}
		if rows >= contentsRows || time.Since(began) >= contentsTime {
			break
		}
	}
	return handler.JSON(body), nil
}

func (h *SizeHandler) contentOf(topic string, queueIDs []int32, req protocol.TopicContentsHeader) protocol.TopicContent {
	var content protocol.TopicContent
	for _, id := range queueIDs {
		first, end := h.Stats.Store.QueueRange(topic, id)
		content.Offsets += max(end-max(first, 0), 0)
		if req.Queues {
			content.Queues = append(content.Queues, h.Stats.offsets(topic, id))
		}
	}
	if req.Sizes {
		content.Size = h.sizeOf(topic, queueIDs)
	}
	return content
}
