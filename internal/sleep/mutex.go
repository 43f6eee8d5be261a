// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package sleep

import "sync"

// Mutex is a lock whose holder may wait for time or for the network. The zero value is unlocked.
//
// Under testing/synctest, time stands still while a goroutine waits for a sync.Mutex, so such a holder would never continue. Waiting for
// this Mutex lets time pass. Waiters get the lock in the order of their calls.
type Mutex struct {
	create sync.Once
	held   chan struct{}
}

// Lock blocks until the caller has the lock.
func (m *Mutex) Lock() { m.slot() <- struct{}{} }

// TryLock takes the lock if it is free, and reports whether it was.
func (m *Mutex) TryLock() bool {
	select {
	case m.slot() <- struct{}{}:
		return true
	default:
		return false
	}
}

// Unlock releases the lock. It panics if nobody has the lock.
func (m *Mutex) Unlock() {
	select {
	case <-m.slot():
	default:
		panic("unlock of an unlocked sleep.Mutex")
	}
}

func (m *Mutex) slot() chan struct{} {
	m.create.Do(func() { m.held = make(chan struct{}, 1) })
	return m.held
}
