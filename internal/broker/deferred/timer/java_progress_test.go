// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package timer

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestFindFirst(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		defer b.stop()
		start := b.now()
		for _, minutes := range []time.Duration{1, 5, 2, 7} {
			b.send("timed", start.Add(minutes*time.Minute))
		}
		synctest.Wait()
		var last *Progress
		for _, c := range []struct {
			name          string
			minutes       time.Duration
			decided, want int64
		}{
			{"nothing is due", 0, b.physical(3), b.physical(0)},
			{"a later message is due first", 3, b.physical(3), b.physical(1)},
			{"due, but not in the master's wheel", 8, b.physical(1), b.physical(2)},
			{"all delivered", 8, b.physical(3), b.store.Released()},
			{"a new master is behind", 6, b.physical(3), b.physical(3)},
		} {
			p := &Progress{ReadTime: start.Add(c.minutes * time.Minute).UnixMilli(), Decided: c.decided}
			if p.First = b.scheduler.FindFirst(b.store, p, last); p.First != c.want {
				t.Errorf("%s: the first undelivered message is at %d, want %d", c.name, p.First, c.want)
			}
			last = p
		}
	})
}
