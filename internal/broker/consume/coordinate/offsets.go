// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package coordinate

import (
	"errors"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/wire/multiread"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Offsets reads and commits the offsets of coordinated groups in the queues of this broker. They are ordinary offsets.
// The owner sets the exported fields. All methods may be called concurrently.
type Offsets struct {
	Rules   *Rules
	Rosters *Rosters
	Topics  *topic.Table
	Table   *offset.Table
	Notes   *Notes
	// QueueRange is store.Store.QueueRange, and Start is newqueue.Starter.StartOffset.
	QueueRange func(topic string, queue int32) (first, end int64)
	Start      func(topic, group string, queue int32) (int64, bool)
	Now        func() time.Time
	// NoteFetch and StaleCommit are the methods of cutover.Table.
	NoteFetch   func(client multiread.Client, topic, group string, queue int32)
	StaleCommit func(client multiread.Client, topic, group string, queue int32, offset int64) (bool, error)
}

// Commit stores offsets, and marks those that it refuses. The caller has asked the coordinator whether the member may
// commit, and must wait until the state records are committed. It may block.
func (o *Offsets) Commit(client multiread.Client, req *protocol.GroupOffsets) error {
	if err := o.Rules.Admit(req.Group); err != nil {
		return err
	}
	if req.Member == "" && o.Rules.Members.Consumers(req.Group) != nil {
		return protocol.ErrUnknownMember.Refuse("only they may commit while %s has members", req.Group)
	}
	var committed []protocol.GroupOffset
	for i := range req.Offsets {
		at := &req.Offsets[i]
		markRefused(at, o.commit(client, req.Group, req.Member, at))
		if at.Err() == nil && (at.Offset >= 0 || req.Member == "") {
			committed = append(committed, *at)
		}
		at.Note = ""
	}
	o.Notes.set(req.Group, committed)
	return nil
}

func markRefused(at *protocol.GroupOffset, err error) {
	at.Code, at.Remark = protocol.Success, ""
	if refusal, ok := errors.AsType[*protocol.Error](err); ok {
		at.Code, at.Remark = refusal.Code, refusal.Remark
	}
}

// checkQueue returns a *protocol.Error unless a queue exists, and the group may read it.
func (o *Offsets) checkQueue(group string, at *protocol.GroupOffset) error {
	if t := o.Topics.Get(at.Topic); t == nil || at.QueueID < 0 || at.QueueID >= t.Queues() || protocol.IsLMQ(at.Topic) {
		return protocol.Errorf(protocol.TopicNotExist, "topic %.255s has no queue %d here", at.Topic, at.QueueID)
	}
	if !o.Rules.Groups.Readable([]byte(group), []byte(at.Topic)) {
		return protocol.Errorf(protocol.NoPermission, "group %s is forbidden to read topic %s", group, at.Topic)
	}
	return nil
}

func (o *Offsets) commit(client multiread.Client, group, member string, at *protocol.GroupOffset) error {
	if err := o.checkQueue(group, at); err != nil {
		return err
	}
	if len(at.Note) > MaxNote {
		return protocol.Errorf(protocol.MessageIllegal, "the text of the offset has %d bytes, at most %d are allowed", len(at.Note), MaxNote)
	}
	topicName, groupName := []byte(at.Topic), []byte(group)
	if member != "" && at.Offset < 0 { // A member never removes an offset, because the queue may be another member's.
		o.Table.Enlist(topicName, groupName, at.QueueID)
		return nil
	}
	by, current := uint64(offset.NoMember), true
	if member != "" {
		by, current = o.Rosters.find(group, member, at.Topic)
		stale, err := o.StaleCommit(client, at.Topic, group, at.QueueID, at.Offset)
		if err != nil {
			return err
		}
		if stale {
			return protocol.ErrStalePosition.Refuse("or from messages that were lost: start again at the offset of the group")
		}
	}
	// Reads name no group, so only a commit can end a reset. It must come from a client that has started at the new offset.
	if o.Table.PendingReset(topicName, groupName, at.QueueID) {
		if member != "" && by == 0 {
			return protocol.Errorf(protocol.SystemBusy, "this master does not know the member yet: try again")
		}
		if _, end := o.QueueRange(at.Topic, at.QueueID); !current || at.Offset > max(end, 0) {
			return protocol.ErrStalePosition.Refuse("start again at the offset of the group")
		}
		o.Table.TakeReset(topicName, groupName, at.QueueID)
	}
	next := max(at.Offset, protocol.NoOffset)
	if next >= 0 {
		from, known := o.Table.Query(at.Topic, group, at.QueueID)
		if !known {
			from = next
		}
		o.Table.SetPulled(topicName, groupName, at.QueueID, offset.Pull{From: from, Next: next, At: o.Now(), By: by, Commits: true, Commit: next})
	}
	o.Table.CommitBytes(topicName, groupName, at.QueueID, next)
	return nil
}

// Fetch sets the offsets in a request, or with req.All adds all that the group has. A group without an offset gets
// protocol.NoOffset, and chooses where it starts, unless the queue was added to a topic that it reads. It may block.
func (o *Offsets) Fetch(client multiread.Client, req *protocol.GroupOffsets) error {
	if err := o.Rules.Ready(); err != nil {
		return err
	}
	if req.All {
		req.Offsets = nil
		for _, name := range o.Table.TopicsOf(req.Group) {
			for id, next := range o.Table.Offsets(name, req.Group) {
				if next >= 0 {
					req.Offsets = append(req.Offsets, protocol.GroupOffset{Topic: name, QueueID: id})
				}
			}
		}
	}
	for i := range req.Offsets {
		at := &req.Offsets[i]
		at.Offset, at.Note = protocol.NoOffset, ""
		markRefused(at, o.checkQueue(req.Group, at))
		if at.Err() != nil {
			continue
		}
		o.NoteFetch(client, at.Topic, req.Group, at.QueueID)
		next, known := o.Table.Query(at.Topic, req.Group, at.QueueID)
		if !known {
			next, known = o.Start(at.Topic, req.Group, at.QueueID)
		}
		if known {
			at.Offset = next
			at.Note = o.Notes.get(req.Group, at)
		}
	}
	return nil
}
