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
// The response to 900114 has no blocks.
type ResendsHeader struct {
	Topic string `header:"topic,required"`
}

// Resends lists messages that were sent again.
type Resends struct {
	Ranges []ResentRange `json:"ranges"`
	// Blocks has the messages of a response for which MaxResentRanges ranges have no room. Unpack moves them to Ranges.
	Blocks []ResentBlock `json:"blocks,omitempty"`
}

// ResentRange is consecutive messages of a queue that were sent again.
type ResentRange struct {
	QueueID int32 `json:"queue"`
	First   int64 `json:"first"`
	End     int64 `json:"end"`  // offset behind the last one
	Time    int64 `json:"time"` // Unix milliseconds
}

// MaxResentRanges is the highest number of ranges in a request or a response.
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
	slices.SortFunc(r.Ranges, compareResent)
	r.join(sameRun)
}

func compareResent(a, b ResentRange) int {
	return cmp.Or(cmp.Compare(a.QueueID, b.QueueID), cmp.Compare(a.First, b.First))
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

// Limit reduces the ranges to MaxResentRanges. It joins all neighbours, and then removes and returns the ranges with the
// lowest offsets.
func (r *Resends) Limit() (removed []ResentRange) {
	if len(r.Ranges) > MaxResentRanges {
		r.join(math.MaxInt64)
		n := max(len(r.Ranges)-MaxResentRanges, 0)
		removed = r.Ranges[:n:n]
		r.Ranges = r.Ranges[n:]
	}
	return removed
}

// search returns the index of the first range that has a message, or lies after it.
func (r *Resends) search(queueID int32, offset int64) int {
	i, _ := slices.BinarySearchFunc(r.Ranges, offset, func(one ResentRange, offset int64) int {
		return cmp.Or(cmp.Compare(one.QueueID, queueID), cmp.Compare(one.End-1, offset))
	})
	return i
}

// Find returns the range with a message, or nil.
func (r *Resends) Find(queueID int32, offset int64) *ResentRange {
	i := r.search(queueID, offset)
	if i == len(r.Ranges) || r.Ranges[i].QueueID != queueID || r.Ranges[i].First > offset {
		return nil
	}
	return &r.Ranges[i]
}

// Count returns how many messages of a queue from first to before end are in the ranges.
func (r *Resends) Count(queueID int32, first, end int64) (n int64) {
	for _, one := range r.Ranges[r.search(queueID, first):] {
		if one.QueueID != queueID || one.First >= end {
			break
		}
		n += max(min(one.End, end)-max(one.First, first), 0)
	}
	return n
}

// ResentBlockSize is the number of consecutive messages that a ResentBlock covers.
const ResentBlockSize = 16384

// ResentBlock has one bit for each of some consecutive messages, so its size does not depend on which of them were resent.
type ResentBlock struct {
	QueueID int32 `json:"queue"`
	First   int64 `json:"first"` // is a multiple of ResentBlockSize
	Time    int64 `json:"time"`  // is that of the latest resend, in Unix milliseconds
	// Bits has the message at First in the lowest bit of its first byte. It ends with the last byte that is not zero.
	Bits []byte `json:"bits"`
}

// Add sets the bits of the messages that are both in the block and in a range of its queue.
func (b *ResentBlock) Add(one ResentRange) {
	for i := max(one.First-b.First, 0); i < min(one.End-b.First, ResentBlockSize); i++ {
		for int64(len(b.Bits)) <= i/8 {
			b.Bits = append(b.Bits, 0)
		}
		b.Bits[i/8] |= 1 << (i % 8)
	}
	b.Time = max(b.Time, one.Time)
}

// Unpack moves the messages of Blocks to Ranges. A message that is in both keeps the time of its range.
func (r *Resends) Unpack() {
	var runs []ResentRange
	for _, b := range r.Blocks {
		for i := range min(8*len(b.Bits), ResentBlockSize) {
			offset := b.First + int64(i)
			if b.Bits[i/8]&(1<<(i%8)) == 0 || r.Find(b.QueueID, offset) != nil {
				continue
			}
			if last := len(runs) - 1; last >= 0 && runs[last].QueueID == b.QueueID && runs[last].End == offset {
				runs[last].End++
			} else {
				runs = append(runs, ResentRange{QueueID: b.QueueID, First: offset, End: offset + 1, Time: b.Time})
			}
		}
	}
	r.Blocks = nil
	r.Ranges = append(r.Ranges, runs...)
	slices.SortFunc(r.Ranges, compareResent)
}
