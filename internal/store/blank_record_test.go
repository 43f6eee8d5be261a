// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// endOfFirstFile returns the physical offsets of the last message in the first log file, and of the blank record there.
func (c *cold) endOfFirstFile() (last, blank int64) {
	for _, a := range c.placed {
		if a.PhysicalOffset < c.cfg.LogFileBytes {
			last = a.PhysicalOffset
		}
	}
	return last, last + c.placed[1].PhysicalOffset
}

// The file is cut while its records are still in memory.
func TestCheckerRepairsBlankRecordFromMemory(t *testing.T) {
	t.Parallel()
	for _, compressed := range []bool{false, true} {
		c := openCold(t)
		for range 3 { // The log continues in a second file.
			put(t, c.Store, msg("U", 0, strings.Repeat("x", 20_000)))
		}
		want, files := c.content(t, firstLogFile), c.Store.log.Files()
		if compressed {
			succeed(t, files.Compress(0, segment.Hooks{}))
		}
		file, err := c.disk.Open(files.Path(0), os.O_RDWR)
		succeed(t, err)
		size, err := file.Size()
		succeed(t, err)
		if compressed {
			succeed(t, file.Truncate(size-10))
		} else {
			succeed(t, file.Zero(size*3/4, size/4))
		}
		if got := c.checkAll(t, 0); got.Repaired != 2 || got.Unrepaired != 0 {
			t.Errorf("compressed is %v: %+v", compressed, got)
		}
		succeed(t, files.Unpack(0, segment.Hooks{}))
		if !bytes.Equal(c.content(t, firstLogFile), want) {
			t.Errorf("compressed is %v: the file is still damaged", compressed)
		}
	}
}

// A reported loss makes a replica copy its log again from there.
func TestMissingBlankRecordIsNoLoss(t *testing.T) {
	t.Parallel()
	for _, withMessage := range []bool{false, true} {
		c, replica := openCompressed(t)
		last, from := c.endOfFirstFile()
		if withMessage {
			from = last
		}
		succeed(t, c.Store.log.Files().Zero(from, c.cfg.LogFileBytes-from))
		repair := c.repairFrom(replica.Store)
		var group *fakeOwner
		c.reopen(t, func(d *Deps) {
			repair(d)
			group = owner(d)
			group.starting.Store(true)
		})
		succeed(t, c.EachRecord(0, func(*message.Record) bool { return true }))
		if at, lost := c.Damage(); lost != withMessage || lost && at != last {
			t.Fatalf("with a message is %v: the loss is %d, %v", withMessage, at, lost)
		}
		group.starting.Store(false)
		succeed(t, c.skipped.repairAll(t.Context(), c.repairer))
		if end, err := c.Repairer().DamageEnd(from); !withMessage && (err != nil || end != from) {
			t.Fatalf("the blank record is not repaired: %v", err)
		}
	}
}

func TestStartKeepsTheFilesAfterAMissingBlankRecord(t *testing.T) {
	t.Parallel()
	for _, compressed := range []bool{false, true} {
		for _, removed := range [][]string{nil, {"checkpoint"}, {"consumequeue", "packedqueue"}, {"checksums", "checkpoint"}} {
			c, _ := openCompressed(t)
			files := c.Store.log.Files()
			if !compressed {
				succeed(t, files.Unpack(0, segment.Hooks{}))
			}
			_, blank := c.endOfFirstFile()
			succeed(t, files.Zero(blank, message.BlankSize))
			c.disk = c.disk.AfterKill()
			for _, name := range removed {
				succeed(t, c.disk.RemoveAll("/store/"+name))
			}
			c.Store = open(t, c.cfg, on(c.disk))
			if lost := c.unreadable(t); lost != nil {
				t.Errorf("compressed is %v, without %v: %v are lost", compressed, removed, lost)
			}
		}
	}
}
