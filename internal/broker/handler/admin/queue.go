// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Queues on disk: QUERY_CONSUME_QUEUE (321), CLEAN_EXPIRED_CONSUMEQUEUE (306), CLEAN_UNUSED_TOPIC (316),
// DELETE_EXPIRED_COMMITLOG (329).

package admin

import (
	"fmt"
	"strings"

	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// QueueHandler serves the requests listed above on the admin pool.
type QueueHandler struct {
	Topics  *topic.Table
	Members *group.Members
	Filters *group.Filters
	Store   *store.Store
}

// maxEntries is the maximum number of entries in a response.
const maxEntries = 10_000

// Entries returns entries of a consume queue. Eval is true if the members of the group may want the message, according to
// its tags code and, for SQL92 expressions, the bit map.
func (h *QueueHandler) Entries(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.QueryConsumeQueueHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	t := h.Topics.Get(req.Topic)
	if t == nil || req.QueueID < 0 || req.QueueID >= t.Queues() {
		return nil, protocol.Errorf(protocol.SystemError, "%d@%s is not exist!", req.QueueID, req.Topic)
	}
	var body protocol.ConsumeQueueData
	body.MinQueueIndex, body.MaxQueueIndex = h.Store.QueueRange(req.Topic, req.QueueID)
	if req.ConsumerGroup != "" {
		text := fmt.Sprintf("%s@%s is not online!", req.ConsumerGroup, req.Topic)
		if c := h.Members.Consumers(req.ConsumerGroup); c != nil && c.Subscriptions[req.Topic] != nil {
			body.SubscriptionData = c.Subscriptions[req.Topic]
			text = h.Filters.Describe(req.Topic, req.ConsumerGroup)
		}
		body.FilterData = &text
	}
	s := body.SubscriptionData
	body.QueueData = []protocol.ConsumeQueueEntry{}
	registered := h.Filters.Get(req.Topic, req.ConsumerGroup)
	for i, e := range h.Store.Entries(req.Topic, req.QueueID, req.Index, int(min(req.Count, maxEntries))) {
		entry := protocol.ConsumeQueueEntry{
			PhysicOffset: e.PhysicalOffset, PhysicSize: e.Size, TagsCode: e.TagsCode,
			Eval: s != nil && (!protocol.IsTagExpression(s.ExpressionType) || s.MatchesCode(e.TagsCode)),
		}
		if x, ok := h.Store.ExtUnit(req.Topic, req.QueueID, req.Index+int64(i)); ok {
			entry.ExtendDataJSON = extraText(&x)
			if len(x.Bits) > 0 {
				entry.BitMap = bitsText(x.Bits)
			}
			if entry.Eval && registered != nil && !protocol.IsTagExpression(s.ExpressionType) {
				entry.Eval = registered.MatchBits(e.PhysicalOffset, x.StoreTimestamp, x.Bits)
			}
		}
		body.QueueData = append(body.QueueData, entry)
	}
	return handler.JSON(body), nil
}

// extraText returns the consume queue extension of a message as Java prints it.
func extraText(x *store.ExtUnit) string {
	var extra struct {
		FilterBitMap []int8 `json:"filterBitMap,omitempty"`
		MsgStoreTime int64  `json:"msgStoreTime"`
		Size         int    `json:"size"`
		TagsCode     int64  `json:"tagsCode"`
	}
	for _, b := range x.Bits {
		extra.FilterBitMap = append(extra.FilterBitMap, int8(b))
	}
	extra.MsgStoreTime, extra.Size, extra.TagsCode = x.StoreTimestamp, x.Size(), x.TagsCode
	return string(javajson.Marshal(extra, javajson.Bare))
}

// bitsText returns a bit map as Java prints it: highest bit first, with a line break after each eight bytes.
func bitsText(bits []byte) string {
	var text strings.Builder
	for i := len(bits) - 1; i >= 0; i-- {
		fmt.Fprintf(&text, "%08b", bits[i])
		if i%8 == 0 {
			text.WriteByte('\n')
		}
	}
	return text.String()
}

// CleanExpired serves protocol.CleanExpiredConsumeQueue.
func (h *QueueHandler) CleanExpired(*remoting.Exchange) (*remoting.Command, error) {
	if err := h.Store.CleanExpired(); err != nil {
		return nil, fmt.Errorf("clean expired queue files: %w", err)
	}
	return handler.OK, nil
}

// CleanLog removes expired log files at any time of day, during the next runs of the cleaner.
func (h *QueueHandler) CleanLog(*remoting.Exchange) (*remoting.Command, error) {
	h.Store.CleanLog()
	return handler.OK, nil
}

// CleanUnused removes the queues of topics that no longer exist.
func (h *QueueHandler) CleanUnused(*remoting.Exchange) (*remoting.Command, error) {
	keep := func(name string) bool {
		return h.Topics.Get(name) != nil || h.Topics.IsSystem(name) || protocol.IsLMQ(name)
	}
	if err := h.Store.Deleter().CleanUnused(keep); err != nil {
		return nil, fmt.Errorf("clean unused queues: %w", err)
	}
	return handler.OK, nil
}
