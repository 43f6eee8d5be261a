// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package longpoll

import (
	"sync"

	"github.com/goddard-mq/goddard/internal/vsync"
)

// runner is a pool of goroutines that resume pulls whose wait is over. They call Owner.Resume for each pull, in the
// order in which the pulls were added. The goroutines exist only while there is work.
//
// The queued pulls are linked through their field Pull.next. So queuing a pull never blocks, and needs no extra memory.
type runner struct {
	limit int // the maximum number of goroutines

	mu          vsync.Mutex
	first, last *Pull
	waiting     int // the number of pulls in the list
	running     int
	// closed is true once shutdown has been called. The runner then accepts no more pulls.
	closed bool
	idle   *sync.Cond // created by shutdown, and signaled when the last goroutine has ended
}

// add queues the pull p to be resumed by a worker goroutine. It returns ErrFull if the number of queued pulls has
// reached the given capacity, and ErrClosed if the runner is shutting down.
func (r *runner) add(p *Pull, capacity int) error {
	r.mu.Lock()
	if r.closed || r.waiting >= capacity {
		defer r.mu.Unlock()
		if r.closed {
			return ErrClosed
		}
		return ErrFull
	}
	if r.last == nil {
		r.first = p
	} else {
		r.last.next = p
	}
	r.last = p
	r.waiting++
	start := r.running < r.limit
	if start {
		r.running++
	}
	r.mu.Unlock()
	if start {
		go r.work()
	}
	return nil
}

// work is the loop of a worker goroutine. It resumes the queued pulls one by one, and returns when none is left.
func (r *runner) work() {
	for {
		r.mu.Lock()
		p := r.first
		if p == nil {
			r.running--
			if r.running == 0 && r.idle != nil {
				r.idle.Broadcast()
			}
			r.mu.Unlock()
			return
		}
		r.first = p.next
		p.next = nil
		r.waiting--
		if r.first == nil {
			r.last = nil
		}
		r.mu.Unlock()
		p.Owner.Resume()
	}
}

// shutdown makes the runner refuse new pulls, and blocks until the workers have handled all queued pulls.
func (r *runner) shutdown() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closed = true
	if r.idle == nil {
		r.idle = sync.NewCond(&r.mu)
	}
	for r.running > 0 {
		r.idle.Wait()
	}
}
