// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"time"

	"github.com/goddard-mq/goddard/internal/store/consumequeue"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// SweepBytes is the size of the buffer of a Sweep, and so of the largest record that it reads.
const SweepBytes = maxColdBlock

// Sweep reads several queues of a topic in the order of the log, so that one read from a file serves all of them.
//
// It passes on only verified records of the local log, and never skips an offset. A queue stops at anything else, such
// as a damaged, expired, tiered or very large message. Store.Read can continue there, and repairs or reports the cause.
// A Sweep is not safe for concurrent use.
type Sweep struct {
	local  *Local
	topic  string
	queues []sweptQueue
	block  []sweptUnit // holds the units whose records are read at once
	record message.Record
}

// sweptQueue is the position of a Sweep in one queue.
type sweptQueue struct {
	q           *queue
	offset, end int64 // are the queue offsets that remain
	number      int64 // is the number of the unit at offset
	// head is the unit at offset. It is valid only if hasHead is set.
	head    consumequeue.Unit
	hasHead bool
	refused bool   // a record was unreadable, or the caller has not accepted it
	units   []byte // holds the encoded units behind head
	space   [unitBatch * consumequeue.BatchUnitSize]byte
}

type sweptUnit struct {
	consumequeue.Unit
	index  int // is the index in Sweep.queues
	number int64
}

// NewSweep returns a Sweep with room for a number of queues. Each is stopped until SetRange is called for it.
func (l *Local) NewSweep(topic string, queues int) *Sweep {
	return &Sweep{local: l, topic: topic, queues: make([]sweptQueue, queues)}
}

// SetRange selects the queue and the offsets that are read for an index.
func (s *Sweep) SetRange(index int, queueID int32, offset, end int64) {
	c := &s.queues[index]
	*c = sweptQueue{q: s.local.queues.get(s.topic, queueID), offset: offset}
	if c.q == nil {
		return
	}
	low, high := c.q.Range(s.local.queues.start(c.q))
	if offset >= low {
		c.end = min(end, high)
		c.number = c.q.UnitNumber(offset)
		c.loadHead()
	}
}

// Stopped reports whether the Sweep reads no more records for an index.
func (s *Sweep) Stopped(index int) bool { return !s.queues[index].hasHead || s.queues[index].refused }

// loadHead decodes the unit at c.offset. If there is no usable unit, the queue stops.
func (c *sweptQueue) loadHead() {
	c.hasHead = false
	if c.offset >= c.end {
		return
	}
	if len(c.units) == 0 {
		var err error
		if c.units, err = c.q.Read(c.space[:0], c.number, unitBatch); err != nil {
			return
		}
	}
	layout := c.q.Layout()
	c.head = layout.Decode(c.units)
	c.units = c.units[layout.UnitSize():]
	first, next := c.head.Offsets(c.number)
	usable := !c.head.Filler() && layout.Valid(c.head) && c.head.Size >= message.BlankSize
	c.hasHead = usable && c.head.Size <= SweepBytes && first == c.offset && next <= c.end
}

// Next reads the next records into buffer, which should have a capacity of SweepBytes, and returns the bytes read.
//
// It calls accept with each record, the index of its queue, and the number of its messages. The record is valid only
// during that call. If accept returns false, that queue stops.
func (s *Sweep) Next(buffer []byte, accept func(index int, r *message.Record, messages int) bool) (bytes int) {
	log := s.local.log
	var waited time.Duration
	for reads := 0; reads < maxLargeDiskCount && bytes < SweepBytes/2; reads++ {
		start, end := s.planBlock()
		if len(s.block) == 0 {
			break
		}
		began := time.Now()
		b, err := log.Read(buffer[:0], start, int(end-start))
		waited += time.Since(began)
		bytes += len(b)
		for _, u := range s.block {
			c := &s.queues[u.index]
			intact := err == nil && !c.refused && s.decode(b[u.PhysicalOffset-start:][:u.Size], u)
			c.refused = !intact || !accept(u.index, &s.record, u.Messages())
		}
	}
	log.YieldToSyncs(waited)
	return bytes
}

// planBlock moves the next units whose records lie close together to s.block, and returns their part of the log.
func (s *Sweep) planBlock() (start, end int64) {
	s.block = s.block[:0]
	files := s.local.log.Files()
	var limit int64
	for index := s.earliest(); index >= 0; index = s.earliest() {
		c := &s.queues[index]
		at, size := c.head.PhysicalOffset, int64(c.head.Size)
		if len(s.block) == 0 {
			start = at
			limit = min(at+SweepBytes, files.Start(at)+files.FileSize())
		} else if at < end || at-end > maxColdGap || at+size > limit {
			break
		}
		end = at + size
		s.block = append(s.block, sweptUnit{c.head, index, c.number})
		c.offset += int64(c.head.Messages())
		c.number++
		c.loadHead()
	}
	return start, end
}

// earliest returns the index of the queue whose next record comes first in the log, or -1 if all have stopped.
func (s *Sweep) earliest() int {
	best := -1
	for i := range s.queues {
		if !s.Stopped(i) && (best < 0 || s.queues[i].head.PhysicalOffset < s.queues[best].head.PhysicalOffset) {
			best = i
		}
	}
	return best
}

// decode decodes b into s.record, and reports whether b is the undamaged record of u.
func (s *Sweep) decode(b []byte, u sweptUnit) bool {
	q := s.queues[u.index].q
	if checkFromFile(s.local.log, b, u.Unit) != nil || (!q.isAt(b, u.number) && q.recordsHavePosition()) {
		return false
	}
	_, err := message.DecodeRecord(b, &s.record, false)
	return err == nil
}
