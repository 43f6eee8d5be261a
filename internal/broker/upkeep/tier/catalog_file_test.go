// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tier

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// catalogOn opens the catalog on a disk. upload adds objects with eight queues, and saves the catalog.
func catalogOn(t testing.TB, disk *faultfs.Disk) (tier *Tier, upload func(count int)) {
	t.Helper()
	tier, err := Open(Deps{FS: disk, Root: "/", Logger: slog.New(slog.DiscardHandler), Config: func() *Config { return new(Config) }})
	if err = errors.Join(err, vfs.CreateDir(disk, "/config")); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(tier.cache.close)
	return tier, func(count int) {
		for range count {
			n := tier.catalog.Load().number + 1
			o := &object{Number: n, Name: fmt.Sprintf("t/%080d", n)}
			for id := range int32(8) {
				o.Runs = append(o.Runs, run{Queue: id, First: n, Next: n + 1, FirstTime: 1 << 40, LastTime: 1 << 40})
			}
			c := change{Place: "tier/g-x/", Number: n, Topics: []topicChange{{Name: "t", Objects: []*object{o}}}}
			err = errors.Join(err, tier.Apply(c.encode(), 0))
		}
		if err = errors.Join(err, tier.Flush()); err != nil {
			t.Fatal(err)
		}
	}
}

func TestUploadCostsTheSameInALargeCatalog(t *testing.T) {
	t.Parallel()
	for _, objects := range []int{100, 1000} {
		disk := faultfs.NewDisk()
		tier, upload := catalogOn(t, disk)
		upload(objects)
		var written int64
		disk.Trace(func(op faultfs.Op) {
			if op.Kind == faultfs.OpWrite {
				written += op.N
			}
		})
		copies := 0
		for range objects { // includes a snapshot
			before := tier.catalog.Load().pieces("t", 7, 0)
			if upload(1); &before[0] != &tier.catalog.Load().pieces("t", 7, 0)[0] {
				copies++
			}
		}
		t.Logf("%d objects: %d bytes for each upload", objects, written/int64(objects))
		if written > 3500*int64(objects) || copies > 5 {
			t.Errorf("%d uploads have written %d bytes, and copied a queue %d times", objects, written, copies)
		}
		want, _ := tier.Snapshot()
		again, _ := catalogOn(t, disk.AfterPowerCut(1))
		if got, _ := again.Snapshot(); !bytes.Equal(got, want) {
			t.Error("the catalog differs after a power cut")
		}
	}
}

func TestCatalogOfAMasterWithoutOneRemovesTheFiles(t *testing.T) {
	t.Parallel()
	disk := faultfs.NewDisk()
	tier, upload := catalogOn(t, disk)
	upload(100)
	upload(1)
	if err := errors.Join(tier.Restore(nil), tier.Flush()); err != nil {
		t.Fatal(err)
	}
	if files, _ := disk.AfterPowerCut(1).ReadDir("/config"); len(files) > 0 {
		t.Errorf("files: %v", files)
	}
}
