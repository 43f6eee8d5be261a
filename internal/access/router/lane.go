// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package router

import (
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// LaneConfig is the configuration of a Lane. If Workers or Capacity is 0, it is 1.
type LaneConfig struct {
	Name     string        // in responses and metrics: send, pull, admin, ...
	Workers  int           // maximum number of requests that run at once
	Capacity int           // maximum number of waiting requests; others are refused with [OVERLOAD]
	MaxBytes int           // maximum size of all waiting requests; 0: 64 MiB
	MaxWait  time.Duration // waiting requests are refused after this time with [TIMEOUT_CLEAN_QUEUE]; 0: no limit
	// ForClient is set if nobody but the client needs the effect of the requests. They are dropped if it closes the connection while they wait.
	ForClient bool
}

const defaultLaneBytes = 64 << 20

// Lane runs requests of one kind and limits how many run and wait. Its goroutines exist only while there is work. Routes of
// several routers may share a lane.
type Lane struct {
	cfg LaneConfig

	mu      sync.Mutex
	queue   jobQueue
	running int
	timer   *time.Timer     // expires when the first waiting request has to be refused
	idle    []chan struct{} // see whenIdle
}

// job is a waiting request.
type job struct {
	router *Router
	route  *route
	x      *remoting.Exchange
	conn   uint64 // id of the connection
	since  time.Time
	bytes  int
	memory budget.Reservation // for the copy of the request

	older, newer *job // in jobQueue
}

// release returns the memory of a job that was handled, refused or dropped.
func (j *job) release() { j.memory.Release() }

// NewLane returns a lane. It does not have to be closed.
func NewLane(c LaneConfig) *Lane {
	c.Workers = max(c.Workers, 1)
	c.Capacity = max(c.Capacity, 1)
	if c.MaxBytes <= 0 {
		c.MaxBytes = defaultLaneBytes
	}
	return &Lane{cfg: c}
}

// Size returns the number of waiting requests.
func (l *Lane) Size() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.queue.n
}

// Capacity returns the maximum number of waiting requests.
func (l *Lane) Capacity() int { return l.cfg.Capacity }

// HeadWait returns how long the first request in the queue has waited, or 0 if the queue is empty.
func (l *Lane) HeadWait() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.queue.n == 0 {
		return 0
	}
	return time.Since(l.queue.oldest.since)
}

// Name returns the configured name, or "" if l is nil.
func (l *Lane) Name() string {
	if l == nil {
		return ""
	}
	return l.cfg.Name
}

// submit runs the route's handler with a copy of x, now or later. If the lane is full, the newest request of the connection
// that has the most waiting is refused. submit returns an error if that is x.
func (l *Lane) submit(r *Router, route *route, x *remoting.Exchange) error {
	memory, ok := x.ReserveCopy()
	if !ok {
		return ErrNoMemory
	}
	size := x.Request.Size()
	var refused []*job
	l.mu.Lock()
	waiting, full := l.queue.n, false
	for !full && l.running >= l.cfg.Workers && (l.queue.n >= l.cfg.Capacity || l.queue.bytes+size > l.cfg.MaxBytes) {
		if j := l.queue.popLargest(x.Conn.ID(), l.queue.n < l.cfg.Capacity); j != nil {
			refused = append(refused, j)
		} else {
			full = true
		}
	}
	if !full {
		l.startLocked(&job{router: r, route: route, x: x.Clone(), conn: x.Conn.ID(), since: time.Now(), bytes: size, memory: memory})
	}
	l.mu.Unlock()
	if refused == nil && !full {
		return nil
	}
	err := protocol.Errorf(protocol.SystemBusy,
		"[OVERLOAD]system busy, start flow control for a while, lane %s has %d waiting", l.cfg.Name, waiting)
	for _, j := range refused {
		j.release()
		j.x.ReplyTo().Send(answerOf(err))
	}
	if full {
		memory.Release()
		return err
	}
	return nil
}

// startLocked runs j on a new worker, or queues it if there are enough.
func (l *Lane) startLocked(j *job) {
	if l.running < l.cfg.Workers {
		l.running++
		go l.work(j)
		return
	}
	l.queue.push(j)
	if l.queue.n == 1 {
		l.setTimerLocked()
	}
}

// work handles j, then waiting requests until there are none.
func (l *Lane) work(j *job) {
	growStack(0)
	for ok := true; ok; j, ok = l.next() {
		if l.cfg.ForClient && j.x.Conn.PeerClosed() {
			j.x.ReplyTo().Skip()
		} else {
			j.router.handle(j.route, j.x, true)
		}
		j.release()
	}
}

// growStack makes the stack of a new goroutine large enough for a handler, while there are no frames to move. Growing it in steps, deep in a
// handler, took 7 % of the CPU time of pulls.
//
//go:noinline
func growStack(i int) byte {
	var frame [12 << 10]byte
	return frame[i]
}

// next returns the next job after refusing those that have waited too long. It returns false if the worker has to end.
func (l *Lane) next() (*job, bool) {
	l.refuseLate()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.queue.n > 0 {
		return l.queue.pop(), true
	}
	l.running--
	if l.running == 0 {
		for _, c := range l.idle {
			close(c)
		}
		l.idle = nil
	}
	return nil, false
}

// setTimerLocked sets the timer for the first waiting request, which is then refused in time even if all workers are blocked.
func (l *Lane) setTimerLocked() {
	if l.cfg.MaxWait == 0 || l.queue.n == 0 {
		return
	}
	wait := l.cfg.MaxWait - time.Since(l.queue.oldest.since)
	if l.timer == nil {
		l.timer = time.AfterFunc(wait, l.expire)
		return
	}
	l.timer.Reset(wait)
}

// expire is called by the timer.
func (l *Lane) expire() {
	l.refuseLate()
	l.mu.Lock()
	l.setTimerLocked()
	l.mu.Unlock()
}

// refuseLate refuses the requests that have waited longer than MaxWait (RocketMQ: BrokerFastFailure).
func (l *Lane) refuseLate() {
	if l.cfg.MaxWait == 0 {
		return
	}
	for {
		l.mu.Lock()
		if l.queue.n == 0 {
			l.mu.Unlock()
			return
		}
		waited := time.Since(l.queue.oldest.since)
		if waited < l.cfg.MaxWait {
			l.mu.Unlock()
			return
		}
		size := l.queue.n
		j := l.queue.popOldest()
		l.mu.Unlock()
		j.release()
		err := protocol.Errorf(protocol.SystemBusy,
			"[TIMEOUT_CLEAN_QUEUE]broker busy, start flow control for a while, period in queue: %dms, size of queue: %d, lane %s",
			waited.Milliseconds(), size, l.cfg.Name)
		j.x.ReplyTo().Send(answerOf(err))
	}
}

// whenIdle returns a channel that is closed as soon as no request waits or runs.
func (l *Lane) whenIdle() <-chan struct{} {
	c := make(chan struct{})
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.running == 0 {
		close(c)
	} else {
		l.idle = append(l.idle, c)
	}
	return c
}
