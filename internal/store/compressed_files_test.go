// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/disk/zfile"
	"github.com/goddard-mq/goddard/internal/store/commitlog"
)

const (
	compressedCount   = 200
	firstOfCompressed = firstLogFile + ".compressed"
)

// openCompressed returns a store whose first two log files are compressed, and a replica with plain files.
func openCompressed(t *testing.T) (c, replica *cold) {
	t.Helper()
	c = &cold{disk: faultfs.NewDisk(), cfg: small("/store")}
	c.Store = open(t, c.cfg, on(c.disk))
	for i := range compressedCount {
		c.placed = append(c.placed, put(t, c.Store, msg("T", 0, fmt.Sprintf("message %03d %s", i, strings.Repeat("b", 600))))[0])
	}
	c.reopen(t)
	replica = &cold{disk: faultfs.NewDisk(), cfg: c.cfg}
	replica.Store = open(t, c.cfg, on(replica.disk))
	for _, start := range c.Store.log.Files().Starts()[:2] {
		data, err := c.ReadLog(nil, start, int(c.cfg.LogFileBytes))
		succeed(t, err)
		_, err = replica.Copier().AppendReplicated(start, data)
		succeed(t, err)
		succeed(t, c.Store.log.Files().Compress(start, segment.Hooks{}))
	}
	return c, replica
}

// unreadable returns the numbers of the messages that a consumer does not get.
func (c *cold) unreadable(t *testing.T) (lost []int) {
	t.Helper()
	for n := range c.placed {
		b, _ := c.Read(nil, &ReadRequest{Topic: "T", Offset: int64(n), MaxCount: 1})
		if !bytes.Contains(b, fmt.Appendf(nil, "message %03d %s", n, strings.Repeat("b", 600))) {
			lost = append(lost, n)
		}
	}
	return lost
}

// A damaged block reads as zeros, which recovery must not take for the end of the log.
func TestQueuesAreRebuiltFromCompressedFiles(t *testing.T) {
	t.Parallel()
	for _, block := range []int64{-1, 0, 1, 3} { // -1 is none, and the last block has the blank record.
		c, _ := openCompressed(t)
		succeed(t, c.Close())
		for _, path := range []string{c.cfg.queueDir(), c.cfg.packedDir(), c.cfg.checkpointPath()} {
			succeed(t, c.disk.RemoveAll(path))
		}
		if block >= 0 {
			frame := int64(binary.BigEndian.Uint64(c.content(t, firstOfCompressed)[32+16*block:]) >> 16)
			c.overwrite(t, firstOfCompressed, frame+30, []byte("damage"))
		}
		var want []int
		for n, a := range c.placed {
			last := a.PhysicalOffset + c.placed[1].PhysicalOffset - 1
			if a.PhysicalOffset/zfile.BlockSize == block || last/zfile.BlockSize == block {
				want = append(want, n)
			}
		}
		c.Store = open(t, c.cfg, on(c.disk))
		if lost := c.unreadable(t); !slices.Equal(lost, want) {
			t.Errorf("block %d: %v are lost instead of %v", block, lost, want)
		}
	}
}

func TestFullDiskSuspendsWritesToACompressedFile(t *testing.T) {
	t.Parallel()
	c, _ := openCompressed(t)
	c.reopen(t, func(d *Deps) { d.End = c.placed[1].PhysicalOffset })
	c.disk.FailWrites(func(op faultfs.Op) error {
		if op.Kind == faultfs.OpWrite && op.N > zfile.BlockSize && segment.IsCompressed(op.Path) {
			return syscall.ENOSPC
		}
		return nil
	})
	large, refused := strings.Repeat("c", 20_000), newOutcome()
	c.Append(msg("T", 0, large), refused)
	c.Commit()
	if refused.wait(t).Status == OK || !errors.Is(c.Store.log.Writable(), commitlog.ErrSuspended) {
		t.Fatal(refused.told.Status, c.Store.log.Writable())
	}
	c.disk.FailWrites(nil)
	c.Store.log.Retry()
	put(t, c.Store, msg("T", 0, large))
	if c.reopen(t); len(readAll(t, c.Store, "T", 0, 0)) != 2 {
		t.Fatal("the queue does not have the two accepted messages")
	}
}

func TestCheckerCorrectsABitOfACompressedFile(t *testing.T) {
	t.Parallel()
	c, _ := openCompressed(t)
	want := c.content(t, firstOfCompressed)
	c.unreadable(t) // The blocks are cached now.
	c.flip(t, firstOfCompressed, int64(len(want)/2), 3)
	if got := c.checkAll(t, 0); got != (CheckResult{Repaired: 1}) || !bytes.Equal(c.content(t, firstOfCompressed), want) {
		t.Fatalf("%+v", got)
	}
}

func TestDamagedCompressedFileIsRepairedOnAFullDisk(t *testing.T) {
	t.Parallel()
	for name, damage := range map[string]func(c *cold, size int64){
		"overwritten": func(c *cold, size int64) { c.overwrite(t, firstOfCompressed, size/3, []byte("damage")) },
		"cut": func(c *cold, size int64) {
			file, err := c.disk.Open("/store/"+firstOfCompressed, os.O_RDWR)
			succeed(t, err)
			succeed(t, file.Truncate(size/2))
		},
	} {
		c, replica := openCompressed(t)
		damage(c, int64(len(c.content(t, firstOfCompressed))))
		c.reopen(t)
		lost := c.unreadable(t)
		if len(lost) == 0 || slices.Contains(lost, 0) || name == "overwritten" && len(lost) > 25 {
			t.Fatalf("%s: %v are lost without a replica", name, lost)
		}
		c.reopen(t, c.repairFrom(replica.Store))
		c.disk.SetCapacity(c.disk.UsedBytes() + c.cfg.LogFileBytes*3/4)
		if got := c.checkAll(t, 0); got.Repaired == 0 || got.Unrepaired != 0 {
			t.Fatalf("%s: %+v", name, got)
		}
		c.disk.SetCapacity(-1)
		if c.reopen(t); c.unreadable(t) != nil {
			t.Fatalf("%s: %v stay lost", name, c.unreadable(t))
		}
	}
}

func TestLogContinuesInATruncatedCompressedFile(t *testing.T) {
	t.Parallel()
	const kept = 30
	c, _ := openCompressed(t)
	c.reopen(t, func(d *Deps) { d.End = c.placed[kept].PhysicalOffset })
	c.placed = c.placed[:kept]
	for i := kept; i < compressedCount; i++ {
		c.placed = append(c.placed, put(t, c.Store, msg("T", 0, fmt.Sprintf("message %03d %s!", i, strings.Repeat("b", 600))))[0])
		if i%50 == 0 {
			c.disk = c.disk.AfterKill()
			c.Store = open(t, c.cfg, on(c.disk))
		}
	}
	c.reopen(t)
	if lost := c.unreadable(t); lost != nil || len(readAll(t, c.Store, "T", 0, 0)) != compressedCount {
		t.Fatalf("%v are lost", lost)
	}
	if info, _ := c.Store.log.Files().Info(0); !info.Compressed || !info.Compressible {
		t.Fatalf("%+v", info)
	}
}

func TestErrorNamesBothFormsOfAMissingFile(t *testing.T) {
	t.Parallel()
	c, _ := openCompressed(t)
	path := c.Store.log.Files().Path(c.cfg.LogFileBytes)
	succeed(t, c.Close())
	succeed(t, c.disk.Remove(path))
	want := strings.Replace(path, ".compressed", " is missing, also with the suffix .compressed", 1)
	if _, err := tryOpen(t, c.cfg, on(c.disk)); err == nil || want == path || !strings.Contains(err.Error(), want) {
		t.Fatal(err)
	}
}

func TestStartRefusesAPlainFileWithTheNameOfACompressedOne(t *testing.T) {
	t.Parallel()
	c := openCold(t)
	path := c.Store.log.Files().Path(0)
	succeed(t, c.Close())
	succeed(t, c.disk.Rename(path, path+".compressed"))
	if _, err := tryOpen(t, c.cfg, on(c.disk)); err == nil || !strings.Contains(err.Error(), "rename it to "+path) {
		t.Fatal(err)
	}
}
