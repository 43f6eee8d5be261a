// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"path/filepath"
	"strings"
	"testing"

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

// oneDevice reports the disk of the log for all directories.
type oneDevice struct{ twoDisks }

func (d oneDevice) Usage(string) (vfs.Usage, error) { return d.twoDisks.Usage(d.logDir()) }

func startOnTwoDisks(t *testing.T) (*onDisk, twoDisks) {
	cfg := testConfig(t, holding, smallDerivedFiles)
	b := &onDisk{disk: faultfs.NewDisk(), clock: newClock()}
	disks := twoDisks{b.disk, cfg.Store.Root}
	b.running = startWith(t, cfg, b.clock.set, func(d *broker.Deps) { d.FS = disks })
	b.filler = b.topic()
	return b, disks
}

func TestSegmentsLieOnTheDiskOfTheLog(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b, disks := startOnTwoDisks(t)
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

// Data of format 9 have all their segments in the root directory.
func TestSegmentsMoveToTheDiskOfTheLog(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b, disks := startOnTwoDisks(t)
		b.stop()
		b.running = startWith(t, b.cfg, b.clock.set, func(d *broker.Deps) { d.FS = oneDevice{disks} })
		const count = rootDiskBytes / 2 / 8000
		archive := b.topic(keptFor(720))
		b.offer(archive, count, 8000)
		b.turnOver()
		if old, beside := disks.segmentsAtRoot(), disks.segmentsAtLog(); old < count*8000 || beside > 0 {
			t.Fatalf("the root directory has %d bytes of segments, and that of the log %d", old, beside)
		}

		b.stop()
		b.running = startWith(t, b.cfg, b.clock.set, func(d *broker.Deps) { d.FS = disks })
		b.clock.pass(4 * oneDay) // The log expires, which makes room on its disk.
		b.until("the segments have left the root directory", func() bool { return disks.segmentsAtRoot() == 0 })
		b.turnOver()
		b.has(archive, 0, count)
	})
}
