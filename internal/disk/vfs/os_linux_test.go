// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package vfs

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/sys/unix"
)

func TestUsageCountsFragments(t *testing.T) {
	t.Parallel()
	want := Usage{Total: 10 << 12, Free: 5 << 12, Available: 4 << 12}
	for name, st := range map[string]unix.Statfs_t{
		"virtiofs":       {Bsize: 1 << 20, Frsize: 4096, Blocks: 10, Bfree: 5, Bavail: 4},
		"without Frsize": {Bsize: 4096, Blocks: 10, Bfree: 5, Bavail: 4},
	} {
		if got := usageOf(&st); got != want {
			t.Errorf("%s: %+v, want %+v", name, got, want)
		}
	}
}

func TestDatasyncWithoutSyncFileRange(t *testing.T) {
	t.Parallel()
	file, err := OS.Open(filepath.Join(t.TempDir(), "f"), os.O_RDWR|os.O_CREATE)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if _, err := file.WriteAt([]byte("x"), 0); err != nil {
		t.Fatal(err)
	}
	for errno, want := range map[error]error{unix.ENOSYS: nil, unix.EPERM: nil, unix.EIO: unix.EIO} {
		if err := file.(*osFile).datasyncInParts(func(int, int64, int64, int) error { return errno }, 0, 1, nil); !errors.Is(err, want) {
			t.Errorf("%v: %v, want %v", errno, err, want)
		}
	}
	// The failure of fdatasync shows that it is called.
	f := *file.(*osFile)
	err = f.datasyncInParts(func(int, int64, int64, int) error { f.fd = -1; return unix.ENOSYS }, 0, 1, nil)
	if !errors.Is(err, unix.EBADF) {
		t.Errorf("the file is not synced after ENOSYS: %v", err)
	}
}

func TestOnlyTheGivenRangeIsSyncedInParts(t *testing.T) {
	t.Parallel()
	file, err := CreateFile(OS, filepath.Join(t.TempDir(), "f"), 100*syncPart, os.O_EXCL)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	var parts []int64
	record := func(_ int, off, _ int64, _ int) error {
		parts = append(parts, off/syncPart)
		return nil
	}
	if err := file.(*osFile).datasyncInParts(record, 8*syncPart-1, 9*syncPart+1, nil); err != nil {
		t.Fatal(err)
	}
	if want := []int64{7, 8, 9}; !slices.Equal(parts, want) {
		t.Errorf("the parts %v were synced, want %v", parts, want)
	}
}
