// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
)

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
