// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package longpoll

import (
	"context"
	"errors"
	"hash/maphash"
	"math"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/longpoll/fairshare"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// Hold and ResumeNow return these errors.
var (
	ErrFull   = errors.New("too many pulls are held")
	ErrClosed = errors.New("the broker is stopping and holds no more pulls")
)

// DefaultMissDelay is the default of Config.MissDelay.
//
// While a pull is held, a message can arrive that its tag filter rejects. This is called a miss. The message counts as
// lag until a response lets the consumer move its offset past the message. So at most MissDelay after a miss, the pull
// gets an empty response.
//
// RocketMQ responds after 2.5 s on average, because its broker checks held pulls every 5 s.
const DefaultMissDelay = 3 * time.Second

// tick is the precision of deadlines, in nanoseconds. All pulls that are due within one tick are resumed together.
const tick = int64(10 * time.Millisecond)

const shardCount = 32 // the number of shards, each with its own lock; a power of two

// Config holds the settings of PendingPulls.
type Config struct {
	Capacity func() int // returns the maximum number of held pulls; each Hold calls it
	Workers  int        // the maximum number of pulls that are resumed at the same time
	// SlowWorkers is the maximum number of pulls with slow filters that are resumed at the same time. These pulls run
	// on separate goroutines, and do not count against Config.Workers.
	SlowWorkers int
	// MissDelay is the longest time for which a pull stays held after its tag filter has rejected a new message. The
	// value 0 means DefaultMissDelay.
	MissDelay time.Duration
}

// PendingPulls is the set of held pulls: the pull requests that are waiting for new messages. Its methods may be called
// from any goroutine.
//
// Lock order: shard.mu, then runner.mu. Neither is locked while a pull is resumed.
type PendingPulls struct {
	cfg    Config
	seed   maphash.Seed
	shards [shardCount]shard
	held   fairshare.Share

	nextDue atomic.Int64  // when Run next checks the deadlines, in Unix nanoseconds
	kick    chan struct{} // wakes Run when nextDue becomes earlier
	runner  runner
	// slow resumes the pulls whose filter may take long to evaluate, such as a complex SQL92 expression (Pull.Slow). It
	// has its own goroutines, so that these pulls do not delay the others.
	slow    runner
	closing atomic.Bool
}

type queueKey struct {
	topic string
	id    int32
}

type shard struct {
	mu     vsync.Mutex
	queues map[queueKey]*Pull // for each queue, the first pull in the circular list of its held pulls
	conns  map[uint64]*Pull   // for each connection id, the first pull in the circular list of its held pulls
	due    dueHeap
	closed bool
}

// New returns an empty set of held pulls. Their deadlines are watched only while Run is running.
func New(cfg Config) *PendingPulls {
	if cfg.MissDelay <= 0 {
		cfg.MissDelay = DefaultMissDelay
	}
	l := &PendingPulls{cfg: cfg, seed: maphash.MakeSeed(), kick: make(chan struct{}, 1)}
	l.nextDue.Store(math.MaxInt64)
	l.runner.limit = max(cfg.Workers, 1)
	l.slow.limit = max(cfg.SlowWorkers, 1)
	for i := range l.shards {
		l.shards[i].queues = map[queueKey]*Pull{}
		l.shards[i].conns = map[uint64]*Pull{}
	}
	return l
}

// Held returns the number of held pulls.
func (l *PendingPulls) Held() int { return l.held.Used() }

func (l *PendingPulls) shard(topic string, queueID int32) *shard {
	h := maphash.String(l.seed, topic) + uint64(uint32(queueID))
	return &l.shards[h%shardCount]
}

// Hold adds p to the held pulls. A message that arrives from now on resumes p. Hold returns ErrFull if the connection
// of p has used up its share of Config.Capacity.
//
// Hold does not notice what happened just before the call. So after each Hold, the caller must check two things:
//   - If the queue has a new message, call Wake.
//   - If the connection is closed, call DropConn, even if it has already been called for that connection.
//
// Without these checks, p could stay held until its deadline.
func (l *PendingPulls) Hold(p *Pull) error {
	// All connections share Config.Capacity slots. To leave room for the others, a connection gets another slot only if
	// it uses fewer slots than are still free. For example, with 1000 slots, a single connection can hold at most 500
	// pulls.
	if !l.held.Take(p.ConnID, l.cfg.Capacity()) {
		return ErrFull
	}
	due := p.Deadline // a copy, because another goroutine may resume and change p once s.mu is unlocked
	p.due = due
	p.missed = false
	s := l.shard(p.Topic, p.QueueID)
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		l.held.Release(p.ConnID)
		return ErrClosed
	}
	link(s.queues, ofQueue, queueKey{p.Topic, p.QueueID}, p)
	link(s.conns, ofConn, p.ConnID, p)
	s.due.push(p)
	s.mu.Unlock()
	l.scheduleCheck(due)
	return nil
}

// Arrived resumes the pulls that wait for a new message in a queue. nextOffset is the queue offset that follows the
// message, and tagsCode is the hash code of its tag. Arrived does not block, and never runs a pull itself.
func (l *PendingPulls) Arrived(topic string, queueID int32, nextOffset, tagsCode int64) {
	if l.held.Used() == 0 {
		return
	}
	s := l.shard(topic, queueID)
	soonest := int64(math.MaxInt64)
	s.mu.Lock()
	if first := s.queues[queueKey{topic, queueID}]; first != nil {
		last := first.rings[ofQueue].prev
		for p := first; ; {
			// Remember the next pull now, because resumeLocked may remove p from the list.
			following := p.rings[ofQueue].next
			switch {
			case p.DeadlineOnly || nextOffset <= p.Offset:
			case p.Filter == nil || p.Filter.MatchTags(tagsCode):
				l.resumeLocked(s, p)
			case !p.missed:
				soonest = min(soonest, l.missLocked(s, p))
			}
			if p == last {
				break
			}
			p = following
		}
	}
	s.mu.Unlock()
	if soonest != math.MaxInt64 {
		l.scheduleCheck(soonest)
	}
}

// missLocked shortens the remaining wait of p to at most MissDelay, because its tag filter has rejected a new message.
// The consumer needs a response to move its offset past that message. missLocked returns the time at which p is now
// due, in Unix nanoseconds.
func (l *PendingPulls) missLocked(s *shard, p *Pull) int64 {
	p.missed = true
	if at := Now() + int64(l.cfg.MissDelay); at < p.due {
		p.due = at
		s.due.fix(p.heapIndex)
	}
	return p.due
}

// Wake resumes p if it is still held.
func (l *PendingPulls) Wake(p *Pull) {
	s := l.shard(p.Topic, p.QueueID)
	s.mu.Lock()
	if p.heapIndex >= 0 && p.heapIndex < len(s.due) && s.due[p.heapIndex] == p {
		l.resumeLocked(s, p)
	}
	s.mu.Unlock()
}

// WakeTopic resumes all pulls of a topic.
func (l *PendingPulls) WakeTopic(topic string) {
	for i := range l.shards {
		s := &l.shards[i]
		s.mu.Lock()
		for key := range s.queues {
			for key.topic == topic && s.queues[key] != nil {
				l.resumeLocked(s, s.queues[key])
			}
		}
		s.mu.Unlock()
	}
}

// WakeAll resumes all pulls.
func (l *PendingPulls) WakeAll() {
	for i := range l.shards {
		s := &l.shards[i]
		s.mu.Lock()
		for len(s.due) > 0 {
			l.resumeLocked(s, s.due[len(s.due)-1])
		}
		s.mu.Unlock()
	}
}

// WakeConn resumes all pulls of a connection.
func (l *PendingPulls) WakeConn(connID uint64) {
	for i := range l.shards {
		s := &l.shards[i]
		s.mu.Lock()
		for s.conns[connID] != nil {
			l.resumeLocked(s, s.conns[connID])
		}
		s.mu.Unlock()
	}
}

// DropConn removes all held pulls of a closed connection. They are not resumed, and get no response.
//
// Another goroutine may be about to call Hold for the same connection. DropConn does not see that pull, so the caller
// of Hold must check for a closed connection itself (see Hold).
func (l *PendingPulls) DropConn(connID uint64) {
	if l.held.Used() == 0 {
		return
	}
	for i := range l.shards {
		s := &l.shards[i]
		s.mu.Lock()
		for s.conns[connID] != nil {
			l.removeLocked(s, s.conns[connID])
		}
		s.mu.Unlock()
	}
}

// resumeLocked removes p from the held pulls of the shard s, and queues p for a worker goroutine, which runs the pull
// again.
func (l *PendingPulls) resumeLocked(s *shard, p *Pull) {
	l.removeLocked(s, p)
	r := &l.runner
	if p.Slow {
		r = &l.slow
	}
	// add cannot fail here: the capacity is unlimited, and Close shuts the runners down only after it has resumed all
	// held pulls.
	_ = r.add(p, math.MaxInt)
}

// ResumeNow runs a pull with a slow filter in the background, without waiting for a new message. A worker goroutine
// calls Resume for the pull. Pulls with slow filters have their own workers, so that they do not delay other requests.
//
// ResumeNow returns ErrFull if Config.Capacity pulls are already waiting for these workers.
func (l *PendingPulls) ResumeNow(p *Pull) error {
	return l.slow.add(p, l.cfg.Capacity())
}

// Closing reports whether Close was called. If so, a resumed pull should be answered quickly, because Close waits for
// it.
func (l *PendingPulls) Closing() bool { return l.closing.Load() }

func (l *PendingPulls) removeLocked(s *shard, p *Pull) {
	unlink(s.queues, ofQueue, queueKey{p.Topic, p.QueueID}, p)
	unlink(s.conns, ofConn, p.ConnID, p)
	s.due.remove(p)
	l.held.Release(p.ConnID)
}

// scheduleCheck makes Run check the deadlines of the held pulls no later than the given time, in Unix nanoseconds.
func (l *PendingPulls) scheduleCheck(due int64) {
	for {
		old := l.nextDue.Load()
		if due >= old {
			return
		}
		if l.nextDue.CompareAndSwap(old, due) {
			select {
			case l.kick <- struct{}{}:
			default:
			}
			return
		}
	}
}

// Run resumes each pull when it is due, until ctx ends. It sleeps while no pull is due.
func (l *PendingPulls) Run(ctx context.Context) error {
	timer := time.NewTimer(math.MaxInt64)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-l.kick:
		case <-timer.C:
		}
		now := Now()
		if due := l.nextDue.Load(); due > now {
			timer.Reset(untilTick(due, now))
			continue
		}
		// Clear nextDue before calling expire. While expire runs, Hold may add a pull and store that pull's deadline in
		// nextDue. Clearing nextDue afterwards would erase the deadline, and the pull would be resumed late.
		l.nextDue.Store(math.MaxInt64)
		if due := l.expire(now); due != math.MaxInt64 {
			l.scheduleCheck(due)
		}
	}
}

func untilTick(due, now int64) time.Duration { return time.Duration((due-now)/tick*tick + tick) }

// expire resumes the pulls that are due at the given time. It returns the time at which the next pull is due.
func (l *PendingPulls) expire(now int64) int64 {
	next := int64(math.MaxInt64)
	for i := range l.shards {
		s := &l.shards[i]
		s.mu.Lock()
		for len(s.due) > 0 && s.due[0].due <= now {
			l.resumeLocked(s, s.due[0])
		}
		if len(s.due) > 0 {
			next = min(next, s.due[0].due)
		}
		s.mu.Unlock()
	}
	return next
}

// Close resumes all held pulls and waits until they are answered. Hold returns ErrClosed from now on.
func (l *PendingPulls) Close() {
	l.closing.Store(true)
	for i := range l.shards {
		s := &l.shards[i]
		s.mu.Lock()
		s.closed = true
		s.mu.Unlock()
	}
	l.WakeAll()
	l.runner.shutdown()
	l.slow.shutdown()
}
