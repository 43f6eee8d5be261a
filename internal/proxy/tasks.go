// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"context"
	"sync"
)

// maxParallel is the number of requests to brokers that one call or background task sends at the same time.
const maxParallel = 32

// tasks runs goroutines that outlive the call that started them.
type tasks struct {
	ctx    context.Context // ends when the server begins to stop
	cancel context.CancelFunc

	mu      sync.Mutex // orders start before the wait in stop
	running sync.WaitGroup
}

func newTasks() *tasks {
	t := &tasks{}
	t.ctx, t.cancel = context.WithCancel(context.Background())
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

// stop ends the context of the tasks and waits for them.
func (t *tasks) stop() {
	t.mu.Lock()
	t.cancel()
	t.mu.Unlock()
	t.running.Wait()
}
