// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inventory

import (
	"errors"
	"path/filepath"
	"slices"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

var table = filepath.Join("/store", "config", "table.json")

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func start(t *testing.T, disk vfs.FS) *Inventory {
	t.Helper()
	must(t, vfs.CreateDir(disk, filepath.Dir(table)))
	inv, err := Open(disk, "/store", Options{SettingsPath: filepath.Join("/store", settingsFile)})
	must(t, err)
	must(t, inv.Track([]string{"table.json", "table.json" + JournalSuffix, "topics.json"}))
	return inv
}

func loseDuplicates(disk vfs.FS) error { return disk.RemoveAll(filepath.Join("/store", DuplicatesDir)) }

func TestFaults(t *testing.T) {
	t.Parallel()
	replace := func(disk vfs.FS) error {
		return errors.Join(vfs.ReplaceFile(disk, table, []byte("old")), loseDuplicates(disk))
	}
	for _, tt := range []struct {
		name   string
		happen func(vfs.FS) error
		want   []Fault
	}{
		{"nothing", func(vfs.FS) error { return nil }, nil},
		{"lost", func(disk vfs.FS) error { return disk.Remove(table) }, nil},
		{"lost with its copy", func(disk vfs.FS) error {
			return errors.Join(disk.Remove(table), loseDuplicates(disk))
		}, []Fault{{table, true}}},
		{"stale, and moved aside", replace, []Fault{{table, true}}},
		{"the inventory is lost", func(disk vfs.FS) error { return disk.Remove("/store/" + FileName) }, nil},
		{"an earlier release has run", func(disk vfs.FS) error {
			return errors.Join(replace(disk), vfs.ReplaceFile(disk, "/store/"+retentionFile, []byte("{}")))
		}, nil},
	} {
		disk := faultfs.NewDisk()
		inv := start(t, disk)
		must(t, statefile.Write(inv, table, []byte("new")))
		must(t, tt.happen(disk))
		for range 2 {
			if inv = start(t, disk); !slices.Equal(inv.Faults(), tt.want) {
				t.Errorf("%s: faults %v, want %v", tt.name, inv.Faults(), tt.want)
			}
		}
		must(t, inv.Accept(inv.Faults()...))
		if faults := start(t, disk).Faults(); faults != nil {
			t.Errorf("%s: faults %v after they were accepted", tt.name, faults)
		}
	}
}

func TestPowerCutIsNoFault(t *testing.T) {
	t.Parallel()
	for n, done := 1, false; !done; n++ {
		disk := faultfs.NewDisk()
		inv := start(t, disk)
		disk.CutPowerAt(disk.Ops() + n)
		done = errors.Join(statefile.Write(inv, table, []byte("a")), statefile.Write(inv, table, []byte("b")), inv.Remove(table)) == nil
		for seed := range uint64(10) {
			if faults := start(t, disk.AfterPowerCut(seed)).Faults(); faults != nil {
				t.Fatalf("operation %d, seed %d: %v", n, seed, faults)
			}
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte((&entry{name: "config/a", sum: none}).line()))
	f.Fuzz(func(t *testing.T, content []byte) {
		for _, e := range decode(content) {
			if len(e.line()) != lineBytes || !filepath.IsLocal(e.name) {
				t.Errorf("line %q", e.line())
			}
		}
	})
}
