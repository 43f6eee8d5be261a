// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package sleep

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestInterval(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		situation     string
		before, after time.Duration // interval, which changes after 100 s
		want          time.Duration
	}{
		{"unchanged", 10 * time.Minute, 10 * time.Minute, 10 * time.Minute},
		{"shorter than a second", 100 * time.Millisecond, time.Minute, 100 * time.Millisecond},
		{"shortened", 10 * time.Minute, 2 * time.Minute, 2 * time.Minute},
		{"shortened to a time that has passed", 10 * time.Minute, time.Minute, 100 * time.Second},
		{"extended", 2 * time.Minute, 10 * time.Minute, 10 * time.Minute},
	} {
		t.Run(tt.situation, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var interval atomic.Int64
				interval.Store(int64(tt.before))
				time.AfterFunc(100*time.Second-time.Nanosecond, func() { interval.Store(int64(tt.after)) })
				began := time.Now()
				if !Interval(t.Context(), func() time.Duration { return time.Duration(interval.Load()) }) {
					t.Error("Interval returned false")
				}
				if slept := time.Since(began); slept != tt.want {
					t.Errorf("slept %s, want %s", slept, tt.want)
				}
			})
		})
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if Interval(ended, func() time.Duration { return time.Hour }) {
		t.Error("Interval returned true although the context had ended")
	}
}
