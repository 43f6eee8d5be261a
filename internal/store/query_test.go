// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"context"
	"fmt"
	"math"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// colliding returns n different keys of the same hash: the two-letter parts have the same one in Java.
func colliding(n int) []string {
	var keys []string
	for i := range n {
		var key strings.Builder
		for bit := range 12 {
			key.WriteString([2]string{"Aa", "BB"}[i>>bit&1])
		}
		keys = append(keys, key.String())
	}
	return keys
}

// A message is looked at once by a query, however many of its keys have the hash of the one that is asked for, and only
// those that are found are read with their bodies.
func TestQueryReadsEachMessageOnce(t *testing.T) {
	t.Parallel()
	cfg := small("/store")
	cfg.LogFileBytes, cfg.Index.Entries, cfg.Files.TailBytes = 8<<20, 20_000, 0
	disk := faultfs.NewDisk()
	s := open(t, cfg, on(disk))
	keys := colliding(1001)
	wanted := keys[1000]
	put(t, s, msg("T", 0, "found", message.PropKeys, wanted))
	const others = 4
	for i := range others {
		put(t, s, msg("T", 0, fmt.Sprint(i, strings.Repeat("b", 1<<20)), message.PropKeys, strings.Join(keys[:1000], " ")))
	}
	for range 5 { // pushes the others out of memory
		put(t, s, msg("T", 1, strings.Repeat("b", 1<<20)))
	}
	if _, err := s.Query(t.Context(), "T", "none", 32, 0, 1<<62); err != nil { // the index has all
		t.Fatal(err)
	}
	var bytes atomic.Int64
	disk.FailReads(func(op faultfs.Op) error {
		if op.Kind == faultfs.OpRead && strings.Contains(op.Path, "/commitlog/") {
			bytes.Add(op.N)
		}
		return nil
	})
	res, err := s.Query(t.Context(), "T", wanted, 32, 0, 1<<62)
	if err != nil || bodies(t, res.Records) != "found" {
		t.Fatalf("found %d messages, %v", res.Count, err)
	}
	if got := bytes.Load(); got == 0 || got > (others+1)*40<<10 {
		t.Errorf("%d bytes of the log were read", got)
	}

	ctx, gone := context.WithCancel(t.Context())
	gone()
	bytes.Store(0)
	if res, err := s.Query(ctx, "T", wanted, 32, 0, 1<<62); err != nil || res.Count != 0 || bytes.Load() != 0 {
		t.Errorf("nobody waits for the answer: found %d, read %d bytes, %v", res.Count, bytes.Load(), err)
	}
}

// The query is cancelled at each of its reads in turn.
func TestCancelledQuerySaysThatMatchesAreMissing(t *testing.T) {
	t.Parallel()
	cfg := small("/store")
	cfg.LogFileBytes, cfg.Files.TailBytes = 8<<20, 0
	disk := faultfs.NewDisk()
	s := open(t, cfg, on(disk))
	const matches = 3
	for range matches {
		put(t, s, msg("T", 0, "found", message.PropKeys, "key"))
	}
	for range 5 { // pushes the matches out of memory
		put(t, s, msg("T", 1, strings.Repeat("b", 1<<20)))
	}
	for last := int64(1); ; last++ {
		ctx, cancel := context.WithCancel(t.Context())
		var reads atomic.Int64
		disk.FailReads(func(op faultfs.Op) error {
			if op.Kind == faultfs.OpRead && strings.Contains(op.Path, "/commitlog/") && reads.Add(1) == last {
				cancel()
			}
			return nil
		})
		res, err := s.Query(ctx, "T", "key", 32, 0, 1<<62)
		cancel()
		if err != nil {
			t.Fatal(err)
		}
		if res.Count == matches {
			if last == 1 {
				t.Fatal("no query was cut short")
			}
			return
		}
		if !res.More || res.AllFrom != math.MaxInt64 || reads.Load() < last {
			t.Fatalf("cancelled at read %d: %d matches, More=%v, AllFrom=%d", last, res.Count, res.More, res.AllFrom)
		}
	}
}
