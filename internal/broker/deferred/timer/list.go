// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package timer

import (
	"container/heap"
	"context"

	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Pending is a timed message that is not delivered yet.
type Pending struct {
	Topic          string
	UniqueID       string // UNIQ_KEY
	Keys           string
	Due            int64 // ms
	Slot           int64 // TIMER_OUT_MS
	StoreTimestamp int64 // ms
	PhysicalOffset int64
}

// List returns the messages that are due at from (ms) or later, up to most, the next one first. With a topic, it returns only messages of
// that topic, and fewer if their texts are longer than protocol.MaxListText. Messages that are due exactly at from are left out if their physical offset is smaller than fromOffset, so that a long list
// can be read in parts. more reports whether there are others.
func (s *Scheduler) List(ctx context.Context, topic string, from, fromOffset int64, most int) (list []Pending, more bool, err error) {
	if _, end := s.store.QueueRange(wheelQueue.Topic, wheelQueue.QueueID); !s.waitAdded(ctx, end) {
		return nil, false, ctx.Err()
	}
	for attempt := 1; ; attempt++ {
		s.mu.Lock()
		s.waitRolledLocked(ctx)
		taken, before := s.taken, s.rolling
		s.mu.Unlock()
		list, more, err = s.listAfter(ctx, taken, topic, from, fromOffset, most)
		s.mu.Lock()
		rolled := s.rolling != before
		s.mu.Unlock()
		if !rolled || err != nil || attempt == listAttempts {
			return list, more, err
		}
	}
}

// listAttempts is how often List reads the index. It begins again if records were rolled meanwhile, because it may have seen both copies of a
// record, or neither.
const listAttempts = 3

// listAfter is one attempt of List. Messages up to taken are delivered.
func (s *Scheduler) listAfter(ctx context.Context, taken key, topic string, from, fromOffset int64, most int) (list []Pending, more bool, err error) {
	l := listing{scheduler: s, topic: topic, most: most + 1, cancelled: map[id]bool{}}
	hash := message.HashString([]byte(topic))
	for slot, ok := s.index.Next(taken.slot); ok && len(l.found) < l.most; slot, ok = s.index.Next(slot + s.cfg.Precision) {
		if err := ctx.Err(); err != nil {
			return nil, false, err
		}
		entries, err := s.index.Entries(slot)
		if err != nil {
			return nil, false, err
		}
		for _, e := range entries {
			if topic != "" && e.TopicHash != hash {
				continue
			}
			if e.Roll && e.Due < e.Slot+2*s.cfg.Precision { // a Java broker added it, without the due time
				if t, err := s.read(&l.buffer, e.Physical); err == nil {
					e.Due = t.due
				}
			}
			switch {
			case e.Due < from:
			case e.Delete:
				if t, err := s.read(&l.buffer, e.Physical); err == nil {
					l.cancelled[t.id()] = true
				}
			case e.Due == from && e.Physical < fromOffset:
			case keyOf(&e).compare(taken) > 0 && !s.isAhead(&e):
				e.Slot = 0 // sorted by due time alone: rolled messages are due later than others in their slot
				l.queue = append(l.queue, e)
			}
		}
		heap.Init(&l.queue)
		l.take(slot + s.cfg.Precision)
	}
	l.take(1 << 62)
	if more = len(l.found) == l.most; more {
		l.found = l.found[:l.most-1]
	}
	return l.found, more, nil
}

// listing is one call of List.
type listing struct {
	scheduler *Scheduler
	topic     string
	most      int   // one more than is returned
	text      int   // bytes
	queue     queue // messages of the slots that were read
	cancelled map[id]bool
	found     []Pending
	buffer    []byte
}

// take moves messages that are due until then from the queue to the result. All slots before must have been read.
func (l *listing) take(until int64) {
	for len(l.queue) > 0 && l.queue[0].Due <= until && len(l.found) < l.most {
		e := heap.Pop(&l.queue).(Entry)
		var r message.Record
		var err error
		if l.buffer, err = l.scheduler.store.ReadProperties(l.buffer, e.Physical, &r); err != nil {
			continue // its delivery reports it
		}
		t, err := decodeTimed(&r, l.scheduler.cfg.Precision)
		if err != nil || l.cancelled[t.id()] || l.topic != "" && l.topic != string(t.topic) || l.scheduler.isCancelled(t.id()) {
			continue
		}
		p := pendingOf(&t, &r)
		if !l.scheduler.cfg.TopicExists(p.Topic, e.Physical) { // Its delivery drops it.
			continue
		}
		l.found = append(l.found, p)
		if l.text += len(p.Topic) + len(p.UniqueID) + len(p.Keys); l.text > protocol.MaxListText {
			l.most = len(l.found)
		}
	}
}

// pendingOf describes a timed message and its record.
func pendingOf(t *timed, r *message.Record) Pending {
	keys, _ := message.FindProperty(r.Properties, message.PropKeys)
	return Pending{
		Topic: string(t.topic), UniqueID: string(t.unique), Keys: string(keys), Due: t.due, Slot: t.slot,
		StoreTimestamp: t.origin.StoreTimestamp, PhysicalOffset: r.PhysicalOffset,
	}
}
