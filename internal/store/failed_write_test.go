// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package store

import (
	"fmt"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// writeFault makes one kind of operation on one kind of file fail for lack of space. It counts all operations.
type writeFault struct {
	target  string        // is a result of targetOf, or "" if nothing fails
	skip    int           // is the number of operations on the target that succeed first
	lasting time.Duration // is how long further operations on the target fail
	limit   int           // is the number of operations above which all fail, which ends an endless loop

	mu     sync.Mutex
	counts map[string]int // holds the number of operations on each target
	total  int
	began  time.Time
}

// targetOf returns the kind of an operation and the file or folder of the store that it changes, such as "write index".
func targetOf(op faultfs.Op) string {
	name, _, _ := strings.Cut(strings.TrimPrefix(filepath.ToSlash(op.Path), "/store/"), "/")
	return fmt.Sprint(op.Kind, " ", name)
}

func (f *writeFault) check(op faultfs.Op) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.total++
	if f.total > f.limit {
		return syscall.EIO
	}
	if op.Kind == faultfs.OpSync && strings.Contains(op.Path, "commitlog") { // See TestFailedSyncIsFinal.
		return nil
	}
	target := targetOf(op)
	f.counts[target]++
	if target != f.target || f.counts[target] <= f.skip {
		return nil
	}
	if f.began.IsZero() {
		f.began = time.Now()
		return syscall.ENOSPC
	}
	if time.Since(f.began) < f.lasting {
		return syscall.ENOSPC
	}
	return nil
}

// A lack of space may hit any operation on any file. The store repeats the operation, accepts messages again, takes no
// further space, and keeps all that it has acknowledged.
func TestDiskFullAtEachFile(t *testing.T) {
	t.Parallel()
	for _, queueIndex := range []string{QueueFiles, QueuePacked} {
		healthy := &writeFault{limit: math.MaxInt}
		var used int64
		synctest.Test(t, func(t *testing.T) { used = runWithWriteFault(t, queueIndex, healthy) })
		for _, target := range slices.Sorted(maps.Keys(healthy.counts)) {
			count := healthy.counts[target]
			tries := min(count, testrun.Size(12, 200))
			for try := range tries {
				fault := &writeFault{
					target:  target,
					skip:    (2*try + 1) * count / (2 * tries),
					lasting: time.Duration(try%2) * 5 * time.Second,
					limit:   3 * healthy.total,
				}
				t.Run(fmt.Sprintf("%s/%s/%d", queueIndex, target, fault.skip), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						if got := runWithWriteFault(t, queueIndex, fault); got > 2*used {
							t.Errorf("the store takes %d bytes, and %d without the fault", got, used)
						}
					})
				})
			}
		}
	}
}

// runWithWriteFault stores messages for some minutes, and checks them before and after a power cut. It returns the size
// of the store.
func runWithWriteFault(t *testing.T, queueIndex string, fault *writeFault) (usedBytes int64) {
	cfg := small("/store")
	cfg.QueueIndex = queueIndex
	cfg.QueueFileBytes = 10 * 20
	cfg.Ext.Enable = true
	cfg.Ext.FileBytes = 64 << 10
	cfg.Index.Slots = 12 << 10 // The slots have unused pages between the used ones.
	cfg.Index.Entries = 20
	cfg.Flushing.QueueThorough = 20 * time.Second
	disk := faultfs.NewDisk()
	s := open(t, cfg, on(disk))
	fault.counts = map[string]int{}
	disk.FailWrites(fault.check)

	var keys []string
	for i := range 48 {
		key := fmt.Sprint("key-", i*i*7919)
		m := func() *Message { return msg("T", 0, key+strings.Repeat(" ", 3000), message.PropKeys, key) }
		for began := time.Now(); try(t, s, m()).Status != OK; time.Sleep(time.Second) {
			if time.Since(began) > time.Minute {
				t.Fatalf("messages stay refused: %v", s.Writable())
			}
		}
		keys = append(keys, key)
		time.Sleep(3 * time.Second)
	}
	time.Sleep(indexQuietInterval + time.Minute)

	disk.FailWrites(nil)
	if fault.total > fault.limit {
		t.Fatalf("the store does not stop writing: %v", fault.counts)
	}
	usedBytes = disk.UsedBytes()
	if !s.checkpoints.covers(s.LogEnd()) {
		t.Error("no checkpoint covers the log")
	}
	if changed, _ := s.index.unsynced(); changed {
		t.Error("the key index is not synced")
	}
	wantKeys(t, s, keys)
	restarted := open(t, cfg, on(disk.AfterPowerCut(1)))
	wantKeys(t, restarted, keys)
	return usedBytes
}

// wantKeys checks that queue 0 of the topic T has one message for each key, and that queries find them.
func wantKeys(t *testing.T, s *Store, keys []string) {
	t.Helper()
	var stored []string
	for _, r := range readAll(t, s, "T", 0, 0) {
		stored = append(stored, strings.TrimSpace(string(r.Body)))
	}
	if !slices.Equal(stored, keys) {
		t.Errorf("the queue has %q, want %q", stored, keys)
	}
	for _, key := range keys {
		found, err := s.Query(t.Context(), "T", key, 32, 0, math.MaxInt64)
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.TrimSpace(bodies(t, found.Records)); got != key {
			t.Errorf("the query for %s finds %q", key, got)
		}
	}
}
