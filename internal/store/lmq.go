// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/store/consumequeue"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Light message queues (LMQ). The property INNER_MULTI_DISPATCH of a message contains names of LMQs, separated by
// commas. The message is stored once, in its own topic, and can also be read from each of these queues. Its offsets
// there are in INNER_MULTI_QUEUE_OFFSET, in the same order. Their digits are written while the log is locked. An LMQ is
// queue 0 of a topic with its name.
const (
	lmqPrefix    = "%LMQ%"
	lmqSeparator = ","
)

// Messages in these topics are not added to LMQs: they are on their way to another topic.
const (
	systemPrefix = "rmq_sys_"
	halfTopic    = "RMQ_SYS_TRANS_HALF_TOPIC"
)

// minRecordSize is a lower bound for the size of records in bytes.
const minRecordSize = 80

// lmqList returns the property with the names of a message's LMQs; nil if it has none.
func lmqList(topic, properties []byte) []byte {
	names, ok := message.FindProperty(properties, message.PropMultiDispatch)
	if !ok || !usesLMQs(names, text(topic)) {
		return nil
	}
	return names
}

// usesLMQs reports whether a message of a topic, with this list of LMQs, is to be added to LMQs.
func usesLMQs(list []byte, topic string) bool {
	return len(bytes.TrimSpace(list)) > 0 && !strings.HasPrefix(topic, retryPrefix) && !strings.HasPrefix(topic, systemPrefix) &&
		topic != scheduleTopic && topic != halfTopic
}

// splitLMQs splits a list of LMQs. It ignores commas at the end, as Java's String.split does.
func splitLMQs(names []byte) []string {
	return strings.Split(strings.TrimRight(string(names), lmqSeparator), lmqSeparator)
}

// CheckLMQs returns an error if a message for topic has an invalid list of LMQs in INNER_MULTI_DISPATCH. Such a message
// is stored, but added to no LMQ. (A Java broker accepts some invalid lists, and then stops dispatching.)
func CheckLMQs(topic string, list []byte) error {
	if !usesLMQs(list, topic) {
		return nil
	}
	return checkLMQs(topic, splitLMQs(list))
}

// LMQOffsetsSize returns the maximum size of the property that the store adds to a message with this list of LMQs.
func LMQOffsetsSize(list []byte) int {
	const digits = 19
	return len(message.PropMultiQueueOffset) + 2 + (bytes.Count(list, []byte(lmqSeparator))+1)*(digits+len(lmqSeparator))
}

func checkLMQs(topic string, names []string) error {
	for i, name := range names {
		switch {
		case !strings.HasPrefix(name, lmqPrefix) || len(name) == len(lmqPrefix):
			return fmt.Errorf("%s contains %.64q: all names must start with %s", message.PropMultiDispatch, name, lmqPrefix)
		case !ValidTopic(name):
			return fmt.Errorf("%s contains %.64q, which is not a valid topic name", message.PropMultiDispatch, name)
		case name == topic:
			return fmt.Errorf("%s contains the topic of the message itself", message.PropMultiDispatch)
		case slices.Contains(names[:i], name):
			return fmt.Errorf("%s contains %.64q twice", message.PropMultiDispatch, name)
		}
	}
	return nil
}

// lmqNames returns the names of the LMQs of a message.
func lmqNames(topic, properties []byte) []string {
	list := lmqList(topic, properties)
	if list == nil {
		return nil
	}
	names := splitLMQs(list)
	if checkLMQs(text(topic), names) != nil {
		return nil
	}
	return names
}

// draftForLMQs creates the draft of a message that is added to its queue and to LMQs.
func (a *appender) draftForLMQs(b *draftList, q *queue, m *Message, names []string, seal bool) (Status, error) {
	lmqs := make(commitlog.LMQs, len(names)) // the log keeps this slice
	for i, name := range names {
		q, err := a.queues.queueFor(name, 0)
		if err != nil {
			return ServiceNotAvailable, err
		}
		if q.Layout() != consumequeue.Simple {
			return MessageIllegal, fmt.Errorf("topic %s has batch queues and cannot be an LMQ", name)
		}
		lmqs[i].Name, lmqs[i].Counter = q.name().Topic, &q.counter
	}
	properties := a.lmqProperties(b, m, lmqs, seal)
	b.list = append(b.list, commitlog.Draft{HasRecordCRC: seal, LMQs: &lmqs})
	d := &b.list[len(b.list)-1]
	a.draft(d, q, m, m.Body, properties, m.Flag)
	return OK, nil
}

// lmqProperties returns the properties of a message for LMQs, in the order in which a Java broker writes them, with
// space for the digits of its offsets there. It sets the Offset of each LMQ to that space. Like a Java broker it
// removes the delay of messages that were delayed.
func (a *appender) lmqProperties(b *draftList, m *Message, lmqs commitlog.LMQs, seal bool) []byte {
	var space []byte
	digits := make([]int, len(lmqs))
	for i := range lmqs {
		if i > 0 {
			space = append(space, lmqSeparator...)
		}
		digits[i] = commitlog.Digits(a.log.NextOffset(lmqs[i].Counter))
		space = append(space, bytes.Repeat([]byte{'0'}, digits[i])...)
	}
	all := &b.ordered // reused, because garbage is expensive in a heap with a million queues
	defer all.Reset()
	message.EachProperty(m.Properties, func(name, value []byte) bool {
		all.Put(name, value)
		return true
	})
	if m.Delayed {
		all.PutText(message.PropWait, "false")
	}
	all.PutText(message.PropMultiQueueOffset, string(space))
	from := len(b.properties)
	b.properties = all.Append(b.properties, func(name []byte) bool {
		switch string(name) {
		case commitlog.RecordCRCName:
			return true
		case message.PropDelay, message.PropTimerDeliverMs, message.PropTimerDelaySec:
			return m.Delayed
		}
		return false
	})
	if seal {
		b.properties = commitlog.AppendRecordCRC(b.properties)
	}
	properties := b.properties[from:len(b.properties):len(b.properties)]
	offsets, _ := message.FindProperty(properties, message.PropMultiQueueOffset)
	for i := range lmqs {
		lmqs[i].Offset = offsets[:digits[i]:digits[i]]
		offsets = offsets[min(digits[i]+len(lmqSeparator), len(offsets)):]
	}
	return properties
}

// errOwnOffsets refuses offsets that were set by the client. Recovery could not distinguish them from those that the
// store assigned.
var errOwnOffsets = errors.New(message.PropMultiQueueOffset + " in a batch: only the broker sets this property")

// dispatchLMQsLocked adds a dispatched record to its LMQs.
func (d *dispatcher) dispatchLMQsLocked(e *commitlog.Entry) {
	for _, lmq := range *e.LMQs {
		q := lmq.Counter.Owner.(*queue)
		d.putLocked(q, &queueRecord{
			physicalOffset: e.PhysicalOffset, queueOffset: lmq.QueueOffset, size: int32(len(e.Record)), messages: 1,
			tagsCode: e.TagsCode, storeTime: e.StoreTimestamp,
		})
	}
}

// reportLMQArrivals reports the arrival of a record in its LMQs.
func (d *dispatcher) reportLMQArrivals(e *commitlog.Entry) {
	for _, lmq := range *e.LMQs {
		q := lmq.Counter.Owner.(*queue)
		d.state.Arrived(Arrival{
			Topic: q.name().Topic, QueueID: q.name().QueueID, Next: lmq.QueueOffset + 1, PhysicalOffset: e.PhysicalOffset,
			TagsCode: e.TagsCode, StoreTimestamp: e.StoreTimestamp,
		})
	}
}

// addToLMQs adds a record to its LMQs, according to its properties.
func (r *recovery) addToLMQs(rec *message.Record, fill bool) error {
	if !r.cfg.dispatchesLMQs() {
		return nil
	}
	names, offsets := storedLMQs(rec)
	for i, name := range names {
		if err := r.addToLMQ(rec, name, offsets[i], fill); err != nil {
			return err
		}
	}
	return nil
}

// storedLMQs returns the LMQs of a stored record and its offsets there, according to its properties.
func storedLMQs(rec *message.Record) (names []string, offsets []int64) {
	given, _ := message.FindProperty(rec.Properties, message.PropMultiQueueOffset)
	if len(given) == 0 || rec.SysFlag&message.FlagInnerBatch != 0 {
		return nil, nil
	}
	names = lmqNames(rec.Topic, rec.Properties)
	all := strings.Split(string(given), lmqSeparator)
	if len(all) != len(names) {
		return nil, nil // a Java broker does not add it either
	}
	for _, offset := range all {
		n, err := strconv.ParseInt(offset, 10, 64)
		if err != nil || n < 0 {
			break
		}
		offsets = append(offsets, n)
	}
	return names[:len(offsets)], offsets
}

// canBeLMQ reports whether the record at a physical offset can have an offset in this LMQ. If the message was stored while LMQs
// were disabled, the offset was set by its sender and can be anything, also one for which the log has no space.
func (q *queue) canBeLMQ(physicalOffset, offset int64) bool {
	return q.Layout() == consumequeue.Simple && q.canLack(physicalOffset, offset)
}

// canLack reports whether the log had space for the messages between the end of the queue and an offset, whose message is at a physical
// offset.
func (q *queue) canLack(physicalOffset, offset int64) bool {
	return offset-q.End() <= (physicalOffset-q.PhysicalEnd())/minRecordSize
}

// addToLMQ adds a record to an LMQ, at the offset in its properties.
func (r *recovery) addToLMQ(rec *message.Record, name string, offset int64, fill bool) error {
	q, err := r.queueNamed(name, 0, rec.PhysicalOffset)
	if q == nil || err != nil {
		return err
	}
	if !q.canBeLMQ(rec.PhysicalOffset, offset) {
		return nil
	}
	return r.put(q, &queueRecord{
		physicalOffset: rec.PhysicalOffset, queueOffset: offset, size: rec.Size, messages: 1, tagsCode: r.units.tagsCodeOf(rec), storeTime: rec.StoreTimestamp,
	}, fill)
}

// dispatchesLMQs reports whether messages are added to LMQs.
func (c *Config) dispatchesLMQs() bool { return c.LMQ.Enable && c.LMQ.Dispatch }
