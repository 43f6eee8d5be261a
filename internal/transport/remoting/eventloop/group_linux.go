// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package eventloop

import (
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// Group is a number of loops with a monitor, which replaces runners that are blocked.
type Group struct {
	loops []*loop
	last  atomic.Uint32 // loop of the last connection

	monitoring atomic.Bool
	wake       chan struct{}
	quit       chan struct{}
	monitor    sync.WaitGroup
}

const (
	// monitorPeriod is how long a call may block until another runner takes over: one period at least, two at most.
	monitorPeriod = 2 * time.Millisecond
	// monitorIdlePeriods is after how many periods without work the monitor goes to sleep.
	monitorIdlePeriods = 25
)

// Start starts n loops. They call commit after each round, before they write the responses; nil: nothing to commit.
func Start(n int, commit func()) (*Group, error) {
	if commit == nil {
		commit = func() {}
	}
	g := &Group{wake: make(chan struct{}, 1), quit: make(chan struct{})}
	for range n {
		l, err := newLoop(commit, g.wakeMonitor)
		if err != nil {
			for _, l := range g.loops {
				l.release()
			}
			return nil, err
		}
		g.loops = append(g.loops, l)
	}
	for _, l := range g.loops {
		l.start()
	}
	g.monitor.Go(g.runMonitor)
	return g, nil
}

// Close ends the loops and waits for their goroutines. All connections must have been detached.
func (g *Group) Close() {
	close(g.quit)
	g.monitor.Wait()
	for _, l := range g.loops {
		l.stop()
	}
}

// NewHandle assigns c to one of the loops. The loop calls c only after Handle.Watch.
func (g *Group) NewHandle(c Conn, sock syscall.RawConn) *Handle {
	l := g.loops[int(g.last.Add(1)%uint32(len(g.loops)))]
	return &Handle{conn: c, sock: sock, loop: l, slot: noSlot}
}

func (g *Group) wakeMonitor() {
	if !g.monitoring.Load() && g.monitoring.CompareAndSwap(false, true) {
		g.wake <- struct{}{}
	}
}

// runMonitor replaces runners that make no progress. It sleeps while the loops have no work.
func (g *Group) runMonitor() {
	tick := time.NewTicker(monitorPeriod)
	defer tick.Stop()
	steps := make([]uint64, len(g.loops))
	for {
		tick.Stop()
		select {
		case <-g.quit:
			return
		case <-g.wake:
		}
		tick.Reset(monitorPeriod)
		for idle := 0; idle < monitorIdlePeriods; idle++ {
			select {
			case <-g.quit:
				return
			case <-tick.C:
			}
			for i, l := range g.loops {
				if l.check(&steps[i]) {
					idle = 0
				}
			}
		}
		g.monitoring.Store(false)
		for _, l := range g.loops {
			if l.isBusy() { // it called wakeMonitor while monitoring was still set
				g.wakeMonitor()
			}
		}
	}
}

// check reports whether the loop has had work since it was at the given step. It replaces a runner that is busy and has not
// made a step since.
func (l *loop) check(steps *uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.busy && !l.closing && l.steps == *steps {
		l.replaceRunnerLocked()
	}
	moved := l.steps != *steps
	*steps = l.steps
	return moved || l.busy
}

func (l *loop) isBusy() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.busy
}
