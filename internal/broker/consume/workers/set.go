// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package workers

import (
	"context"
	"maps"
	"strings"
	"sync"
	"time"
)

const (
	maxWorkers = 200_000 // further members are not counted, and have no limit
	maxID      = 1 << 10 // bytes of a client id that tell members apart
	minSweep   = 1024    // workers from which on unused ones are removed
	// keptFor is how long a worker without messages is kept after the end of its last request.
	keptFor = 10 * time.Second
)

type key struct{ group, member string }

// Set holds the workers of a master. Its methods may be called concurrently.
type Set struct {
	homes *Homes
	wake  func(group, topic string)

	ctx       context.Context
	stop      context.CancelFunc
	reporting sync.WaitGroup

	mu       sync.Mutex
	workers  map[key]*Worker
	nextScan int // number of calls that may add a worker before the unused ones are removed
}

// NewSet returns an empty set. It calls wake for the requests that Worker.Watch and Worker.Room have noted.
func NewSet(homes *Homes, wake func(group, topic string)) *Set {
	s := &Set{homes: homes, wake: wake, workers: map[key]*Worker{}}
	s.ctx, s.stop = context.WithCancel(context.Background())
	return s
}

// Get returns the worker for a member of a group, and sets its limit, which is 0 for none. The caller may use the worker for the
// time wait. Get returns nil if the set is full.
func (s *Set) Get(group, member string, limit int, wait time.Duration) *Worker {
	k, now := key{group, member[:min(len(member), maxID)]}, time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	w := s.workers[k]
	if w == nil {
		if s.nextScan--; s.nextScan < 0 {
			maps.DeleteFunc(s.workers, func(_ key, w *Worker) bool { return w.Held() == 0 && now.Sub(w.usedUntil) > keptFor })
			s.nextScan = max(len(s.workers), minSweep)
		}
		if len(s.workers) >= maxWorkers {
			return nil
		}
		w = &Worker{set: s, key: key{strings.Clone(k.group), strings.Clone(k.member)}, closed: s.ctx.Err() != nil}
		s.workers[w.key] = w
	}
	if until := now.Add(wait); until.After(w.usedUntil) {
		w.usedUntil = until
	}
	w.setLimit(limit)
	return w
}

// Close ends the reports to the homes, and waits for that.
func (s *Set) Close() {
	s.mu.Lock()
	s.stop()
	for _, w := range s.workers {
		w.mu.Lock()
		w.closed = true
		w.mu.Unlock()
	}
	s.mu.Unlock()
	s.reporting.Wait()
}
