// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/retain"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// rootDiskBytes is the size of the disk of the store's root directory, if the log has its own.
const rootDiskBytes = smallDiskBytes / 4

// twoDisks is a file system on which the directory of the log is a disk of smallDiskBytes.
type twoDisks struct {
	vfs.FS
	root string
}

func (d twoDisks) logDir() string { return filepath.Join(d.root, "commitlog") }

// bytesIn returns the size of the files in a directory.
func (d twoDisks) bytesIn(dir string) (bytes int64) {
	entries, _ := d.ReadDir(dir)
	for _, e := range entries {
		if info, err := e.Info(); err == nil && !e.IsDir() {
			bytes += info.Size()
		}
	}
	return bytes
}

func (d twoDisks) segmentsAtRoot() int64 { return d.bytesIn(filepath.Join(d.root, retain.Dir)) }
func (d twoDisks) segmentsAtLog() int64  { return d.bytesIn(filepath.Join(d.logDir(), retain.Dir)) }

func (d twoDisks) Usage(path string) (vfs.Usage, error) {
	if strings.HasPrefix(path, d.logDir()) {
		free := smallDiskBytes - d.bytesIn(d.logDir()) - d.segmentsAtLog()
		return vfs.Usage{Total: smallDiskBytes, Free: free, Available: free, Device: 1}, nil
	}
	free := rootDiskBytes - d.segmentsAtRoot()
	return vfs.Usage{Total: rootDiskBytes, Free: free, Available: free}, nil
}

func startOnTwoDisks(t *testing.T, unfinished bool) (*onDisk, twoDisks) {
	cfg := testConfig(t, holding, smallDerivedFiles)
	b := &onDisk{disk: faultfs.NewDisk(), clock: newClock()}
	disks := twoDisks{b.disk, cfg.Store.Root}
	if unfinished {
		upgrading(t, disks, cfg)
		if err := dataformat.Mark(disks, cfg.Store.Root, dataformat.Full); err != nil {
			t.Fatal(err)
		}
	}
	b.running = startWith(t, cfg, b.clock.set, func(d *broker.Deps) { d.FS = disks })
	b.filler = b.topic()
	return b, disks
}

func TestSegmentsLieOnTheDiskOfTheLog(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b, disks := startOnTwoDisks(t, false)
		const count = rootDiskBytes / 8000
		archive := b.topic(keptFor(720))
		b.offer(archive, count, 8000)
		unread, _ := b.backlog(count, 8000)
		b.turnOver()
		b.stop()
		b.running = startWith(t, b.cfg, b.clock.set, func(d *broker.Deps) { d.FS = disks })
		b.has(archive, 0, count)
		b.has(unread, 0, count)
		if bytes := disks.segmentsAtRoot(); bytes > 0 || b.Probe().Format.Directory() != dataformat.V10 {
			t.Errorf("the root directory has %d bytes of segments, and the format is %d", bytes, b.Probe().Format.Directory())
		}
	})
}

func TestSegmentsChangeTheirDiskAfterTheUpgrade(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b, disks := startOnTwoDisks(t, true)
		const count = 2 * rootDiskBytes / 8000
		archive := b.topic(keptFor(720))
		b.offer(archive, count, 8000)
		b.clock.pass(4 * oneDay)
		time.Sleep(time.Minute)
		b.has(archive, 0, count)
		if old, beside := disks.segmentsAtRoot(), disks.segmentsAtLog(); old < rootDiskBytes/2 || old > rootDiskBytes*3/4 || beside > 0 {
			t.Fatalf("the root directory has %d bytes of segments, and that of the log %d", old, beside)
		}

		b.Probe().Format.Finish(dataformat.V10)
		b.until("the segments have left the root directory", func() bool { return disks.segmentsAtRoot() == 0 })
		b.turnOver()
		b.has(archive, 0, count)
	})
}

func TestOptionalMessagesWithoutAPlaceStopNoProducer(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b, _ := startOnTwoDisks(t, true)
		const count = 2 * rootDiskBytes / 8000
		archive := b.topic(keptFor(720))
		b.offer(archive, count, 8000)
		for end := b.Probe().Store.LogEnd(); b.Probe().Store.LogEnd() < end+smallDiskBytes; time.Sleep(time.Second / 2) {
			b.offer(b.filler, 1, 8000)
		}
		if left := b.offsets(archive); len(left) < count/4 || left[len(left)-1] != count-1 {
			t.Errorf("the newest messages should be left, not %v", left)
		}
	})
}
