// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package background runs the tasks of a broker, and stops them.
package background

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/vsync"
)

// Group controls the lifetime of everything that a broker runs in the background. Stop may be called before, while or after tasks run.
type Group struct {
	ending, ctx context.Context
	end, cancel context.CancelFunc

	mu      vsync.Mutex // orders Begin and Stop
	running sync.WaitGroup
}

// NewGroup returns a Group in which nothing runs yet.
func NewGroup() *Group {
	g := &Group{}
	g.ctx, g.cancel = context.WithCancel(context.Background())
	g.ending, g.end = context.WithCancel(g.ctx)
	return g
}

// Context ends with Stop, when all requests are answered.
func (g *Group) Context() context.Context { return g.ctx }

// Ending ends with End or Stop. Requests that wait for another server have Drain left then.
func (g *Group) Ending() context.Context { return g.ending }

// Drain is how long requests may wait for another master when the broker stops or is opened again.
const Drain = 100 * time.Millisecond

// End announces that the broker begins to stop.
func (g *Group) End() { g.end() }

// Begin reports whether the caller may run. If so, the caller must call Done at the end.
func (g *Group) Begin() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.ctx.Err() != nil {
		return false
	}
	g.running.Add(1)
	return true
}

// Done ends what Begin has allowed.
func (g *Group) Done() { g.running.Done() }

// Stop ends Context and blocks until nothing runs.
func (g *Group) Stop() {
	g.mu.Lock()
	g.cancel()
	g.mu.Unlock()
	g.running.Wait()
}

// Task runs until ctx ends, or until it has nothing more to do.
type Task = func(ctx context.Context) error

// RunAll runs tasks concurrently and returns when all have ended. If a task fails, RunAll stops the others.
func RunAll(ctx context.Context, tasks ...Task) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	errs := make([]error, len(tasks))
	var running sync.WaitGroup
	for i, t := range tasks {
		running.Go(func() {
			if errs[i] = t(ctx); errs[i] != nil {
				cancel()
			}
		})
	}
	running.Wait()
	return errors.Join(errs...)
}

// Wait blocks for d, until wake has an element, or until ctx ends.
func Wait(ctx context.Context, d time.Duration, wake <-chan struct{}) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-wake:
	case <-timer.C:
	}
}

// Notify puts an element into a channel unless the channel is full.
func Notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
