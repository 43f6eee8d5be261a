// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package store

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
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
