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

// A light message queue (LMQ) is an additional queue from which a message can be read. It is queue 0 of a topic whose
// name starts with lmqPrefix.
//
// The property INNER_MULTI_DISPATCH of a message lists the names of its LMQs, separated by commas. The message is
// stored once, in its own topic, and gets an entry in each of these LMQs. The property INNER_MULTI_QUEUE_OFFSET lists
// the offsets of the message in the LMQs, in the same order. The offsets are known only when the message is appended,
// so the commit log writes them into the record at that moment.
const (
	lmqPrefix    = "%LMQ%"
	lmqSeparator = ","
)

// A message that waits in a system topic is added to its light message queues (LMQs) only later, when it is delivered
// to its real topic. These constants identify such system topics:
//   - systemPrefix is the prefix of topics such as rmq_sys_wheel_timer, where timed messages wait.
//   - halfTopic is the topic where transactional messages wait for their commit.
const (
	systemPrefix = "rmq_sys_"
	halfTopic    = "RMQ_SYS_TRANS_HALF_TOPIC"
)

// minRecordSize is a lower bound for the size of records in bytes.
const minRecordSize = 80

// lmqList returns the comma-separated names of a message's light message queues (LMQs), from its property
// INNER_MULTI_DISPATCH. It returns nil if the message is not added to LMQs.
func lmqList(topic, properties []byte) []byte {
	names, ok := message.FindProperty(properties, message.PropMultiDispatch)
	if !ok || !usesLMQs(names, text(topic)) {
		return nil
	}
	return names
}

// usesLMQs reports whether a message in the given topic is added to light message queues (LMQs). list is the message's
// property INNER_MULTI_DISPATCH, which names the LMQs.
//
// The result is false if the list is blank, or if the topic is a retry topic. It is also false while a delayed, timed
// or transactional message waits in a system topic.
func usesLMQs(list []byte, topic string) bool {
	return len(bytes.TrimSpace(list)) > 0 &&
		!strings.HasPrefix(topic, retryPrefix) &&
		!strings.HasPrefix(topic, systemPrefix) &&
		topic != scheduleTopic &&
		topic != halfTopic
}

// splitLMQs splits a comma-separated list of names of light message queues (LMQs). It ignores commas at the end, as
// Java's String.split does.
func splitLMQs(names []byte) []string {
	return strings.Split(strings.TrimRight(string(names), lmqSeparator), lmqSeparator)
}

// CheckLMQs validates a message's property INNER_MULTI_DISPATCH, which lists the light message queues (LMQs) that the
// message is added to. Each name in the list must be a valid topic name that starts with %LMQ%, must appear only once,
// and must differ from the message's own topic.
//
// Call CheckLMQs before appending a message. The store itself accepts a message with an invalid list, but adds it to no
// LMQ.
func CheckLMQs(topic string, list []byte) error {
	if !usesLMQs(list, topic) {
		return nil
	}
	return checkLMQs(topic, splitLMQs(list))
}

// LMQOffsetsSize returns the maximum size in bytes of the property INNER_MULTI_QUEUE_OFFSET, which the store adds to a
// message with the given comma-separated list of light message queues (LMQs).
func LMQOffsetsSize(list []byte) int {
	const digits = 19
	count := bytes.Count(list, []byte(lmqSeparator)) + 1
	return len(message.PropMultiQueueOffset) + 2 + count*(digits+len(lmqSeparator))
}

// checkLMQs returns an error if the LMQ names of a message break one of the rules that CheckLMQs lists.
//
// On a Java broker, an invalid list such as "orders,%LMQ%a" (the first name lacks the prefix) blocks all queues. That
// broker stores the message, fails to add it to its queues, and retries forever, so no later message reaches a queue.
func checkLMQs(topic string, names []string) error {
	for i, name := range names {
		switch {
		case !strings.HasPrefix(name, lmqPrefix) || len(name) == len(lmqPrefix):
			return fmt.Errorf("%s contains %.64q: all names must start with %s", message.PropMultiDispatch, name,
				lmqPrefix)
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

// lmqNames returns the names of the light message queues (LMQs) to which a message is added. It returns nil if there
// are none, or if the message's list of LMQs is invalid.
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

// draftForLMQs adds the record for a message with light message queues (LMQs) to b. q is the message's own queue, and
// the names are those of its LMQs. If addCRC is true, the record gets a checksum property.
func (a *appender) draftForLMQs(b *draftList, q *queue, m *Message, names []string, addCRC bool) (Status, error) {
	lmqs := make(commitlog.LMQs, len(names)) // The log keeps this slice, so it cannot come from a pool.
	for i, name := range names {
		q, err := a.queues.queueFor(name, 0)
		if err != nil {
			return ServiceNotAvailable, err
		}
		if q.Layout() != consumequeue.Simple {
			return MessageIllegal, fmt.Errorf("topic %s has batch queues and cannot be an LMQ", name)
		}
		lmqs[i].Name = q.name().Topic
		lmqs[i].Counter = &q.counter
	}
	properties := a.lmqProperties(b, m, lmqs, addCRC)
	b.list = append(b.list, commitlog.Draft{HasRecordCRC: addCRC, LMQs: &lmqs})
	d := &b.list[len(b.list)-1]
	a.draft(d, q, m, m.Body, properties, m.Flag)
	return OK, nil
}

// lmqProperties returns the encoded properties of a message that has light message queues (LMQs), in the same order as
// a Java broker.
//
// The property INNER_MULTI_QUEUE_OFFSET lists the message's offset in each LMQ, as decimal text. The offsets are not
// known yet, so they are filled in later:
//  1. lmqProperties writes a placeholder, such as "000", for each offset.
//  2. lmqProperties points the byte slice lmqs[i].Offset at placeholder i, inside the returned properties.
//  3. During the append, the commit log overwrites the placeholder through that slice.
func (a *appender) lmqProperties(b *draftList, m *Message, lmqs commitlog.LMQs, addCRC bool) []byte {
	var space []byte
	digits := make([]int, len(lmqs))
	for i := range lmqs {
		if i > 0 {
			space = append(space, lmqSeparator...)
		}
		digits[i] = commitlog.Digits(a.log.NextOffset(lmqs[i].Counter))
		space = append(space, bytes.Repeat([]byte{'0'}, digits[i])...)
	}
	// Reuse the property map, because allocating a map for each message would cause more garbage collections. Each
	// collection is expensive when the broker holds a million light message queues in memory.
	all := &b.ordered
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
			// Like a Java broker, leave out the delay properties of a delayed message that is now due.
			return m.Delayed
		}
		return false
	})
	if addCRC {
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

// errOwnOffsets is the error for a batch in which the client has set INNER_MULTI_QUEUE_OFFSET. This property lists a
// message's offsets in its light message queues, and only the store may set it. Otherwise recovery, which rebuilds
// these queues from the property, would add the message at offsets that the client has made up.
var errOwnOffsets = errors.New(message.PropMultiQueueOffset + " in a batch: only the broker sets this property")

// dispatchLMQsLocked adds a record to each of its light message queues (LMQs). It is called when the record has become
// readable in the commit log.
func (d *dispatcher) dispatchLMQsLocked(e *commitlog.Entry) {
	for _, lmq := range *e.LMQs {
		q := lmq.Counter.Owner.(*queue)
		d.putLocked(q, &queueRecord{
			physicalOffset: e.PhysicalOffset,
			queueOffset:    lmq.QueueOffset,
			size:           int32(len(e.Record)),
			messages:       1,
			tagsCode:       e.TagsCode,
			storeTime:      e.StoreTimestamp,
		})
	}
}

// reportLMQArrivals tells the broker that each light message queue (LMQ) of a record has a new message.
func (d *dispatcher) reportLMQArrivals(e *commitlog.Entry) {
	for _, lmq := range *e.LMQs {
		q := lmq.Counter.Owner.(*queue)
		d.state.Arrived(Arrival{
			Topic:          q.name().Topic,
			QueueID:        q.name().QueueID,
			Next:           lmq.QueueOffset + 1,
			PhysicalOffset: e.PhysicalOffset,
			TagsCode:       e.TagsCode,
			StoreTimestamp: e.StoreTimestamp,
		})
	}
}

// addToLMQs adds a record to its light message queues (LMQs) during recovery. It takes their names from the record's
// properties. fillingGaps is true in recovery's second pass over the log (see fillGaps).
func (r *recovery) addToLMQs(rec *message.Record, fillingGaps bool) error {
	if !r.cfg.dispatchesLMQs() {
		return nil
	}
	names, offsets := storedLMQs(rec)
	for i, name := range names {
		if err := r.addToLMQ(rec, name, offsets[i], fillingGaps); err != nil {
			return err
		}
	}
	return nil
}

// storedLMQs returns the names of the light message queues (LMQs) of a stored record, and the offset of the record in
// each LMQ. Both come from the record's properties.
func storedLMQs(rec *message.Record) (names []string, offsets []int64) {
	given, _ := message.FindProperty(rec.Properties, message.PropMultiQueueOffset)
	if len(given) == 0 || rec.SysFlag&message.FlagInnerBatch != 0 {
		return nil, nil
	}
	names = lmqNames(rec.Topic, rec.Properties)
	all := strings.Split(string(given), lmqSeparator)
	if len(all) != len(names) {
		// The number of offsets differs from the number of LMQ names. Like a Java broker, add the record to no LMQ.
		return nil, nil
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

// acceptsLMQOffset reports whether a stored record may be added to the light message queue (LMQ) q at the given queue
// offset. physicalOffset is the record's position in the log. A batch queue cannot be an LMQ, and accepts no offset.
//
// The offset comes from the property INNER_MULTI_QUEUE_OFFSET, which the store normally sets. The check protects
// against a value that a sender has made up:
//  1. While LMQs are disabled, a sender sets the property to one billion.
//  2. LMQs are enabled later, and the store reads the offset from the stored record.
//  3. Without the check, the store would add a billion empty entries to the queue to reach that offset.
func (q *queue) acceptsLMQOffset(physicalOffset, offset int64) bool {
	// The offset can lie outside the queue, on either side:
	//   - An offset below the start is accepted. Recovery rebuilds a lost queue from the newest part of the log first,
	//     so a queue can start at offset 100, and get offset 3 later.
	//   - An offset beyond the end leaves a gap. It is accepted only if lost messages can explain the gap. Otherwise a
	//     sender has forged the offset.
	return q.Layout() == consumequeue.Simple && (offset < q.Start() || q.isPlausibleGap(physicalOffset, offset))
}

// isPlausibleGap reports whether lost messages can explain the gap between the end of q and a record's queue offset.
// Messages can be lost in a damaged part of the log, for example. physicalOffset is the record's position in the log.
//
// Suppose that q expects offset 20 next, but the record has offset 30. Then 10 messages are missing. Each would have
// taken at least 80 bytes of log. So at least 800 bytes must lie between the last record of q and this record.
func (q *queue) isPlausibleGap(physicalOffset, offset int64) bool {
	return offset-q.End() <= (physicalOffset-q.PhysicalEnd())/minRecordSize
}

// addToLMQ adds a record to one light message queue (LMQ) during recovery. The given offset is the record's queue
// offset in that LMQ, and comes from the record's properties.
//
// fillingGaps is true in recovery's second pass over the log, which restores older entries, such as those of a lost
// queue file.
func (r *recovery) addToLMQ(rec *message.Record, name string, offset int64, fillingGaps bool) error {
	q, err := r.queueNamed(name, 0, rec.PhysicalOffset)
	if q == nil || err != nil {
		return err
	}
	if !q.acceptsLMQOffset(rec.PhysicalOffset, offset) {
		return nil
	}
	return r.put(q, &queueRecord{
		physicalOffset: rec.PhysicalOffset,
		queueOffset:    offset,
		size:           rec.Size,
		messages:       1,
		tagsCode:       r.units.tagsCodeOf(rec),
		storeTime:      rec.StoreTimestamp,
	}, fillingGaps)
}

// dispatchesLMQs reports whether the settings allow the store to add messages to light message queues (LMQs).
func (c *Config) dispatchesLMQs() bool { return c.LMQ.Enable && c.LMQ.Dispatch }
