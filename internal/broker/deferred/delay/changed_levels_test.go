// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package delay

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestChangedLevelsDeliverNothingEarly(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name    string
		level   int
		restart bool
	}{
		{"a shortened level", 1, false},
		{"a level that was shortened between two runs", 1, true},
		{"a removed level", 19, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newBench(t)
				defer func() { b.stop() }()
				b.s.delayOf = func(int) time.Duration { return time.Hour }
				b.s.stage(c.level, "T", 0, "old")
				if c.restart {
					b.stop()
					b.start()
				}
				synctest.Sleep(time.Hour - time.Millisecond)
				b.want("T", 0, "")
				synctest.Sleep(2 * time.Millisecond)
				b.want("T", 0, "old")
			})
		})
	}
}
