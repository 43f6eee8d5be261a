// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package vsync

import (
	"sync"
	"sync/atomic"
)

// Mutex is like sync.Mutex.
type Mutex struct {
	mu      sync.Mutex
	waiters waiters
}

// Lock blocks until the caller has the lock.
func (m *Mutex) Lock() {
	if virtualTime {
		m.waiters.acquire(m.mu.TryLock)
		return
	}
	m.mu.Lock()
}

// Unlock undoes a call of Lock.
func (m *Mutex) Unlock() {
	m.mu.Unlock()
	if virtualTime {
		m.waiters.wake()
	}
}

// TryLock takes the lock if it is free, and reports whether it was.
func (m *Mutex) TryLock() bool { return m.mu.TryLock() }

// QueuedMutex is a Mutex that lets virtual time pass even if UseVirtualTime was not called. It is for the client
// library, because the tests of applications cannot call UseVirtualTime. Servers use Mutex, which is faster.
type QueuedMutex struct {
	mu      sync.Mutex
	waiters waiters
}

// Lock blocks until the caller has the lock.
func (m *QueuedMutex) Lock() { m.waiters.acquire(m.mu.TryLock) }

// Unlock undoes a call of Lock.
func (m *QueuedMutex) Unlock() {
	m.mu.Unlock()
	m.waiters.wake()
}

// RWMutex is like sync.RWMutex.
type RWMutex struct {
	mu      sync.RWMutex
	waiters waiters
}

// Lock blocks until the caller has the lock for writing.
func (m *RWMutex) Lock() {
	if virtualTime {
		m.waiters.acquire(m.mu.TryLock)
		return
	}
	m.mu.Lock()
}

// Unlock undoes a call of Lock.
func (m *RWMutex) Unlock() {
	m.mu.Unlock()
	if virtualTime {
		m.waiters.wake()
	}
}

// RLock blocks until the caller has the lock for reading.
func (m *RWMutex) RLock() {
	if virtualTime {
		m.waiters.acquire(m.mu.TryRLock)
		return
	}
	m.mu.RLock()
}

// RUnlock undoes a call of RLock.
func (m *RWMutex) RUnlock() {
	m.mu.RUnlock()
	if virtualTime {
		m.waiters.wake()
	}
}

// Once is like sync.Once.
type Once struct {
	done atomic.Bool
	mu   Mutex
}

// Do calls f if this is the first call of Do. No call returns before f has returned.
func (o *Once) Do(f func()) {
	if o.done.Load() {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.done.Load() {
		defer o.done.Store(true)
		f()
	}
}
