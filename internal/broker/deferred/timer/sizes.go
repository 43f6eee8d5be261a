// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package timer

// topicSize sums up the entries of a topic in the index.
type topicSize struct {
	messages, bytes int64
	cancellations   int64
	lowest          int64 // No entry has a lower physical offset.
}

// countSize adds an entry to the sizes, or removes it if by is -1.
func (x *Index) countSize(e *Entry, by int64) {
	if e.Physical < x.since[e.TopicHash] {
		return
	}
	size, known := x.sizes[e.TopicHash]
	if !known || e.Physical < size.lowest {
		size.lowest = e.Physical
	}
	if e.Delete {
		size.cancellations += by
	} else {
		size.messages += by
		size.bytes += by * int64(e.Size)
	}
	x.sizes[e.TopicHash] = size
	if size.messages == 0 && size.cancellations == 0 {
		delete(x.sizes, e.TopicHash)
	}
}

// Sizes is Scheduler.Sizes.
func (x *Index) Sizes(since map[int32]int64) map[int32]int64 {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.since == nil {
		x.since = map[int32]int64{}
	}
	x.recountLocked()
	for hash, from := range since {
		if size, found := x.sizes[hash]; found && size.lowest < from { // The topic was created again.
			x.since[hash] = from
			x.counts = nil
		}
	}
	x.recountLocked()
	bytes := map[int32]int64{}
	for hash, size := range x.sizes {
		if left := size.messages - size.cancellations; left > 0 && size.messages > 0 {
			bytes[hash] = int64(float64(size.bytes) * float64(left) / float64(size.messages))
		}
	}
	return bytes
}

// Sizes returns the bytes of the messages that are not delivered yet, by the hash of their topic. A cancelled message is
// taken to have the average size. since has the physical offsets at which topics were created, by their hashes. Older
// messages belong to a deleted topic, and do not count.
func (s *Scheduler) Sizes(since map[int32]int64) map[int32]int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.index == nil {
		return nil
	}
	return s.index.Sizes(since)
}
