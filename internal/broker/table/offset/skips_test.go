// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package offset

import (
	"log/slog"
	"path/filepath"
	"testing"
)

// skipTable opens a table as the master, at a log that ends at 100 and then grows.
func skipTable(t *testing.T, path string) *Table {
	t.Helper()
	table, err := Open(Options{Path: path, Logger: slog.New(slog.DiscardHandler), VersionStep: func() int64 { return 1 }})
	if err != nil {
		t.Fatal(err)
	}
	end := int64(100)
	if _, complete := table.SkipOver("t", "g", 0, 0, 0); !complete && table.Offsets("t", "g") != nil {
		end = 1000
	}
	table.LeadSkips(func() int64 { return end }, false)
	end = 1000
	return table
}

// fatesOf returns the first letter of what a table says about four messages: "-" for consumed.
func fatesOf(table *Table) (fates string) {
	for offset := range int64(4) {
		switch s, complete := table.SkipOver("t", "g", 0, offset, 100+offset); {
		case s != nil:
			fates += string(s.Cause[0])
		case complete:
			fates += "-"
		default:
			fates += "?"
		}
	}
	return fates
}

func TestEachMoveIsNotedAndSaved(t *testing.T) {
	t.Parallel()
	topic, group := []byte("t"), []byte("g")
	pull := func(table *Table, from, next int64) {
		table.SetPulled(topic, group, 0, Pull{From: from, Next: next, At: table.o.Now()})
	}
	for name, row := range map[string]struct {
		move func(*Table)
		want string
	}{
		"consumed":                 {func(x *Table) { pull(x, 0, 4); x.Commit("t", "g", 0, 4) }, "----"},
		"first pull at the end":    {func(x *Table) { pull(x, 2, 4); x.Commit("t", "g", 0, 4) }, "ss--"},
		"first pop at the end":     {func(x *Table) { x.Publish(topic, group, 0, 3); x.Publish(topic, group, 0, 4) }, "sss-"},
		"start of a lane":          {func(x *Table) { x.Start("t", "g", 0, 1) }, "s---"},
		"first commit, no pull":    {func(x *Table) { x.Commit("t", "g", 0, 2) }, "cc--"},
		"commit beyond the pulls":  {func(x *Table) { x.Start("t", "g", 0, 0); pull(x, 0, 1); x.Commit("t", "g", 0, 3) }, "-uu-"},
		"pull beyond the last one": {func(x *Table) { x.Start("t", "g", 0, 0); pull(x, 0, 1); pull(x, 3, 4) }, "-uu-"},
		"reset, and partly back":   {func(x *Table) { x.Start("t", "g", 0, 1); x.Reset("t", "g", 0, 4); x.Reset("t", "g", 0, 2) }, "sr--"},
		"clone":                    {func(x *Table) { x.Commit("t", "other", 0, 3); x.Clone("t", "other", "g") }, "rrr-"},
		"retention":                {func(x *Table) { x.Start("t", "g", 0, 0); x.NoteRemoval("t", 0, 1); x.NoteRemoval("t", 0, 2) }, "uu--"},
		"deleted group":            {func(x *Table) { x.Reset("t", "g", 0, 4); x.RemoveGroup("g", false) }, "----"},
	} {
		path := filepath.Join(t.TempDir(), "consumerOffset.json")
		table := skipTable(t, path)
		row.move(table)
		if err := table.Flush(); err != nil {
			t.Fatal(err)
		}
		if before, after := fatesOf(table), fatesOf(skipTable(t, path)); before != row.want || after != row.want {
			t.Errorf("%s: got %s, and %s after a restart, want %s", name, before, after, row.want)
		}
	}
}

func TestSkipsReachASlave(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "consumerOffset.json")
	table := skipTable(t, path)
	table.o.Recorded = func() bool { return true }
	table.Reset("t", "g", 0, 2)
	slave := skipTable(t, filepath.Join(t.TempDir(), "consumerOffset.json"))
	if err := slave.Apply(table.TakeChanges()); err != nil || fatesOf(slave) != "rr--" {
		t.Errorf("a slave has %s: %v", fatesOf(slave), err)
	}
}
