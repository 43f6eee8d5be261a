// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

// Progress that administrators change: INVOKE_BROKER_TO_RESET_OFFSET (222), which in its old form sends
// RESET_CONSUMER_CLIENT_OFFSET (220) to the members, CLONE_GROUP_OFFSET (314), QUERY_CORRECTION_OFFSET (308).

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/broker/consume/broadcast"
	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/compact"
	"github.com/goddard-mq/goddard/internal/broker/view/groupview"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// resetHandler serves 222, 314 and 308 on the admin pool.
type resetHandler struct {
	view    *groupview.View
	log     *slog.Logger
	cfg     *config.Live[Config]
	topics  *topic.Table
	groups  *group.Table
	members *group.Members
	offsets *offset.Table
	store   *store.Store
	tier    compact.Tiers
	wake    func(topic string) // resumes held pulls
	state   *state.State
	role    *role.Role

	broadcasts *broadcast.Service
}

func (h *resetHandler) reset(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.ResetOffsetHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	cfg := h.cfg.Load()
	if !h.role.IsMaster() {
		return nil, protocol.Errorf(protocol.SystemError, "Can not reset offset in slave broker")
	}
	if isBrokerGroup(req.Group) {
		return nil, errBrokerGroup
	}
	t := h.topics.Get(req.Topic)
	if t == nil {
		return nil, protocol.Errorf(protocol.TopicNotExist, "Topic %s does not exist", req.Topic)
	}
	var table map[protocol.MessageQueue]int64
	var err error
	switch lite := h.view.IsLite(req.Group, req.Topic); {
	case lite && req.QueueID != nil && *req.QueueID >= 0:
		err = protocol.Errorf(protocol.InvalidParameter, "group %s reads the lite topics of %s, not its queues: reset it without a queue", req.Group, req.Topic)
	case lite:
		table, err = h.moveLite(x.Context(), &protocol.LiteMoveHeader{Topic: req.Topic, Group: req.Group, Timestamp: req.Timestamp})
	case cfg.Groups.ServerSideReset || h.view.Pops(req.Group, req.Topic): // members that pop have no offsets
		table, err = h.resetHere(x.Context(), cfg, t, &req)
	default:
		table, err = h.resetInMembers(x.Context(), cfg, t, &req)
	}
	if err != nil {
		return nil, err
	}
	h.log.Info("consumer offsets reset by request", "group", req.Group, "topic", req.Topic, "queues", len(table), "addr", x.Conn.RemoteAddr())
	return jsonAnswer(protocol.ResetOffsetBody{OffsetTable: table}), nil
}

// resetHere sets the offsets of the group on the broker. Members receive them with their next pull of each queue.
func (h *resetHandler) resetHere(ctx context.Context, cfg *Config, t *topic.Config, req *protocol.ResetOffsetHeader) (map[protocol.MessageQueue]int64, error) {
	if h.groups.Get(req.Group) == nil {
		return nil, protocol.Errorf(protocol.SubscriptionGroupNotExist, "Group %s does not exist", req.Group)
	}
	offsets := map[int32]int64{}
	var err error
	switch {
	case req.QueueID == nil || *req.QueueID < 0:
		for q := range listed(ctx, t.ReadQueueNums) {
			if offsets[q], err = h.offsetAt(ctx, req.Topic, q, req.Timestamp); err != nil {
				return nil, err
			}
		}
		if len(offsets) == 0 {
			return nil, protocol.Errorf(protocol.SystemError, "No queues to reset.")
		}
	case req.Offset == nil || *req.Offset == -1:
		if offsets[*req.QueueID], err = h.offsetAt(ctx, req.Topic, *req.QueueID, req.Timestamp); err != nil {
			return nil, err
		}
	default:
		first, end := h.store.QueueRange(req.Topic, *req.QueueID)
		if *req.Offset < first || *req.Offset > end+1 {
			return nil, protocol.Errorf(protocol.SystemError, "Target offset %d not in consume queue range [%d-%d]", *req.Offset, first, end)
		}
		offsets[*req.QueueID] = *req.Offset
	}
	if ctx.Err() != nil {
		return nil, errClientGone // some queues may be missing
	}
	toAll := h.groups.Get(req.Group).DeliversToAll()
	if toAll {
		if err := h.broadcasts.Reset(req.Group, req.Topic, offsets); err != nil {
			return nil, err
		}
	}
	table := make(map[protocol.MessageQueue]int64, len(offsets))
	h.state.NewGeneration(req.Topic, req.Group)
	for q, offset := range offsets {
		h.offsets.Reset(req.Topic, req.Group, q, offset)
		table[protocol.MessageQueue{BrokerName: cfg.Identity.Name, QueueID: q, Topic: req.Topic}] = offset
	}
	err = h.state.SaveOffsets()
	if c := h.members.Consumers(req.Group); req.Notify && !toAll && c != nil && c.Model != protocol.Broadcasting {
		_ = sendOffsets(c, req, table) // a member that is too old for the request gets the offsets with a pull
	}
	h.wake(req.Topic) // so that members receive the reset now, not when their pulls time out
	return table, err
}

// moveLite sets the offsets of a lite group in all its lite topics, and returns their sum.
func (h *resetHandler) moveLite(ctx context.Context, req *protocol.LiteMoveHeader) (map[protocol.MessageQueue]int64, error) {
	offsets, effect, err := h.view.PlanLiteMove(ctx, req)
	if err != nil {
		return nil, err
	}
	h.state.NewGeneration(req.Topic, req.Group)
	for queue, offset := range offsets {
		h.offsets.Reset(queue, req.Group, 0, offset)
	}
	err = h.state.SaveOffsets()
	for queue := range offsets {
		h.wake(queue)
	}
	return map[protocol.MessageQueue]int64{{BrokerName: h.cfg.Load().Identity.Name, QueueID: protocol.AllLiteTopics, Topic: req.Topic}: effect.To}, err
}

// offsetAt returns the first offset of a queue at or after a time. For negative times it returns the end of the queue.
func (h *resetHandler) offsetAt(ctx context.Context, topic string, queue int32, ms int64) (int64, error) {
	if ms < 0 {
		_, end := h.store.QueueRange(topic, queue)
		return end, nil
	}
	return h.tier.OffsetByTime(ctx, topic, queue, ms, false)
}

// resetInMembers sends the new offsets to the connected members, which commit them. It is used if useServerSideResetOffset
// is false, as in 4.x.
func (h *resetHandler) resetInMembers(ctx context.Context, cfg *Config, t *topic.Config, req *protocol.ResetOffsetHeader) (map[protocol.MessageQueue]int64, error) {
	table := map[protocol.MessageQueue]int64{}
	for q := range listed(ctx, t.WriteQueueNums) {
		committed, ok := h.offsets.Query(req.Topic, req.Group, q)
		if !ok {
			return nil, protocol.Errorf(protocol.SystemError, "THe consumer group <%s> not exist", req.Group) // sic
		}
		target, err := h.offsetAt(ctx, req.Topic, q, req.Timestamp)
		if err != nil {
			return nil, err
		}
		if target = max(target, 0); !req.IsForce {
			target = min(target, committed)
		}
		table[protocol.MessageQueue{BrokerName: cfg.Identity.Name, QueueID: q, Topic: req.Topic}] = target
	}
	if ctx.Err() != nil {
		return nil, errClientGone
	}
	consumers := h.members.Consumers(req.Group)
	if consumers == nil {
		return nil, protocol.Errorf(protocol.ConsumerNotOnline,
			"Consumer not online, so can not reset offset, Group: %s Topic: %s Timestamp: %d", req.Group, req.Topic, req.Timestamp)
	}
	h.state.NewGeneration(req.Topic, req.Group)
	return table, sendOffsets(consumers, req, table)
}

// sendOffsets sends new offsets to the members of a group.
func sendOffsets(consumers *group.Consumers, req *protocol.ResetOffsetHeader, table map[protocol.MessageQueue]int64) error {
	all := int32(-1)
	fields := header.Of(protocol.ResetOffsetHeader{
		Topic: req.Topic, Group: req.Group, Timestamp: req.Timestamp, IsForce: req.IsForce, QueueID: &all,
	})
	for _, m := range consumers.Members {
		if m.Version < protocol.V3_0_7Snapshot {
			return tooOld(m.Version)
		}
		// A member that cannot be written to is on its way out: its successor reads what the others commit.
		_ = tellClient(m.Conn, &remoting.Command{Code: protocol.ResetConsumerClientOffset, Header: fields, Body: resetBody(m.Language, table)})
	}
	return nil
}

func tooOld(version int32) error {
	return protocol.Errorf(protocol.SystemError, "the client does not support this feature. version=%d", version)
}

// resetBody returns the offsets in the format of the receiver: C++ clients can only read a list.
func resetBody(language string, table map[protocol.MessageQueue]int64) []byte {
	if language != remoting.LanguageCPP.String() {
		return javajson.Marshal(protocol.ResetOffsetBody{OffsetTable: table}, javajson.Bare)
	}
	list := make([]protocol.QueueOffset, 0, len(table))
	for q, offset := range table {
		list = append(list, protocol.QueueOffset{BrokerName: q.BrokerName, Offset: offset, QueueID: q.QueueID, Topic: q.Topic})
	}
	slices.SortFunc(list, func(a, b protocol.QueueOffset) int { return int(a.QueueID) - int(b.QueueID) })
	return javajson.Marshal(protocol.ResetOffsetList{OffsetTable: list}, javajson.Bare)
}

// clone copies the offsets of a group in a topic to another group. Without a topic it does nothing, as in RocketMQ. The
// other group is created if groups are created by use; RocketMQ stores offsets also for groups that do not exist.
func (h *resetHandler) clone(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.CloneOffsetHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	if isBrokerGroup(req.DestGroup) {
		return nil, errBrokerGroup
	}
	if h.groups.Get(req.DestGroup).DeliversToAll() {
		return nil, errSharedOffsets(req.DestGroup)
	}
	if h.topics.Get(req.Topic) == nil {
		return okAnswer, nil
	}
	if req.SrcGroup != "" && h.view.IsLite(req.DestGroup, req.Topic) {
		_, err := h.moveLite(x.Context(), &protocol.LiteMoveHeader{Topic: req.Topic, Group: req.DestGroup, Source: req.SrcGroup})
		return okAnswer, err
	}
	if !req.Offline {
		if c := h.members.Consumers(req.SrcGroup); c != nil && len(c.Subscriptions) > 0 && c.Subscriptions[req.Topic] == nil {
			return okAnswer, nil
		}
	}
	if len(h.offsets.Offsets(req.Topic, req.SrcGroup)) == 0 {
		return okAnswer, nil
	}
	if h.groups.Find(req.DestGroup) == nil {
		if err := protocol.CheckGroup(req.DestGroup); err != nil {
			return nil, err
		}
		return nil, protocol.Errorf(protocol.SubscriptionGroupNotExist, "Group %s does not exist", req.DestGroup)
	}
	if maps.Equal(h.offsets.Offsets(req.Topic, req.SrcGroup), h.offsets.Offsets(req.Topic, req.DestGroup)) {
		return okAnswer, nil // nothing is to be written
	}
	h.state.NewGeneration(req.Topic, req.DestGroup)
	h.offsets.Clone(req.Topic, req.SrcGroup, req.DestGroup)
	if err := h.state.SaveOffsets(); err != nil {
		return nil, err
	}
	return okAnswer, nil
}

// correction returns the smallest offset of all groups in each queue of a topic, or the largest number if compareGroup has
// a smaller one. Filtered groups are ignored; RocketMQ deletes their offsets instead.
func (h *resetHandler) correction(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.CorrectionOffsetHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	leftOut := map[string]bool{}
	for g := range strings.SplitSeq(req.FilterGroups, ",") {
		leftOut[g] = true
	}
	ctx := x.Context()
	smallest := map[int32]int64{}
	for _, g := range h.offsets.GroupsOf(req.Topic) {
		if leftOut[g] {
			continue
		}
		if ctx.Err() != nil {
			return nil, errClientGone
		}
		for q, offset := range h.offsets.Offsets(req.Topic, g) {
			if first, _ := h.store.QueueRange(req.Topic, q); offset < first {
				continue
			}
			if known, ok := smallest[q]; !ok || offset < known {
				smallest[q] = offset
			}
		}
	}
	for q, offset := range h.offsets.Offsets(req.Topic, req.CompareGroup) {
		if known, ok := smallest[q]; ok && known > offset {
			smallest[q] = 1<<63 - 1
		}
	}
	return jsonAnswer(protocol.CorrectionOffsets{CorrectionOffsets: smallest}), nil
}

// maxListed is the maximum number of queues of a topic that a request iterates over. Stores of Java brokers may have topics
// with more queues.
const maxListed = protocol.MaxQueues

// errClientGone is the response to a request whose client has closed the connection. It is never sent.
var errClientGone = &protocol.Error{Code: protocol.SystemError, Remark: "the client closed the connection"}

// listed returns the queue ids below n. The iteration ends early when ctx ends.
func listed(ctx context.Context, n int32) func(yield func(int32) bool) {
	return func(yield func(int32) bool) {
		for q := range min(n, maxListed) {
			if ctx.Err() != nil || !yield(q) {
				return
			}
		}
	}
}
