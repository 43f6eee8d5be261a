// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file handles the requests for consumer offsets and for the bounds of queues: QUERY_CONSUMER_OFFSET (14),
// UPDATE_CONSUMER_OFFSET (15), SEARCH_OFFSET_BY_TIMESTAMP (29), GET_MAX_OFFSET (30), GET_MIN_OFFSET (31),
// GET_EARLIEST_MSG_STORETIME (32) and GET_ALL_CONSUMER_OFFSET (43). Package admin handles the requests that reset or
// copy offsets.
//
// Not supported: static topics.

package clients

import (
	"context"
	"fmt"
	"strings"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/broker/consume/canary/split"
	"github.com/goddard-mq/goddard/internal/broker/consume/firstgroup"
	"github.com/goddard-mq/goddard/internal/broker/consume/newqueue"
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/retain"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// OffsetHandler serves the requests for consumer offsets and for the bounds of queues.
//
// The methods QueryInline, update and bounds never block. The other handlers may read from disk or take long.
type OffsetHandler struct {
	state.Core
	Config  *config.Live[brokerconfig.Config]
	Tier    retain.Tiers
	Role    *role.Role
	Divider *split.Divider
	Starter *newqueue.Starter
	First   *firstgroup.Rule
}

// query returns the offset at which a consumer group continues in a queue. Usually that is the group's committed
// offset.
//
// If inline is true, query must not block. Where it may need the disk, it returns router.ErrWouldBlock, and the router
// runs the request again on a worker goroutine.
func (h *OffsetHandler) query(x *remoting.Exchange, inline bool) (*remoting.Command, error) {
	var req protocol.QueryOffsetHeader
	if err := req.Decode(x.Request.Fields); err != nil {
		return nil, err
	}
	h.Offsets.Queried(req.Topic, req.ConsumerGroup, req.QueueID, x.Conn.ID())
	if offset, ok := h.Offsets.QueryBytes(req.Topic, req.ConsumerGroup, req.QueueID); ok {
		return offsetAnswer(offset), nil
	}
	if h.Role.LacksTables() {
		// Refuse the request, because this broker has not copied the master's consumer offsets yet. If it answered "not
		// found", the consumer group would start at the end of the queue and miss messages.
		return nil, role.ErrFollower
	}
	if group := string(req.ConsumerGroup); h.Divider.IsLane(group) {
		// The group is a consumer lane, which takes some of another group's messages for a canary release (see package
		// canary). Lanes have their own rules for where to start. StartOffset applies them, and may read from disk.
		if inline {
			return nil, router.ErrWouldBlock
		}
		start, _, err := h.Divider.StartOffset(group, string(req.Topic), req.QueueID)
		if err != nil {
			return nil, err
		}
		return offsetAnswer(start), nil
	}
	name := string(req.Topic)
	if start, ok := h.Offsets.Started(name, string(req.ConsumerGroup), req.QueueID); ok {
		return offsetAnswer(start), nil
	}
	h.First.NoteAsking(name, string(req.ConsumerGroup))
	if inline && h.Starter.MayBlock(name, string(req.ConsumerGroup)) {
		return nil, router.ErrWouldBlock
	}
	if start, ok := h.Starter.StartOffset(name, string(req.ConsumerGroup), req.QueueID); ok {
		return offsetAnswer(start), nil
	}
	if (!req.SetZeroIfNotFound && !req.NoChoice) || h.startsAtTime(name, req.ConsumerGroup) {
		return handler.Refusal(protocol.QueryNotFound, "Not found, do not set to zero, maybe this group boot first"), nil
	}
	first, end := h.Store.QueueRange(name, req.QueueID)
	// Return offset 0 if the queue is an empty light message queue (LMQ) and the client is older than 5.0. RocketMQ 4
	// does the same. The MQTT gateway is such a client, and could otherwise miss a message:
	//  1. The gateway gets "not found".
	//  2. A message arrives.
	//  3. The gateway asks for the end of the queue, and starts there, after the message.
	emptyLight := end <= 0 && protocol.IsLMQ(name) && x.Request.Version < protocol.V5_0_0
	// If the queue is new, start at offset 0, so that the group also gets the messages that were sent just before its
	// first consumer connected.
	//
	// A queue is new if it still has message 0, and little has been written to the log since that message: at most
	// accessMessageInMemoryMaxRatio percent of the machine's memory.
	if req.SetZeroIfNotFound && (emptyLight || (first <= 0 && h.Store.Recent(name, req.QueueID, 0))) {
		return offsetAnswer(0), nil
	}
	if start, ok := h.First.Start(name, string(req.ConsumerGroup), req.QueueID); ok {
		return offsetAnswer(start), nil
	}
	return handler.Refusal(protocol.QueryNotFound, "Not found, V3_0_6_SNAPSHOT maybe this group consumer boot first"), nil
}

// startsAtTime reports whether the members of a group have chosen a time at which they start in a topic. They look that
// time up only if the broker has no offset for them. In a retry topic, they would start at the end instead.
func (h *OffsetHandler) startsAtTime(topic string, group []byte) bool {
	members := h.Members.ConsumersBytes(group)
	return members != nil && members.From == protocol.ConsumeFromTimestamp && !protocol.IsRetryTopic(topic)
}

// QueryInline serves protocol.QueryConsumerOffset without blocking.
func (h *OffsetHandler) QueryInline(x *remoting.Exchange) (*remoting.Command, error) {
	return h.query(x, true)
}

// QueryOnPool serves protocol.QueryConsumerOffset, and may block.
func (h *OffsetHandler) QueryOnPool(x *remoting.Exchange) (*remoting.Command, error) {
	return h.query(x, false)
}

func offsetAnswer(offset int64) *remoting.Command {
	return &remoting.Command{Code: protocol.Success, Header: protocol.OffsetResponse{Offset: offset}}
}

// resetPending is the response to an offset commit that the broker ignores. The offset has been reset at the
// broker, and the consumer has not learned of the reset yet, so its commit would undo the reset.
var resetPending = &remoting.Command{
	Code:        protocol.Success,
	Remark:      "Offset has been previously reset",
	EmptyFields: true,
}

// Update serves protocol.UpdateConsumerOffset.
func (h *OffsetHandler) Update(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.UpdateOffsetHeader
	if err := req.Decode(x.Request.Fields); err != nil {
		return nil, err
	}
	if refusal := h.Members.ConsumersBytes(req.ConsumerGroup).RefuseOthers(); refusal != nil && !req.Kept {
		// Tools that add queues give each group its first offset there, so only a move is refused.
		if at, known := h.Offsets.QueryBytes(req.Topic, req.ConsumerGroup, req.QueueID); known && at != req.CommitOffset {
			return nil, refusal
		}
	}
	t := h.Topics.GetBytes(req.Topic)
	switch {
	case handler.IsBrokerGroup(req.ConsumerGroup):
		return nil, handler.ErrBrokerGroup
	case h.Groups.GetBytes(req.ConsumerGroup).DeliversToAll():
		return nil, handler.ErrSharedOffsets(string(req.ConsumerGroup))
	case req.Kept && protocol.IsMemberGroup(string(req.ConsumerGroup)):
		return nil, protocol.CheckGroup(string(req.ConsumerGroup))
	case req.Kept && h.Role.FollowsElectedMaster():
		// req.Kept means that the sender is a slave, which passes on an offset that a consumer has committed there.
		// Only the master may accept such an offset, and this broker is a slave too. After the refusal, the sender
		// keeps the offset until it reaches the master.
		return nil, role.ErrFollower
	case req.Kept && req.HasQueueID && req.HasOffset:
		h.State.CommitKept(&offset.Kept{
			Topic:      string(req.Topic),
			Group:      string(req.ConsumerGroup),
			Queue:      req.QueueID,
			Offset:     req.CommitOffset,
			Generation: req.Generation,
		})
		return h.whenCommitted(x), nil
	case h.Groups.GetBytes(req.ConsumerGroup) == nil:
		return handler.Refusal(protocol.SubscriptionGroupNotExist, "Group "+string(req.ConsumerGroup)+" not exist!"), nil
	case t == nil:
		return handler.Refusal(protocol.TopicNotExist, "Topic "+string(req.Topic)+" not exist!"), nil
	case hasAmbiguousKey(t.TopicName, req.ConsumerGroup):
		return handler.Refusal(protocol.InvalidParameter,
			fmt.Sprintf("the offset cannot be saved, because its key %s@%s would be read as other names: "+
				"remove the @ from the name of the queue",
				req.Topic, req.ConsumerGroup)), nil
	case !req.HasQueueID:
		return handler.Refusal(protocol.InvalidParameter, "QueueId is null, topic is "+string(req.Topic)), nil
	case !req.HasOffset:
		return handler.Refusal(protocol.InvalidParameter, "Offset is null, topic is "+string(req.Topic)), nil
	case h.Config.Load().Groups.ServerSideReset &&
		h.Offsets.ResetOverrules(req.Topic, req.ConsumerGroup, req.QueueID, req.CommitOffset, x.Conn.ID()):
		return resetPending, nil
	}
	queues := t.Queues()
	if req.QueueID >= 0 && req.QueueID < queues {
		h.Offsets.CommitBytes(req.Topic, req.ConsumerGroup, req.QueueID, req.CommitOffset)
	} else if !h.Offsets.CommitStray(req.Topic, req.ConsumerGroup, req.QueueID, queues, req.CommitOffset) {
		return handler.Refusal(protocol.InvalidParameter,
			fmt.Sprintf("QueueId %d is not one of the %d queues of topic %s, and offsets of %d others are kept already",
				req.QueueID, queues, req.Topic, offset.MaxStray)), nil
	}
	h.State.Keep(req.Topic, req.ConsumerGroup, req.QueueID, req.CommitOffset)
	return h.whenCommitted(x), nil
}

// hasAmbiguousKey reports whether an offset would be loaded under the wrong names after a restart. RocketMQ's offset
// file stores each offset under the key "topic@group". If the topic name contains "@" itself, the key may be split at
// the wrong place.
func hasAmbiguousKey(topic string, group []byte) bool {
	if !strings.Contains(topic, "@") {
		return false
	}
	read, _, _ := protocol.SplitGroupKey(topic + "@" + string(group))
	return read != topic
}

// whenCommitted answers a successful offset commit. It returns the response, except in two cases in which other brokers
// must get the offset first:
//   - This broker is a slave, and the controllers elect its master. It waits until that master has the offset.
//   - This broker is a master that replicates offsets. It waits until its slaves have the offset.
//
// In these cases whenCommitted returns nil, and the response is sent later. A oneway request needs no response, so
// nothing waits for it.
func (h *OffsetHandler) whenCommitted(x *remoting.Exchange) *remoting.Command {
	if h.Role.FollowsElectedMaster() && !x.ReplyTo().Oneway() {
		// This broker is a slave, and forwards the offset to its master. Respond only when the master has the offset.
		// If another consumer takes over the queue, it asks the master where to begin, and must not get an older
		// offset.
		h.State.WhenMasterHasKept(handler.AnswerUnless(x, handler.OKEmpty))
		return nil
	}
	if !h.State.Recording() {
		// Respond at once, because there is nothing to replicate. A master replicates offsets by writing each change to
		// its commit log, which the slaves copy. This broker is not writing such changes, for example because no slave
		// has connected yet (see State.Recording).
		return handler.OKEmpty
	}
	if !x.ReplyTo().Oneway() {
		h.State.WhenOffsetsCommitted(handler.AnswerUnless(x, handler.OKEmpty))
	}
	return nil
}

// Search serves protocol.SearchOffsetByTimestamp.
func (h *OffsetHandler) Search(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.SearchOffsetHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	offset, err := h.Tier.OffsetByTime(context.Background(), req.Topic, req.QueueID, req.Timestamp,
		strings.EqualFold(req.BoundaryType, "upper"))
	if err != nil {
		return nil, err
	}
	return offsetAnswer(offset), nil
}

// Bounds serves protocol.GetMaxOffset and protocol.GetMinOffset.
func (h *OffsetHandler) Bounds(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.QueueHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	first, end := h.Store.QueueRange(req.Topic, req.QueueID)
	if x.Request.Code == protocol.GetMinOffset {
		end = first
	}
	return offsetAnswer(max(end, 0)), nil
}

// Earliest serves protocol.GetEarliestMsgStoreTime.
func (h *OffsetHandler) Earliest(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.QueueHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	return &remoting.Command{
		Code:   protocol.Success,
		Header: header.Of(protocol.TimestampResponse{Timestamp: h.Store.EarliestTime(req.Topic, req.QueueID)}),
	}, nil
}

// All serves protocol.GetAllConsumerOffset.
func (h *OffsetHandler) All(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.AllOffsetsHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	if req.Complete != nil && *req.Complete {
		body, next := h.Offsets.Snapshot(req.After)
		return &remoting.Command{
			Code:   protocol.Success,
			Header: header.Of(protocol.AllOffsetsResponse{Next: next}),
			Body:   body,
		}, nil
	}
	return &remoting.Command{Code: protocol.Success, Body: h.Offsets.Encode()}, nil
}
