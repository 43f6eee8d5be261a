// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replication

import (
	"errors"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// tightDisk is a disk of 100 MiB with a log on it. Appends take no space if the log has allocated it before.
type tightDisk struct {
	vfs.FS
	Copy
	free, end int64
	allocated bool
}

func (d *tightDisk) Usage(string) (vfs.Usage, error) {
	return vfs.Usage{Total: 100 << 20, Free: d.free, Available: d.free}, nil
}

func (d *tightDisk) AppendSummarized(_ int64, data, _ []byte) (int, error) {
	d.end += int64(len(data))
	if !d.allocated {
		d.free -= int64(len(data))
	}
	return len(data), nil
}

// offer offers c more than fits, once a second for the given time.
func (d *tightDisk) offer(t *testing.T, c Copy, duration time.Duration) (err error) {
	data := make([]byte, 8<<20)
	for range duration / time.Second {
		if _, err = c.AppendSummarized(d.end, data, nil); err != nil && !errors.Is(err, syscall.ENOSPC) {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
	}
	return err
}

func TestReserveIsGivenUpByHalves(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := &tightDisk{free: 10 << 20}
		c := WithReserve(d, d, "store")
		for _, want := range []int64{4 << 20, 2 << 20, 1 << 20} {
			if err := d.offer(t, c, reserveTime); err == nil || d.free != want {
				t.Fatalf("%d bytes are free instead of %d: %v", d.free, want, err)
			}
		}
		d.free = 30 << 20
		if err := d.offer(t, c, reserveTime); err == nil || d.free != 4<<20 {
			t.Errorf("after a removal, the reserve is %d bytes: %v", d.free, err)
		}
	})
}

func TestFollowerWithoutFreeSpaceUsesWhatItHasAllocated(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := &tightDisk{allocated: true}
		c := WithReserve(d, d, "store")
		if err := d.offer(t, c, reserveTime); err == nil || d.end != 0 {
			t.Fatalf("%d bytes were appended before cleaning had its time: %v", d.end, err)
		}
		if err := d.offer(t, c, time.Second); err != nil {
			t.Error(err)
		}
	})
}
