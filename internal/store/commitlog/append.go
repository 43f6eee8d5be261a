// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package commitlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

// ErrQueueRemoved is returned by Append if a record's queue was deleted after the caller had looked it up. The caller
// should look the queue up again and retry.
var ErrQueueRemoved = errors.New("the queue was removed")

// ErrDigits is returned by Append if the caller has reserved the wrong number of digits for a queue offset. The caller
// should call NextOffset and build the record again.
//
// Two kinds of records hold queue offsets as decimal text in their properties: a batch that is stored as one record,
// and a message for light message queues. The caller builds the properties before the offset is assigned, so it must
// predict the number of digits. For example, it reserves two digits for offset 99, but another sender comes first and
// the offset is 100.
var ErrDigits = errors.New("the queue offset has another number of digits")

// Digits returns the number of decimal digits of an offset.
func Digits(offset int64) int {
	n := 1
	for ; offset > 9; offset /= 10 {
		n++
	}
	return n
}

// NextOffset returns the value of the counter c: the queue offset that the next message of c's queue will get.
func (l *Log) NextOffset(c *Counter) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return c.next
}

// SetNextOffset sets the counter c, which holds the queue offset that the next message of one queue will get. For
// example, recovery calls it for each queue at startup.
func (l *Log) SetNextOffset(c *Counter, next int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c.next = next
}

// RemoveQueues marks queues as removed. Each queue is identified by its Counter, which holds its next queue offset.
// Every later Append to one of these queues returns ErrQueueRemoved.
func (l *Log) RemoveQueues(counters []*Counter) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range counters {
		c.removed = true
	}
}

// Append adds drafts (records without offsets) to the log. It only copies them into memory, and the next Commit writes
// them. So Append does not block on I/O, and the caller may reuse the drafts.
//
// The records are stored next to each other in one file. After a crash, the log may have all of them, only the first
// few, or none. They get consecutive queue offsets from c, the counter of their queue. To put a record into a different
// queue, set Draft.Counter.
//
// If the error is nil, the waiter w gets the result later. With noWait, that happens right after the write, without
// waiting for a sync or for followers. After an error, w is never called, and the returned Status says why the records
// were refused.
func (l *Log) Append(c *Counter, drafts []Draft, w Waiter, noWait bool) (Status, error) {
	total := 0
	for i := range drafts {
		r := &drafts[i].Record
		if n := len(r.Properties); n > message.MaxProperties {
			return PropertiesTooLong, fmt.Errorf("message properties have %d bytes, the limit is %d", n,
				message.MaxProperties)
		}
		r.Size = int32(message.RecordSize(r))
		if r.BodyCRC == 0 {
			r.BodyCRC = message.BodyCRC(r.Body)
		}
		total += int(r.Size)
	}
	if int64(total)+message.BlankSize > l.cfg.FileSize {
		return MessageIllegal, errTooLarge
	}

	l.mu.Lock()
	if status, err := l.checkWritableLocked(c, total); err != nil {
		l.mu.Unlock()
		return status, err
	}
	for i := range drafts {
		if err := l.checkLMQFencesLocked(&drafts[i]); err != nil {
			l.mu.Unlock()
			return ServiceNotAvailable, err
		}
		if err := checkOffsetsLocked(&drafts[i], c); err != nil {
			l.mu.Unlock()
			return UnknownError, err
		}
	}
	dst := l.allocateRecordLocked(total)
	now := time.Now()
	stored := now
	if l.cfg.Now != nil {
		stored = l.cfg.Now()
	}
	g := l.pending
	for i := range drafts {
		e := l.encodeLocked(&drafts[i], c, stored.UnixMilli(), dst)
		if i == 0 {
			e.waiter = w
			e.noWait = noWait
			e.count = int32(len(drafts))
			e.start = now.Sub(l.epoch)
		}
	}
	g.end = l.pos
	g.spans[len(g.spans)-1].to = dst.used
	l.pendingBytes += int64(total)
	l.waiting.Store(int32(len(g.entries)))
	g.requests++
	l.requests.Store(g.requests)
	l.mu.Unlock()

	l.scheduleCommit()
	return OK, nil
}

// checkOffsetsLocked checks that a new record can get an offset in its own queue, and in each of its light message
// queues (LMQs). The error is ErrQueueRemoved or ErrDigits.
func checkOffsetsLocked(d *Draft, c *Counter) error {
	if d.Counter != nil {
		c = d.Counter
		if c.removed {
			return ErrQueueRemoved
		}
	}
	if room := len(d.Offset); room > 0 && room != Digits(c.next) {
		return ErrDigits
	}
	if d.LMQs == nil {
		return nil
	}
	for _, light := range *d.LMQs {
		switch {
		case light.Counter.removed:
			return ErrQueueRemoved
		case len(light.Offset) != Digits(light.Counter.next):
			return ErrDigits
		}
	}
	return nil
}

// assignLocked gives a new record an offset in each of its light message queues (LMQs), and advances the counters of
// these queues. It also writes each offset as decimal text into the reserved space in the record's properties.
func (l *LMQs) assignLocked() {
	for i := range *l {
		light := &(*l)[i]
		light.QueueOffset = light.Counter.next
		light.Counter.next++
		strconv.AppendInt(light.Offset[:0], light.QueueOffset, 10)
	}
}

// undoLocked frees the queue offsets of a record that is removed from the end of the log. For example, if the record
// had offset 7 in its queue, the queue's next record gets offset 7 again. To remove several records, call undoLocked
// from the newest to the oldest, so that each queue continues at its lowest freed offset.
func (e *Entry) undoLocked() {
	if !e.Queued {
		return
	}
	e.Counter.next = e.QueueOffset
	if e.LMQs != nil {
		e.LMQs.undoLocked()
	}
}

// undoLocked frees a record's offsets in its light message queues, so that they are assigned again.
func (l *LMQs) undoLocked() {
	for _, light := range *l {
		light.Counter.next = light.QueueOffset
	}
}

var errTooLarge = errors.New("larger than a file of the log")

func (l *Log) checkWritableLocked(c *Counter, total int) (Status, error) {
	switch {
	case l.refusal != nil:
		return ServiceNotAvailable, l.refusal
	case l.fence != nil && c != l.unfenced:
		return ServiceNotAvailable, l.fence
	case c.removed:
		return UnknownError, ErrQueueRemoved
	}
	if err := l.admitLocked(total); err != nil {
		return Busy, err
	}
	return OK, nil
}

// allocateRecordLocked returns a chunk of memory with room for new records that have the given total size. The caller
// must copy the records into the chunk, starting at chunk.used.
func (l *Log) allocateRecordLocked(total int) *chunk {
	if l.pending == nil {
		l.pending = l.newGroupLocked()
	}
	if l.lent != nil { // The caller of CopyBuffer may still write to that chunk, so it keeps its reference for good.
		l.lent = nil
		l.chunk = nil
	}
	rest := l.cfg.FileSize - l.pos%l.cfg.FileSize
	// Each file must end with a blank record, which marks the rest of the file as unused. If the new records would
	// leave no room for it, end the file now. The new records then go to the next file.
	if int64(total)+message.BlankSize > rest {
		c := l.chunkLocked(message.BlankSize)
		binary.BigEndian.PutUint32(c.mem[c.used:], uint32(rest))
		binary.BigEndian.PutUint32(c.mem[c.used+4:], message.MagicBlank)
		c.used += message.BlankSize
		l.pending.spans[len(l.pending.spans)-1].to = c.used
		l.pos += rest
		l.chunk = nil
	}
	return l.chunkLocked(total)
}

// chunkLocked returns a chunk of memory that has at least the given number of free bytes.
//
// After the caller has copied records into the chunk, it must extend the last byte range in l.pending.spans to cover
// them. The log writes only the ranges in that list.
func (l *Log) chunkLocked(need int) *chunk {
	l.chunkWithRoomLocked(need)
	// Make sure that the last range to be written lies in the returned chunk. A new range starts empty.
	spans := l.pending.spans
	if n := len(spans); n == 0 || spans[n-1].chunk != l.chunk {
		l.pending.spans = append(spans, span{l.chunk, l.chunk.used, l.chunk.used})
	}
	return l.chunk
}

// chunkWithRoomLocked returns the chunk in which the log continues. It begins a new one unless need bytes are free.
func (l *Log) chunkWithRoomLocked(need int) *chunk {
	if l.chunk == nil || len(l.chunk.mem)-l.chunk.used < need {
		l.chunk = l.tail.grow(l.pos, need, l.delivered.Load())
	}
	return l.chunk
}

func (l *Log) newGroupLocked() *group {
	var g *group
	if n := len(l.spareGroups); n > 0 {
		g = l.spareGroups[n-1]
		l.spareGroups = l.spareGroups[:n-1]
	} else {
		g = new(group)
	}
	g.begin = l.pos
	return g
}

// encodeLocked turns a draft (a record without offsets) into a finished record. It assigns the offsets, encodes the
// record into dst, and adds the record to the batch that waits to be written. storeTime is in milliseconds.
func (l *Log) encodeLocked(d *Draft, c *Counter, storeTime int64, dst *chunk) *Entry {
	if d.Counter != nil {
		c = d.Counter
	}
	r := &d.Record
	transaction := message.Transaction(r.SysFlag)
	queued := transaction == 0 || transaction == message.TransactionCommit
	messages := max(d.Messages, 1)
	r.PhysicalOffset = l.pos
	r.StoreTimestamp = storeTime
	r.QueueOffset = 0
	if queued {
		r.QueueOffset = c.next
		c.next += int64(messages)
		if len(d.Offset) > 0 {
			strconv.AppendInt(d.Offset[:0], r.QueueOffset, 10)
		}
		if d.LMQs != nil {
			d.LMQs.assignLocked()
		}
	}
	end := dst.used + int(r.Size)
	record := message.AppendRecord(dst.mem[dst.used:dst.used:end], r)
	if d.HasRecordCRC {
		fillRecordCRC(record)
	}
	dst.used = end
	l.pos += int64(r.Size)

	tags := d.TagsCode
	if d.Delayed {
		tags = storeTime + d.Delay
	}
	g := l.pending
	g.entries = append(g.entries, Entry{
		Counter:        c,
		Record:         record,
		PhysicalOffset: r.PhysicalOffset,
		QueueOffset:    r.QueueOffset,
		StoreTimestamp: storeTime,
		TagsCode:       tags,
		LMQs:           d.LMQs,
		Messages:       messages,
		Queued:         queued,
		PropertiesLen:  int32(len(r.Properties)),
		queueID:        r.QueueID,
	})
	return &g.entries[len(g.entries)-1]
}

// takePendingLocked removes and returns the batch of records that waits to be written, or nil if there is none.
func (l *Log) takePendingLocked() *group {
	g := l.pending
	l.pending = nil
	l.pendingBytes = 0
	l.waiting.Store(0)
	l.requests.Store(0)
	return g
}

func (l *Log) takePending() *group {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.takePendingLocked()
}

// recycleGroup keeps the memory of a batch of records for reuse by a later batch. It is called when the log has
// completely finished with the batch.
func (l *Log) recycleGroup(g *group) {
	if cap(g.entries) > keepEntries || cap(g.spans) > keepSpans {
		return
	}
	g.notifying.Lock()
	g.reset()
	g.notifying.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.spareGroups) < keepGroups {
		l.spareGroups = append(l.spareGroups, g)
	}
}
