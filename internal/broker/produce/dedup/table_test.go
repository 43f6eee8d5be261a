// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package dedup

import (
	"runtime"
	"testing"
	"time"

	"pgregory.net/rapid"

	_ "github.com/goddard-mq/goddard/internal/testcluster/testrun/seeded"
)

// A table has every entry for its length, and the last offset of a hash.
func TestTableKeepsEntriesForItsLength(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		const length = 100
		type entry struct{ offset, at int64 }
		table, model, now := newTable(length*time.Millisecond), map[uint64]entry{}, int64(0)
		for offset := range rapid.Int64Range(1, 200).Draw(t, "steps") {
			now += rapid.Int64Range(0, 60).Draw(t, "pause")
			hash := rapid.Uint64Range(0, 30).Draw(t, "hash")
			table.put(hash, offset, now, 5)
			model[hash] = entry{offset, now}
			table.expire(now)
			for hash, want := range model {
				got, ok := table.get(hash)
				if age := now - want.at; ok && (got != want.offset || age > length+length/perLength) || !ok && age <= length {
					t.Fatalf("entry of age %d: got %d, %t; want %d", age, got, ok, want.offset)
				}
			}
		}
		if table.expire(now + length + 1); table.size != 0 {
			t.Fatalf("size of an expired table: %d", table.size)
		}
	})
}

// The memory includes the entries that are older than the window. Maps grow in steps, so several rates are tried.
func TestBytesPerID(t *testing.T) {
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	for _, inWindow := range []int64{50_000, 70_000, 90_000} {
		before := heap()
		table := newTable(time.Duration(inWindow) * time.Millisecond)
		for now := range inWindow + inWindow/perLength {
			table.put(commitHash(now), now, now, 1<<20)
			table.expire(now)
		}
		used := heap() - before
		t.Logf("%d bytes per id in the window, %d per entry", used/inWindow, used/int64(table.size))
		if used/inWindow > 64 {
			t.Errorf("%d ids in the window: %d bytes each", inWindow, used/inWindow)
		}
	}
}
