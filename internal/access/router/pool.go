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

// PoolConfig is the configuration of a Pool. A value of 0 for Workers or Capacity means 1.
type PoolConfig struct {
	// Name identifies the pool in responses and metrics, for example "send", "pull" or "admin".
	Name string
	// Workers is the maximum number of requests that run at the same time.
	Workers int
	// Capacity is the maximum number of waiting requests. If one more arrives, the pool refuses a request with the
	// remark [OVERLOAD]. That can be the new request, or a waiting request of a busier connection.
	Capacity int
	// MaxBytes is the maximum total size of the waiting requests. The value 0 means 64 MiB. Capacity alone would not
	// protect the memory: 10,000 waiting requests of 4 MiB each would take about 40 GiB.
	MaxBytes int
	// MaxWait is the time after which a waiting request is refused with the remark [TIMEOUT_CLEAN_QUEUE]. The value
	// 0 means no limit.
	MaxWait time.Duration
	// ForClient is true if the pool drops a waiting request whose client has closed its connection. Set it for requests
	// that are useless without the client, such as pulls and route queries.
	ForClient bool
}

const defaultPoolBytes = 64 << 20

// Pool is a set of goroutines that runs the requests of one kind. It limits how many requests run and how many wait.
// Its goroutines exist only while there is work. Several routers may share a pool.
type Pool struct {
	cfg PoolConfig

	mu      sync.Mutex
	queue   jobQueue
	running int
	timer   *time.Timer // fires when the oldest waiting request has waited for MaxWait
	// idle holds the channels that Pool.whenIdle has returned. They are closed when the last worker ends.
	idle []chan struct{}
}

// job is a request that has been passed to a Pool. It is either waiting for a worker or running.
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

// NewPool returns a Pool of up to c.Workers goroutines that handle requests. The goroutines exist only while
// there is work, so a Pool does not have to be closed.
func NewPool(c PoolConfig) *Pool {
	c.Workers = max(c.Workers, 1)
	c.Capacity = max(c.Capacity, 1)
	if c.MaxBytes <= 0 {
		c.MaxBytes = defaultPoolBytes
	}
	return &Pool{cfg: c}
}

// Size returns the number of waiting requests.
func (p *Pool) Size() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.queue.n
}

// Capacity returns the maximum number of waiting requests.
func (p *Pool) Capacity() int { return p.cfg.Capacity }

// HeadWait returns how long the oldest waiting request has waited, or 0 if no request is waiting.
func (p *Pool) HeadWait() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.queue.n == 0 {
		return 0
	}
	return time.Since(p.queue.oldest.since)
}

// Name returns the configured name, or "" if p is nil.
func (p *Pool) Name() string {
	if p == nil {
		return ""
	}
	return p.cfg.Name
}

// submit runs the handler on a copy of the request x, either now or when a worker is free. It returns an error if the
// pool has no space for x, or if there is no memory for the copy.
func (p *Pool) submit(r *Router, route *route, x *remoting.Exchange) error {
	memory, ok := x.ReserveCopy()
	if !ok {
		return ErrNoMemory
	}
	size := x.Request.Size()
	var refused []*job
	p.mu.Lock()
	waiting := p.queue.n
	full := false
	// One client that floods the pool must not lock out the others. So if the pool is full, make room for x by refusing
	// the newest requests of the busiest connection. That is the connection with the most waiting requests or, if only
	// MaxBytes is exceeded, the most waiting bytes.
	for !full && p.running >= p.cfg.Workers && (p.queue.n >= p.cfg.Capacity || p.queue.bytes+size > p.cfg.MaxBytes) {
		if j := p.queue.popLargest(x.Conn.ID(), p.queue.n < p.cfg.Capacity); j != nil {
			refused = append(refused, j)
		} else {
			full = true // x comes from a busy connection too, so refuse x itself
		}
	}
	if !full {
		p.startLocked(&job{
			router: r,
			route:  route,
			x:      x.Clone(),
			conn:   x.Conn.ID(),
			since:  time.Now(),
			bytes:  size,
			memory: memory,
		})
	}
	p.mu.Unlock()
	if refused == nil && !full {
		return nil
	}
	err := protocol.Errorf(protocol.SystemBusy,
		"[OVERLOAD]system busy, start flow control for a while, lane %s has %d waiting", p.cfg.Name, waiting)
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

// startLocked runs j on a new worker. If the pool already has its maximum number of workers, it queues j instead.
func (p *Pool) startLocked(j *job) {
	if p.running < p.cfg.Workers {
		p.running++
		go p.work(j)
		return
	}
	p.queue.push(j)
	if p.queue.n == 1 {
		p.setTimerLocked()
	}
}

// work is the loop of a worker. It handles j, and then the waiting requests until none are left.
func (p *Pool) work(j *job) {
	growStack(0)
	for ok := true; ok; j, ok = p.next() {
		if p.cfg.ForClient && j.x.Conn.PeerClosed() {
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
func (p *Pool) next() (*job, bool) {
	p.refuseLate()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.queue.n > 0 {
		return p.queue.pop(), true
	}
	p.running--
	if p.running == 0 {
		for _, c := range p.idle {
			close(c)
		}
		p.idle = nil
	}
	return nil, false
}

// setTimerLocked sets the timer for the oldest waiting request. Workers check the waiting times only between two
// requests. The timer ensures that the request is refused after MaxWait even if all workers are blocked.
func (p *Pool) setTimerLocked() {
	if p.cfg.MaxWait == 0 || p.queue.n == 0 {
		return
	}
	wait := p.cfg.MaxWait - time.Since(p.queue.oldest.since)
	if p.timer == nil {
		p.timer = time.AfterFunc(wait, p.expire)
		return
	}
	p.timer.Reset(wait)
}

// expire runs when the timer fires. It refuses the requests that have waited too long, and sets the timer again.
func (p *Pool) expire() {
	p.refuseLate()
	p.mu.Lock()
	p.setTimerLocked()
	p.mu.Unlock()
}

// refuseLate refuses the requests that have waited longer than MaxWait. In RocketMQ, the class BrokerFastFailure does
// this.
func (p *Pool) refuseLate() {
	if p.cfg.MaxWait == 0 {
		return
	}
	for {
		p.mu.Lock()
		if p.queue.n == 0 {
			p.mu.Unlock()
			return
		}
		waited := time.Since(p.queue.oldest.since)
		if waited < p.cfg.MaxWait {
			p.mu.Unlock()
			return
		}
		size := p.queue.n
		j := p.queue.popOldest()
		p.mu.Unlock()
		j.release()
		err := protocol.Errorf(protocol.SystemBusy,
			"[TIMEOUT_CLEAN_QUEUE]broker busy, start flow control for a while, "+
				"period in queue: %dms, size of queue: %d, lane %s",
			waited.Milliseconds(), size, p.cfg.Name)
		j.x.ReplyTo().Send(answerOf(err))
	}
}

// whenIdle returns a channel that is closed as soon as no request waits or runs.
func (p *Pool) whenIdle() <-chan struct{} {
	c := make(chan struct{})
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.running == 0 {
		close(c)
	} else {
		p.idle = append(p.idle, c)
	}
	return c
}
