// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

// An operator skips messages. A skip has the effect of an ack, so the rest of the state stays, whereas a reset drops it.

import (
	"cmp"
	"sync"

	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// skipping is the effect of a skip on a queue.
type skipping struct {
	protocol.SkipResult
	leases []lease // that it removes
	cursor int64
}

// planSkip returns the effect of skipping up to count unfinished messages from an offset on and before end. stored is the first offset that the
// store has. Messages beyond the cursor are skipped only if no others lie between.
func (q *queue) planSkip(from, end, count, stored int64) skipping {
	p := skipping{Pops: true, First: from, End: from, Before: q.floor(), cursor: q.cursor}
	for l := range q.leases.from(from) {
		if l.offset >= end || p.Skipped == count {
			break
		}
		p.leases, p.End, p.Holder = append(p.leases, l), l.offset+1, cmp.Or(p.Holder, q.holders[l.offset])
		p.Skipped++
	}
	next := max(q.cursor, stored)
	if fresh := min(end-next, count-p.Skipped); fresh > 0 && from <= next {
		p.cursor, p.End, p.Skipped = next+fresh, next+fresh, p.Skipped+fresh
	}
	p.After = p.cursor
	for l := range q.leases.from(0) {
		if l.offset < from || l.offset >= p.End {
			p.After = l.offset
			break
		}
	}
	return p
}

func skipKey(h *protocol.SkipHeader) key { return key{name{h.Group, h.Topic}, h.QueueID} }

// PreviewSkip returns the range for Skip. The range is empty if h names a message that is finished, or that the group has not reached.
func (s *Service) PreviewSkip(h *protocol.SkipHeader) protocol.SkipResult {
	stored, end := s.d.Store.QueueRange(h.Topic, h.QueueID)
	s.mu.Lock()
	defer s.unlock()
	q, from := s.currentLocked(skipKey(h)), h.Offset
	if q == nil {
		return protocol.SkipResult{}
	}
	if _, leased := q.leases.get(from); from == protocol.NextUnfinished {
		if from = q.floor(); q.leases.count == 0 {
			from = max(from, stored)
		}
	} else if !leased && from != max(q.cursor, stored) {
		end = from
	}
	return q.planSkip(from, end, h.Count, stored).SkipResult
}

var errSkipOverruled = protocol.Errorf(protocol.InvalidParameter, "the group has another offset now, or does not pop from the queue: nothing was skipped")

// Skip finishes the messages in a range, and blocks until that is committed.
func (s *Service) Skip(h *protocol.SkipHeader) (protocol.SkipResult, error) {
	if err := s.lockForChange(); err != nil {
		return protocol.SkipResult{}, err
	}
	q := s.currentLocked(skipKey(h))
	s.unlock()
	if q == nil {
		return protocol.SkipResult{}, errSkipOverruled
	}
	q.reading.Lock() // no pop moves the cursor meanwhile
	p, err := s.skip(q, h)
	q.reading.Unlock()
	if err != nil {
		return protocol.SkipResult{}, err
	}
	s.unlocked(q.name)
	return p.SkipResult, s.commit()
}

func (s *Service) skip(q *queue, h *protocol.SkipHeader) (p skipping, err error) {
	stored, end := s.d.Store.QueueRange(q.topic, q.id)
	end = h.Offset + min(h.Count, end-h.Offset)
	if h.DeadLetter {
		s.mu.Lock()
		p = q.planSkip(h.Offset, end, h.Count, stored)
		s.mu.Unlock()
		if p.Skipped > 0 {
			l := lease{offset: h.Offset}
			if len(p.leases) > 0 {
				l = p.leases[0]
			}
			err = s.appendDeadLetter(q.key, l)
		}
	}
	if err == nil {
		err = s.lockForChange()
	}
	if err != nil {
		return p, err
	}
	defer s.unlock()
	if s.currentLocked(q.key) != q {
		return p, errSkipOverruled
	}
	p = q.planSkip(h.Offset, end, h.Count, stored)
	for _, l := range p.leases {
		s.table.finish(q, l)
	}
	if p.cursor != q.cursor {
		s.table.do(q, atOffset(opCursor, p.cursor))
	}
	if p.Skipped > 0 {
		q.seen.from = max(q.seen.from, p.End) // Inspect must not call them acknowledged
	}
	s.publishLocked(q)
	s.journal.forceWrite = true // also an empty skip succeeds only at the master
	return p, nil
}

// CopyToDeadLetters copies a message to the dead-letter topic without finishing it, and blocks until the copy is committed.
func (s *Service) CopyToDeadLetters(h *protocol.SkipHeader) error {
	if err := s.admitPop(); err != nil {
		return err
	}
	if err := s.appendDeadLetter(skipKey(h), lease{offset: h.Offset}); err != nil {
		return err
	}
	s.mu.Lock()
	s.journal.forceWrite = true // a record follows the copy, so the commit covers both
	s.mu.Unlock()
	if err := s.commit(); err != nil {
		return err
	}
	return s.d.Store.Sync() // the new offset of the group is saved outside the log
}

// appendDeadLetter blocks until the log has a copy of a message for the dead-letter topic.
func (s *Service) appendDeadLetter(k key, l lease) error {
	record, err := s.readOne(nil, k, l.offset)
	if err != nil {
		return err
	}
	var r message.Record
	if _, err := message.DecodeRecord(record, &r, false); err != nil || r.SysFlag&message.FlagInnerBatch != 0 {
		return protocol.Errorf(protocol.InvalidParameter, "the message at offset %d is not stored any more, or is part of a batch record: skip it without a dead letter", l.offset)
	}
	l.popTime = cmp.Or(l.popTime, s.d.Now())
	c := &copying{s: s, pending: new(sync.WaitGroup), queue: &queue{key: k}, lease: l, deadLetter: true}
	if c.message, err = s.copyOf(&r, &c.expiry); err != nil || c.repeatsLetter(&r) {
		return err
	}
	c.pending.Add(1)
	s.d.Store.Append(&c.message, c)
	s.d.Store.Commit()
	c.pending.Wait()
	return c.err
}
