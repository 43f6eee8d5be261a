// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retention

import (
	"testing"
	"time"
)

func ignoresNone(string) bool { return false }

func TestSurveyFindsTheFirstNeededFile(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		given condition
		want  int64
	}{
		"expired, but not removed yet": {func(*fakeStore) {}, 200},
		"nothing has expired":          {nothingExpires, 0},
		"a file is about to expire":    {func(s *fakeStore) { s.config.Reserved = 2*day + time.Second }, 300},
		"a topic keeps it longer":      {topicKeeps("T", 100*day), 0},
		"all topics are tiered":        {withTier(fakeTier{local: day}), 500},
		"the store is too large":       {sizeLimit, 400},
	} {
		s := newFakeStore(t)
		s.config.Interval = time.Second
		c.given(s)
		cleaner := s.open(t)
		cleaner.Survey(ignoresNone)
		if e := cleaner.Extent(); !e.Surveyed || e.NeededFrom != c.want {
			t.Errorf("%s: %+v, want the offset %d", name, e, c.want)
		}
	}
}

func TestLongerRetentionEndsTheExcuseForAShortLog(t *testing.T) {
	t.Parallel()
	s := newFakeStore(t)
	deleteHour(s)
	cleaner := s.open(t)
	cleaner.Clean(t.Context())
	cleaner.Survey(ignoresNone)
	if e := cleaner.Extent(); !e.Intended {
		t.Errorf("after the removal: %+v", e)
	}
	s.config = new(*s.config)
	nothingExpires(s)
	for _, surveyed := range []bool{false, true} {
		if e := cleaner.Extent(); e != (Extent{Begin: 200, NeededFrom: 200, Surveyed: surveyed}) {
			t.Errorf("with a longer retention time: %+v", e)
		}
		cleaner.Survey(ignoresNone)
	}
}
