// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inventory

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

const topicsFile = "config/topics.json"

// rig is a store whose broker has written one file of each kind.
type rig struct {
	*testing.T
	disk  *faultfs.Disk
	inv   *Inventory
	files map[string][]byte // holds the right content of each state file
}

func inStore(name string) string { return filepath.Join("/store", name) }

func newRig(t *testing.T, replicated bool) *rig {
	r := &rig{T: t, disk: faultfs.NewDisk(), files: map[string][]byte{
		topicsFile:    []byte(`{"queues":4}`),
		identityFile:  []byte("cluster#broker-a#1"),
		formatFile:    []byte("5\n"),
		settingsFile:  []byte("fileReservedTime=72\n"),
		retentionFile: []byte(`{"day":1767225600000,"floors":{}}`),
	}}
	if replicated {
		r.files[replicaFile] = []byte(`{"epoch":3}`)
	}
	r.start()
	for name, content := range r.files {
		must(t, statefile.Write(r.inv, inStore(name), content))
	}
	must(t, useJournal(r.inv, "rewrite change change change"))
	for _, name := range []string{"config/table.json", "config/table.json" + JournalSuffix} {
		r.files[name] = r.read(name)
	}
	return r
}

// start opens the inventory and creates the file abort, as a starting broker does.
func (r *rig) start() {
	r.Helper()
	r.inv = start(r.T, r.disk)
	r.write(abortFile, "1")
	r.inv.markLocked()
	must(r.T, r.inv.writeLocked(true))
}

func (r *rig) stop() {
	r.Helper()
	must(r.T, r.disk.Remove(inStore(abortFile)))
	r.inv.Close()
}

func (r *rig) read(name string) []byte {
	r.Helper()
	content, err := vfs.ReadFile(r.disk, inStore(name))
	must(r.T, err)
	return content
}

func (r *rig) write(name, content string) {
	r.Helper()
	must(r.T, vfs.WriteFile(r.disk, inStore(name), []byte(content)))
}

func (r *rig) flip(name string, rng *rand.Rand) {
	r.Helper()
	content := r.read(name)
	content[rng.IntN(len(content))] ^= 1 << rng.IntN(8)
	r.write(name, string(content))
}

func (r *rig) wantIntact(situation string) {
	r.Helper()
	for name, want := range r.files {
		if got := r.read(name); !bytes.Equal(got, want) {
			r.Fatalf("%s: %s contains %q, want %q", situation, name, got, want)
		}
	}
	if faults := r.inv.Faults(); faults != nil {
		r.Fatalf("%s: faults %v", situation, faults)
	}
}

// counts implements Progress.
type counts struct{ repaired, unrepaired int }

func (c *counts) Checked(context.Context, int64) error { return nil }
func (c *counts) Repaired()                            { c.repaired++ }
func (c *counts) Unrepaired()                          { c.unrepaired++ }

func (r *rig) wantScrub(situation string, want counts) {
	r.Helper()
	var got counts
	must(r.T, r.inv.Scrub(r.Context(), &got))
	if got != want {
		r.Fatalf("%s: scrubbing reports %+v, want %+v", situation, got, want)
	}
}

// loseMarkers damages the first line of the inventory, so that the next start cannot tell why a file differs.
func loseMarkers(disk vfs.FS) error {
	f, err := disk.Open(inStore(FileName), os.O_RDWR)
	if err != nil {
		return err
	}
	_, err = f.WriteAt([]byte("?"), 0)
	return errors.Join(err, f.Close())
}

func TestFlippedBitIsRepaired(t *testing.T) {
	t.Parallel()
	r := newRig(t, true)
	names := []string{FileName}
	for name := range r.files {
		names = append(names, name, DuplicatesDir+"/"+flatten.Replace(name))
	}
	slices.Sort(names)
	rng := rand.New(rand.NewPCG(1, 2))
	for _, name := range names {
		for range 20 {
			r.flip(name, rng)
			r.wantScrub(name, counts{repaired: 1})
			r.wantIntact(name + " at a running broker")

			r.flip(name, rng)
			r.start()
			r.wantIntact(name + " after a kill")

			r.flip(name, rng)
			r.stop()
			r.start()
			r.wantIntact(name + " before a stop")
			if edits := r.inv.PendingEdits(); edits != nil {
				t.Fatalf("%s: damage before a stop counts as an edit of %v", name, edits)
			}

			r.stop()
			r.flip(name, rng)
			r.start()
			r.wantIntact(name + " after a stop")
			for _, edit := range r.inv.PendingEdits() {
				must(t, r.inv.RejectEdit(edit, "test"))
			}
			r.wantScrub(name, counts{})
		}
	}
}

func TestDamageIsNotRead(t *testing.T) {
	t.Parallel()
	r := newRig(t, true)
	for reader, fsys := range map[string]vfs.FS{"before the start": View(r.disk, "/store"), "while running": r.inv} {
		r.write(identityFile, "cluster#broker-a#3")
		if got, err := vfs.ReadFile(fsys, inStore(identityFile)); !bytes.Equal(got, r.files[identityFile]) {
			t.Errorf("%s: read %q, %v", reader, got, err)
		}
	}
}

func TestDamageWithoutDuplicate(t *testing.T) {
	t.Parallel()
	r := newRig(t, true)
	must(t, loseDuplicates(r.disk))
	r.write(topicsFile, `{"queues":5}`)
	if got, err := vfs.ReadFile(r.inv, inStore(topicsFile)); !errors.Is(err, errUnrepaired) {
		t.Errorf("read %q, %v", got, err)
	}
	r.wantScrub("no duplicate", counts{unrepaired: 1})
	r.stop()
	r.start()
	want := []Fault{{inStore(topicsFile), true}}
	if got := r.inv.Faults(); !slices.Equal(got, want) || r.inv.exists(inStore(topicsFile)) {
		t.Errorf("faults %v, or the damaged file is still used", got)
	}

	must(t, loseDuplicates(r.disk))
	r.write(identityFile, "cluster#broker-a#3")
	if _, err := Open(r.disk, "/store", Options{}); err == nil || !strings.Contains(err.Error(), identityFile) {
		t.Errorf("start with a damaged identity: %v", err)
	}
}

func TestOutdatedInventoryUndoesNothing(t *testing.T) {
	t.Parallel()
	r := newRig(t, true)
	old := r.read(FileName)
	r.files[replicaFile] = []byte(`{"epoch":4}`)
	must(t, statefile.Write(r.inv, inStore(replicaFile), r.files[replicaFile]))
	r.write(FileName, string(old))
	r.start()
	r.wantIntact("the inventory matches the backup")
}

func TestChangeAtAStoppedSingleServer(t *testing.T) {
	t.Parallel()
	const changed = `{"queues":5}`
	for _, tt := range []struct {
		name        string
		happen      func(r *rig)
		used, fault bool
	}{
		{"an edit", func(r *rig) { r.stop(); r.write(topicsFile, changed) }, true, true},
		{"a change after a kill", func(r *rig) { r.write(topicsFile, changed) }, false, false},
		{"invalid JSON", func(r *rig) { r.stop(); r.write(topicsFile, "{") }, false, false},
		{"the time of the file is unchanged", func(r *rig) {
			r.write(topicsFile, changed)
			e := find(r.inv.entries, topicsFile)
			e.stamp = r.inv.stampOf(e)
			time.Sleep(time.Second)
			must(r.T, r.disk.Remove(inStore(abortFile)))
			r.inv.markLocked()
			must(r.T, r.inv.writeLocked(true))
		}, false, false},
		{"Java has run after a kill", func(r *rig) { r.write(lockFile, "lock"); r.write(topicsFile, changed) }, true, false},
		{"release 1.0 has run after a kill", func(r *rig) {
			r.write(topicsFile, changed)
			r.write(FileName, (&entry{name: topicsFile, sum: r.inv.sumOf(&entry{name: topicsFile})}).line())
		}, true, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, false)
			tt.happen(r)
			for range 2 { // The second start follows a kill.
				r.start()
				used := string(r.read(topicsFile)) == changed
				if faults := r.inv.Faults(); used != tt.used || (faults != nil) != tt.fault {
					t.Errorf("%s: the file contains %s, faults %v", tt.name, r.read(topicsFile), faults)
				}
			}
		})
	}
}

func TestPendingEditSurvivesAKill(t *testing.T) {
	t.Parallel()
	r := newRig(t, true)
	r.stop()
	r.write(topicsFile, `{"queues":16}`)
	for range 2 {
		r.start()
		r.wantIntact("the edit is pending")
	}
	inv, err := Open(r.disk, "/store", Options{UseEdits: true})
	must(t, err)
	if inv.PendingEdits() != nil || !slices.Equal(inv.Edits(), []string{"topics.json"}) {
		t.Errorf("pending edits %v, edits %v", inv.PendingEdits(), inv.Edits())
	}
	r.files[topicsFile] = []byte(`{"queues":16}`)
	r.start()
	r.wantIntact("the edit is used")
}

func TestMissingFileIsRestored(t *testing.T) {
	t.Parallel()
	for _, name := range []string{topicsFile, "config/table.json", "config/table.json" + JournalSuffix} {
		for _, stopped := range []bool{false, true} {
			r := newRig(t, false)
			if stopped {
				r.stop()
			}
			must(t, r.disk.Remove(inStore(name)))
			r.start()
			r.wantIntact("without " + name)
		}
	}
}

func TestFileThatTheBrokerRemovedIsNotRestored(t *testing.T) {
	t.Parallel()
	r := newRig(t, true)
	must(t, r.inv.RemoveAll(inStore(topicsFile)))
	r.start()
	if r.inv.exists(inStore(topicsFile)) {
		t.Error("the file is back")
	}
}
