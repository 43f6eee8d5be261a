// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package watch

import (
	"testing"
	"time"
)

func TestPauseBetweenRequestsForAllTopics(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name    string
		took    time.Duration
		watched bool
		rounds  time.Duration
	}{
		{"a small cluster that nobody watches", 20 * time.Millisecond, false, 1},
		{"a large cluster that somebody watches", 500 * time.Millisecond, true, 1},
		{"a large cluster that nobody watches", 500 * time.Millisecond, false, 10},
		{"a slow cluster", time.Minute, false, slowRounds},
		{"a slow cluster that somebody watches", time.Minute, true, watchedRounds},
	} {
		// The newest reading was slow, which must not lengthen the pause.
		w := &ClusterWatch{Interval: DefaultInterval, slowTook: [...]time.Duration{time.Minute, tt.took, tt.took}, watched: tt.watched}
		if got := (w.slowPause() + DefaultInterval) / DefaultInterval; got != tt.rounds {
			t.Errorf("%s: every %d rounds, want %d", tt.name, got, tt.rounds)
		}
	}
}
