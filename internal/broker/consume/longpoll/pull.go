// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package longpoll

// TagFilter selects the messages that wake a held pull. SQL92 expressions are evaluated later, in Owner.Resume.
type TagFilter interface {
	// MatchTags reports whether the pull wants a message whose tags have this code. It must be fast, because it is
	// called for each new message, under a lock and on the goroutine that writes the log.
	MatchTags(tagsCode int64) bool
}

// Owner answers a pull.
type Owner interface {
	// Resume is called once after each Hold, unless DropConn dropped the pull. It may wait for the disk, and may hold the pull
	// again if the new messages are not wanted.
	Resume()
}

// Pull is a held pull. The owner sets the exported fields. It must not use the pull between Hold and Resume.
type Pull struct {
	Topic        string
	QueueID      int32
	ConnID       uint64    // connection that waits for the answer
	Offset       int64     // first wanted message; arrivals below it are ignored
	Filter       TagFilter // nil: every message is wanted
	Deadline     int64     // ns, see Now
	DeadlineOnly bool      // only the deadline resumes it (short polling)
	Slow         bool      // resuming it may take long; other pulls do not wait for it
	Owner        Owner

	due       int64 // Deadline, or earlier after an unwanted arrival
	missed    bool  // an unwanted message arrived
	heapIndex int   // in shard.due
	rings     [ringKinds]links
	next      *Pull // in the list of a runner
}

// dueHeap is a heap of pulls ordered by due. heapIndex is the index of each pull, so that it can be removed.
type dueHeap []*Pull

func (h *dueHeap) push(p *Pull) {
	p.heapIndex = len(*h)
	*h = append(*h, p)
	h.up(p.heapIndex)
}

func (h *dueHeap) remove(p *Pull) {
	i, last := p.heapIndex, len(*h)-1
	(*h).swap(i, last)
	(*h)[last] = nil
	*h = (*h)[:last]
	if i < last {
		h.fix(i)
	}
	p.heapIndex = -1
}

// fix restores the order after due of the pull at i has changed.
func (h *dueHeap) fix(i int) {
	if !h.down(i) {
		h.up(i)
	}
}

func (h dueHeap) swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].heapIndex, h[j].heapIndex = i, j
}

func (h dueHeap) up(i int) {
	for i > 0 {
		parent := (i - 1) / 2
		if h[parent].due <= h[i].due {
			return
		}
		h.swap(i, parent)
		i = parent
	}
}

func (h dueHeap) down(i int) (moved bool) {
	for {
		least := i
		for child := 2*i + 1; child <= 2*i+2 && child < len(h); child++ {
			if h[child].due < h[least].due {
				least = child
			}
		}
		if least == i {
			return moved
		}
		h.swap(i, least)
		i, moved = least, true
	}
}
