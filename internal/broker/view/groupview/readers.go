// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupview

import (
	"github.com/goddard-mq/goddard/internal/broker/consume/canary/split"
	"github.com/goddard-mq/goddard/internal/broker/table/offset/skips"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ReadersOf returns what the groups that can get a record have done with it, without regard to its later copies. c
// describes the record.
func (v *View) ReadersOf(c *protocol.MessageCopy, r *message.Record) (list []protocol.MessageReader) {
	if c.Target != "" {
		return nil
	}
	groups := []string{c.Group}
	if !protocol.IsRetryTopic(c.Topic) {
		groups = v.GroupsOf(c.Topic)
	}
	for _, group := range groups {
		if side := v.otherSide(group, r); side != "" {
			list = append(list, protocol.MessageReader{
				Group:  group,
				Status: protocol.StatusOtherSide,
				Pops:   v.Pops(group, c.Topic),
				Side:   side,
				Lane:   v.Divider.IsLane(group),
			})
			continue
		}
		members := v.Readers.Members(group, c.Topic)
		if len(members) == 0 {
			list = append(list, v.reader(group, group, r))
		}
		for _, m := range members {
			label := v.MemberLabel(m.Name)
			if c.Member != "" && c.Member != label {
				continue
			}
			reader := v.reader(group, m.Name, r)
			reader.Member = m.Member.Client
			reader.Label = label
			reader.Unsubscribed = m.Member.Departed
			if reader.Status == protocol.StatusInFlight {
				reader.Holder = m.Member.Client
			}
			list = append(list, reader)
		}
	}
	purged := v.Pop.RetriesPurged(c.Origin, r) // Pops pass over such a retry.
	for i := range list {
		reader := &list[i]
		finished := reader.Status == protocol.StatusPassed || reader.Status == protocol.StatusAcknowledged
		if finished && (purged || r.PhysicalOffset < v.copiesKeptFrom(reader.Group, c.Origin)) {
			reader.Status = protocol.StatusPassed
			reader.MayHaveFailed = true
		}
	}
	return list
}

// copiesKeptFrom returns the physical offset from which on the broker has all retries and dead letters that a group has
// made of a topic. A group also finishes a message by failing, so only their absence shows a success.
func (v *View) copiesKeptFrom(group, topic string) int64 {
	from, _ := v.Store.LogRange()
	from = max(from, v.Store.WholeFrom())
	for _, name := range []string{
		protocol.DeadLetterTopic(group), protocol.RetryTopic(group),
		protocol.RetriedV1.Topic(group, topic), protocol.RetriedV2.Topic(group, topic),
	} {
		from = max(from, v.State.DeletedAt(name), v.Store.HiddenInQueue(name, 0))
	}
	return from
}

// otherSide returns the lane or base that gets a record instead of a group, or "".
func (v *View) otherSide(group string, r *message.Record) string {
	family, lane := v.Divider.Of(group)
	if family == nil || !split.Divides(string(r.Topic)) {
		return ""
	}
	switch owner := family.Owner(r); owner {
	case lane:
		return ""
	case nil:
		return family.Base
	default:
		return owner.Name
	}
}

// reader returns what a group has done with one record, without regard to its copies. name is the group, or the
// internal name of one of its members.
func (v *View) reader(group, name string, r *message.Record) protocol.MessageReader {
	p := Place{string(r.Topic), r.QueueID, r.QueueOffset}
	settings := v.Groups.Get(group)
	members := v.Members.Consumers(group)
	reader := protocol.MessageReader{
		Group:        group,
		Pops:         v.Pops(group, p.Topic),
		Stopped:      settings != nil && !settings.ConsumeEnable,
		Unsubscribed: !v.Subscribes(group, p.Topic),
	}
	if members != nil {
		ids := members.ClientIDs()
		reader.Connected = int32(len(ids))
		if len(ids) == 1 {
			reader.OnlyMember = ids[0]
		}
	}
	if v.IsLite(group, p.Topic) {
		liteTopic, _ := message.FindProperty(r.Properties, message.PropLiteTopic)
		reader.Unsubscribed = v.Lite.Subscribers(p.Topic, string(liteTopic), group) == 0
		queue := protocol.LiteQueue(p.Topic, string(liteTopic))
		p = Place{queue, 0, message.OffsetInLMQ(r.Properties, queue)}
		if p.Offset < 0 {
			reader.Status = protocol.StatusFiltered // It is in no lite topic.
			return reader
		}
	}
	ownOffsets := members != nil && members.Model == protocol.Broadcasting
	if name == group && (ownOffsets || settings.DeliversToAll()) {
		reader.Status = protocol.StatusBroadcast
		return reader
	}
	selecting, expression := v.setProgress(&reader, name, p)
	if f := v.Backlog.Filter(group, p.Topic); f != nil && selecting == nil && reader.Status != protocol.StatusAcknowledged {
		selecting = f
	}
	if selecting != nil && !store.Matches(selecting, r) {
		if expression == "" && members != nil && members.Subscriptions[p.Topic] != nil {
			expression = members.Subscriptions[p.Topic].SubString
		}
		reader.Filter = expression
		if reader.Status != protocol.StatusWaiting {
			reader.Status = protocol.StatusFiltered
		}
	}
	if reader.Status == protocol.StatusPassed || reader.Status == protocol.StatusAcknowledged {
		v.setSkip(&reader, name, p, r.PhysicalOffset)
	}
	return reader
}

// setSkip sets whether a reader that is past the message at a place has skipped it.
func (v *View) setSkip(reader *protocol.MessageReader, name string, p Place, physicalOffset int64) {
	switch s, complete := v.Offsets.SkipOver(p.Topic, name, p.QueueID, p.Offset, physicalOffset); {
	case s == nil:
		reader.NotSkipped = complete
		reader.AfterStart = complete
	case s.Cause == skips.FirstCommit:
		reader.NotSkipped = complete
	case s.Cause == skips.Reset, s.Cause == skips.Start:
		reader.Status = protocol.StatusPassed
		reader.SkippedAt = s.At
		reader.BeforeStart = s.Cause == skips.Start
		reader.MayBeFinished = p.Offset < s.Received
	default:
		reader.Status = protocol.StatusPassed
	}
}

// setProgress sets how far a reader has got with the message at a place. It returns the filter of the reader's last
// pop, if there is one.
func (v *View) setProgress(reader *protocol.MessageReader, name string, p Place) (selecting store.Filter, expression string) {
	popped := v.Pop.Inspect(name, p.Topic, p.QueueID, p.Offset)
	q := v.Queue(name, p.Topic, p.QueueID)
	members := v.Members.Consumers(reader.Group)
	_, committed := v.Offsets.Query(p.Topic, name, p.QueueID)
	switch {
	case popped.Status != "":
		reader.Status = popped.Status
		reader.Holder = popped.Holder
		reader.Deliveries = popped.Deliveries
		reader.VisibleAt = popped.VisibleAt
	case p.Offset < q.Next:
		reader.Status = protocol.StatusPassed
	case members != nil && members.Type == protocol.ConsumeActively && !committed: // The progress may be stored elsewhere.
		reader.Status = protocol.StatusUnknown
	case members != nil && p.Offset < q.Delivered:
		reader.Status = protocol.StatusInFlight
		pull := v.Offsets.Progress(nil, p.Topic, name, p.QueueID+1)[p.QueueID]
		reader.Holder = members.OnConn(pull.PulledBy)
		reader.Behind = p.Offset - q.Next
	default:
		reader.Status = protocol.StatusWaiting
	}
	if reader.Status == protocol.StatusWaiting && (!q.Popped || p.Offset >= q.Delivered) {
		reader.Ahead = p.Offset - q.Delivered + q.InFlight
	}
	return popped.Filter, popped.Expression
}
