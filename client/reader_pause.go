// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import "slices"

// Pause stops reading the given queues, or all queues if none is given. The queues keep their position.
//
// Pause may be called before the first [Reader.Poll]. It has no effect on queues that the reader adds later, through
// [Reader.Assign] or because the topic has grown.
func (r *Reader) Pause(queues ...Queue) {
	queues = r.cfg.cluster.fullQueues(queues)
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.started {
		r.earlyPauses.set(queues, true)
		return
	}
	for q, rq := range r.queues {
		if len(queues) == 0 || slices.Contains(queues, q) {
			rq.stopLocked()
			rq.paused = true
		}
	}
}

// Resume continues to read the given queues after [Reader.Pause], or all queues if none is given.
func (r *Reader) Resume(queues ...Queue) {
	queues = r.cfg.cluster.fullQueues(queues)
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.started {
		r.earlyPauses.set(queues, false)
		return
	}
	for q, rq := range r.queues {
		if rq.paused && r.ctx.Err() == nil && (len(queues) == 0 || slices.Contains(queues, q)) {
			rq.paused = false
			rq.restartLocked(rq.position)
		}
	}
}

// earlyPauses records the calls of Pause and Resume that are made before a Reader has looked up its queues. The Reader
// applies them when it starts to read.
type earlyPauses struct {
	byQueue map[Queue]bool // for each queue that was passed to Pause or Resume, whether it is paused
	others  bool           // whether the queues that are not in byQueue are paused
}

// set pauses or resumes the given queues. An empty list means all queues.
func (e *earlyPauses) set(queues []Queue, paused bool) {
	if len(queues) == 0 {
		*e = earlyPauses{others: paused}
		return
	}
	if e.byQueue == nil {
		e.byQueue = map[Queue]bool{}
	}
	for _, q := range queues {
		e.byQueue[q] = paused
	}
}

func (e *earlyPauses) isPaused(q Queue) bool {
	if paused, named := e.byQueue[q]; named {
		return paused
	}
	return e.others
}
