// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package deletions_test

import (
	"errors"
	"fmt"
	"log/slog"
	"testing"

	"github.com/goddard-mq/goddard/internal/broker/state/deletions"
	"github.com/goddard-mq/goddard/internal/broker/table/versioned"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

const path = "/config/deletions.json"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newDisk(t *testing.T) *faultfs.Disk {
	disk := faultfs.NewDisk()
	must(t, disk.MkdirAll("/config"))
	must(t, disk.SyncDir("/"))
	return disk
}

func newTable(t *testing.T, disk *faultfs.Disk) *deletions.Table {
	table := deletions.New(versioned.File{FS: disk, Path: path, Logger: slog.New(slog.DiscardHandler), Content: "deletions"})
	t.Cleanup(func() { _ = table.Close() })
	return table
}

func load(t *testing.T, disk *faultfs.Disk) *deletions.Table {
	t.Helper()
	table := newTable(t, disk)
	must(t, table.Load())
	return table
}

func begin(id string) deletions.Change {
	return deletions.Change{Begun: []deletions.Deletion{{ID: id, Topics: []string{"topic-" + id}}}}
}

func tombstones(a, b, c int64) deletions.Change {
	return deletions.Change{Tombstones: map[string]int64{"a": a, "b": b, "c": c}}
}

// expect checks the topics of the pending deletions, and the tombstones of a, b and c.
func expect(t *testing.T, situation string, table *deletions.Table, want string) {
	t.Helper()
	var topics []string
	for _, d := range table.Pending() {
		topics = append(topics, d.Topics...)
	}
	if got := fmt.Sprint(topics, table.Tombstone("a"), table.Tombstone("b"), table.Tombstone("c")); got != want {
		t.Errorf("%s: the table has %s, want %s", situation, got, want)
	}
}

func TestDeletionsSurviveUntilTheyEnd(t *testing.T) {
	t.Parallel()
	disk := newDisk(t)
	table := load(t, disk)
	for _, change := range []deletions.Change{begin("1"), begin("2"), begin("2"), tombstones(10, 20, 30), {Ended: "1"}} {
		must(t, table.Apply(change))
	}
	const want = "[topic-2] 10 20 30"
	expect(t, "at once", table, want)

	must(t, table.Flush())
	expect(t, "after a power failure", load(t, disk.AfterPowerCut(1)), want)

	backup := newDisk(t)
	must(t, vfs.ReplaceFile(backup, path, table.File()))
	expect(t, "in a backup", load(t, backup), want)
}

func TestChangesAfterARestartSurviveACrash(t *testing.T) {
	t.Parallel()
	disk := newDisk(t)
	table := load(t, disk)
	must(t, table.Apply(begin("1")))
	must(t, table.Apply(begin("2")))
	must(t, table.Close())

	table = load(t, disk)
	must(t, table.Apply(deletions.Change{Ended: "1"}))
	must(t, table.Flush())
	expect(t, "after the crash", load(t, disk.AfterPowerCut(1)), "[topic-2] 0 0 0")
}

func TestNoFileBeforeTheFirstDeletion(t *testing.T) {
	t.Parallel()
	disk := newDisk(t)
	table := load(t, disk)
	must(t, table.Apply(deletions.Change{Ended: "unknown"}))
	must(t, table.Restore(nil))
	table.Confine(0, 100)
	must(t, table.Flush())
	must(t, table.Close())
	if names, err := disk.ReadDir("/config"); err != nil || len(names) > 0 || table.HasTombstones() {
		t.Errorf("the directory has %v (%v), and HasTombstones reports %t", names, err, table.HasTombstones())
	}
}

func TestTombstonesStayWithinTheLog(t *testing.T) {
	t.Parallel()
	disk := newDisk(t)
	table := load(t, disk)
	must(t, table.Apply(tombstones(99, 100, 300)))
	table.Confine(100, 200)
	expect(t, "at once", table, "[] 0 100 200")
	must(t, table.Flush())
	restarted := load(t, disk.AfterPowerCut(1))
	if at := restarted.Tombstone("c"); at != 200 || !restarted.HasTombstones() {
		t.Errorf("after a power failure, the moved tombstone is at %d", at)
	}
}

func TestReplicaGetsExactlyTheTableOfItsMaster(t *testing.T) {
	t.Parallel()
	master := load(t, newDisk(t))
	change := begin("new")
	change.Tombstones = map[string]int64{"a": 10}
	const others = 20_001 // more than fit on a page
	for i := range others {
		change.Tombstones[fmt.Sprint("other", i)] = 1
	}
	must(t, master.Apply(change))
	var pages [][]byte
	for after := ""; after != "" || pages == nil; {
		var page []byte
		page, after = master.Page(after)
		pages = append(pages, page)
	}
	if len(pages) != 2 {
		t.Errorf("the table has %d pages, want 2", len(pages))
	}

	replica := load(t, newDisk(t))
	must(t, replica.Apply(begin("old")))
	must(t, replica.Apply(tombstones(1, 2, 3)))
	if replica.Restore([][]byte{pages[0], []byte("{damaged")}) == nil {
		t.Error("a damaged page is accepted")
	}
	expect(t, "after a damaged page", replica, "[topic-old] 1 2 3")
	must(t, replica.Restore(pages))
	expect(t, "after the restore", replica, "[topic-new] 10 0 0")
	for i := range others {
		if replica.Tombstone(fmt.Sprint("other", i)) != 1 {
			t.Fatalf("tombstone %d is missing", i)
		}
	}
}

func TestDamagedFileIsAnError(t *testing.T) {
	t.Parallel()
	disk := newDisk(t)
	must(t, vfs.ReplaceFile(disk, path, []byte("{damaged")))
	if newTable(t, disk).Load() == nil {
		t.Error("Load accepts the file")
	}
	if newTable(t, disk).Apply(begin("1")) == nil {
		t.Error("Apply accepts the file")
	}
}

func TestFlushReportsAFailedDisk(t *testing.T) {
	t.Parallel()
	disk := newDisk(t)
	table := load(t, disk)
	must(t, table.Apply(begin("1")))
	must(t, table.Flush())
	disk.FailWrites(func(faultfs.Op) error { return errors.New("planned failure") })
	must(t, table.Apply(begin("2")))
	if table.Flush() == nil {
		t.Error("Flush succeeds")
	}
	if table.Close() == nil {
		t.Error("Close succeeds")
	}
}
