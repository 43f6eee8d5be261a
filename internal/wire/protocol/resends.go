// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"cmp"
	"math"
	"slices"
)

// ResendsHeader is the header of GET_RESENDS (900113, Goddard only) and of ADD_RESENDS (900114, Goddard only). They read and extend the list of
// messages that were sent again, among those of a dead-letter topic at the broker. The body of 900114, and of the responses, is Resends.
type ResendsHeader struct {
	Topic string `header:"topic,required"`
}

// Resends lists messages that were sent again.
type Resends struct {
	Ranges []ResentRange `json:"ranges"`
}

// ResentRange is consecutive messages of a queue that were sent again.
type ResentRange struct {
	QueueID int32 `json:"queue"`
	First   int64 `json:"first"`
	End     int64 `json:"end"`  // offset behind the last one
	Time    int64 `json:"time"` // Unix milliseconds
}

// MaxResentRanges is the highest number of ranges that a broker keeps for a topic.
const MaxResentRanges = 500

// sameRun is the time within which neighbouring ranges become one, in milliseconds.
const sameRun = 60_000

// Add adds a range, which replaces what it overlaps. The ranges stay sorted.
func (r *Resends) Add(added ResentRange) {
	if added.First < 0 || added.First >= added.End {
		return
	}
	var next []ResentRange
	for _, old := range r.Ranges {
		before, behind := old, old
		before.End, behind.First = min(old.End, added.First), max(old.First, added.End)
		switch {
		case old.QueueID != added.QueueID:
			next = append(next, old)
			continue
		case before.First < before.End:
			next = append(next, before)
		}
		if behind.First < behind.End {
			next = append(next, behind)
		}
	}
	r.Ranges = append(next, added)
	slices.SortFunc(r.Ranges, func(a, b ResentRange) int {
		return cmp.Or(cmp.Compare(a.QueueID, b.QueueID), cmp.Compare(a.First, b.First))
	})
	r.join(sameRun)
}

// join makes one range of neighbours whose times differ by some milliseconds at most. It has the later time.
func (r *Resends) join(within int64) {
	joined := r.Ranges[:0]
	for _, one := range r.Ranges {
		if n := len(joined); n > 0 {
			if last := &joined[n-1]; last.QueueID == one.QueueID && last.End == one.First && max(last.Time-one.Time, one.Time-last.Time) <= within {
				last.End, last.Time = one.End, max(last.Time, one.Time)
				continue
			}
		}
		joined = append(joined, one)
	}
	r.Ranges = joined
}

// Limit reduces the ranges to MaxResentRanges. It joins all neighbours, and then forgets the ranges with the lowest offsets.
func (r *Resends) Limit() {
	if len(r.Ranges) > MaxResentRanges {
		r.join(math.MaxInt64)
		r.Ranges = r.Ranges[max(len(r.Ranges)-MaxResentRanges, 0):]
	}
}

// Find returns the range with a message, or nil.
func (r *Resends) Find(queueID int32, offset int64) *ResentRange {
	i, _ := slices.BinarySearchFunc(r.Ranges, offset, func(one ResentRange, offset int64) int {
		return cmp.Or(cmp.Compare(one.QueueID, queueID), cmp.Compare(one.End-1, offset))
	})
	if i == len(r.Ranges) || r.Ranges[i].QueueID != queueID || r.Ranges[i].First > offset {
		return nil
	}
	return &r.Ranges[i]
}
