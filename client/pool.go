// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// pool runs the handlers of a consumer on a fixed number of workers, which the assigned queues
// share.
//
// A free worker takes a task of a topic without a worker, else of a queue without a worker, else of
// the queue with the fewest workers. Because a handler cannot be interrupted, a queue with slow
// handlers would still get all workers after a while: one each time the other queues have no task
// for a moment. Therefore some workers are reserved for topics and queues without a worker, even if
// these have no tasks (see reserved).
//
// The pool does not limit the number of waiting tasks. Queues stop pulling when too many of their
// messages wait.
type pool struct {
	size int

	// mu guards the fields below, and those of taskQueue and poolTopic.
	mu      sync.Mutex
	ready   *sync.Cond   // signaled when a worker may get a task, and when the pool is closed
	waiting []*taskQueue // queues from which a worker may take a task, in no order
	topics  map[string]*poolTopic
	free    int    // workers without a task
	turn    uint64 // number of tasks started so far
	running int    // worker goroutines
	closed  bool
	stopped chan struct{} // closed when all workers have returned

	// Number of active queues without a worker, and of topics with active queues but no worker. Both include expected ones.
	idleQueues, idleTopics int
}

// poolTopic is the state shared by the queues of one topic.
type poolTopic struct {
	active  int // number of active queues
	workers int
}

// taskQueue holds the messages of one queue that wait for a handler, in order.
type taskQueue struct {
	serial  bool // one worker at a time
	topic   *poolTopic
	tasks   []*task
	workers int
	turn    uint64 // value of pool.turn when it last got a worker
	active  bool   // a worker may be reserved for it
	listed  bool   // in pool.waiting
	paused  bool   // a failed task is the first one, and is not due yet
	closed  bool
}

// ready reports whether a worker may take a task.
func (l *taskQueue) ready() bool {
	return len(l.tasks) > 0 && !l.closed && !l.paused && !(l.serial && l.workers > 0)
}

func newPool(size int) *pool {
	p := &pool{size: size, free: size, topics: map[string]*poolTopic{}, stopped: make(chan struct{})}
	p.ready = sync.NewCond(&p.mu)
	return p
}

// start starts the workers, which call run with one or more tasks of a queue.
func (p *pool) start(run func([]*task)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.running = p.size
	for range p.size {
		go p.work(nil, run)
	}
}

// work runs tasks until the pool is closed. l is the queue of the worker's last tasks, or nil.
func (p *pool) work(l *taskQueue, run func([]*task)) {
	closed := false
	defer func() {
		if closed {
			p.workerDone()
		} else { // a handler has called runtime.Goexit
			go p.work(l, run)
		}
	}()
	for {
		var tasks []*task
		if l, tasks = p.next(l); tasks == nil {
			closed = true
			return
		}
		run(tasks)
	}
}

// runNow calls f on an additional worker. It returns false if the pool is closed or not started.
func (p *pool) runNow(f func()) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || p.running == 0 {
		return false
	}
	p.running++
	go func() {
		defer p.workerDone()
		f()
	}()
	return true
}

func (p *pool) workerDone() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.running--
	if p.running == 0 {
		close(p.stopped)
	}
}

// newTaskQueue adds a queue of the given topic. The caller must close it. No worker is reserved for
// a retry topic before its first message arrives, because most groups never have one.
func (p *pool) newTaskQueue(topic string) *taskQueue {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.topics[topic] == nil {
		p.topics[topic] = &poolTopic{}
	}
	l := &taskQueue{topic: p.topics[topic]}
	p.setActiveLocked(l, !protocol.IsRetryTopic(topic))
	return l
}

// expect reserves workers for topics and queues that are about to be added, until done is called. Otherwise the first queue that is added could
// get all workers.
func (p *pool) expect(topics, queues int) (done func()) {
	add := func(sign int) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.idleTopics += sign * topics
		p.idleQueues += sign * queues
		p.ready.Broadcast()
	}
	add(1)
	return func() { add(-1) }
}

func (p *pool) setActiveLocked(l *taskQueue, active bool) {
	if l.active == active {
		return
	}
	p.addIdleLocked(l, -1)
	l.active = active
	if active {
		l.topic.active++
	} else {
		l.topic.active--
	}
	p.addIdleLocked(l, 1)
}

// addIdleLocked adds n to idleQueues and idleTopics if l or its topic is idle. To change l, call it
// with -1 before and with 1 after the change.
func (p *pool) addIdleLocked(l *taskQueue, n int) {
	if l.active && l.workers == 0 {
		p.idleQueues += n
	}
	if l.topic.active > 0 && l.topic.workers == 0 {
		p.idleTopics += n
	}
}

// add appends tasks to a queue. It discards them if the queue or the pool is closed.
func (p *pool) add(l *taskQueue, tasks ...*task) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || l.closed || len(tasks) == 0 {
		return
	}
	p.setActiveLocked(l, true)
	l.tasks = append(l.tasks, tasks...)
	p.listLocked(l)
	for range tasks {
		p.ready.Signal()
	}
}

// putBack returns tasks to the front of their queue. No worker takes them, or those behind them, before d has passed; if d is
// negative, none ever does. The caller is the worker that got the tasks.
func (p *pool) putBack(l *taskQueue, tasks []*task, d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || l.closed || len(tasks) == 0 {
		return
	}
	l.tasks = slices.Concat(tasks, l.tasks)
	if l.paused = d != 0; d > 0 {
		time.AfterFunc(d, func() { p.resume(l) })
	}
	p.listLocked(l)
}

func (p *pool) resume(l *taskQueue) {
	p.mu.Lock()
	defer p.mu.Unlock()
	l.paused = false
	p.listLocked(l)
	p.ready.Signal()
}

// listLocked adds l to the waiting queues, or removes it, as its state requires.
func (p *pool) listLocked(l *taskQueue) {
	ready := l.ready() && !p.closed
	if ready == l.listed {
		return
	}
	l.listed = ready
	if ready {
		p.waiting = append(p.waiting, l)
		return
	}
	i, last := slices.Index(p.waiting, l), len(p.waiting)-1
	p.waiting[i] = p.waiting[last]
	p.waiting[last] = nil
	p.waiting = p.waiting[:last]
}

// closeTaskQueue discards the waiting tasks of a queue. Running tasks continue.
func (p *pool) closeTaskQueue(l *taskQueue) {
	p.mu.Lock()
	defer p.mu.Unlock()
	l.closed = true
	l.tasks = nil
	p.listLocked(l)
	p.setActiveLocked(l, false)
	p.ready.Broadcast() // fewer workers are reserved now
}

// next blocks until there are tasks for the calling worker. done is the queue of the worker's last
// tasks, or nil. The returned tasks are nil if the pool is closed.
func (p *pool) next(done *taskQueue) (*taskQueue, []*task) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if done != nil {
		p.addWorkersLocked(done, -1)
		p.listLocked(done)
		if done.serial && len(p.waiting) > 1 {
			p.ready.Signal() // this worker takes tasks of one queue, and another may have none
		}
	}
	for !p.closed {
		if i := p.nextLocked(); i >= 0 {
			return p.beginLocked(i)
		}
		p.ready.Wait()
	}
	return nil, nil
}

// nextLocked returns the index in waiting of the queue to serve next. It returns -1 if there is
// none, or if the free workers are reserved for others.
func (p *pool) nextLocked() int {
	best := -1
	for i, l := range p.waiting {
		if best < 0 || l.before(p.waiting[best]) {
			best = i
		}
	}
	if best >= 0 && p.free <= p.reserved(p.waiting[best]) {
		return -1
	}
	return best
}

// before reports whether l is served before o.
func (l *taskQueue) before(o *taskQueue) bool {
	if a, b := l.rank(), o.rank(); a != b {
		return a < b
	}
	if l.topic.workers != o.topic.workers {
		return l.topic.workers < o.topic.workers
	}
	if l.workers != o.workers {
		return l.workers < o.workers
	}
	return l.turn < o.turn
}

// rank returns 0 if the queue's topic has no worker, 1 if only the queue has none, and 2 otherwise.
func (l *taskQueue) rank() int {
	switch {
	case l.topic.workers == 0:
		return 0
	case l.workers == 0:
		return 1
	}
	return 2
}

// reserved returns how many free workers l must leave to others: one for each topic without a
// worker, up to an eighth of all workers; if l has a worker, one for each queue without one, up to
// a quarter.
func (p *pool) reserved(l *taskQueue) int {
	switch l.rank() {
	case 0:
		return 0
	case 1:
		return min(p.size/8, p.idleTopics)
	}
	return min(p.size/4, p.idleQueues)
}

// beginLocked removes and returns the first tasks of the queue with index i in waiting: one, or as many as its handler accepts at once.
func (p *pool) beginLocked(i int) (*taskQueue, []*task) {
	l := p.waiting[i]
	n := batchSize(l.tasks)
	tasks := l.tasks[:n:n]
	l.tasks = l.tasks[n:]
	p.turn++
	l.turn = p.turn
	p.addWorkersLocked(l, 1)
	p.listLocked(l)
	return l, tasks
}

// batchSize returns how many of the first tasks go to one call of a handler.
func batchSize(tasks []*task) int {
	first := tasks[0]
	if first.s == nil || first.alone {
		return 1
	}
	n := 1
	for n < len(tasks) && n < first.s.batch && tasks[n].s == first.s && !tasks[n].alone {
		n++
	}
	return n
}

// addWorkersLocked adds n to the number of workers of a queue.
func (p *pool) addWorkersLocked(l *taskQueue, n int) {
	p.addIdleLocked(l, -1)
	l.workers += n
	l.topic.workers += n
	p.free -= n
	p.addIdleLocked(l, 1)
}

// drain closes the pool, discards the waiting tasks and waits for running ones, at most d. It
// returns the number of tasks that still run.
func (p *pool) drain(d time.Duration) int {
	p.mu.Lock()
	p.closed = true
	for _, l := range p.waiting {
		l.listed = false
	}
	p.waiting = nil
	started := p.running > 0
	p.ready.Broadcast()
	p.mu.Unlock()
	if !started {
		return 0
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-p.stopped:
	case <-timer.C:
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.running
}
