// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package offset

import (
	"errors"
	"log/slog"
	"path/filepath"
	"strconv"
	"testing"
)

func TestKeptOffsetsOfEarlierGenerationsAreIgnored(t *testing.T) {
	t.Parallel()
	options := func(dir string) Options {
		return Options{
			Path: filepath.Join(dir, "consumerOffset.json"), Logger: slog.New(slog.DiscardHandler), VersionStep: func() int64 { return 1 },
			Since: func(string) int64 { return 100 }, Recorded: func() bool { return true },
		}
	}
	open := func(o Options) *Table {
		table, err := Open(o)
		if err != nil {
			t.Fatal(err)
		}
		return table
	}
	o := options(t.TempDir())
	master, applied, copied := open(o), open(options(t.TempDir())), open(options(t.TempDir()))
	master.NewGeneration("T", "reset", 200)
	master.NewGeneration("", "deleted", 200)
	page, _ := master.Snapshot("")
	if err := errors.Join(applied.Apply(master.TakeChanges()), copied.Restore(page), master.Flush()); err != nil {
		t.Fatal(err)
	}
	for name, table := range map[string]*Table{"master": master, "from records": applied, "from a copy": copied, "from the file": open(o)} {
		for i, tt := range []struct {
			topic, group string
			generation   int64
			accepted     bool
		}{
			{"T", "other", 99, false}, {"T", "other", 100, true}, {"T", "other", 0, true}, // 0: the slave does not know where the topic begins
			{"T", "reset", 0, false}, {"T", "reset", 100, false}, {"T", "reset", 201, true}, {"U", "reset", 100, true},
			{"U", "deleted", 201, false}, {"U", "deleted", 202, true},
		} {
			created := false
			k := Kept{Topic: tt.topic, Group: tt.group, Offset: int64(i + 1), Generation: tt.generation}
			table.CommitKept(&k, 1, func() { created = true })
			if at, _ := table.Query(k.Topic, k.Group, 0); (at == k.Offset) != tt.accepted || created != tt.accepted {
				t.Errorf("%s: %+v: offset %d, group created: %t", name, tt, at, created)
			}
		}
	}
}

func TestOldestGenerationsAreForgotten(t *testing.T) {
	t.Parallel()
	var table Table
	for i := range 2 * maxGenerations {
		table.NewGeneration("", strconv.Itoa(i), 0)
	}
	last := strconv.Itoa(2*maxGenerations - 1)
	if n := len(table.generations.all()); n > maxGenerations || table.Generation("T", "0") != 0 || table.Generation("T", last) != 2*maxGenerations {
		t.Errorf("%d generations, the first is %d, the last %d", n, table.Generation("T", "0"), table.Generation("T", last))
	}
}
