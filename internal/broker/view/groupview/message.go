// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupview

import (
	"cmp"
	"context"
	"fmt"
	"math"

	"github.com/goddard-mq/goddard/internal/broker/table/retry"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// maxCopies is the number of copies of a message that are read from each topic, the newest first. The topic of delayed messages has
// those of all groups.
const maxCopies = 64

// Message returns what a group has done with a message. It reads the disk.
func (v *View) Message(ctx context.Context, h *protocol.MessageStateHeader) (*protocol.MessageState, error) {
	data, res := v.Store.Read(nil, &store.ReadRequest{Topic: h.Topic, QueueID: h.QueueID, Offset: h.Offset, MaxCount: 1, Inspection: true})
	if res.Status == store.Unreadable {
		return nil, res.Err
	}
	var r message.Record
	if _, err := message.DecodeRecord(data, &r, false); err != nil || r.QueueOffset > h.Offset {
		return nil, protocol.Errorf(protocol.QueryNotFound, "queue %d of topic %.255s has no message at offset %d", h.QueueID, h.Topic, h.Offset)
	}
	if state, err := v.messageOfOtherGroup(ctx, h.Group, &r); state != nil || err != nil {
		return state, err
	}
	state := &protocol.MessageState{Status: v.status(h.Group, &r), Pops: v.Pops(h.Group, h.Topic)}
	if state.Status != protocol.StatusAcknowledged && state.Status != protocol.StatusPassed {
		return state, nil
	}
	// A copy is stored before its original counts as finished, so the search finds it.
	last, complete, err := v.newestCopy(ctx, h.Group, &r)
	switch {
	case err != nil:
		return nil, fmt.Errorf("search for retries of the message: %w", err)
	case !complete:
		state.Status = protocol.StatusPassed
	case last != nil:
		state.Status = v.statusOfCopy(h.Group, last)
	}
	return state, nil
}

// statusOfCopy returns the status of a message whose newest retry or dead letter is last.
func (v *View) statusOfCopy(group string, last *message.Record) string {
	switch topic := string(last.Topic); {
	case protocol.IsDeadLetterTopic(topic):
		return protocol.StatusDeadLetter
	case topic == protocol.TopicSchedule:
		return protocol.StatusWaiting
	}
	return v.status(group, last)
}

// status returns what a group has done with one record, without regard to its copies.
func (v *View) status(group string, r *message.Record) string {
	return v.reader(group, group, r).Status
}

// newestCopy returns the last retry or dead letter of a group that was made of a message, or nil. complete is false if copies cannot be
// found, because the message has no unique id, or the key index is disabled.
func (v *View) newestCopy(ctx context.Context, group string, r *message.Record) (last *message.Record, complete bool, err error) {
	id, ok := message.FindProperty(r.Properties, message.PropUniqueKey)
	if !ok {
		return nil, false, nil
	}
	origin, _ := protocol.SplitPopRetryTopic(group, string(r.Topic))
	pulled := protocol.RetryTopic(group)
	for _, topic := range []string{protocol.TopicSchedule, pulled, protocol.RetriedV1.Topic(group, origin), protocol.RetriedV2.Topic(group, origin), protocol.DeadLetterTopic(group)} {
		found, err := v.Store.Query(ctx, topic, string(id), maxCopies, 0, math.MaxInt64)
		if err != nil {
			return nil, false, err
		}
		copies, err := message.DecodeAll(found.Records)
		if err != nil {
			return nil, false, err
		}
		complete = complete || found.LastTimestamp > 0
		owner := retry.Filter{Topic: topic, Group: group}
		for i := range copies {
			c := &copies[i]
			target, _ := message.FindProperty(c.Properties, message.PropRealTopic)
			foreign := topic == protocol.TopicSchedule && string(target) != pulled || protocol.IsRetryTopic(topic) && !owner.MatchProperties(c.Properties)
			if !foreign && c.PhysicalOffset > cmp.Or(last, r).PhysicalOffset {
				last = c
			}
		}
	}
	return last, complete, ctx.Err()
}
