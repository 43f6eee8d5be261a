// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package longpoll

import (
	"sync"

	"github.com/goddard-mq/goddard/internal/vsync"
)

// runner resumes pulls in order, at most limit at the same time. The queue is a list linked through the pulls, so that add never
// blocks and allocates nothing but goroutines.
type runner struct {
	limit int

	mu          vsync.Mutex
	first, last *Pull
	waiting     int // length of the list
	running     int
	closed      bool       // set by wait
	idle        *sync.Cond // created by wait; signals running == 0
}

// add appends p to the list. It returns ErrFull if the list has capacity pulls, and ErrClosed after wait.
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
		r.first, p.next = p.next, nil
		r.waiting--
		if r.first == nil {
			r.last = nil
		}
		r.mu.Unlock()
		p.Owner.Resume()
	}
}

// wait returns when all pulls of the list are resumed. add fails from now on.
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
