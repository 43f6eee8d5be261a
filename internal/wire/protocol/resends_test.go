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
