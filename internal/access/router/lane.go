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

// LaneConfig is the configuration of a Lane. A value of 0 for Workers or Capacity means 1.
type LaneConfig struct {
	// Name identifies the lane in responses and metrics, for example "send", "pull" or "admin".
	Name string
	// Workers is the maximum number of requests that run at the same time.
	Workers int
	// Capacity is the maximum number of waiting requests. If one more arrives, the lane refuses a request with the
	// remark [OVERLOAD]. That can be the new request, or a waiting request of a busier connection.
	Capacity int
	// MaxBytes is the maximum total size of the waiting requests. The value 0 means 64 MiB. Capacity alone would not
	// protect the memory: 10,000 waiting requests of 4 MiB each would take about 40 GiB.
	MaxBytes int
	// MaxWait is the time after which a waiting request is refused with the remark [TIMEOUT_CLEAN_QUEUE]. The value
	// 0 means no limit.
	MaxWait time.Duration
	// ForClient is true if the lane drops a waiting request whose client has closed its connection. Set it for requests
	// that are useless without the client, such as pulls and route queries.
	ForClient bool
}

const defaultLaneBytes = 64 << 20

// Lane is a pool of goroutines that runs the requests of one kind. It limits how many requests run and how many wait.
// Its goroutines exist only while there is work. Several routers may share a lane.
type Lane struct {
	cfg LaneConfig

	mu      sync.Mutex
	queue   jobQueue
	running int
	timer   *time.Timer // fires when the oldest waiting request has waited for MaxWait
	// idle holds the channels that Lane.whenIdle has returned. They are closed when the last worker ends.
	idle []chan struct{}
}

// job is a request that has been passed to a worker pool (a Lane). It is either waiting for a worker or running.
type job struct {
	router *Router
	route  *route
	x      *remoting.Exchange
	conn   uint64 // the id of the request's connection
	since  time.Time
	bytes  int
	memory budget.Reservation // the memory that is reserved for the copy of the request

	older, newer *job // the neighbours of the job in the jobQueue, in order of arrival
}

// release frees the memory reservation of a job that was handled, refused or dropped.
func (j *job) release() { j.memory.Release() }

// NewLane returns a Lane: a pool of up to c.Workers goroutines that handle requests. The goroutines exist only while
// there is work, so a Lane does not have to be closed.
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

// HeadWait returns how long the oldest waiting request has waited, or 0 if no request is waiting.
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

// submit runs the handler on a copy of the request x, either now or when a worker is free. It returns an error if the
// lane has no space for x, or if there is no memory for the copy.
func (l *Lane) submit(r *Router, route *route, x *remoting.Exchange) error {
	memory, ok := x.ReserveCopy()
	if !ok {
		return ErrNoMemory
	}
	size := x.Request.Size()
	var refused []*job
	l.mu.Lock()
	waiting := l.queue.n
	full := false
	// One client that floods the lane must not lock out the others. So if the lane is full, make room for x by refusing
	// the newest requests of the busiest connection. That is the connection with the most waiting requests or, if only
	// MaxBytes is exceeded, the most waiting bytes.
	for !full && l.running >= l.cfg.Workers && (l.queue.n >= l.cfg.Capacity || l.queue.bytes+size > l.cfg.MaxBytes) {
		if j := l.queue.popLargest(x.Conn.ID(), l.queue.n < l.cfg.Capacity); j != nil {
			refused = append(refused, j)
		} else {
			full = true // x comes from a busy connection too, so refuse x itself
		}
	}
	if !full {
		l.startLocked(&job{
			router: r,
			route:  route,
			x:      x.Clone(),
			conn:   x.Conn.ID(),
			since:  time.Now(),
			bytes:  size,
			memory: memory,
		})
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

// startLocked runs j on a new worker. If the lane already has its maximum number of workers, it queues j instead.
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

// work is the loop of a worker. It handles j, and then the waiting requests until none are left.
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

// growStack grows the stack of a new worker in one step to the size that a handler needs.
//
// The Go runtime grows a stack by copying it. That is cheap here, because the stack is still almost empty. Without
// growStack, the runtime copies a much fuller stack several times while the handler runs. For pulls, that costs 7% of
// the CPU time.
//
//go:noinline
func growStack(i int) byte {
	var frame [12 << 10]byte
	return frame[i]
}

// next returns the job that a worker runs next. It first refuses the jobs that have waited too long. It returns false
// if no job is left, and the worker must then end.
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

// setTimerLocked sets the timer for the oldest waiting request. Workers check the waiting times only between two
// requests. The timer ensures that the request is refused after MaxWait even if all workers are blocked.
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

// expire runs when the timer fires. It refuses the requests that have waited too long, and sets the timer again.
func (l *Lane) expire() {
	l.refuseLate()
	l.mu.Lock()
	l.setTimerLocked()
	l.mu.Unlock()
}

// refuseLate refuses the requests that have waited longer than MaxWait. In RocketMQ, the class BrokerFastFailure does
// this.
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
			"[TIMEOUT_CLEAN_QUEUE]broker busy, start flow control for a while, "+
				"period in queue: %dms, size of queue: %d, lane %s",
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
