// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// blockingPool is a pool whose handlers block for the tasks with a negative offset, until the test ends.
type blockingPool struct {
	*pool
	blocked, handled atomic.Int64
}

// startBlockingPool returns a pool whose workers are all asleep. It must be called in a bubble of package synctest.
func startBlockingPool(t *testing.T, workers int) *blockingPool {
	p := &blockingPool{pool: newPool(workers)}
	p.start(func(tasks []*task) {
		if tasks[0].offset >= 0 {
			p.handled.Add(1)
			return
		}
		p.blocked.Add(1)
		<-t.Context().Done()
	})
	t.Cleanup(func() { p.drain(time.Minute) })
	synctest.Wait()
	return p
}

// addPull adds the messages of one pull to a queue. The handlers of the first messages block.
func (p *blockingPool) addPull(l *taskQueue, blocking, quick int) {
	var tasks []*task
	for offset := -blocking; offset < quick; offset++ {
		tasks = append(tasks, &task{offset: int64(offset)})
	}
	p.add(l, tasks...)
}

// expectCalls waits until no worker can do anything, and checks the numbers of blocked and of finished handlers.
func (p *blockingPool) expectCalls(t *testing.T, blocked, handled int64) {
	t.Helper()
	synctest.Wait()
	if p.blocked.Load() != blocked || p.handled.Load() != handled {
		t.Fatalf("%d handlers block and %d have returned, want %d and %d",
			p.blocked.Load(), p.handled.Load(), blocked, handled)
	}
}

// A pull wakes one worker. All other messages of the pull are handled although that worker blocks, and no time passes.
func TestPoolBlockedHandlersDelayNoMessageOfTheirPull(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := startBlockingPool(t, 20)
		l := p.newTaskQueue("T")
		p.addPull(l, 1, 100)
		p.expectCalls(t, 1, 100)
		p.addPull(l, 18, 100)
		p.expectCalls(t, 19, 200)
	})
}

func TestPoolWakesReservedWorkersWhenTheyAreNoLongerNeeded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := startBlockingPool(t, 20)
		idle := p.newTaskQueue("T")
		added := p.expect(0, 3)
		p.addPull(p.newTaskQueue("T"), 100, 0)
		p.expectCalls(t, 16, 0)
		added()
		p.expectCalls(t, 19, 0)
		p.closeTaskQueue(idle)
		p.expectCalls(t, 20, 0)
	})
}
