// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retention

import "testing"

func replicasNeed(begin int64) condition {
	return func(s *fakeStore) { s.options.ReplicasNeedBegin = func() int64 { return begin } }
}

func keepsUnexpired(s *fakeStore) { s.config.CleanForcibly = false }

// unreadFrom is a Hold for a group that needs the log from a physical offset on.
type unreadFrom int64

func (u unreadFrom) Wants(end int64) bool { return end > int64(u) }

func (unreadFrom) Outlasts(string) bool { return false }

func (u unreadFrom) Needs(end int64, _ func(string) bool) error {
	if u.Wants(end) {
		return errFailed
	}
	return nil
}

func TestRemovalForReplicas(t *testing.T) {
	t.Parallel()
	type given = []condition
	held := func(s *fakeStore) {
		s.config.HoldUnread = true
		s.options.Hold = unreadFrom(150)
	}
	for _, row := range []struct {
		situation string
		given     given
		files     int64 // that are removed
	}{
		{"the replicas have room", given{replicasNeed(0)}, 0},
		{"they need two files removed", given{replicasNeed(200)}, 2},
		{"they need a part of a file removed", given{replicasNeed(150)}, 2},
		{"a further replica could take over", given{replicasNeed(200), groupAllows(0, 0)}, 2},
		{"a full master hands over first", given{replicasNeed(200), groupAllows(0, 0), diskAt(90)}, 0},
		{"removal is turned off", given{replicasNeed(200), keepsUnexpired}, 0},
		{"a group needs the second file", given{replicasNeed(200), held}, 1},
	} {
		s := newFakeStore(t)
		nothingExpires(s)
		for _, change := range row.given {
			change(s)
		}
		c := s.open(t)
		c.Clean(t.Context())
		c.Clean(t.Context()) // The replicas have not followed yet.
		if files := s.Min() / fileBytes; files != row.files {
			t.Errorf("%s: %d files are removed, want %d", row.situation, files, row.files)
		}
	}
}

func TestWantedBegin(t *testing.T) {
	t.Parallel()
	type given = []condition
	for _, row := range []struct {
		situation string
		given     given
		want      int64
	}{
		{"the disk is at the level", given{diskAt(75)}, 0},
		{"it is just above", given{diskAt(76)}, 100},
		{"it is far above, and is freed in steps", given{diskAt(97)}, 100},
		{"removal is turned off", given{diskAt(97), keepsUnexpired}, 0},
		{"it is full of other data", given{diskAt(97), func(s *fakeStore) { s.config.CleanPercent = 45 }}, 0},
	} {
		s := newFakeStore(t)
		for _, change := range row.given {
			change(s)
		}
		if got := s.open(t).WantedBegin(); got != row.want {
			t.Errorf("%s: %d, want %d", row.situation, got, row.want)
		}
	}
}
