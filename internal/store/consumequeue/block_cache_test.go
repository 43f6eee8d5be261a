// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package consumequeue

import (
	"errors"
	"log/slog"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/blocksum"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
)

// cachedQueue returns a queue with checksums and five saved units, whose block is in the cache.
func cachedQueue(t *testing.T) *Queue {
	t.Helper()
	disk := faultfs.NewDisk()
	sums, err := blocksum.Open(disk, "/sums", true, slog.New(slog.DiscardHandler))
	must(t, err)
	set := newSet(t, disk, "/queues")
	set.UseChecksums(sums)
	q := newQueue(t, set)
	fill(t, q, 0, 5)
	must(t, q.Save())
	check(t, q, 0, 5)
	return q
}

func TestCachedBlockIsNotReadAgain(t *testing.T) {
	t.Parallel()
	q := cachedQueue(t)
	must(t, q.files.WriteAt([]byte{0xFF}, 2*UnitSize-1))
	check(t, q, 0, 5)

	if block, err := q.Block(1); err != nil || block.State != Damaged {
		t.Errorf("scrubbing does not see the damage in the file: %+v, %v", block, err)
	}
	q.set.DropCache()
	for range 2 { // The first read must not leave the damaged bytes in the cache.
		if u, err := q.Unit(1); !errors.Is(err, ErrDamaged) {
			t.Errorf("the damaged unit is read as %+v, %v", u, err)
		}
	}
}

func TestRememberedUnitsOutlastTheirBlock(t *testing.T) {
	t.Parallel()
	q := cachedQueue(t)
	for range 2 {
		for _, n := range []int64{0, 3} {
			if u, err := q.Unit(n); err != nil || u != unit(n) {
				t.Fatalf("unit %d is %+v, %v", n, u, err)
			}
		}
		q.set.cache.slot(q.name, 0).queue = nil
		must(t, q.files.WriteAt([]byte{0xFF}, 2*UnitSize-1))
	}
	q.set.DropCache()
	if u, err := q.Unit(3); !errors.Is(err, ErrDamaged) {
		t.Errorf("after a change, the unit is still read as %+v, %v", u, err)
	}
}

func TestCachedBlockFollowsChanges(t *testing.T) {
	t.Parallel()
	other := Unit{PhysicalOffset: 300, Size: 100, TagsCode: 77}
	tests := []struct {
		situation string
		change    func(t *testing.T, q *Queue)
		number    int64
		want      Unit
		wantErr   error
	}{{
		situation: "the block has grown",
		change:    func(t *testing.T, q *Queue) { fill(t, q, 5, 7) },
		number:    6,
		want:      unit(6),
	}, {
		situation: "the queue was truncated and continued",
		change: func(t *testing.T, q *Queue) {
			must(t, q.Truncate(3))
			q.Put(3, other)
		},
		number: 3,
		want:   other,
	}, {
		situation: "a unit was repaired",
		change: func(t *testing.T, q *Queue) {
			block, err := q.Block(3)
			must(t, err)
			block.Units[3] = other
			_, _, err = q.Replace(block)
			must(t, err)
		},
		number: 3,
		want:   other,
	}, {
		situation: "the files were removed",
		change:    func(t *testing.T, q *Queue) { must(t, q.RemoveFiles()) },
		number:    3,
		wantErr:   ErrNoUnit,
	}}
	for _, tt := range tests {
		t.Run(tt.situation, func(t *testing.T) {
			t.Parallel()
			q := cachedQueue(t)
			tt.change(t, q)
			must(t, q.Save())
			if u, err := q.Unit(tt.number); u != tt.want || !errors.Is(err, tt.wantErr) {
				t.Errorf("the unit is %+v, %v; want %+v, %v", u, err, tt.want, tt.wantErr)
			}
		})
	}
}
