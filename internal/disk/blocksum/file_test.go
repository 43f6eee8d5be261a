// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package blocksum

import (
	"bytes"
	"errors"
	"log/slog"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/vsync"
)

func init() { vsync.UseVirtualTime() }

func openDir(t *testing.T, disk *faultfs.Disk, keep bool) *Dir {
	t.Helper()
	d, err := Open(disk, "/sums", keep, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// fileOf returns data as files of 100 bytes with blocks of 32 bytes.
func fileOf(d *Dir, data []byte) File {
	return File{Table: d.Table("T", 0), BlockBytes: 32, FileBytes: 100, Data: bytes.NewReader(data)}
}

// noticed reports whether a flipped bit in a byte of the data makes the read of that byte fail.
func noticed(f File, data []byte, at int) bool {
	data[at] ^= 1
	defer func() { data[at] ^= 1 }()
	_, err := f.ReadAt(make([]byte, 1), int64(at))
	return errors.Is(err, ErrMismatch)
}

func TestChecksumsCoverWhatWasAppended(t *testing.T) {
	t.Parallel()
	disk, rng := faultfs.NewDisk(), rand.New(rand.NewPCG(1, 2))
	data := make([]byte, 10_000)
	for i := range data {
		data[i] = byte(rng.Int())
	}
	d := openDir(t, disk, true)
	f := fileOf(d, data)
	for at := 0; at < len(data); {
		part := data[at:min(at+1+rng.IntN(150), len(data))]
		f.Appended(int64(at), part)
		f.Appended(int64(at), part) // A write may be repeated.
		at += len(part)
	}
	const end = 9_010
	if !f.Cut(end) {
		t.Error("the last block is not intact")
	}
	d.Sync()

	disk = disk.AfterKill()
	f = fileOf(openDir(t, disk, true), data)
	got := make([]byte, len(data))
	if _, err := f.ReadAt(got, 0); err != nil || !bytes.Equal(got, data) {
		t.Errorf("intact data: %v", err)
	}
	for at := range data {
		if noticed(f, data, at) != (at < end) {
			t.Fatalf("a flip in byte %d is noticed: %t", at, at >= end)
		}
	}
	if noticed(fileOf(openDir(t, disk, false), data), data, 0) {
		t.Error("the checksums were kept")
	}
}

func TestDamageGetsNoChecksum(t *testing.T) {
	t.Parallel()
	data := make([]byte, 30)
	f := fileOf(openDir(t, faultfs.NewDisk(), true), data)
	f.Appended(0, data[:10])
	data[3] ^= 1
	f.Appended(10, data[10:])
	if f.Cut(20) {
		t.Error("Cut does not notice the damage")
	}
	if _, err := f.Verify(f.At(0), 20); !errors.Is(err, ErrMismatch) {
		t.Errorf("after Cut: %v", err)
	}
}

func TestNotesKeep56Bits(t *testing.T) {
	t.Parallel()
	table := openDir(t, faultfs.NewDisk(), true).Table("T", 0)
	want := Sum{CRC: 0xFFFFFFFE, Length: 0xFFFD, Note: Note{1<<56 - 1, 1<<55 + 1}}
	table.Put(sumsPerPage-1, want, want)
	if first, second := table.Get(sumsPerPage-1), table.Get(sumsPerPage); first != want || second != want {
		t.Errorf("%+v and %+v, want %+v", first, second, want)
	}
}

// A new queue clears its table while all sends and pulls wait for the list of queues.
func TestClearingAnEmptyTableDoesNotWaitForASync(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		disk := faultfs.NewDisk()
		d := openDir(t, disk, true)
		d.Table("old", 0).Put(0, SumOf([]byte("data"), Note{}))
		disk.Delay(func(faultfs.Op) time.Duration { return time.Second })
		go d.Sync()
		synctest.Wait()

		began := time.Now()
		d.Table("new", 0).RemoveFrom(0)
		if waited := time.Since(began); waited > 0 {
			t.Errorf("RemoveFrom has waited %v for the disk", waited)
		}
		d.Sync() // This waits for the first Sync.
	})
}
