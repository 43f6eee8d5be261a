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

// ErrQueueRemoved is returned by Append if the queue was removed. The caller looks the queue up again and retries.
var ErrQueueRemoved = errors.New("the queue was removed")

// ErrDigits is returned by Append if the placeholder for a queue offset in a draft's properties has the wrong length.
// For example, the draft was built for offset 99, but another sender came first, and the offset is now 100. The caller
// then calls NextOffset and builds the draft again.
var ErrDigits = errors.New("the queue offset has another number of digits")

// Digits returns the number of decimal digits of an offset.
func Digits(offset int64) int {
	n := 1
	for ; offset > 9; offset /= 10 {
		n++
	}
	return n
}

// NextOffset returns the queue offset of the queue's next message.
func (l *Log) NextOffset(c *Counter) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return c.next
}

// SetNextOffset sets the queue offset of the queue's next message. It is called at startup.
func (l *Log) SetNextOffset(c *Counter, next int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c.next = next
}

// RemoveQueues marks the queues of the given counters as removed. Every later Append to one of these queues returns
// ErrQueueRemoved.
func (l *Log) RemoveQueues(counters []*Counter) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range counters {
		c.removed = true
	}
}

// Append adds the drafts to the log as adjacent records in one file. The records get consecutive offsets in the queue
// that c counts, except for a draft that has its own Counter. After a crash, the log has all of the records, only the
// first few, or none. Append keeps no reference to the drafts. It only copies the records into memory, so it does not
// block on I/O. The next Commit writes them.
//
// If the error is nil, w is notified of the result later. Otherwise w is never called, and the status is the reason for
// the refusal. If noWait is true, w is notified right after the write, even with sync flush.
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

	if !l.ticking.Load() && l.ticking.CompareAndSwap(false, true) {
		wake(l.wakeTicker)
	}
	return OK, nil
}

// checkOffsetsLocked returns ErrQueueRemoved if a queue of the draft was removed. A draft can have placeholders for
// queue offsets in its properties. If an actual offset has more or fewer digits than its placeholder, the error is
// ErrDigits.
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

// assignLocked gives the record the next offset of each of its light message queues, and writes the digits of that
// offset into the record's properties.
func (l *LMQs) assignLocked() {
	for i := range *l {
		light := &(*l)[i]
		light.QueueOffset = light.Counter.next
		light.Counter.next++
		strconv.AppendInt(light.Offset[:0], light.QueueOffset, 10)
	}
}

// undoLocked is called for a record that is removed from the end of the log. It sets the offset counters of the
// record's queues back to the record's offsets, so that the next records get these offsets. To remove several
// records, the caller must undo the newest record first, so that the counters end at the oldest record.
func (e *Entry) undoLocked() {
	if !e.Queued {
		return
	}
	e.Counter.next = e.QueueOffset
	if e.LMQs != nil {
		e.LMQs.undoLocked()
	}
}

// undoLocked gives the offsets that assignLocked has assigned back to the light message queues.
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

// allocateRecordLocked returns the chunk of memory for the next records, whose size in bytes is total. The caller
// must copy the records into the chunk, after the bytes that the chunk already has.
//
// Each file must end with a blank record, which marks the rest of the file as unused. If the current file has no
// room for both the new records and a blank record, allocateRecordLocked adds the blank record now, and the new
// records go to the next file.
func (l *Log) allocateRecordLocked(total int) *chunk {
	if l.pending == nil {
		l.pending = l.newGroupLocked()
	}
	rest := l.cfg.FileSize - l.pos%l.cfg.FileSize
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

// chunkLocked returns a chunk of memory that has at least the given number of free bytes. Log.pending, the batch of
// records that waits to be written, lists its memory as spans (byte ranges of chunks). If that list does not end with a
// span of the returned chunk, chunkLocked adds one.
func (l *Log) chunkLocked(need int) *chunk {
	if l.chunk == nil || len(l.chunk.mem)-l.chunk.used < need {
		l.chunk = l.tail.grow(l.pos, need, l.delivered.Load())
	}
	spans := l.pending.spans
	if n := len(spans); n == 0 || spans[n-1].chunk != l.chunk {
		l.pending.spans = append(spans, span{l.chunk, l.chunk.used, l.chunk.used})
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

// encodeLocked assigns the offsets of a draft, encodes the record into dst, and adds an entry for the record to
// Log.pending, the batch of records that waits to be written. The argument now is the store time in milliseconds.
func (l *Log) encodeLocked(d *Draft, c *Counter, now int64, dst *chunk) *Entry {
	if d.Counter != nil {
		c = d.Counter
	}
	r := &d.Record
	transaction := message.Transaction(r.SysFlag)
	queued := transaction == 0 || transaction == message.TransactionCommit
	messages := max(d.Messages, 1)
	r.PhysicalOffset = l.pos
	r.StoreTimestamp = now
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
		tags = now + d.Delay
	}
	g := l.pending
	g.entries = append(g.entries, Entry{
		Counter:        c,
		Record:         record,
		PhysicalOffset: r.PhysicalOffset,
		QueueOffset:    r.QueueOffset,
		StoreTimestamp: now,
		TagsCode:       tags,
		LMQs:           d.LMQs,
		Messages:       messages,
		Queued:         queued,
		PropertiesLen:  int32(len(r.Properties)),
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

// recycleGroup keeps the memory of a batch of records that was written and delivered, so that a later batch can reuse
// that memory.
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
