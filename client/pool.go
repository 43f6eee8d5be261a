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
// consumer share these workers. Each pulled message is one task for a worker.
//
// Handlers cannot be interrupted. So one queue with slow handlers could occupy all workers, and the other queues would
// have to wait. Two rules prevent this:
//   - A free worker prefers the topics and queues that have the fewest workers (see taskQueue.before).
//   - Some workers stay free for the topics and queues that have none, in case messages arrive there (see
//     pool.reserved).
//
// The pool does not limit the number of waiting tasks. Queues stop pulling when too many of their messages wait.
type pool struct {
	size int

	// mu guards the fields below, and those of taskQueue and poolTopic.
	mu      sync.Mutex
	ready   *sync.Cond   // signaled when a worker may get a task, and when the pool is closed
	waiting []*taskQueue // the queues from which a worker may take a task, in any order
	topics  map[string]*poolTopic
	free    int // number of workers that have no task
	// turn counts how often workers have taken tasks. Each queue saves the current count when it gets a worker, so the
	// queue with the lowest saved count has waited longest.
	turn    uint64
	running int // number of worker goroutines
	closed  bool
	stopped chan struct{} // closed when all workers have returned

	sleeping int  // number of workers that are blocked in ready.Wait
	waking   bool // true from waking a worker until that worker runs; no second worker is woken meanwhile

	// idleQueues and idleTopics count the queues and topics that have no worker at the moment. The pool keeps some
	// workers free for them, so that their next messages need not wait for the slow handlers of other queues.
	//
	// Closed queues are not counted, nor are retry queues that have not had a message yet. A topic with only such
	// queues is not counted either. Queues and topics that are about to be added are counted in advance, by
	// pool.expect.
	idleQueues, idleTopics int
}

// poolTopic is the state shared by the queues of one topic.
type poolTopic struct {
	// active counts the topic's queues that have taskQueue.active set. The pool tries to keep a worker free for the
	// topic only if this number is above 0.
	active  int
	workers int
}

// taskQueue holds the messages of one queue that wait for a handler, in order.
type taskQueue struct {
	serial  bool // whether at most one worker may serve the queue at a time
	topic   *poolTopic
	tasks   []*task
	workers int
	// turn is the value that the counter pool.turn had when this queue last got a worker. Among queues of equal
	// priority, the one with the lowest turn has waited longest and is served first.
	turn uint64
	// active is true if the pool should try to keep a worker free for this queue whenever the queue has none. It is
	// false only for a closed queue, and for a queue of a retry topic that has not had a message yet.
	active bool
	listed bool // whether the queue is in pool.waiting
	paused bool // whether workers must skip the queue, for example until a retry is due; see pool.putBack
	closed bool
}

// ready reports whether a worker may take a task from q.
func (q *taskQueue) ready() bool {
	return len(q.tasks) > 0 && !q.closed && !q.paused && !(q.serial && q.workers > 0)
}

func newPool(size int) *pool {
	p := &pool{size: size, free: size, topics: map[string]*poolTopic{}, stopped: make(chan struct{})}
	p.ready = sync.NewCond(&p.mu)
	return p
}

// start starts the workers. A worker calls the given function with one or more tasks, which all belong to the same
// queue.
func (p *pool) start(run func([]*task)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.running = p.size
	for range p.size {
		go p.work(nil, run)
	}
}

// work is the loop of a worker goroutine: it runs tasks until the pool is closed.
//
// The argument q is normally nil. If this goroutine replaces a worker whose handler has called runtime.Goexit, q is the
// queue that the old worker was serving.
func (p *pool) work(q *taskQueue, run func([]*task)) {
	closed := false
	defer func() {
		if closed {
			p.workerDone()
		} else {
			// A handler has called runtime.Goexit, which ends this goroutine. Continue on a new goroutine.
			go p.work(q, run)
		}
	}()
	for {
		var tasks []*task
		q, tasks = p.next(q)
		if tasks == nil {
			closed = true
			return
		}
		run(tasks)
	}
}

// runNow calls f on an additional goroutine, without waiting for a free worker. At shutdown, pool.drain waits for that
// goroutine too.
//
// If the pool is closed or has not been started, runNow returns false and does not call f.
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

// newTaskQueue returns an empty taskQueue, which will hold the pulled messages of one queue of the given topic. The
// caller must close it with closeTaskQueue.
func (p *pool) newTaskQueue(topic string) *taskQueue {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.topics[topic] == nil {
		p.topics[topic] = &poolTopic{}
	}
	q := &taskQueue{topic: p.topics[topic]}
	// The pool keeps some workers free for active queues. A queue of the retry topic usually stays empty, and a worker
	// that is kept free for it would be wasted. So such a queue becomes active only with its first message.
	p.setActiveLocked(q, !protocol.IsRetryTopic(topic))
	return q
}

// expect keeps workers free for topics and queues that are about to be added. Without it, the first queue that is added
// could take all workers before the other queues arrive. The caller must call done after it has added the queues.
func (p *pool) expect(topics, queues int) (done func()) {
	add := func(sign int) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.idleTopics += sign * topics
		p.idleQueues += sign * queues
		p.wakeLocked()
	}
	add(1)
	return func() { add(-1) }
}

func (p *pool) setActiveLocked(q *taskQueue, active bool) {
	if q.active == active {
		return
	}
	p.addIdleLocked(q, -1)
	q.active = active
	if active {
		q.topic.active++
	} else {
		q.topic.active--
	}
	p.addIdleLocked(q, 1)
}

// addIdleLocked updates the counts that decide how many workers the pool keeps free:
//   - It adds n to p.idleQueues if the queue q may need a worker (q.active), but has none.
//   - It adds n to p.idleTopics if some queue of q's topic may need a worker, but the whole topic has none.
//
// To keep both counts correct, wrap each change of q.active or q.workers in two calls:
//
//	p.addIdleLocked(q, -1) // remove q and its topic from the counts
//	q.workers++
//	p.addIdleLocked(q, 1) // count them again if they now meet the conditions
func (p *pool) addIdleLocked(q *taskQueue, n int) {
	if q.active && q.workers == 0 {
		p.idleQueues += n
	}
	if q.topic.active > 0 && q.topic.workers == 0 {
		p.idleTopics += n
	}
}

// add appends tasks to a queue. It discards the tasks if the queue or the pool is closed.
func (p *pool) add(q *taskQueue, tasks ...*task) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || q.closed || len(tasks) == 0 {
		return
	}
	p.setActiveLocked(q, true)
	q.tasks = append(q.tasks, tasks...)
	p.listLocked(q)
	p.wakeLocked()
}

// wakeLocked wakes one sleeping worker if there is a task for it. Call it after each change that may make a task
// available.
//
// Workers wake up one at a time, in a chain: each one calls wakeLocked again after it has taken a task, and before it
// runs the handler. So a handler that blocks cannot keep the next task waiting. If the handlers are fast, a few workers
// finish all tasks, and the others are never woken.
func (p *pool) wakeLocked() {
	if p.waking || p.sleeping == 0 || p.nextLocked() < 0 {
		return
	}
	p.waking = true
	p.ready.Signal()
}

// putBack inserts tasks at the front of their queue, and keeps all workers away from the queue for the duration d. Only
// the worker that took the tasks may call putBack.
//
// A negative d pauses the queue forever. An orderly consumer uses this after a handler was interrupted, because no
// later message may overtake the unfinished message.
func (p *pool) putBack(q *taskQueue, tasks []*task, d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || q.closed || len(tasks) == 0 {
		return
	}
	q.tasks = slices.Concat(tasks, q.tasks)
	q.paused = d != 0
	if d > 0 {
		time.AfterFunc(d, func() { p.resume(q) })
	}
	p.listLocked(q)
}

func (p *pool) resume(q *taskQueue) {
	p.mu.Lock()
	defer p.mu.Unlock()
	q.paused = false
	p.listLocked(q)
	p.wakeLocked()
}

// listLocked updates p.waiting, the list of the queues that are waiting for a worker. It adds the queue q if a worker
// may take a task from q, and removes q otherwise.
func (p *pool) listLocked(q *taskQueue) {
	ready := q.ready() && !p.closed
	if ready == q.listed {
		return
	}
	q.listed = ready
	if ready {
		p.waiting = append(p.waiting, q)
		return
	}
	i := slices.Index(p.waiting, q)
	last := len(p.waiting) - 1
	p.waiting[i] = p.waiting[last]
	p.waiting[last] = nil
	p.waiting = p.waiting[:last]
}

// closeTaskQueue discards the waiting tasks of a queue. Running tasks continue.
func (p *pool) closeTaskQueue(q *taskQueue) {
	p.mu.Lock()
	defer p.mu.Unlock()
	q.closed = true
	q.tasks = nil
	p.listLocked(q)
	p.setActiveLocked(q, false)
	// The pool may have kept a worker free in case this queue got new messages. A closed queue gets none, so that
	// worker may now be able to take a task from another queue.
	p.wakeLocked()
}

// next blocks until there are tasks for the calling worker, and returns them with their queue. It returns nil tasks if
// the pool is closed.
//
// justServed is the queue whose tasks the worker has just finished, or nil for a new worker.
func (p *pool) next(justServed *taskQueue) (*taskQueue, []*task) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if justServed != nil {
		p.addWorkersLocked(justServed, -1)
		p.listLocked(justServed)
	}
	for !p.closed {
		if i := p.nextLocked(); i >= 0 {
			q, tasks := p.beginLocked(i)
			p.wakeLocked()
			return q, tasks
		}
		p.sleeping++
		p.ready.Wait()
		p.sleeping--
		p.waking = false
	}
	return nil, nil
}

// nextLocked returns the index in p.waiting of the queue to serve next. It returns -1 if no queue is waiting, or if
// all free workers are reserved for other queues.
func (p *pool) nextLocked() int {
	best := -1
	for i, q := range p.waiting {
		if best < 0 || q.before(p.waiting[best]) {
			best = i
		}
	}
	if best >= 0 && p.free <= p.reserved(p.waiting[best]) {
		return -1
	}
	return best
}

// before reports whether the queue q gets a worker before the queue o. The first difference decides:
//  1. The lower rank (see taskQueue.rank).
//  2. The topic with fewer workers.
//  3. The queue with fewer workers.
//  4. The queue that has waited longer.
func (q *taskQueue) before(o *taskQueue) bool {
	if a, b := q.rank(), o.rank(); a != b {
		return a < b
	}
	if q.topic.workers != o.topic.workers {
		return q.topic.workers < o.topic.workers
	}
	if q.workers != o.workers {
		return q.workers < o.workers
	}
	return q.turn < o.turn
}

// rank returns the priority with which the queue gets a free worker. A lower number is served first:
//   - 0: no worker is serving any queue of the topic.
//   - 1: a worker is serving the topic, but not this queue.
//   - 2: a worker is already serving this queue.
func (q *taskQueue) rank() int {
	switch {
	case q.topic.workers == 0:
		return 0
	case q.workers == 0:
		return 1
	}
	return 2
}

// reserved returns the number of free workers that the queue q must leave to other queues. This reserve keeps a queue
// with slow handlers from occupying all workers.
func (p *pool) reserved(q *taskQueue) int {
	switch q.rank() {
	case 0:
		// No handler is running for this queue's topic. Such topics have the highest priority, so the queue may take
		// even the last free worker.
		return 0
	case 1:
		// The topic of q already has a worker, on another queue. Keep one worker free for each topic that has no worker
		// yet, but keep at most 1/8 of all workers free.
		return min(p.size/8, p.idleTopics)
	}
	// The queue q already has a worker. Leave one worker for each queue that has no worker, up to 1/4 of the pool.
	return min(p.size/4, p.idleQueues)
}

// beginLocked assigns the calling worker to the queue p.waiting[i], and returns that queue and the tasks to run. It
// removes these tasks from the front of the queue, as many as the handler accepts in one call.
func (p *pool) beginLocked(i int) (*taskQueue, []*task) {
	q := p.waiting[i]
	n := batchSize(q.tasks)
	tasks := q.tasks[:n:n]
	q.tasks = q.tasks[n:]
	p.turn++
	q.turn = p.turn
	p.addWorkersLocked(q, 1)
	p.listLocked(q)
	return q, tasks
}

// batchSize returns how many tasks from the front of the slice are passed to one call of a handler.
func batchSize(tasks []*task) int {
	first := tasks[0]
	if first.subscription == nil || first.alone {
		return 1
	}
	n := 1
	for n < len(tasks) && n < first.subscription.batch && tasks[n].subscription == first.subscription && !tasks[n].alone {
		n++
	}
	return n
}

// addWorkersLocked adds n to the number of workers of a queue.
func (p *pool) addWorkersLocked(q *taskQueue, n int) {
	p.addIdleLocked(q, -1)
	q.workers += n
	q.topic.workers += n
	p.free -= n
	p.addIdleLocked(q, 1)
}

// drain closes the pool, discards the waiting tasks, and waits up to d for the running handlers. It returns the
// number of handlers that are still running.
func (p *pool) drain(d time.Duration) int {
	p.mu.Lock()
	p.closed = true
	for _, q := range p.waiting {
		q.listed = false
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
