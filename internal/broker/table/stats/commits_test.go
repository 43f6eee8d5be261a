// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package stats

import "testing"

func TestCommitRateOfAGroupThatPullsAhead(t *testing.T) {
	t.Parallel()
	s := newSet()
	s.o.Commits = func(add func(topic, group string, messages int64)) { add("T", "G", 10) }
	for at := start; at.Sub(start) < 10*minuteStep; at = at.Add(minuteStep) {
		s.Get("G", "T", 50, 50)
		s.sampleMinute(at)
	}
	if pulled, consumed := s.GetRate("G", "T"), s.CommitRate("G", "T"); pulled != 5 || consumed != 1 {
		t.Errorf("%g pulled and %g consumed a second, want 5 and 1", pulled, consumed)
	}
}
