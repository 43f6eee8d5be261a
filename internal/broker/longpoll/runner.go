// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package longpoll

import (
	"sync"

	"github.com/goddard-mq/goddard/internal/vsync"
)

// runner resumes pulls in the order in which they were added, on at most runner.limit goroutines. The waiting pulls
// form a linked list through their field Pull.next. So the list has no fixed size: the method add never waits for
// free space, and allocates only when it starts a goroutine.
type runner struct {
	limit int

	mu          vsync.Mutex
	first, last *Pull
	waiting     int // the number of pulls in the list
	running     int
	closed      bool       // true after wait was called
	idle        *sync.Cond // created by wait, and signaled when the last goroutine has ended
}

// add appends p to the list. It returns ErrFull if the length of the list has reached the given capacity, and ErrClosed
// after the method wait was called.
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

// work resumes pulls until the list is empty.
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

// wait blocks until all pulls in the list have been resumed. All later calls of add fail.
func (r *runner) wait() {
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
