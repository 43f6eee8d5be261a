// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package workers

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestFullWorkerWakesItsRequestsWhenItHasRoom(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		homes := &Homes{Broker: "a"}
		homes.masters.Store(&masters{names: []string{"a"}, at: time.Now()})
		var wakes atomic.Int32
		set := NewSet(homes, func(_, _ string) { wakes.Add(1) })
		defer set.Close()
		w := set.Get("G", "m", 1, 0)
		expect := func(step string, full bool, woken int32) {
			t.Helper()
			synctest.Wait()
			if got := w.IsFull("G", "T"); got != full || wakes.Load() != woken {
				t.Fatalf("%s: full is %t after %d wakes, want %t after %d", step, got, wakes.Load(), full, woken)
			}
		}
		expect("at first", false, 0)
		w.Add()
		expect("with a message", true, 0)
		w.Release()
		expect("after the acknowledgement", false, 1)
		w.Add()
		expect("with another message", true, 1)
		set.Get("G", "m", 0, 0)
		expect("without a limit", false, 2)
	})
}
