// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// pool runs the handlers of a consumer on a fixed number of worker goroutines. All queues that are assigned to the
// consumer share these workers.
//
// A free worker prefers a task of a topic that has no worker. Its second choice is a task of a queue that has no
// worker. Otherwise it serves the queue with the fewest workers.
//
// That order alone is not fair, because a handler cannot be interrupted. A queue with slow handlers would gain a worker
// whenever the other queues have no task for a moment, and would keep that worker for a long time. In the end, the slow
// queue would have all workers. Therefore some workers are reserved for topics and queues that have no worker, even
// while those topics and queues have no tasks. See pool.reserved.
//
// The pool does not limit the number of waiting tasks. Queues stop pulling when too many of their messages wait.
type pool struct {
	size int

	// mu guards the fields below, and those of taskQueue and poolTopic.
	mu      sync.Mutex
	ready   *sync.Cond   // signaled when a worker may get a task, and when the pool is closed
	waiting []*taskQueue // the queues from which a worker may take a task, in any order
	topics  map[string]*poolTopic
	free    int    // number of workers that have no task
	turn    uint64 // number of tasks started so far
	running int    // number of worker goroutines
	closed  bool
	stopped chan struct{} // closed when all workers have returned

	// idleQueues and idleTopics determine how many free workers are kept in reserve, see pool.reserved.
	//
	// Only active queues are counted. An open queue is active, unless it belongs to a retry topic and has not had a
	// message yet. idleQueues is the number of active queues that have no worker now. idleTopics is the number of
	// topics that have active queues but no worker. Both counts include the queues and topics that are about to be
	// added, see pool.expect.
	idleQueues, idleTopics int
}

// poolTopic is the state shared by the queues of one topic.
type poolTopic struct {
	// active is the number of the topic's queues that count when the pool keeps free workers in reserve, see
	// pool.idleQueues.
	active  int
	workers int
}

// taskQueue holds the messages of one queue that wait for a handler, in order.
type taskQueue struct {
	serial  bool // whether at most one worker may serve the queue at a time
	topic   *poolTopic
	tasks   []*task
	workers int
	// turn is the value that the counter pool.turn had when this queue last got a worker. A lower value means that the
	// queue has waited longer. Of two queues with equal priority, the one with the lower value is served first.
	turn   uint64
	active bool // whether the pool keeps a free worker in reserve for this queue, see pool.reserved
	listed bool // whether the queue is in pool.waiting
	paused bool // whether the first task has failed and waits for its retry
	closed bool
}

// ready reports whether a worker may take a task from l.
func (l *taskQueue) ready() bool {
	return len(l.tasks) > 0 && !l.closed && !l.paused && !(l.serial && l.workers > 0)
}

func newPool(size int) *pool {
	p := &pool{size: size, free: size, topics: map[string]*poolTopic{}, stopped: make(chan struct{})}
	p.ready = sync.NewCond(&p.mu)
	return p
}

// start starts the workers. A worker calls run with one or more tasks, which all belong to the same queue.
func (p *pool) start(run func([]*task)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.running = p.size
	for range p.size {
		go p.work(nil, run)
	}
}

// work is the loop of a worker: it runs tasks until the pool is closed. l is the queue that the worker has served
// last, or nil for a new worker.
func (p *pool) work(l *taskQueue, run func([]*task)) {
	closed := false
	defer func() {
		if closed {
			p.workerDone()
		} else {
			// A handler has called runtime.Goexit, which ends this goroutine. Continue on a new goroutine.
			go p.work(l, run)
		}
	}()
	for {
		var tasks []*task
		l, tasks = p.next(l)
		if tasks == nil {
			closed = true
			return
		}
		run(tasks)
	}
}

// runNow calls f on an additional goroutine, without waiting for a free worker. The method drain waits for that
// goroutine as it does for the workers. It returns false if the pool is closed or not started.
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

// newTaskQueue returns a new task queue for a queue of the given topic. The caller must close it with
// closeTaskQueue. No worker is reserved for a retry topic before its first message arrives, because most groups
// never retry a message.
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

// expect reserves workers for the given numbers of topics and queues, which are about to be added. The reservation ends
// when the caller calls the returned function. Without the reservation, the pool would not know that more queues
// follow, and could give all workers to the first queue that is added.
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

// addIdleLocked adds n to idleQueues if the queue l is active but has no worker. It adds n to idleTopics if the
// queue's topic has active queues but no worker. To keep these counts correct, call it with -1 before a change to l,
// and with 1 after the change.
func (p *pool) addIdleLocked(l *taskQueue, n int) {
	if l.active && l.workers == 0 {
		p.idleQueues += n
	}
	if l.topic.active > 0 && l.topic.workers == 0 {
		p.idleTopics += n
	}
}

// add appends tasks to a queue. It discards the tasks if the queue or the pool is closed.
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

// putBack returns tasks to the front of their queue and pauses the queue for d. While the queue is paused, no
// worker takes any of its tasks. If d is negative, the pause never ends. Only the worker that took the tasks may
// call putBack.
func (p *pool) putBack(l *taskQueue, tasks []*task, d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || l.closed || len(tasks) == 0 {
		return
	}
	l.tasks = slices.Concat(tasks, l.tasks)
	l.paused = d != 0
	if d > 0 {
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

// listLocked adds l to p.waiting if a worker may take a task from l, and otherwise removes l from p.waiting.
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
	i := slices.Index(p.waiting, l)
	last := len(p.waiting) - 1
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
	p.ready.Broadcast() // the closed queue needs no reserved worker, so a waiting worker may now take a task
}

// next blocks until there are tasks for the calling worker, and returns them with their queue. The parameter done is
// the queue that the worker has just served, or nil. The returned tasks are nil if the pool is closed.
func (p *pool) next(done *taskQueue) (*taskQueue, []*task) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if done != nil {
		p.addWorkersLocked(done, -1)
		p.listLocked(done)
		if done.serial && len(p.waiting) > 1 {
			// A serial queue allows only one worker at a time, so its next task may have become available just now.
			// This worker can serve only one of the waiting queues, so wake another worker.
			p.ready.Signal()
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

// nextLocked returns the index in p.waiting of the queue to serve next. It returns -1 if no queue is waiting, or if
// all free workers are reserved for other queues.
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

// before reports whether the queue l gets a worker before the queue o.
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

// rank returns the priority of the queue, where a lower number is served first. It is 0 if the queue's topic has no
// worker, 1 if the topic has a worker but the queue has none, and 2 otherwise.
func (l *taskQueue) rank() int {
	switch {
	case l.topic.workers == 0:
		return 0
	case l.workers == 0:
		return 1
	}
	return 2
}

// reserved returns how many free workers the queue l must leave for other queues:
//   - If the topic of l has no worker, nothing is reserved.
//   - If the topic has a worker but l has none, one worker is reserved for each topic that no worker is serving, up to
//     an eighth of all workers.
//   - If l has a worker, one worker is reserved for each queue that no worker is serving, up to a quarter of all
//     workers.
func (p *pool) reserved(l *taskQueue) int {
	switch l.rank() {
	case 0:
		return 0
	case 1:
		return min(p.size/8, p.idleTopics)
	}
	return min(p.size/4, p.idleQueues)
}

// beginLocked gives a worker to the queue p.waiting[i]. It removes as many tasks from the front of the queue as the
// handler accepts in one call, and returns them.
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

// batchSize returns how many tasks from the front of the slice are passed to one call of a handler.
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

// drain closes the pool, discards the waiting tasks, and waits up to d for the running handlers. It returns the
// number of handlers that are still running.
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
