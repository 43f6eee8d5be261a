// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

func replicated(d *Deps) { d.Replicated = true }

// killed returns the disk of a store that was killed right after its last message, before it wrote a mark. The
// messages fill more than one file, and their bodies are zeros, like the unwritten part of the log.
func killed(t *testing.T, flush FlushDiskType) (c *cold, end int64) {
	t.Helper()
	c = &cold{disk: faultfs.NewDisk(), cfg: small("/store")}
	c.cfg.Flush = flush
	s := open(t, c.cfg, on(c.disk), replicated)
	s.SetRelease(Release{})
	s.checkpoints.mu.Lock()
	for range 6 {
		c.placed = append(c.placed, put(t, s, msg("T", 0, string(make([]byte, 15_000)), "amount", "100"))[0])
	}
	c.disk = c.disk.AfterKill()
	s.checkpoints.mu.Unlock()
	return c, s.LogEnd()
}

func TestFlipInTheLastSecondBeforeAKillIsDamage(t *testing.T) {
	t.Parallel()
	flushTypes(t, func(t *testing.T, flush FlushDiskType) {
		intact, end := killed(t, flush)
		size := intact.placed[1].PhysicalOffset
		blank := 4 * size
		random := rand.New(rand.NewPCG(1, 2))
		flips := map[int64]int64{blank + 2: blank, blank + 5: blank} // maps a position to the start of its record
		for _, a := range intact.placed {
			for range 6 {
				flips[a.PhysicalOffset+(random.Int64N(110)+size-20)%size] = a.PhysicalOffset
			}
		}
		for at, record := range flips {
			c := &cold{disk: intact.disk.AfterKill(), cfg: intact.cfg}
			fileSize := c.cfg.LogFileBytes
			c.flip(t, "commitlog/"+segment.Name(at-at%fileSize), at%fileSize, int(at%8))
			s := open(t, c.cfg, on(c.disk), replicated, func(d *Deps) { d.SameBoot = flush == AsyncFlush })
			if got, damaged := s.Damage(); !damaged || got != record {
				t.Errorf("flip at %d: damage at %d (%v), want %d", at, got, damaged, record)
			}
			if record < end-size && s.LogEnd() != end {
				t.Errorf("flip at %d: the log ends at %d, want %d", at, s.LogEnd(), end)
			}
			s.SetRelease(Release{})
			if _, err := s.View(record); err == nil {
				t.Errorf("flip at %d: the damaged message can be read", at)
			}
			succeed(t, s.Close())
		}
	})
}

// With async flush, a power cut can keep the checksum of a record, and lose the record.
func TestChecksumWithoutRecordAfterAPowerCutIsNoDamage(t *testing.T) {
	t.Parallel()
	c, end := killed(t, AsyncFlush)
	last := c.placed[5].PhysicalOffset
	scribble(t, c.disk, c.cfg, last, make([]byte, end-last))
	s := open(t, c.cfg, on(c.disk), replicated)
	if at, damaged := s.Damage(); damaged || s.LogEnd() != last || s.checksums.Get(last) != 0 {
		t.Fatalf("damage at %d: %v; the log ends at %d, want %d", at, damaged, s.LogEnd(), last)
	}
}

func TestCutOfAFollowerRemovesChecksums(t *testing.T) {
	t.Parallel()
	c, _ := killed(t, SyncFlush)
	s := open(t, c.cfg, on(c.disk), replicated)
	succeed(t, s.Copier().Cut(c.placed[2].PhysicalOffset))
	if at, damaged := open(t, c.cfg, on(c.disk.AfterKill()), replicated).Damage(); damaged {
		t.Fatalf("damage at %d", at)
	}
}

func TestRebuildOfQueuesVerifiesFields(t *testing.T) {
	t.Parallel()
	for _, position := range []int64{1, message.PosQueueID + 3, message.PosQueueOffset + 7} {
		c := openCold(t)
		succeed(t, c.Close())
		succeed(t, c.disk.RemoveAll("/store/consumequeue"))
		c.flip(t, firstLogFile, c.placed[1].PhysicalOffset+position, 0)
		c.reopen(t)
		at, damaged := c.Damage()
		if got := c.read(t, nil); !damaged || at != c.placed[1].PhysicalOffset || !slices.Equal(got, without(1)) {
			t.Errorf("byte %d: damage at %d: %v; messages %v came", position, at, damaged, got)
		}
	}
}

func TestRecordThatAStartingBrokerNeedsIsReported(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"record", "scan", "scan from the record"} {
		c := openCold(t)
		c.flip(t, firstLogFile, c.placed[13].PhysicalOffset+19, 0)
		c.reopen(t, func(d *Deps) { owner(d).starting.Store(true) })
		recordReads[name](t, c)
		if at, damaged := c.Damage(); !damaged || at != c.placed[13].PhysicalOffset {
			t.Errorf("%s: damage at %d: %v", name, at, damaged)
		}
	}
}

func TestKeyOfARecordThatTheIndexerHasSkippedIsFound(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := openCold(t)
		good := c.replica(t)
		succeed(t, c.Close())
		succeed(t, c.disk.RemoveAll("/store/index"))
		c.flip(t, firstLogFile, c.placed[14].PhysicalOffset-2, 0)
		var o *fakeOwner
		c.reopen(t, replicated, c.repairFrom(good.Store), func(d *Deps) {
			o = owner(d)
			o.starting.Store(true)
		})
		time.Sleep(2 * time.Second)
		o.starting.Store(false)
		time.Sleep(2 * time.Second)
		if res, err := c.Query(t.Context(), "T", "k13", 64, 0, math.MaxInt64); err != nil || res.Count != 1 {
			t.Fatalf("%d messages found: %v", res.Count, err)
		}
	})
}

// The key index is built again because it is damaged. The log is damaged too, also in records that are still in memory.
func TestQueryFindsAllDespiteFlipsInIndexAndLog(t *testing.T) {
	t.Parallel()
	const recent = 5
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		c := openCold(t)
		var good *cold
		c.reopen(t, replicated, func(d *Deps) {
			owner(d).repair = func(offset int64) error {
				var from Deps
				c.repairFrom(good.Store)(&from)
				return owner(&from).repair(offset)
			}
		})
		c.SetRelease(Release{})
		for range recent {
			end := c.LogEnd()
			c.placed = append(c.placed, put(t, c.Store, msg("T", 0, "recent", message.PropKeys, "all"))[0])
			c.sizes = append(c.sizes, c.LogEnd()-end)
		}
		good = c.replica(t)
		for _, n := range []int{random.IntN(coldCount), random.IntN(coldCount), coldCount + random.IntN(recent)} {
			c.flip(t, firstLogFile, c.placed[n].PhysicalOffset+c.sizes[n]-2-int64(random.IntN(3)), int(seed%8))
		}
		c.rebuildIndex(t)
		res, err := c.Query(t.Context(), "T", "all", 64, 0, math.MaxInt64)
		if err != nil || res.Count != coldCount+recent {
			t.Errorf("seed %d: %d of %d messages found: %v", seed, res.Count, coldCount+recent, err)
		}
	}
}

// A query begins while another goroutine has repaired the record, but has not finished with the key index.
func TestQueryDuringARepairOfTheIndex(t *testing.T) {
	t.Parallel()
	for _, slow := range []faultfs.OpKind{faultfs.OpSync, faultfs.OpSyncDir} {
		for _, flipped := range []bool{true, false} {
			synctest.Test(t, func(t *testing.T) {
				c := openCold(t)
				good := c.replica(t)
				succeed(t, c.Close())
				succeed(t, c.disk.RemoveAll("/store/index"))
				if flipped {
					c.flip(t, firstLogFile, c.placed[14].PhysicalOffset-2, 0)
				}
				var o *fakeOwner
				c.reopen(t, replicated, c.repairFrom(good.Store), func(d *Deps) {
					o = owner(d)
					o.starting.Store(true)
				})
				time.Sleep(10500 * time.Millisecond)
				c.disk.Delay(func(op faultfs.Op) time.Duration {
					if op.Kind == slow {
						return 20 * time.Millisecond
					}
					return 0
				})
				o.starting.Store(false)
				var all sync.WaitGroup
				all.Go(func() {
					if flipped {
						succeed(t, o.repair(c.placed[13].PhysicalOffset))
					} else {
						c.rebuildIndex(t)
					}
				})
				for range 50 {
					time.Sleep(7 * time.Millisecond)
					all.Go(func() {
						res, err := c.Query(t.Context(), "T", "k13", 64, 0, math.MaxInt64)
						if res.Count != 1 && !errors.Is(err, errRepairing) {
							t.Errorf("slow %s, damaged record %t: %d messages found: %v", slow, flipped, res.Count, err)
						}
					})
				}
				all.Wait()
				c.disk.Delay(nil)
			})
		}
	}
}

func (c *cold) rebuildIndex(t *testing.T) {
	c.index.syncing.Lock()
	defer c.index.syncing.Unlock()
	c.index.adding.Lock()
	defer c.index.adding.Unlock()
	succeed(t, c.index.rebuildLocked(0))
}

// Damage to the small files changes no message, and does not hide other damage.
func TestFlipInCheckpointOrAbortFile(t *testing.T) {
	t.Parallel()
	intact := openCold(t)
	put(t, intact.Store, msg("U", 0, "covered only by the last checkpoint"))
	succeed(t, intact.checkpoints.checkpoint(false))
	intact.flip(t, firstLogFile, intact.placed[13].PhysicalOffset+19, 0)
	disks := map[string]*faultfs.Disk{"killed": intact.disk.AfterKill(), "stopped": intact.disk.AfterKill()}
	succeed(t, open(t, intact.cfg, on(disks["stopped"])).Close())
	pid := intact.contentOn(t, disks["killed"], "abort")
	for state, disk := range disks {
		positions := map[string][]int64{}
		for at := int64(0); at < copyUsed+4+6*16; at += 13 {
			positions["checkpoint"] = append(positions["checkpoint"], at%javaSize, copyOffsets[at%2]+at)
		}
		if state == "killed" {
			positions["abort"] = []int64{0, int64(len(pid) - 1)}
		}
		for file, all := range positions {
			for _, at := range all {
				c := &cold{disk: disk.AfterKill(), cfg: intact.cfg}
				c.flip(t, file, at, int(at%8))
				c.Store = open(t, c.cfg, on(c.disk), replicated)
				_, damaged := c.Damage()
				if got := c.read(t, nil); damaged || c.Readable() != c.LogEnd() || !slices.Equal(got, without(13)) {
					t.Errorf("%s, byte %d of %s: damage reported: %v; messages %v came", state, at, file, damaged, got)
				}
				if repaired, err := c.LogChecker().CheckCheckpoint(); repaired || err != nil {
					t.Errorf("%s, byte %d of %s: the start has left damage: %v", state, at, file, err)
				}
				succeed(t, c.Close())
			}
		}
	}
}

func (c *cold) contentOn(t *testing.T, disk *faultfs.Disk, path string) []byte {
	t.Helper()
	return (&cold{disk: disk, cfg: c.cfg}).content(t, path)
}

func TestCheckerRepairsTheCheckpointFile(t *testing.T) {
	t.Parallel()
	c := openCold(t)
	for _, at := range []int64{5, copyOffsets[0] + 30, copyOffsets[1] + copyUsed + 9} {
		c.flip(t, "checkpoint", at, 2)
		for _, want := range []bool{true, false} {
			if repaired, err := c.LogChecker().CheckCheckpoint(); repaired != want || err != nil {
				t.Errorf("byte %d: repaired is %v, want %v: %v", at, repaired, want, err)
			}
		}
	}
}

func TestCheckerRepairsTheChecksumFiles(t *testing.T) {
	t.Parallel()
	path := "checksums/" + segment.Name(0)
	for _, inMemory := range []bool{false, true} {
		c := openCold(t)
		good := c.replica(t)
		want := c.content(t, path)
		if inMemory {
			c.read(t, nil)
		}
		c.flip(t, path, 30, 3)
		if got := c.checkAll(t, 0, good); got.Repaired != 1 || !bytes.Equal(c.content(t, path), want) {
			t.Errorf("the page is in memory: %v; %+v", inMemory, got)
		}
	}
}

func TestCheckerRepairsABlankRecord(t *testing.T) {
	t.Parallel()
	for at := range int64(message.BlankSize) {
		t.Run(fmt.Sprint(at), func(t *testing.T) {
			c := openCold(t)
			put(t, c.Store, msg("U", 0, strings.Repeat("x", 30_000)))
			blank := c.LogEnd()
			put(t, c.Store, msg("U", 0, strings.Repeat("x", 30_000)))
			succeed(t, c.Close())
			good := &cold{disk: c.disk.AfterKill(), cfg: c.cfg}
			c.disk = c.disk.AfterKill()
			c.reopen(t, c.repairFrom(open(t, c.cfg, on(good.disk))))
			c.flip(t, firstLogFile, blank+at, 1)
			got := c.checkAll(t, 0)
			if got != (CheckResult{Repaired: 1}) || !bytes.Equal(c.content(t, firstLogFile), good.content(t, firstLogFile)) {
				t.Fatalf("%+v", got)
			}
		})
	}
}
