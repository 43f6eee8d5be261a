// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"math/rand/v2"
	"testing"
)

func TestResendsHaveWhatWasAdded(t *testing.T) {
	t.Parallel()
	type place struct {
		queue  int32
		offset int64
	}
	random := rand.New(rand.NewPCG(1, 2))
	var r Resends
	resent := map[place]bool{}
	for range 200 {
		one := ResentRange{QueueID: random.Int32N(3), First: random.Int64N(300), Time: random.Int64N(3 * sameRun)}
		one.End = one.First + random.Int64N(8)
		r.Add(one)
		for offset := one.First; offset < one.End; offset++ {
			resent[place{one.QueueID, offset}] = true
		}
	}
	for queue := range int32(4) {
		for offset := range int64(310) {
			added := resent[place{queue, offset}]
			if got := r.Find(queue, offset); (got != nil) != added {
				t.Fatalf("queue %d, offset %d: got %+v, added: %t", queue, offset, got, added)
			}
		}
	}
	for offset := range int64(2 * MaxResentRanges) {
		r.Add(ResentRange{QueueID: 5, First: 2 * offset, End: 2*offset + 1})
	}
	if r.Limit(); len(r.Ranges) != MaxResentRanges || r.Find(5, 4*MaxResentRanges-2) == nil {
		t.Errorf("%d ranges are left, or not the last one", len(r.Ranges))
	}
}

func TestBlocksKeepWhatLimitRemoves(t *testing.T) {
	t.Parallel()
	const n = 4 * MaxResentRanges
	const first = ResentBlockSize - 100
	var r Resends
	for offset := int64(first); offset < first+n; offset += 2 {
		r.Add(ResentRange{First: offset, End: offset + 1, Time: 1})
	}
	blocks := []ResentBlock{{}, {First: ResentBlockSize}}
	for _, one := range r.Limit() {
		blocks[0].Add(one)
		blocks[1].Add(one)
	}
	r.Add(ResentRange{First: first, End: first + 1, Time: 2})
	r.Blocks = blocks
	r.Unpack()
	for offset := int64(first - 2); offset < first+n+2; offset++ {
		want := offset >= first && offset < first+n && offset%2 == 0
		if got := r.Find(0, offset) != nil; got != want {
			t.Fatalf("offset %d counts as resent: %t", offset, got)
		}
	}
	if all, part := r.Count(0, 0, 2*ResentBlockSize), r.Count(0, first+1, first+5); all != n/2 || part != 2 || r.Count(1, 0, first+n) != 0 {
		t.Errorf("counted %d of all and %d of a part, want %d and 2", all, part, n/2)
	}
	if got := r.Find(0, first).Time; got != 2 {
		t.Errorf("a message that was resent twice has the time %d, want the later one", got)
	}
}
