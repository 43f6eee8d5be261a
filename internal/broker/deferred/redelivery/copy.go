// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package redelivery

import (
	"fmt"
	"net/netip"
	"strconv"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Read reads and decodes the record at a physical offset.
func Read(st interface {
	View(physicalOffset int64) ([]byte, error)
}, physicalOffset int64) (*message.Record, error) {
	b, err := st.View(physicalOffset)
	if err != nil {
		return nil, err
	}
	r := &message.Record{}
	if _, err := message.DecodeRecord(b, r, false); err != nil {
		return nil, fmt.Errorf("decode the message at %d: %w", physicalOffset, err)
	}
	return r, nil
}

// Target describes where a copy is stored.
type Target struct {
	Topic     string // retry topic or dead-letter topic of a group
	QueueID   int32
	Level     int // delay level before that; 0: no delay
	StoreHost netip.AddrPort
	Reason    string // why the consumer failed; may be empty
}

// Copy returns the message to store after a consumer group failed to process r. Its properties have at most limit
// bytes.
//
// As in RocketMQ, the copy has the property WAIT=false. With SYNC_FLUSH, its append still waits for the disk. The
// consumer commits the original as soon as it is answered, so losing the copy would lose the message.
func Copy(r *message.Record, to Target, limit int) (*store.Message, error) {
	m := &store.Message{
		Topic: to.Topic, QueueID: to.QueueID, Flag: r.Flag, SysFlag: r.SysFlag,
		BornTimestamp: r.BornTimestamp, BornHost: r.BornHost, StoreHost: to.StoreHost,
		ReconsumeTimes: Failures(r) + 1, Body: r.Body, Copy: true,
	}
	drop := replaced
	if to.Level > 0 {
		drop = replacedByDelay
	}
	if group, ok := message.FindProperty(r.Properties, message.PropOriginGroup); ok {
		if _, mark := protocol.SplitPopRetryTopic(string(group), to.Topic); mark != protocol.NotRetried { // it would pass for a POP retry of that group
			drop = append(drop[:len(drop):len(drop)], message.PropOriginGroup)
		}
	}
	p := message.NormalizeProperties(make([]byte, 0, len(r.Properties)+512), r.Properties, drop...)
	p = message.AppendProperty(p, message.PropRetryTopic, Origin(r))
	if from := LetterTopic(string(r.Topic), r.Properties); from != "" {
		p = message.AppendProperty(p, message.PropReadFrom, from)
	}
	origin, found := message.FindProperty(r.Properties, message.PropOriginID)
	if !found {
		origin = message.AppendOffsetID(nil, r.StoreHost, r.PhysicalOffset)
	}
	p = message.AppendProperty(p, message.PropOriginID, string(origin))
	p = message.AppendProperty(p, message.PropWait, "false")
	p = message.AppendProperty(p, message.PropDelay, strconv.Itoa(to.Level))
	if to.Reason != "" {
		p = message.AppendProperty(p, message.PropFailureReason, to.Reason)
	}
	if to.Level > 0 {
		p = message.AppendProperty(p, message.PropRealTopic, m.Topic)
		p = message.AppendProperty(p, message.PropRealQueueID, strconv.Itoa(int(m.QueueID)))
		m.Topic, m.QueueID = protocol.TopicSchedule, int32(to.Level-1)
	}
	m.Properties = message.AppendInMapOrder(nil, p, nil)
	if _, lite := message.FindProperty(p, message.PropLiteTopic); lite {
		DropLMQs(m) // or a dead letter would be the next message of its lite topic, for all groups
	}
	return m, Fit(m, limit)
}

// replaced are the properties of the original that Copy sets again or that are only valid for the original record.
// replacedByDelay are those of a copy with a delay level.
var (
	replaced = []string{
		message.PropDelay, message.PropWait, message.PropRetryTopic, message.PropOriginID, message.PropFailureReason, message.PropCRC32,
		message.PropReadFrom,
	}
	replacedByDelay = append(replaced[:len(replaced):len(replaced)], message.PropRealTopic, message.PropRealQueueID,
		message.PropTimerDelaySec, message.PropTimerDelayMs, message.PropTimerDeliverMs, message.PropStartDeliverTime)
)
