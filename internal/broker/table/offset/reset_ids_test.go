// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package offset

import (
	"log/slog"
	"path/filepath"
	"testing"
)

func TestResetIDsAreSavedAndReplicated(t *testing.T) {
	t.Parallel()
	options := func() Options {
		return Options{
			Path:        filepath.Join(t.TempDir(), "consumerOffset.json"),
			Logger:      slog.New(slog.DiscardHandler),
			VersionStep: func() int64 { return 1 },
			Recorded:    func() bool { return true },
		}
	}
	resets := func(table *Table, id int64) bool {
		done, err := table.ResetOnce(id, func() error {
			table.Reset("T", "G", 0, 5)
			return nil
		})
		must(t, err)
		return done
	}
	const id, lost = 1<<62 + 1, 2
	o := options()
	master, applied, copied := open(t, o), open(t, options()), open(t, options())
	resets(master, id)
	resets(copied, lost)
	page, _ := master.Snapshot("")
	must(t, copied.Restore(page))
	must(t, applied.Apply(master.TakeChanges()))
	must(t, master.Flush())
	for name, table := range map[string]*Table{"master": master, "records": applied, "copy": copied, "file": open(t, o)} {
		got := [...]bool{resets(table, id), resets(table, lost), resets(table, 0), resets(table, 0)}
		if got != [...]bool{false, true, true, true} {
			t.Errorf("%s: the resets took effect: %v", name, got)
		}
	}
	for i := range int64(maxResetIDs) {
		resets(master, 100+i)
	}
	if master.HasReset(id) || !master.HasReset(100) {
		t.Errorf("the table remembers %v", master.resetIDs.all())
	}
}
