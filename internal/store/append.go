// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/store/consumequeue"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// scheduleTopic is the topic in which messages with a delay level wait. A consume queue entry normally holds the hash
// of the message's tags. In this topic, that field (the tags code) holds the time at which the message is due.
const scheduleTopic = "SCHEDULE_TOPIC_XXXX"

// maxTopic is the maximum length of a topic name in bytes. Retry topics and dead-letter topics, whose names start with
// retryPrefix or deadPrefix, may have up to maxRetryTopic bytes.
const (
	maxTopic      = 127
	maxRetryTopic = 255
	retryPrefix   = "%RETRY%"
	deadPrefix    = "%DLQ%"
)

// appender checks new messages, encodes them as records and appends the records to the log.
type appender struct {
	cfg     *vsync.Pointer[Config]
	log     *commitlog.Log
	queues  *queueTable
	units   *unitBuilder
	state   State
	placer  Placer // may be nil
	refusal *refusal

	now func() time.Time // returns the current time for computing the age of messages; see Store.Now

	// stateCounter is a dummy counter of queue offsets, for the records in which the broker saves its own state. These
	// records belong to no queue, but Log.Append always requires a counter.
	stateCounter commitlog.Counter
	rejected     atomic.Int64 // counts the appends that were refused at once, before any write
}

// Append encodes m and assigns its offsets. It does not wait for the disk. Call Commit afterwards to start the write.
// Without Commit, a background goroutine starts the write within 5 ms.
//
// The waiter w gets the result when the message is as durable as the setting flushDiskType requires. If the message is
// refused, w gets the error before Append returns, so the caller must not hold a lock that w needs.
//
// The queue offset is final only when w.Appended reports success. If the write fails because the disk is full, the
// message is not stored, and a later message gets its offset.
func (a *appender) Append(m *Message, w Waiter) { a.AppendTogether(unsafe.Slice(m, 1), w) }

// ParentOf returns Placer.Parent, or without a Placer the queue that the message names.
func (a *appender) ParentOf(m *Message) int32 {
	if a.placer == nil {
		return m.QueueID
	}
	return a.placer.Parent(m)
}

// Commit starts writing the appended messages to the log, and may return before they are written. The broker calls it
// once after it has handled all requests in a connection's read buffer, so that one write stores the messages of many
// requests.
func (a *appender) Commit() { a.log.Commit() }

// Sync blocks until all data written to the log is synced to disk, even with ASYNC_FLUSH. So every message whose append
// was already reported as successful is on disk when Sync returns without an error.
func (a *appender) Sync() error { return a.log.SyncTo(a.log.Max()) }

// AppendTogether is like Append for several messages, which may be in different topics. If one message is refused, all
// are refused.
//
// The messages are stored next to each other in one file. After a crash, the log may have all of them, only the first
// few, or none.
//
// The waiter w gets one result, which has the offsets of the first message. The fields NoWait and Offsets of the
// first message apply to all messages.
func (a *appender) AppendTogether(messages []Message, w Waiter) {
	status, err := a.appendTogether(messages, w)
	if err == nil {
		return
	}
	a.rejected.Add(1)
	w.Appended(&Appended{Status: status, Err: err})
	w.Flush()
}

func (a *appender) appendTogether(messages []Message, w Waiter) (Status, error) {
	if reason := a.refusal.current.Load(); reason != nil && !a.refusal.exempts(&messages[0]) {
		return ServiceNotAvailable, *reason
	}
	if err := a.checkMessages(messages); err != nil {
		return MessageIllegal, err
	}
	if a.placer != nil && a.placer.Place(messages) {
		defer a.placer.Unlock()
	}
	for {
		status, err := a.tryTogether(messages, w)
		if !errors.Is(err, commitlog.ErrQueueRemoved) && !errors.Is(err, commitlog.ErrDigits) {
			return status, err
		}
	}
}

func (a *appender) tryTogether(messages []Message, w Waiter) (Status, error) {
	b := drafts.Get().(*draftList)
	defer b.release()
	addCRC := a.cfg.Load().Recovery.AppendSeal
	var q *queue
	for i := range messages {
		m := &messages[i]
		if i == 0 || !sameQueue(m, &messages[i-1]) {
			var status Status
			var err error
			if q, status, err = a.queueOf(m); err != nil {
				return status, err
			}
		}
		from := len(b.list)
		if status, err := a.draftAny(b, q, m, addCRC); err != nil {
			return status, err
		}
		for i := range b.list[from:] {
			b.list[from+i].Counter = &q.counter
		}
	}
	first := &messages[0]
	status, err := a.log.Append(b.list[0].Counter, b.list, w, first.NoWait)
	if err == nil && first.Offsets != nil {
		for i := range b.list {
			*first.Offsets = append(*first.Offsets, b.list[i].Record.PhysicalOffset)
		}
	}
	return status, err
}

// sameQueue reports whether two messages are for the same queue.
func sameQueue(a, b *Message) bool { return a.QueueID == b.QueueID && a.Topic == b.Topic }

// queueOf returns the queue for a new message, and creates the queue if it does not exist.
func (a *appender) queueOf(m *Message) (*queue, Status, error) {
	q, err := a.queues.queueFor(m.Topic, m.QueueID)
	switch {
	case err != nil && !ValidTopic(m.Topic):
		return nil, MessageIllegal, err
	case err != nil:
		return nil, ServiceNotAvailable, err
	}
	return q, OK, nil
}

// draftAny prepares the log records for any kind of message: a single message, a batch, or a message that also goes to
// light message queues. It adds the records to b as drafts, which have no offsets yet. If addCRC is true, each record
// gets a property with a checksum of the whole record.
func (a *appender) draftAny(b *draftList, q *queue, m *Message, addCRC bool) (Status, error) {
	if m.InnerBatch {
		return a.draftInner(b, q, m, addCRC)
	}
	if a.cfg.Load().LMQ.Enable && !m.Batch && q.Layout() == consumequeue.Simple && queued(m.SysFlag) {
		if names := lmqNames(q.topic(), m.Properties); names != nil {
			return a.draftForLMQs(b, q, m, names, addCRC)
		}
	}
	return a.draftAll(b, q, m, addCRC)
}

// queued reports whether a record with these system flags is added to its queue. Prepared and rolled-back messages of
// transactions are not added, because consumers must not see them.
func queued(sysFlag int32) bool {
	t := message.Transaction(sysFlag)
	return t == 0 || t == message.TransactionCommit
}

// checkMessages returns an error if one of the messages cannot be stored.
func (a *appender) checkMessages(messages []Message) error {
	maxBody := a.cfg.Load().BodyLimit()
	for i := range messages {
		m := &messages[i]
		if i == 0 || !sameQueue(m, &messages[i-1]) {
			if err := checkQueueName(m); err != nil {
				return err
			}
		}
		if err := checkContent(m, maxBody); err != nil {
			return err
		}
	}
	return nil
}

// checkQueueName returns an error if no queue can have the topic and the queue id of a message.
func checkQueueName(m *Message) error {
	limit := maxTopic
	if strings.HasPrefix(m.Topic, retryPrefix) || strings.HasPrefix(m.Topic, deadPrefix) {
		limit = maxRetryTopic
	}
	switch {
	case len(m.Topic) == 0 || len(m.Topic) > limit:
		return fmt.Errorf("topic name has %d bytes, it must have 1 to %d", len(m.Topic), limit)
	case strings.ContainsAny(m.Topic, "/\x00") || m.Topic == "." || m.Topic == "..":
		return fmt.Errorf("topic name %q cannot be used as a directory name", m.Topic)
	case m.QueueID < 0:
		return fmt.Errorf("queue id is %d, it must not be negative", m.QueueID)
	}
	return nil
}

// checkContent returns an error if the body of a message is too large, or its flags contradict each other.
func checkContent(m *Message, maxBody int) error {
	switch {
	case len(m.Body) > maxBody && !m.Copy:
		return fmt.Errorf("message body has %d bytes, the limit is %d (maxMessageSize)", len(m.Body), maxBody)
	case m.SysFlag&message.FlagInnerBatch != 0 && !m.InnerBatch:
		return errors.New("system flag of an inner batch on a message that is none")
	case m.InnerBatch && !m.Batch:
		return errors.New("inner batch is not a batch")
	case m.Batch && message.Transaction(m.SysFlag) != 0:
		return errors.New("batches cannot be part of a transaction")
	}
	return nil
}

// draft copies the fields of a message into the record d. The commit log adds the offsets and the store time later.
func (a *appender) draft(d *commitlog.Draft, q *queue, m *Message, body, properties []byte, flag int32) {
	// Make sure that the record does not end with a zero byte. Unwritten parts of a log file are zeros, so recovery
	// would take the record for an incomplete write. The properties come last in a record, and an extra property
	// separator (0x02) at their end does no harm.
	if n := len(properties); n > 0 && properties[n-1] == 0 {
		properties = append(properties[:n:n], 0x02)
	}
	d.Record = message.Record{
		QueueID:        m.QueueID,
		Flag:           flag,
		SysFlag:        m.SysFlag,
		BornTimestamp:  m.BornTimestamp,
		BornHost:       m.BornHost,
		StoreHost:      m.StoreHost,
		ReconsumeTimes: m.ReconsumeTimes,
		PreparedOffset: m.PreparedOffset,
		Body:           body,
		Topic:          q.topic(),
		Properties:     properties,
	}
	d.TagsCode, d.Delay, d.Delayed = a.units.tagsCode(q.topic(), properties)
}

// draftList holds the drafts of one append, and a buffer for their properties. A draft is a record that has no offsets
// yet.
type draftList struct {
	list       []commitlog.Draft
	properties []byte
	// ordered is a map that lmqProperties reuses for each message, to avoid an allocation. The map sorts properties as
	// a Java HashMap does, so that Goddard stores the same bytes as a Java broker.
	ordered message.PropertyMap
}

var drafts = sync.Pool{New: func() any { return new(draftList) }}

// maxPooledProperties is the size in bytes of the largest property buffer that a draftList keeps for reuse. A larger
// buffer is dropped, so that one large batch does not occupy memory for a long time.
const maxPooledProperties = 1 << 20

// AwaitRoom blocks until the log's write buffer has room for a large message, and reserves that room. This keeps the
// append from being refused as busy. size is the length of the body in bytes. After the append, the caller must call
// done to free the reservation.
//
// A body of at most 32 KiB (waitingAppend in package commitlog) needs no reservation, so AwaitRoom returns at once. If
// the wait times out, AwaitRoom returns without a reservation, and the append may be refused as busy.
func (a *appender) AwaitRoom(size int) (done func()) { return a.log.AwaitRoom(size) }

func (b *draftList) release() {
	clear(b.list) // Otherwise the pool would keep the message bodies from being garbage collected.
	b.list = b.list[:0]
	b.properties = b.properties[:0]
	if cap(b.properties) > maxPooledProperties {
		b.properties = nil
	}
	drafts.Put(b)
}

// draftAll adds one record to b for a single message, or one record for each message of a batch. If one message of a
// batch is refused, the whole batch is refused.
func (a *appender) draftAll(b *draftList, q *queue, m *Message, addCRC bool) (Status, error) {
	if !m.Batch {
		return a.draftItem(b, q, m, m.Body, m.Properties, nil, m.Flag, addCRC)
	}
	if _, delayed := message.FindProperty(m.Properties, message.PropDelay); delayed {
		return MessageIllegal, errors.New("batches cannot be delayed")
	}
	status := OK
	err := message.EachBatchItem(m.Body, func(it message.BatchItem) (err error) {
		status, err = a.draftItem(b, q, m, it.Body, it.Properties, m.Properties, it.Flag, addCRC)
		return err
	})
	switch {
	case err != nil && status == OK:
		return MessageIllegal, err
	case err == nil && len(b.list) == 0:
		return MessageIllegal, errors.New("batch contains no messages")
	}
	return status, err
}

func (a *appender) draftItem(
	b *draftList, q *queue, m *Message, body, own, common []byte, flag int32, addCRC bool,
) (Status, error) {
	properties := own
	if m.Batch && a.cfg.Load().LMQ.Enable {
		if _, given := message.FindProperty(own, message.PropMultiQueueOffset); given {
			return MessageIllegal, errOwnOffsets
		}
	}
	if len(common) > 0 || addCRC {
		// All records in b share the buffer b.properties. Add this record's properties at its end. If that reallocates
		// the buffer, the earlier records stay valid, because their slices still point to the old array.
		from := len(b.properties)
		if _, hasCRC := message.FindProperty(own, commitlog.RecordCRCName); hasCRC {
			// The message already has a checksum property (__CRC32#), for example because it was read from the log and
			// is now stored again. Remove that property, because the old checksum is wrong for the new record.
			b.properties = message.NormalizeProperties(b.properties, own, commitlog.RecordCRCName)
		} else {
			b.properties = append(b.properties, own...)
		}
		if n := len(b.properties); n > from && b.properties[n-1] != 0x02 {
			b.properties = append(b.properties, 0x02)
		}
		b.properties = append(b.properties, common...)
		if addCRC {
			b.properties = commitlog.AppendRecordCRC(b.properties)
		}
		properties = b.properties[from:len(b.properties):len(b.properties)]
	}
	b.list = append(b.list, commitlog.Draft{HasRecordCRC: addCRC})
	a.draft(&b.list[len(b.list)-1], q, m, body, properties, flag)
	return OK, nil
}

// text converts bytes to a string without copying them, for lookups that do not keep the string.
func text(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }
