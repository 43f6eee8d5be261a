// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package transaction

import (
	"runtime"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/deferred/redelivery"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Decision is how a transaction ends.
type Decision int32

// Decisions. The first two are the values in END_TRANSACTION.
const (
	Commit   = Decision(message.TransactionCommit)
	Rollback = Decision(message.TransactionRollback)
	Discard  = Decision(1) // by the broker: no producer has decided
	Replaced = Decision(2) // the half message was stored again, by a move or a Java broker, and that one is pending
)

func (d Decision) String() string {
	switch d {
	case Commit:
		return "committed"
	case Rollback:
		return "rolled back"
	case Discard:
		return "given up by the broker (its message is in " + protocol.TopicTransCheckMax + ")"
	}
	if d == Replaced {
		return "continued with a copy of its message, which the broker will check"
	}
	return "ended"
}

// half is the half message of a pending transaction.
type half struct {
	queueOffset    int64
	physicalOffset int64
	storeTime      int64 // ms; -1 until the message can be read
	opEnd          int64 // end of the op queue when the half message was stored: the op message that ends it comes later
	before, after  *half // in the order of the queue

	ending     Decision           // being stored; 0: none
	moving     bool               // ending is Replaced, and Move stores the copy
	copied     bool               // ending is Replaced, and the copy is in the log
	unsure     bool               // ending is in the log, but not confirmed: see Manager.Unconfirmed
	endFrom    int64              // end of the op queue when that began: the op message comes later
	duplicates []redelivery.Reply // of requests for the same decision, which get the same response

	checks    int32       // how often a producer was asked
	size      int32       // of the record; 0 until it was read
	lastCheck int64       // ms; 0: never
	unknown   bool        // a producer answered that it does not know the outcome yet
	about     *about      // nil until the record was read
	asked     *unanswered // the connection whose answer is awaited; nil: none
	removed   bool        // see each
}

// about describes half messages. Those with equal values share it.
type about struct {
	topic, group string
	immunity     time.Duration // 0: not set
}

// unanswered is the number of checks to which a connection has not answered. It is guarded by pending.mu.
type unanswered struct{ count int }

// pending holds the half messages of pending transactions.
type pending struct {
	mu      vsync.Mutex
	halves  map[int64]*half // by queue offset
	oldest  *half
	newest  *half
	free    *half // memory for further ones, linked by after
	halfEnd int64 // ends of both queues: everything below is taken into account
	opEnd   int64
	ended   []end              // the last transactions that ended; the index is the queue offset modulo the length
	walks   int                // number of calls of each in progress
	changes int64              // counts everything that save writes
	unsure  int                // number of halves that are unsure
	moved   map[int64]position // the newest copies of moved half messages, by the physical offsets of their first records
	kinds   map[about]*about
	byGroup map[string]int // number of halves by producer group

	javaCopies map[identity]position // see Manager.JavaCopy

	answered chan struct{} // holds one element after a producer answered a check
}

// end is a transaction that has ended.
type end struct {
	queueOffset int64
	decision    Decision
}

// endedCount is the number of ended transactions of which the decision is known.
const endedCount = 1 << 16

// addLocked adds the half message at the end of the queue.
func (p *pending) addLocked(queueOffset, physicalOffset, storeTime int64) *half {
	h := p.free
	if h == nil {
		h = new(half)
	} else {
		p.free = h.after
	}
	*h = half{queueOffset: queueOffset, physicalOffset: physicalOffset, storeTime: storeTime, opEnd: p.opEnd, before: p.newest}
	if p.newest == nil {
		p.oldest = h
	} else {
		p.newest.after = h
	}
	p.newest = h
	p.halves[queueOffset] = h
	p.changes++
	return h
}

// removeLocked removes the half message of a transaction that has ended.
func (p *pending) removeLocked(h *half, d Decision) {
	if h.unsure {
		p.unsure--
	}
	if h.before == nil {
		p.oldest = h.after
	} else {
		h.before.after = h.after
	}
	if h.after == nil {
		p.newest = h.before
	} else {
		h.after.before = h.before
	}
	p.answeredLocked(h)
	p.changes++
	p.setAboutLocked(h, nil)
	delete(p.halves, h.queueOffset)
	if p.ended == nil {
		p.ended = make([]end, endedCount)
	}
	p.ended[h.queueOffset%endedCount] = end{h.queueOffset, d}
	if h.removed = p.walks > 0; h.removed {
		return // each may be at h, and needs h.after
	}
	*h = half{after: p.free}
	p.free = h
}

// walkSteps is the number of half messages that each visits before it releases the lock for a moment.
const walkSteps = 4096

// each calls use with the lock held for all pending half messages, the oldest first. Sends do not wait until it has finished.
func (p *pending) each(use func(h *half)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.walks++
	defer func() { p.walks-- }()
	steps := 0
	for h := p.oldest; h != nil; h = h.after {
		if steps++; steps%walkSteps == 0 {
			p.mu.Unlock()
			runtime.Gosched()
			p.mu.Lock()
		}
		if !h.removed {
			use(h)
		}
	}
}

// answeredLocked records that a producer has answered the last check of a half message.
func (p *pending) answeredLocked(h *half) {
	if h.asked == nil {
		return
	}
	h.asked.count--
	h.asked = nil
	select {
	case p.answered <- struct{}{}:
	default:
	}
}

// maxKinds is the number of different descriptions of half messages that are shared.
const maxKinds = 10_000

// describeLocked sets the description of a half message.
func (p *pending) describeLocked(h *half, m *Half) {
	immunity, _ := m.Immunity()
	shared := p.kinds[about{string(m.Topic), string(m.Group), immunity}]
	if shared == nil {
		if len(p.kinds) >= maxKinds {
			clear(p.kinds)
		}
		shared = &about{string(m.Topic), string(m.Group), immunity}
		p.kinds[*shared] = shared
	}
	p.setAboutLocked(h, shared)
	h.storeTime = m.First.StoreTimestamp
	h.size = m.Record.Size
}

// begin starts to end a transaction. started is true if the caller must store the decision and call finish. Otherwise, if err is nil,
// the decision is the same as an earlier one: if joined, reply gets the response to that request, else the caller answers with
// success.
func (p *pending) begin(queueOffset, physicalOffset int64, d Decision, reply redelivery.Reply) (started, joined bool, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	h := p.halves[queueOffset]
	switch {
	case h == nil || h.physicalOffset != physicalOffset:
		before := p.decisionLocked(queueOffset)
		if before == d {
			return false, false, nil
		}
		return false, false, protocol.Errorf(protocol.SystemError, "%s%s before", protocol.ErrDecided, before)
	case h.ending == 0:
		h.ending, h.endFrom = d, p.opEnd
		return true, false, nil
	case h.moving:
		return false, false, ErrMoving
	case h.ending == d:
		if reply != nil {
			h.duplicates = append(h.duplicates, reply)
		}
		return false, true, nil
	}
	return false, false, protocol.Errorf(protocol.SystemError, "the transaction is being %s", h.ending)
}

// decisionLocked returns how a transaction ended, or 0 if that is not known any more.
func (p *pending) decisionLocked(queueOffset int64) Decision {
	if len(p.ended) == 0 || queueOffset < 0 {
		return 0
	}
	if e := p.ended[queueOffset%endedCount]; e.queueOffset == queueOffset {
		return e.decision
	}
	return 0
}

// finish ends a transaction if its decision is stored, and returns the decision. If not, the transaction stays pending, and the
// decision is 0. The duplicates of the request get the same response.
func (p *pending) finish(queueOffset int64, stored bool) (d Decision, duplicates []redelivery.Reply) {
	p.mu.Lock()
	defer p.mu.Unlock()
	h := p.halves[queueOffset]
	if h == nil {
		return 0, nil
	}
	duplicates = h.duplicates
	if stored {
		d = h.ending
		p.removeLocked(h, d)
	} else if !h.copied {
		h.ending, h.duplicates, h.moving = 0, nil, false
	}
	return d, duplicates
}
