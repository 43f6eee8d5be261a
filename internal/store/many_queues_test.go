// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
)

// fillLightQueues stores a message in each of n light message queues, and closes the store.
func fillLightQueues(t testing.TB, n int) Config {
	cfg := lit(small(t.TempDir()))
	cfg.QueueIndex = QueuePacked
	s := open(t, cfg)
	names := make([]string, 20)
	for i := range n {
		if names[i%len(names)] = fmt.Sprintf("%%LMQ%%$parent$%07d", i); i%len(names) == len(names)-1 {
			put(t, s, light("m", strings.Join(names, ",")))
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	return cfg
}

// The test is not parallel, because it measures the heap of the process.
func TestMemoryOfIdleQueues(t *testing.T) {
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.GC() // also empties pools
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	bytesOfStore := func(n int) int64 {
		cfg, before := fillLightQueues(t, n), heap()
		s := open(t, cfg)
		for _, q := range s.Queues() {
			s.Entries(q.Topic, q.QueueID, 0, 1)
		}
		if queues, _ := s.sets.count(); queues != int64(n)+1 || len(s.OrdinaryQueues()) != 1 || len(s.checkpoints.longQueues()) > 1 {
			t.Errorf("%d queues are counted, and periodic work looks at %d and %d", queues, len(s.OrdinaryQueues()), len(s.checkpoints.longQueues()))
		}
		return heap() - before
	}
	if each := (bytesOfStore(11_000) - bytesOfStore(1_000)) / 10_000; each > 600 {
		t.Errorf("an idle queue takes %d bytes", each)
	} else {
		t.Log(each, "bytes")
	}
}

func TestPackedQueuesNeedNoDiskOperationEach(t *testing.T) {
	t.Parallel()
	disk, cfg := faultfs.NewDisk(), lit(small(t.TempDir()))
	cfg.QueueIndex = QueuePacked
	s := open(t, cfg, on(disk))
	names, ends := make([]string, 2000), map[string]int64{}
	for i := range names {
		names[i] = fmt.Sprintf("%%LMQ%%%d", i)
	}
	for some := range slices.Chunk(names, 20) {
		put(t, s, light("m", strings.Join(some, ",")))
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = open(t, cfg, on(disk))
	var ops atomic.Int64
	count := func(op faultfs.Op) {
		if strings.Contains(op.Path, PackedDir) || strings.Contains(op.Path, lmqPrefix) {
			ops.Add(1)
		}
	}
	disk.FailReads(func(op faultfs.Op) error { count(op); return nil })
	for i, name := range names {
		if first, end := s.QueueRange(name, 0); first != 0 || end != 1 {
			t.Fatalf("%s has the offsets %d to %d", name, first, end)
		}
		if i%2 == 0 {
			ends[name] = s.LogEnd()
		}
	}
	if n := ops.Swap(0); n > 10 {
		t.Errorf("the ranges take %d reads", n)
	}
	s.HideBefore(names[100], s.LogEnd())
	if first, _ := s.QueueRange(names[100], 0); first != 1 {
		t.Errorf("an expired queue begins at %d", first)
	}
	disk.FailReads(nil)
	disk.Trace(count)
	if err := errors.Join(s.Copier().RemoveOldQueues(ends), s.Deleter().DeleteTopic(names...)); err != nil || len(s.Queues()) != 1 || ops.Load() > 16 {
		t.Errorf("%d queues are left after %d operations, error %v", len(s.Queues()), ops.Load(), err)
	}
}
