// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package transaction

// A message that is committed before it is due becomes a timed message. Such a record needs the field PreparedOffset for
// its delivery time, so a property names its half message.

import (
	"strconv"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// PostponeSize is the most that Postpone lets the properties of a half message grow, in bytes.
const PostponeSize = 96

// Postpone turns the result of Final into a timed message. slot is the slot of the timer wheel for h.Due.
func (h *Half) Postpone(m *store.Message, slot int64) {
	p := message.NormalizeProperties(nil, m.Properties, message.PropHalfDeliverMs)
	p = message.AppendProperty(p, message.PropTimerDeliverMs, strconv.FormatInt(h.Due, 10))
	p = message.AppendProperty(p, message.PropTimerOutMs, strconv.FormatInt(slot, 10))
	p = message.AppendProperty(p, message.PropRealTopic, m.Topic)
	p = message.AppendProperty(p, message.PropRealQueueID, strconv.Itoa(int(m.QueueID)))
	m.Properties = message.AppendProperty(p, message.PropHalfOffset, strconv.FormatInt(m.PreparedOffset, 10))
	m.Topic, m.QueueID = protocol.TopicWheelTimer, 0
	m.PreparedOffset = h.Due
}

// CommittedHalf returns the physical offset of the half message whose commit has written a record. ok is false if the
// record is not marked as committed.
func CommittedHalf(r *message.Record) (physicalOffset int64, ok bool) {
	if message.Transaction(r.SysFlag) != message.TransactionCommit {
		return 0, false
	}
	if string(r.Topic) != protocol.TopicWheelTimer {
		return r.PreparedOffset, true
	}
	text, _ := message.FindProperty(r.Properties, message.PropHalfOffset)
	physicalOffset, err := strconv.ParseInt(string(text), 10, 64)
	return physicalOffset, err == nil
}

// Postpones reports whether a pending transaction has a timed message with an id. It reads from disk.
func (m *Manager) Postpones(topic, id string) bool {
	var candidates []int64
	m.pending.each(func(h *half) {
		if h.about == nil || h.about.topic == topic {
			candidates = append(candidates, h.physicalOffset)
		}
	})
	var r record
	for _, physicalOffset := range candidates {
		half, err := m.read(&r, physicalOffset)
		if err == nil && half.Due > 0 && string(half.Topic) == topic && string(half.ID) == id {
			return true
		}
	}
	return false
}
