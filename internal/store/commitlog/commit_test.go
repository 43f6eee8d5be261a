// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package commitlog

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
)

// With async flush, a record that is appended during a slow Drain is written afterwards, even if no further send
// follows.
func TestRecordAppendedDuringDrainIsWritten(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var slow sync.Once
		l := newLog(t, faultfs.NewDisk(), func(c *Config) {
			c.Written = func(int64, int64) { slow.Do(func() { time.Sleep(10 * tickEvery) }) }
		})
		l.Start(0)
		var queue Counter
		var a answers
		add(t, l, &queue, &a, "first", draft("a"))
		go l.Drain()
		synctest.Wait()

		add(t, l, &queue, &a, "second", draft("b"))
		l.Commit()
		time.Sleep(12 * tickEvery)
		if got := a.n.Load(); got != 2 {
			t.Errorf("%d of 2 senders have an answer", got)
		}
	})
}
