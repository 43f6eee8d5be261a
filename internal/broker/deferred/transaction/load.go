// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package transaction

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Load finds the pending transactions in the store, which may have been written by a Java broker:
//
//  1. Half messages are pending unless an op message names them. They are read from the saved state or the committed offsets on.
//  2. A Java broker stores a half message again when it asks a producer. After a crash both can be pending: the older one is ended.
//  3. A crash can separate a committed message from its op message. The transaction would then look pending, and could
//     be committed twice, so it is ended too. After a crash of Goddard, such a committed message is the last record of
//     the log. A Java broker writes op messages up to 3 s later, so other records can follow.
//
// For the last two, Run writes op messages.
func (m *Manager) Load(st *store.Store) error {
	m.store = st
	s := m.readState()
	m.saved.logOffset = s.LogOffset
	if err := m.loadHalves(s); err != nil {
		return fmt.Errorf("find pending transactions: %w", err)
	}
	if err := m.findCopies(s.HalfOffset); err != nil {
		return fmt.Errorf("read the messages of pending transactions: %w", err)
	}
	if err := m.findCommitted(s.LogOffset); err != nil {
		return fmt.Errorf("find committed messages of pending transactions: %w", err)
	}
	if n := m.Len() - len(m.unrecorded); n > 0 {
		m.cfg.Logger.Info("transactions are pending", "transactions", n)
	}
	return nil
}

// loadHalves adds the half messages that no op message names.
func (m *Manager) loadHalves(s *state) error {
	p := &m.pending
	p.mu.Lock()
	defer p.mu.Unlock()
	committed := m.committed(protocol.TopicTransHalf)
	first := max(s.HalfOffset, committed)
	_, end := m.store.QueueRange(protocol.TopicTransHalf, 0)
	ended, err := m.endedHalves(s.OpOffset, first, end)
	if err != nil {
		return err
	}
	for _, h := range s.Pending {
		if h.QueueOffset < committed || ended.has(h.QueueOffset) {
			continue
		}
		entries := m.store.Entries(protocol.TopicTransHalf, 0, h.QueueOffset, 1)
		if len(entries) == 0 && h.QueueOffset < end {
			return fmt.Errorf("cannot read %s at offset %d", protocol.TopicTransHalf, h.QueueOffset)
		}
		for _, e := range entries {
			p.opEnd = h.OpOffset
			loaded := m.loadLocked(h.QueueOffset, e.PhysicalOffset)
			loaded.checks, loaded.lastCheck, loaded.unknown = h.Checks, h.LastCheck, h.Unknown
		}
	}
	p.opEnd = s.OpOffset
	err = m.each(protocol.TopicTransHalf, first, func(offset int64, e store.QueueEntry) error {
		if !ended.has(offset) && !e.Filler() {
			m.loadLocked(offset, e.PhysicalOffset)
		}
		return nil
	})
	p.halfEnd = end
	_, p.opEnd = m.store.QueueRange(protocol.TopicTransOpHalf, 0)
	return err
}

// loadLocked adds a half message that is in the store.
func (m *Manager) loadLocked(queueOffset, physicalOffset int64) *half {
	h := m.pending.addLocked(queueOffset, physicalOffset, -1)
	var r message.Record
	if _, err := m.store.ReadProperties(nil, physicalOffset, &r); err == nil {
		h.storeTime = r.StoreTimestamp
		m.pending.noteCopyLocked(&r)
	}
	return h
}

// endedSet is a set of queue offsets of half messages.
type endedSet struct {
	first  int64
	bits   []uint64 // of the offsets from first on
	before map[int64]bool
}

func (s *endedSet) add(offset int64) {
	switch i := offset - s.first; {
	case i < 0:
		s.before[offset] = true
	case i/64 < int64(len(s.bits)):
		s.bits[i/64] |= 1 << (i % 64)
	}
}

func (s *endedSet) has(offset int64) bool {
	i := offset - s.first
	if i < 0 {
		return s.before[offset]
	}
	return i/64 < int64(len(s.bits)) && s.bits[i/64]&(1<<(i%64)) != 0
}

// endedHalves returns the half messages that op messages from an offset on name. Most of them are in [first, end).
func (m *Manager) endedHalves(from, first, end int64) (*endedSet, error) {
	ended := &endedSet{first: first, bits: make([]uint64, (max(end-first, 0)+63)/64), before: map[int64]bool{}}
	var r record
	err := m.each(protocol.TopicTransOpHalf, from, func(_ int64, e store.QueueEntry) error {
		if e.Filler() {
			return nil
		}
		memory, err := m.store.ReadRecord(r.memory[:0], e.PhysicalOffset, &r.Record)
		if errors.Is(err, store.ErrNoMessage) {
			return nil
		}
		if err != nil {
			return err
		}
		r.memory = memory
		eachEnded(r.Body, ended.add)
		return nil
	})
	return ended, err
}

// eachEnded calls use for the offsets in the body of an op message: "15,16,20,", or a single "15" before RocketMQ 5.
func eachEnded(body []byte, use func(offset int64)) {
	for text := range bytes.SplitSeq(body, []byte{','}) {
		if offset, err := strconv.ParseInt(string(text), 10, 64); err == nil && offset >= 0 {
			use(offset)
		}
	}
}

// findCopies reads the half messages from a queue offset on, and ends those that were stored again.
func (m *Manager) findCopies(from int64) error {
	p := &m.pending
	copies := map[identity]position{}
	var r record
	for h := p.newest; h != nil && h.queueOffset >= from; h = h.before {
		half, err := m.read(&r, h.physicalOffset)
		if errors.Is(err, store.ErrNoMessage) {
			continue // check gives it up
		}
		if err != nil {
			return err
		}
		p.mu.Lock()
		p.describeLocked(h, &half)
		p.mu.Unlock()
		_, replaced := copies[half.identity()]
		if replaced {
			m.endAtStart(h, Replaced)
		}
		if checks, err := strconv.ParseInt(string(half.checks), 10, 32); err == nil && checks > 0 {
			h.checks = int32(checks)
			if !replaced {
				copies[half.identity()] = position{half.First.QueueOffset, half.First.PhysicalOffset}
			}
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.javaCopies = copies
	return nil
}

// identity is what a half message shares with the copies that a Java broker makes. They do not have its position.
type identity struct{ id, topic, group string }

func (h *Half) identity() identity { return identity{string(h.ID), string(h.Topic), string(h.Group)} }

// JavaCopy returns where a Java broker has last stored a half message again, if this process has taken over that copy.
func (m *Manager) JavaCopy(h *Half) (queueOffset, physicalOffset int64, ok bool) {
	m.pending.mu.Lock()
	defer m.pending.mu.Unlock()
	at := m.pending.javaCopies[h.identity()]
	return at.queueOffset, at.physicalOffset, len(h.ID) > 0 && at.physicalOffset > h.First.PhysicalOffset
}

// endAtStart ends a transaction that has no op message.
func (m *Manager) endAtStart(h *half, d Decision) {
	h.ending, h.endFrom = d, m.pending.opEnd
	m.unrecorded = append(m.unrecorded, h.queueOffset)
}

// maxScan is the size of the part of the log in which committed messages without op messages are searched, bytes.
const maxScan = 128 << 20

// findCommitted ends the transactions whose committed message is in the log, from a physical offset on.
func (m *Manager) findCommitted(from int64) error {
	p := &m.pending
	if p.oldest == nil {
		return nil
	}
	halves := make(map[int64]*half, len(p.halves)) // by physical offset
	for h := p.oldest; h != nil; h = h.after {
		halves[h.physicalOffset] = h
	}
	var final []int64 // physical offsets
	var ends []*half
	err := m.store.EachRecord(max(from, m.store.LogEnd()-maxScan), func(r *message.Record) bool {
		if at, ok := CommittedHalf(r); ok {
			if h := halves[at]; h != nil && h.ending == 0 {
				final, ends = append(final, r.PhysicalOffset), append(ends, h)
			}
		}
		return true
	})
	if err != nil {
		return err
	}
	var r, f record
	for i, h := range ends {
		half, err := m.read(&r, h.physicalOffset)
		if err != nil {
			continue
		}
		// Unlike ReadRecord, ReadProperties also finds a message that was purged after its commit.
		if f.memory, err = m.store.ReadProperties(f.memory[:0], final[i], &f.Record); err != nil {
			continue
		}
		// Clients can set the system flag, but not the prepared offset, which is then 0.
		id, _ := message.FindProperty(f.Properties, message.PropUniqueKey)
		inPlace := bytes.Equal(f.Topic, half.Topic) || string(f.Topic) == protocol.TopicWheelTimer
		if h.ending == 0 && bytes.Equal(id, half.ID) && inPlace {
			m.endAtStart(h, Commit)
		}
	}
	return nil
}

// committed returns the committed offset in a topic. Transactions of earlier half messages are ended.
func (m *Manager) committed(topic string) int64 {
	next, end := m.store.QueueRange(topic, 0)
	if committed, ok := m.cfg.Offsets.Query(topic, protocol.GroupSysTrans, 0); ok {
		next = max(next, committed)
	}
	return min(next, end)
}

// batchCount is the number of queue entries read at once.
const batchCount = 256

// each calls use for the entries of a topic from an offset on.
func (m *Manager) each(topic string, from int64, use func(offset int64, e store.QueueEntry) error) error {
	begin, end := m.store.QueueRange(topic, 0)
	for next := max(from, begin); next < end; {
		entries := m.store.Entries(topic, 0, next, batchCount)
		if len(entries) == 0 {
			return fmt.Errorf("cannot read %s at offset %d", topic, next)
		}
		for _, e := range entries {
			if err := use(next, e); err != nil {
				return err
			}
			next++
		}
	}
	return nil
}
