// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// While the index is synced, messages are stored and can be queried, also if index files become full. After a power cut at any step, each is found.
func TestAppendDuringIndexCheckpoint(t *testing.T) {
	t.Parallel()
	for seed := range uint64(20) {
		cfg, disk := small("/store"), faultfs.NewDisk()
		cfg.Files.TailBytes = 0 // appenders wait for the index at once
		s := open(t, cfg, on(disk))
		find := func(i int) {
			t.Helper()
			if res, err := s.Query(t.Context(), "T", fmt.Sprint("k", i), 32, 0, 1<<62); err != nil || res.Count != 1 {
				t.Fatalf("seed %d: message %d is found %d times: %v", seed, i, res.Count, err)
			}
		}
		sent, each := 0, 1+45*int(seed/5)
		last := each * (2 + int(seed%5)) // the power is cut after so many: in one of four pauses, or after the checkpoint
		var after *faultfs.Disk
		send := func(time.Duration) {
			if after != nil {
				return
			}
			for range each {
				put(t, s, msg("T", 0, strings.Repeat("b", 100), message.PropKeys, fmt.Sprint("k", sent)))
				find(sent)
				sent++
			}
			if err := s.checkpoints.checkpoint(false); err != nil {
				t.Fatal(err)
			}
			if sent == last {
				after = disk.AfterPowerCut(seed)
			}
		}
		send(0)
		if err := s.index.checkpoint(send); err != nil && after == nil {
			t.Fatal(err)
		}
		send(0)
		if sent != last {
			t.Fatalf("seed %d: %d of %d messages were sent", seed, sent, last)
		}
		_, durable := s.index.durable()
		s = open(t, cfg, on(after))
		if from := s.index.from.Load(); from < durable && seed%5 == 4 {
			t.Errorf("seed %d: the index is built again from %d, although it was durable up to %d", seed, from, durable)
		}
		for i := range sent {
			find(i)
		}
	}
}

// The index becomes durable by itself, also after a time without messages.
func TestIndexIsSynced(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := open(t, small("/store"), on(faultfs.NewDisk()))
		for range 3 {
			put(t, s, msg("T", 0, "body", message.PropKeys, "k"))
			time.Sleep(indexSyncInterval + time.Second) // on the clock of synctest
			if _, pos := s.index.durable(); pos == s.LogEnd() {
				t.Fatal("one message has caused an early checkpoint")
			}
			time.Sleep(indexQuietInterval - indexSyncInterval)
			if _, pos := s.index.durable(); pos != s.LogEnd() {
				t.Fatalf("the index is durable up to %d, the log ends at %d", pos, s.LogEnd())
			}
		}
	})
}

// New entries are synced long before the next checkpoint of the index, but not for a few messages.
func TestIndexEntriesAreSyncedEarly(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cfg, disk := small("/store"), faultfs.NewDisk()
		cfg.LogFileBytes = 4 * indexEntrySyncBytes
		s := open(t, cfg, on(disk))
		var syncs atomic.Int32
		disk.FailWrites(func(op faultfs.Op) error {
			if op.Kind == faultfs.OpSync && strings.Contains(op.Path, "/index/") {
				syncs.Add(1)
			}
			return nil
		})
		const size = 1 << 20
		for i, want := range []int32{0, 1, 1} {
			for range indexEntrySyncBytes / size * 3 / 5 {
				put(t, s, msg("T", 0, strings.Repeat("b", size), message.PropKeys, "k"))
			}
			time.Sleep(time.Second) // on the clock of synctest
			if got := syncs.Load(); got != want {
				t.Errorf("%d syncs of the index after step %d, want %d", got, i, want)
			}
		}
	})
}

// A replica removes the end of its log, and gets other messages there. The index must not take them for those that it had.
func TestIndexFollowsATruncatedLog(t *testing.T) {
	t.Parallel()
	for _, kept := range []int{1, 100, 199} {
		for _, hasMark := range []bool{true, false} {
			cfg, disk := crashConfig(SyncFlush), faultfs.NewDisk()
			s := open(t, cfg, on(disk))
			send := func(key string) int64 {
				return put(t, s, msg("T", 0, strings.Repeat("b", 500), message.PropKeys, key))[0].PhysicalOffset
			}
			var at []int64
			for i := range kept {
				at = append(at, send(fmt.Sprint("k", i)))
			}
			end := send("removed")
			for range 199 - kept {
				send("removed")
			}
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
			if !hasMark { // A Java broker writes only RocketMQ's part of the checkpoint.
				f, err := disk.Open(cfg.checkpointPath(), os.O_RDWR)
				if err != nil {
					t.Fatal(err)
				}
				if _, err := f.WriteAt(make([]byte, 3072), 1024); err != nil {
					t.Fatal(err)
				}
				f.Close()
			}
			s = open(t, cfg, on(disk), func(d *Deps) { d.End = end })
			for i := kept; i < 210; i++ {
				at = append(at, send(fmt.Sprint("k", i)))
			}
			checkKeys(t, s, at)
		}
	}
}
