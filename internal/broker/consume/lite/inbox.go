// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lite

import (
	"container/list"
	"context"
	"time"
)

// inbox holds the ready queues of a client, and its requests that wait. The clients of a wildcard group share one inbox, so that a message
// costs the same with any number of clients. It is guarded by Service.mu.
type inbox struct {
	ready    []string // queues, in the order in which they became ready
	isReady  map[string]struct{}
	waiting  list.List // of chan struct{}, which is closed to wake the request; the oldest first
	watched  bool      // a timer will look whether the ready queues were taken
	searched bool      // see Service.isBusy
	clients  int       // that share the inbox
}

// handOver is the time after which all requests are woken if a queue is still ready. The client that was woken first may have left, or be busy.
const handOver = 50 * time.Millisecond

// markReadyLocked adds a queue to an inbox, and wakes one request.
func (s *Service) markReadyLocked(in *inbox, queue string) {
	if _, ok := in.isReady[queue]; ok {
		return
	}
	if in.isReady == nil {
		in.isReady = map[string]struct{}{}
	}
	in.ready, in.isReady[queue] = append(in.ready, queue), struct{}{}
	if in.wakeOne(); in.waiting.Len() == 0 || in.watched {
		return
	}
	in.watched = true
	time.AfterFunc(handOver, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if in.watched = false; len(in.ready) > 0 {
			in.wakeAll()
		}
	})
}

func (in *inbox) wakeOne() {
	if first := in.waiting.Front(); first != nil {
		close(in.waiting.Remove(first).(chan struct{}))
	}
}

func (in *inbox) wakeAll() {
	for in.waiting.Len() > 0 {
		in.wakeOne()
	}
}

// take removes the first ready queue and returns it, or "".
func (in *inbox) take() (queue string) {
	if len(in.ready) == 0 {
		return ""
	}
	queue, in.ready = in.ready[0], in.ready[1:]
	if delete(in.isReady, queue); len(in.ready) == 0 {
		in.ready, in.isReady = nil, nil // releases the memory of a backlog
	}
	return queue
}

// await blocks until a queue may be ready for a client. It returns false after the timeout, or when ctx ends.
func (s *Service) await(ctx context.Context, c *client, timeout <-chan time.Time) bool {
	s.mu.Lock()
	in := c.inbox
	if len(in.ready) > 0 {
		s.mu.Unlock()
		return true
	}
	wake := make(chan struct{})
	place := in.waiting.PushBack(wake)
	s.mu.Unlock()
	select {
	case <-wake:
		return true
	case <-timeout:
	case <-ctx.Done():
	}
	s.change(func() { in.waiting.Remove(place) })
	return false
}
