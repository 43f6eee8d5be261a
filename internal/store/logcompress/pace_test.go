// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package logcompress

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestPauseLeavesTheProcessorToOthers(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		worked time.Duration
		busy   float64
		cores  int
		want   time.Duration
	}{
		"an idle process":          {workSlice, 0, 2, 0},
		"an idle one with a core":  {workSlice, 0, 1, workSlice},
		"time spent on the disk":   {workSlice, -1, 1, workSlice},
		"many cores are left":      {workSlice, 3, 8, 0},
		"half of a core is left":   {workSlice, 0.5, 2, workSlice},
		"sends take all cores":     {workSlice, 2, 2, 49 * workSlice},
		"a slow step, and no core": {time.Second, 2, 2, maxPause},
	} {
		if got := pauseAfter(row.worked, row.busy, row.cores); got != row.want {
			t.Errorf("%s: the pause is %v, want %v", situation, got, row.want)
		}
	}
}

func TestPauseEndsWhenTheWorkBecomesUrgent(t *testing.T) {
	t.Parallel()
	for urgentAfter, want := range map[time.Duration]time.Duration{0: 0, 4 * copyPause: 4 * copyPause, time.Hour: maxPause} {
		synctest.Test(t, func(t *testing.T) {
			var p pacer
			p.begin()
			p.cpu -= time.Hour // The rest of the process is busy.
			time.Sleep(time.Second)
			began := time.Now()
			p.rest(t.Context(), func() bool { return time.Since(began) >= urgentAfter })
			if got := time.Since(began); got != want {
				t.Errorf("urgent after %v: the pause takes %v, want %v", urgentAfter, got, want)
			}
		})
	}
}
