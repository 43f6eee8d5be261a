// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package transaction

import (
	"bytes"
	"context"
	"fmt"
	"math"

	"github.com/goddard-mq/goddard/internal/broker/deferred/redelivery"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// A slave keeps the pending transactions of its master, so that it can become the master at once:
//
//	half message arrives   the transaction is pending
//	op message arrives     the transactions that it names have ended
//	Lead                   the same for the end of the log, whose messages are not readable yet

// copied is what a manager knows about the part of the log that another master has written.
type copied struct {
	end   int64          // physical offset; op messages below end transactions when they arrive
	last  int64          // physical offset of the last message that has arrived
	ahead map[int64]bool // queue offsets of half messages that have ended, but did not arrive yet
	op    record         // memory
}

func (c *copied) endedAhead(queueOffset int64) bool {
	if !c.ahead[queueOffset] {
		return false
	}
	delete(c.ahead, queueOffset)
	return true
}

// Follow finds the pending transactions in the store of a slave. It is called instead of Load.
func (m *Manager) Follow(st *store.Store) error {
	m.store, m.copied.end = st, math.MaxInt64
	s := m.readState()
	m.saved.logOffset = s.LogOffset
	if err := m.loadHalves(s); err != nil {
		return fmt.Errorf("find pending transactions: %w", err)
	}
	return nil
}

// RunSlave saves the state of a slave until ctx ends.
func (m *Manager) RunSlave(ctx context.Context) error {
	for sleep.For(ctx, saveInterval) {
		m.save()
	}
	m.save()
	return nil
}

// endCopied ends the transactions that an op message names. After a commit, the message before it is the one that consumers receive.
func (m *Manager) endCopied(physicalOffset int64) {
	r, final := &m.copied.op, int64(-1)
	// Unlike ReadRecord, ReadProperties also finds a purged message. A slave can get a purge before its messages.
	memory, err := m.store.ReadProperties(r.memory[:0], m.copied.last, &r.Record)
	if err == nil {
		r.memory = memory
		if at, ok := CommittedHalf(&r.Record); ok {
			final = at
		}
	}
	if memory, err = m.store.ReadRecord(r.memory[:0], physicalOffset, &r.Record); err != nil {
		m.cfg.Logger.Error("cannot read which transactions have ended; producers are asked for their outcome", "physical_offset", physicalOffset, "err", err)
		return
	}
	r.memory = memory
	m.endNamed(r.Body, final)
}

// endNamed ends the pending transactions in the body of an op message of another master. final is the physical offset of the half message
// of which the message before was committed, or -1.
func (m *Manager) endNamed(body []byte, final int64) {
	single := bytes.Count(body, []byte{','}) <= 1 // Java brokers write several together, later
	p := &m.pending
	eachEnded(body, func(queueOffset int64) {
		p.mu.Lock()
		var duplicates []redelivery.Reply
		if h := p.halves[queueOffset]; h != nil {
			d := Decision(0) // not known
			if single {
				if d = Rollback; final == h.physicalOffset {
					d = Commit
				}
			}
			duplicates = h.duplicates
			p.removeLocked(h, d)
		}
		p.mu.Unlock()
		for _, reply := range duplicates {
			redelivery.Succeed(reply)
		}
	})
}

// maxTogether is more than the size of a committed message with its op message, bytes.
const maxTogether = 8 << 20

// Lead makes a slave the master. The log must not grow meanwhile, and no messages may arrive.
func (m *Manager) Lead() error {
	released, c := m.store.Released(), &m.copied
	c.end, c.ahead = m.store.LogEnd(), map[int64]bool{}
	final := int64(-1) // physical offset of the half message of the last committed message, if that has no op message
	from := released
	if m.Len() > 0 { // only these can have been committed before
		from -= maxTogether
	}
	err := m.store.EachRecord(from, func(r *message.Record) bool {
		switch at, committed := CommittedHalf(r); {
		case committed:
			final = at
		case string(r.Topic) == protocol.TopicTransOpHalf:
			if r.PhysicalOffset >= released {
				eachEnded(r.Body, func(queueOffset int64) {
					if queueOffset >= m.pending.halfEnd {
						c.ahead[queueOffset] = true
					}
				})
				m.endNamed(r.Body, final)
			}
			final = -1
		}
		return true
	})
	if err != nil {
		return fmt.Errorf("find out which transactions have ended: %w", err)
	}
	p := &m.pending
	p.mu.Lock()
	defer p.mu.Unlock()
	for h := p.newest; h != nil && final >= 0; h = h.before {
		if h.physicalOffset == final {
			m.endAtStart(h, Commit)
			break
		}
	}
	return nil
}

// EndLate ends the transactions that have ended without an op message, because the last master was a Java broker: see Load. It is called
// after Lead.
func (m *Manager) EndLate() error {
	if err := m.findCopies(0); err != nil {
		return fmt.Errorf("read the messages of pending transactions: %w", err)
	}
	if err := m.findCommitted(0); err != nil {
		return fmt.Errorf("find committed messages of pending transactions: %w", err)
	}
	committed := m.committed(protocol.TopicTransHalf)
	p := &m.pending
	p.mu.Lock()
	defer p.mu.Unlock()
	for h := p.oldest; h != nil && h.queueOffset < committed; h = h.after {
		if h.ending == 0 {
			m.endAtStart(h, Discard)
		}
	}
	return nil
}
