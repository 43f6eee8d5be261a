// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package watch

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
)

func TestRestGrowsWithTheCluster(t *testing.T) {
	t.Parallel()
	for groups, want := range map[int]int{0: 1, 3: 1, 4: 2, 12: 4, 300: slowRounds} {
		s := &Snapshot{Nodes: make([]clusteradmin.NodeInfo, groups)}
		for i := range s.Nodes {
			s.Nodes[i].Table = map[string]string{}
		}
		if got := restIntervals([]*Snapshot{s}); got != want {
			t.Errorf("%d groups: a round every %d intervals, want %d", groups, got, want)
		}
	}
}

func TestRestLeavesNoGapInTheHistory(t *testing.T) {
	t.Parallel()
	h, err := OpenHistory(t.TempDir(), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = h.Close() }()
	before := time.Unix(1_800_000_000, 0)
	now := before.Add(time.Minute)
	h.add("measured", time.Time{}, before, 1)
	h.add("missed", time.Time{}, before.Add(-20*time.Second), 1)
	for name, want := range map[string]string{"measured": "[1 2 2 2]", "missed": "[NaN NaN NaN 2]"} {
		h.add(name, before, now, 2)
		points := h.Read(name, SpanOf("1h"), now)
		if got := fmt.Sprint(points[len(points)-4:]); got != want {
			t.Errorf("a series that the round before the rest has %s ends with %s, want %s", name, got, want)
		}
	}
}
