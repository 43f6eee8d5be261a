// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inventory

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// useJournal runs a script until its first error.
func useJournal(inv *Inventory, script string) error {
	j, err := statefile.OpenJournal(inv, table, func([]byte) error { return nil })
	for i, step := range strings.Fields(script) {
		change := func() error { return j.WaitDurable(j.Append([]byte{byte(i)})) }
		switch {
		case err != nil:
		case step == "change":
			err = change()
		default:
			var during error
			err = j.Rewrite(func() []byte {
				if step == "change-during-rewrite" {
					during = change()
				}
				return []byte{byte(i)}
			})
			err = errors.Join(err, during)
		}
	}
	return err
}

func TestJournalThatLacksChanges(t *testing.T) {
	t.Parallel()
	path := table + JournalSuffix
	for script, needed := range map[string]bool{"change": true, "change rewrite": false, "rewrite change": true, "change-during-rewrite": true} {
		for _, harm := range []string{"none", "lost", "stale"} {
			disk := faultfs.NewDisk()
			must(t, useJournal(start(t, disk), "rewrite rewrite change"))
			old, err := vfs.ReadFile(disk, path)
			must(t, err)
			must(t, useJournal(start(t, disk), script))
			var want []Fault
			switch harm {
			case "lost":
				must(t, errors.Join(disk.Remove(path), loseDuplicates(disk)))
			case "stale":
				must(t, errors.Join(vfs.ReplaceFile(disk, path, old), loseDuplicates(disk)))
			}
			if needed && harm != "none" {
				want = []Fault{{path, harm == "lost"}}
			}
			for range 2 {
				inv := start(t, disk)
				if must(t, useJournal(inv, "")); !slices.Equal(inv.Faults(), want) {
					t.Errorf("%s, %s: faults %v, want %v", script, harm, inv.Faults(), want)
				}
			}
			must(t, start(t, disk).Accept(want...))
			if faults := start(t, disk).Faults(); faults != nil {
				t.Errorf("%s, %s: faults %v after they were accepted", script, harm, faults)
			}
		}
	}
}

func TestPowerCutIsNoFaultOfAJournal(t *testing.T) {
	t.Parallel()
	for n, done := 1, false; !done; n++ {
		disk := faultfs.NewDisk()
		inv := start(t, disk)
		disk.CutPowerAt(disk.Ops() + n)
		done = useJournal(inv, "change change rewrite change change-during-rewrite change rewrite") == nil
		for seed := range uint64(10) {
			if faults := start(t, disk.AfterPowerCut(seed)).Faults(); faults != nil {
				t.Fatalf("operation %d, seed %d: %v", n, seed, faults)
			}
		}
	}
}
