// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package recordsum

import (
	"os"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

const (
	recordSize = 91 // is the size of the smallest record
	logFile    = 2 * pageSpan
	logEnd     = 5 * pageSpan
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T, fsys vfs.FS) *Table {
	t.Helper()
	handles := segment.NewHandles(fsys, 8)
	t.Cleanup(func() { _ = handles.Close() })
	table, err := Open(handles, "/checksums", logFile)
	must(t, err)
	return table
}

func sumOf(offset int64) uint32 { return uint32(offset) + 1 }

// filled returns a table with the checksums of adjacent records. They were saved in many steps.
func filled(t *testing.T, fsys vfs.FS) *Table {
	t.Helper()
	table := open(t, fsys)
	for offset := int64(0); offset < logEnd; offset += recordSize {
		if got := table.Get(offset); got != 0 { // This also puts the page into the cache.
			t.Fatalf("the record at %d has the checksum %d before it was set", offset, got)
		}
		table.Set(offset, sumOf(offset))
		if offset%(300*recordSize) == 0 {
			must(t, table.Save())
		}
	}
	return table
}

// check verifies that the table has exactly the checksums of the records from one offset to another.
func check(t *testing.T, table *Table, from, to int64) {
	t.Helper()
	for offset := int64(0); offset < logEnd; offset += recordSize {
		want := uint32(0)
		if offset >= from && offset < to {
			want = sumOf(offset)
		}
		if got := table.Get(offset); got != want {
			t.Fatalf("the record at %d has the checksum %d, want %d", offset, got, want)
		}
	}
}

func TestChecksumsAreKept(t *testing.T) {
	t.Parallel()
	disk := faultfs.NewDisk()
	table := filled(t, disk)
	check(t, table, 0, logEnd)
	must(t, table.Sync())
	check(t, table, 0, logEnd)
	check(t, open(t, disk), 0, logEnd)
}

func TestAdjacentPagesOfAFileShareAWrite(t *testing.T) {
	t.Parallel()
	disk := faultfs.NewDisk()
	table := open(t, disk)
	writes := 0
	disk.Trace(func(op faultfs.Op) {
		if op.Kind == faultfs.OpWrite {
			writes++
		}
	})
	for offset := int64(0); offset < logEnd; offset += recordSize {
		table.Set(offset, sumOf(offset))
	}
	must(t, table.Save())
	if writes != 3 {
		t.Errorf("%d writes for five pages in three files", writes)
	}
	check(t, open(t, disk), 0, logEnd)
}

func TestCut(t *testing.T) {
	t.Parallel()
	for _, records := range []int64{0, 1, 989, 990, 1979, 3000, 4900} {
		disk := faultfs.NewDisk()
		table := filled(t, disk)
		must(t, table.Cut(records*recordSize))
		check(t, table, 0, records*recordSize)
		must(t, table.Sync())
		check(t, open(t, disk), 0, records*recordSize)
	}
}

func TestRemoveBelowKeepsFilesThatAreNeeded(t *testing.T) {
	t.Parallel()
	table := filled(t, faultfs.NewDisk())
	must(t, table.Save())
	must(t, table.RemoveBelow(2*logFile-1))
	check(t, table, logFile, logEnd)
}

func TestDamagedPageIsUnknown(t *testing.T) {
	t.Parallel()
	for _, at := range []int64{0, 1000, pageSize - 1} {
		disk := faultfs.NewDisk()
		must(t, filled(t, disk).Sync())
		file, err := disk.Open("/checksums/"+segment.Name(0), os.O_RDWR)
		must(t, err)
		b := make([]byte, 1)
		_, err = file.ReadAt(b, at)
		must(t, err)
		b[0] ^= 4
		_, err = file.WriteAt(b, at)
		must(t, err)
		must(t, file.Close())
		check(t, open(t, disk), pageSpan, logEnd)
	}
}

func TestPagesThatLeaveTheMemoryAreSaved(t *testing.T) {
	t.Parallel()
	disk := faultfs.NewDisk()
	table := open(t, disk)
	offsets := []int64{0, frames * pageSpan, recordSize, 2 * frames * pageSpan} // All use the same frame.
	for _, offset := range offsets {
		table.Set(offset, sumOf(offset))
	}
	must(t, table.Save())
	reopened := open(t, disk)
	for _, offset := range offsets {
		if got := reopened.Get(offset); got != sumOf(offset) {
			t.Errorf("the record at %d has the checksum %d, want %d", offset, got, sumOf(offset))
		}
	}
}

func TestSetAllCrossesPagesAndFiles(t *testing.T) {
	t.Parallel()
	disk := faultfs.NewDisk()
	var sums []Sum
	for offset := int64(0); offset < logEnd; offset += recordSize {
		sums = append(sums, Sum{offset, sumOf(offset)})
	}
	table := open(t, disk)
	table.SetAll(sums)
	must(t, table.Save())
	check(t, open(t, disk), 0, logEnd)
}
