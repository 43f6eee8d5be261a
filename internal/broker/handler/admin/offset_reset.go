// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Progress that administrators change: INVOKE_BROKER_TO_RESET_OFFSET (222), which in its old form sends
// RESET_CONSUMER_CLIENT_OFFSET (220) to the members, CLONE_GROUP_OFFSET (314), QUERY_CORRECTION_OFFSET (308).

package admin

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/broker/consume/broadcast"
	"github.com/goddard-mq/goddard/internal/broker/consume/canary"
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/handler/clients"
	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/retry"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/retain"
	"github.com/goddard-mq/goddard/internal/broker/view/groupview"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ResetHandler serves 222, 314 and 308 on the admin pool.
type ResetHandler struct {
	state.Core
	View    *groupview.View
	Config  *config.Live[brokerconfig.Config]
	Retries *retry.Owners
	Tier    retain.Tiers
	Wake    func(topic string) // resumes held pulls
	Role    *role.Role

	Broadcasts *broadcast.Service
	Canary     *canary.Service
}

// Reset serves protocol.InvokeBrokerToResetOffset.
func (h *ResetHandler) Reset(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.ResetOffsetHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	cfg := h.Config.Load()
	if !h.Role.IsMaster() {
		return nil, protocol.Errorf(protocol.SystemError, "Can not reset offset in slave broker")
	}
	if handler.IsBrokerGroup(req.Group) {
		return nil, handler.ErrBrokerGroup
	}
	if err := h.Members.CheckUncoordinated(req.Group, "a reset"); err != nil {
		return nil, err
	}
	t := h.Topics.Get(req.Topic)
	if t == nil {
		return nil, protocol.Errorf(protocol.TopicNotExist, "Topic %s does not exist", req.Topic)
	}
	planned, err := plannedOffsets(x)
	if err != nil {
		return nil, err
	}
	var table map[protocol.MessageQueue]int64
	switch lite := h.View.IsLite(req.Group, req.Topic); {
	case req.ConfirmOnly && !h.Offsets.HasReset(req.RequestID):
		err = protocol.Errorf(protocol.IllegalOperation,
			"the master has changed during the reset, and the new master has the old offsets: reset them again")
	case lite && req.QueueID != nil && *req.QueueID >= 0:
		err = protocol.Errorf(protocol.InvalidParameter, "group %s reads the lite topics of %s, not its queues: reset it without a queue", req.Group, req.Topic)
	case lite:
		move := &protocol.LiteMoveHeader{Topic: req.Topic, Group: req.Group, Timestamp: req.Timestamp}
		table, err = h.moveLite(x.Context(), move, req.RequestID)
	case cfg.Groups.ServerSideReset || h.View.Pops(req.Group, req.Topic): // members that pop have no offsets
		table, err = h.resetHere(x.Context(), cfg, t, &req, planned)
	default:
		table, err = h.resetInMembers(x.Context(), cfg, t, &req, planned)
	}
	if err != nil {
		return nil, err
	}
	h.Logger.Info("consumer offsets reset by request", "group", req.Group, "topic", req.Topic, "queues", len(table), "addr", x.Conn.RemoteAddr())
	return handler.JSON(protocol.ResetOffsetBody{OffsetTable: table}), nil
}

// plannedOffsets returns the offsets in the body of a reset, by queue id. A tool has shown them to its user, so they
// replace those for the request's time. Only Goddard's tools send a body.
func plannedOffsets(x *remoting.Exchange) (map[int32]int64, error) {
	if len(x.Request.Body) == 0 {
		return nil, nil
	}
	var body protocol.ResetOffsetBody
	if err := handler.DecodeBody(x, &body); err != nil {
		return nil, err
	}
	planned := map[int32]int64{}
	for q, offset := range body.OffsetTable {
		planned[q.QueueID] = offset
	}
	return planned, nil
}

// target returns the offset to which a reset of all queues moves one of them.
func (h *ResetHandler) target(ctx context.Context, req *protocol.ResetOffsetHeader, planned map[int32]int64, queue int32) (int64, error) {
	if offset, found := planned[queue]; found {
		first, end := h.Store.QueueRange(req.Topic, queue)
		return min(max(offset, first), end), nil
	}
	return h.offsetAt(ctx, req.Topic, queue, req.Timestamp)
}

// resetHere sets the offsets of the group on the broker. Members receive them with their next pull of each queue.
func (h *ResetHandler) resetHere(
	ctx context.Context, cfg *brokerconfig.Config, t *topic.Config, req *protocol.ResetOffsetHeader, planned map[int32]int64,
) (map[protocol.MessageQueue]int64, error) {
	if h.Groups.Get(req.Group) == nil {
		return nil, protocol.Errorf(protocol.SubscriptionGroupNotExist, "Group %s does not exist", req.Group)
	}
	offsets := map[int32]int64{}
	var err error
	switch {
	case req.QueueID == nil || *req.QueueID < 0:
		for q := range handler.QueueIDs(ctx, t.ReadQueueNums) {
			if offsets[q], err = h.target(ctx, req, planned, q); err != nil {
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
		first, end := h.Store.QueueRange(req.Topic, *req.QueueID)
		if *req.Offset < first || *req.Offset > end+1 {
			return nil, protocol.Errorf(protocol.SystemError, "Target offset %d not in consume queue range [%d-%d]", *req.Offset, first, end)
		}
		offsets[*req.QueueID] = *req.Offset
	}
	if ctx.Err() != nil {
		return nil, handler.ErrClientGone // some queues may be missing
	}
	if err := h.Canary.PrepareReset(req.Group, req.Topic, offsets); err != nil {
		return nil, err
	}
	toAll := h.Groups.Get(req.Group).DeliversToAll()
	table := make(map[protocol.MessageQueue]int64, len(offsets))
	moved, err := h.Offsets.ResetOnce(req.RequestID, func() error {
		if toAll {
			if err := h.Broadcasts.Reset(req.Group, req.Topic, offsets); err != nil {
				return err
			}
		}
		h.State.NewGeneration(req.Topic, req.Group)
		for _, q := range slices.Sorted(maps.Keys(offsets)) { // A parent goes back before its children, see package growth.
			offset := offsets[q]
			h.Offsets.Reset(req.Topic, req.Group, q, offset)
			table[protocol.MessageQueue{BrokerName: cfg.Identity.Name, QueueID: q, Topic: req.Topic}] = offset
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	err = h.State.SaveOffsets() // A repeated request waits too, because the first one may have failed here.
	h.Wake(req.Topic)           // so that members receive the reset now, not when their pulls time out
	notify := moved && req.Notify && !toAll
	if c := h.Members.Consumers(req.Group); notify && c != nil && c.Model != protocol.Broadcasting {
		if untold := h.untoldResets(ctx, req.Group, table); len(untold) > 0 {
			_ = sendOffsets(c, req, untold) // a member that is too old for the request gets the offsets with a pull
		}
	}
	return table, err
}

// A member that still pulls gets a reset within pullPatience.
const (
	pullPatience = time.Second
	pullCheck    = 20 * time.Millisecond
)

// untoldResets waits for pulls, and returns the part of some resets that no pull has got. A Java consumer that gets a reset
// both with a pull and with a request goes back twice.
func (h *ResetHandler) untoldResets(
	ctx context.Context, group string, resets map[protocol.MessageQueue]int64,
) map[protocol.MessageQueue]int64 {
	untold := maps.Clone(resets)
	for end := time.Now().Add(pullPatience); ; {
		maps.DeleteFunc(untold, func(q protocol.MessageQueue, _ int64) bool {
			return !h.Offsets.ResetUntold([]byte(q.Topic), []byte(group), q.QueueID)
		})
		if len(untold) == 0 || time.Now().After(end) || !sleep.For(ctx, pullCheck) {
			return untold
		}
	}
}

// moveLite sets the offsets of a lite group in all its lite topics, and returns their sum.
func (h *ResetHandler) moveLite(
	ctx context.Context, req *protocol.LiteMoveHeader, requestID int64,
) (map[protocol.MessageQueue]int64, error) {
	offsets, effect, err := h.View.PlanLiteMove(ctx, req)
	if err != nil {
		return nil, err
	}
	_, _ = h.Offsets.ResetOnce(requestID, func() error { // This function cannot fail.
		h.State.NewGeneration(req.Topic, req.Group)
		for queue, offset := range offsets {
			h.Offsets.Reset(queue, req.Group, 0, offset)
		}
		return nil
	})
	err = h.State.SaveOffsets()
	for queue := range offsets {
		h.Wake(queue)
	}
	return map[protocol.MessageQueue]int64{{BrokerName: h.Config.Load().Identity.Name, QueueID: protocol.AllLiteTopics, Topic: req.Topic}: effect.To}, err
}

// offsetAt returns the first offset of a queue at or after a time. For negative times it returns the end of the queue.
func (h *ResetHandler) offsetAt(ctx context.Context, topic string, queue int32, ms int64) (int64, error) {
	if ms < 0 {
		_, end := h.Store.QueueRange(topic, queue)
		return end, nil
	}
	return h.Tier.OffsetByTime(ctx, topic, queue, ms, false)
}

// resetInMembers sends the new offsets to the connected members, which commit them. It is used if useServerSideResetOffset
// is false, as in 4.x.
func (h *ResetHandler) resetInMembers(
	ctx context.Context, cfg *brokerconfig.Config, t *topic.Config, req *protocol.ResetOffsetHeader, planned map[int32]int64,
) (map[protocol.MessageQueue]int64, error) {
	table := map[protocol.MessageQueue]int64{}
	for q := range handler.QueueIDs(ctx, t.WriteQueueNums) {
		committed, ok := h.Offsets.Query(req.Topic, req.Group, q)
		if !ok {
			return nil, protocol.Errorf(protocol.SystemError, "THe consumer group <%s> not exist", req.Group) // sic
		}
		target, err := h.target(ctx, req, planned, q)
		if err != nil {
			return nil, err
		}
		if target = max(target, 0); !req.IsForce {
			target = min(target, committed)
		}
		table[protocol.MessageQueue{BrokerName: cfg.Identity.Name, QueueID: q, Topic: req.Topic}] = target
	}
	if ctx.Err() != nil {
		return nil, handler.ErrClientGone
	}
	consumers := h.Members.Consumers(req.Group)
	if consumers == nil {
		return nil, protocol.Errorf(protocol.ConsumerNotOnline,
			"Consumer not online, so can not reset offset, Group: %s Topic: %s Timestamp: %d", req.Group, req.Topic, req.Timestamp)
	}
	offsets := map[int32]int64{}
	for q, offset := range table {
		offsets[q.QueueID] = offset
	}
	if err := h.Canary.PrepareReset(req.Group, req.Topic, offsets); err != nil {
		return nil, err
	}
	_, err := h.Offsets.ResetOnce(req.RequestID, func() error {
		for q, offset := range offsets {
			h.Offsets.NoteReset(req.Topic, req.Group, q, offset)
		}
		h.State.RecordSkips()
		h.State.NewGeneration(req.Topic, req.Group)
		return sendOffsets(consumers, req, table)
	})
	return table, err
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
		_ = clients.TellClient(m.Conn, &remoting.Command{Code: protocol.ResetConsumerClientOffset, Header: fields, Body: resetBody(m.Language, table)})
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

// Clone copies the offsets of a group in a topic to another group. Without a topic it does nothing, as in RocketMQ. The
// other group is created if groups are created by use; RocketMQ stores offsets also for groups that do not exist.
func (h *ResetHandler) Clone(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.CloneOffsetHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	if handler.IsBrokerGroup(req.DestGroup) {
		return nil, handler.ErrBrokerGroup
	}
	if err := h.Members.CheckUncoordinated(req.DestGroup, "copied offsets"); err != nil {
		return nil, err
	}
	if h.Groups.Get(req.DestGroup).DeliversToAll() {
		return nil, handler.ErrSharedOffsets(req.DestGroup)
	}
	if h.Topics.Get(req.Topic) == nil {
		return handler.OK, nil
	}
	if req.SrcGroup != "" && h.View.IsLite(req.DestGroup, req.Topic) {
		move := &protocol.LiteMoveHeader{Topic: req.Topic, Group: req.DestGroup, Source: req.SrcGroup}
		_, err := h.moveLite(x.Context(), move, 0)
		return handler.OK, err
	}
	if !req.Offline {
		if c := h.Members.Consumers(req.SrcGroup); c != nil && len(c.Subscriptions) > 0 && c.Subscriptions[req.Topic] == nil {
			return handler.OK, nil
		}
	}
	if len(h.Offsets.Offsets(req.Topic, req.SrcGroup)) == 0 {
		return handler.OK, nil
	}
	if h.Groups.Find(req.DestGroup) == nil {
		if err := protocol.CheckGroup(req.DestGroup); err != nil {
			return nil, err
		}
		return nil, protocol.Errorf(protocol.SubscriptionGroupNotExist, "Group %s does not exist", req.DestGroup)
	}
	offsets := h.Offsets.Offsets(req.Topic, req.SrcGroup)
	behind := h.Canary.OffsetsBehind(req.SrcGroup, req.DestGroup, req.Topic, offsets)
	maps.Copy(offsets, behind)
	if maps.Equal(offsets, h.Offsets.Offsets(req.Topic, req.DestGroup)) {
		return handler.OK, nil // nothing is to be written
	}
	if err := h.Canary.PrepareReset(req.DestGroup, req.Topic, offsets); err != nil {
		return nil, err
	}
	h.State.NewGeneration(req.Topic, req.DestGroup)
	h.Offsets.Clone(req.Topic, req.SrcGroup, req.DestGroup)
	for queueID, offset := range behind {
		h.Offsets.NoteReset(req.Topic, req.DestGroup, queueID, offset)
		h.Offsets.Commit(req.Topic, req.DestGroup, queueID, offset)
	}
	if err := h.State.SaveOffsets(); err != nil {
		return nil, err
	}
	return handler.OK, nil
}

// Correction returns the smallest offset of all groups in each queue of a topic, or the largest number if compareGroup has
// a smaller one. Filtered groups are ignored; RocketMQ deletes their offsets instead.
func (h *ResetHandler) Correction(x *remoting.Exchange) (*remoting.Command, error) {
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
	for _, g := range h.Offsets.GroupsOf(req.Topic) {
		if leftOut[g] {
			continue
		}
		if ctx.Err() != nil {
			return nil, handler.ErrClientGone
		}
		for q, offset := range h.Offsets.Offsets(req.Topic, g) {
			if first, _ := h.Store.QueueRange(req.Topic, q); offset < first {
				continue
			}
			if known, ok := smallest[q]; !ok || offset < known {
				smallest[q] = offset
			}
		}
	}
	for q, offset := range h.Offsets.Offsets(req.Topic, req.CompareGroup) {
		if known, ok := smallest[q]; ok && known > offset {
			smallest[q] = 1<<63 - 1
		}
	}
	return handler.JSON(protocol.CorrectionOffsets{CorrectionOffsets: smallest}), nil
}
