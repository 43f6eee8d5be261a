// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package vsync

import (
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func init() { UseVirtualTime() }

func TestTimePassesWhileGoroutinesWaitInOrder(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var m Mutex
		var rw RWMutex
		var once Once
		hold := func(lock, unlock func()) func() {
			return func() {
				lock()
				defer unlock()
				time.Sleep(time.Second)
			}
		}
		alone, write, read := hold(m.Lock, m.Unlock), hold(rw.Lock, rw.Unlock), hold(rw.RLock, rw.RUnlock)
		first := func() { once.Do(func() { time.Sleep(time.Second) }) }

		calls := []func(){alone, alone, alone, read, write, read, read, first, first}
		began, seconds := time.Now(), make([]float64, len(calls))
		var running sync.WaitGroup
		for i, call := range calls {
			running.Go(func() {
				call()
				seconds[i] = time.Since(began).Seconds()
			})
			synctest.Wait()
		}
		running.Wait()
		if want := []float64{1, 2, 3, 1, 2, 3, 3, 1, 1}; !slices.Equal(seconds, want) {
			t.Errorf("the calls return after %v seconds, want %v", seconds, want)
		}
	})
}

// The test is not parallel, because it changes the flag. Parallel tests start after it has ended.
func TestTimePassesWhileQueuedMutexIsAwaitedWithoutUseVirtualTime(t *testing.T) {
	virtualTime = false
	defer UseVirtualTime()
	synctest.Test(t, func(t *testing.T) {
		var m QueuedMutex
		began := time.Now()
		m.Lock()
		time.AfterFunc(time.Hour, m.Unlock)
		m.Lock()
		defer m.Unlock()
		if waited := time.Since(began); waited != time.Hour {
			t.Errorf("Lock has waited for %v", waited)
		}
	})
}

func TestTryLockFailsWhileMutexIsHeld(t *testing.T) {
	t.Parallel()
	var m Mutex
	if !m.TryLock() {
		t.Fatal("TryLock has not taken a free lock")
	}
	if m.TryLock() {
		t.Error("TryLock has taken a held lock")
	}
}

func TestWritersExcludeAllOthers(t *testing.T) {
	t.Parallel()
	var m RWMutex
	var running sync.WaitGroup
	count := 0
	for range 8 {
		running.Go(func() {
			for range 1000 {
				m.Lock()
				count++
				runtime.Gosched()
				count++
				m.Unlock()
				m.RLock()
				if count%2 != 0 {
					t.Error("a reader runs beside a writer")
				}
				m.RUnlock()
			}
		})
	}
	running.Wait()
	if count != 16000 {
		t.Errorf("count is %d, want 16000", count)
	}
}
