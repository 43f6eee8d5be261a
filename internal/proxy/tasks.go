// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
)

// maxParallel is the number of requests to brokers that one call or background task sends at the same time.
const maxParallel = 32

// tasks runs goroutines that outlive the call that started them.
type tasks struct {
	// ctx ends when a stopping server has answered its calls, or has no more time for them.
	ctx    context.Context
	cancel context.CancelFunc
	// leaving ends when the server begins to stop. Calls then no longer wait for messages.
	leaving context.Context
	leave   context.CancelFunc
	// polling ends when a stopping server no longer waits for the responses to its pops.
	polling      context.Context
	abandonPolls context.CancelFunc

	leasing atomic.Int64 // counts the tasks that startLeasing has started

	mu      sync.Mutex // orders start before the wait in stop
	running sync.WaitGroup
}

func newTasks() *tasks {
	t := &tasks{}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	t.leaving, t.leave = context.WithCancel(t.ctx)
	t.polling, t.abandonPolls = context.WithCancel(t.ctx)
	return t
}

// start runs f in a goroutine, unless the server stops. It reports whether f runs.
func (t *tasks) start(f func(context.Context)) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ctx.Err() != nil {
		return false
	}
	t.running.Go(func() { f(t.ctx) })
	return true
}

// startLeasing is like start, for a task that leases or releases messages. A stopping server lets such a task finish,
// because its messages would otherwise stay invisible although no client has them.
func (t *tasks) startLeasing(f func(context.Context)) bool {
	t.leasing.Add(1)
	started := t.start(func(ctx context.Context) {
		defer t.leasing.Add(-1)
		f(ctx)
	})
	if !started {
		t.leasing.Add(-1)
	}
	return started
}

// waitForLeases blocks until the tasks of startLeasing have ended, or are canceled.
func (t *tasks) waitForLeases() {
	for t.leasing.Load() > 0 && sleep.For(t.ctx, time.Millisecond) {
	}
}

// stop ends the context of the tasks and waits for them.
func (t *tasks) stop() {
	t.mu.Lock()
	t.cancel()
	t.mu.Unlock()
	t.running.Wait()
}
