// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lite

import (
	"math"
	"strings"
	"time"
)

// Progress is the progress of a group in a lite topic, or the sum for several. Next <= Delivered <= End.
type Progress struct {
	Next      int64 // offset of the first stored message that the group has not finished
	Delivered int64 // offset of the first message that no client has received
	End       int64
	InFlight  int64 // messages before Delivered that are not finished
}

// Unread returns the number of messages that the group has not finished, including those in flight.
func (p Progress) Unread() int64 { return p.End - p.Delivered + p.InFlight }

// Lag is the progress of a group in all lite topics of a parent topic.
type Lag struct {
	Progress
	// Store times in ms of the oldest messages that are not finished, and not delivered; 0: there is none. They leave out
	// the lite topics to which no client of the group subscribes, because nobody waits for their messages.
	OldestUnread, OldestReady int64
	TimesMissing              bool // some store times were not read yet
}

func (l *Lag) add(other *Lag) {
	l.Next += other.Next
	l.Delivered += other.Delivered
	l.End += other.End
	l.InFlight += other.InFlight
	l.OldestUnread, l.OldestReady = older(l.OldestUnread, other.OldestUnread), older(l.OldestReady, other.OldestReady)
	l.TimesMissing = l.TimesMissing || other.TimesMissing
}

// older returns the earlier of two store times. Values below 1 are no times.
func older(a, b int64) int64 {
	if a <= 0 || b <= 0 {
		return max(a, b, 0)
	}
	return min(a, b)
}

// groupLag has the lag of a group for each block of a family. It is guarded by catalog.mu.
type groupLag struct{ blocks []blockLag }

type blockLag struct {
	stale  uint64 // a bit for each slot that has changed since sum was computed
	behind uint64 // a bit for each slot with unfinished messages
	sum    Lag    // of the slots in behind
	// waiting has the number of unread messages of each slot in behind, so that a change of one slot needs no look at the others. It is 0
	// if the number is too large, or some of the messages are delivered.
	waiting [blockSlots]uint8
}

// markStale notes a change of a slot. Blocks that refreshLocked has not seen yet are stale as a whole.
func (g *groupLag) markStale(n int32) {
	if i := int(n / blockSlots); i < len(g.blocks) {
		g.blocks[i].stale |= 1 << (n % blockSlots)
	}
}

// addGroupLocked begins to track the lag of a group, for which it releases c.mu. Only the slots that the group has not
// finished are stale. One pass over its offsets finds them, which is much faster than a look at each lite topic.
func (s *Service) addGroupLocked(c *catalog, f *family, group string) *groupLag {
	g := &groupLag{blocks: make([]blockLag, len(f.blocks))}
	f.groups[strings.Clone(group)] = g // first, so that no change is missed
	finished := make([]uint64, len(g.blocks))
	c.unlocked(func() {
		for queue, next := range s.d.Positions(group) {
			c.with(queue, func(_ string, in *family, n int32) {
				if i := int(n / blockSlots); in == f && i < len(finished) && next >= f.slot(n).end {
					finished[i] |= 1 << (n % blockSlots)
				}
			})
		}
	})
	for i := range g.blocks {
		g.blocks[i].stale |= ^finished[i]
	}
	return g
}

// refreshLocked computes the sums of the blocks that have changed, for which it releases c.mu. It reads store times until a deadline.
func (s *Service) refreshLocked(c *catalog, f *family, group string, timesUntil time.Time) *groupLag {
	g := f.groups[group]
	if g == nil {
		g = s.addGroupLocked(c, f, group)
	}
	for len(g.blocks) < len(f.blocks) {
		g.blocks = append(g.blocks, blockLag{stale: math.MaxUint64})
	}
	timed := time.Now().Before(timesUntil)
	for i := range g.blocks {
		b := &g.blocks[i]
		// An ack behind an unacknowledged message changes no offset, so messages in flight are always counted again.
		if b.stale == 0 && b.sum.InFlight == 0 && !(timed && b.sum.TimesMissing) {
			continue
		}
		slots, candidates := *f.blocks[i].slots, (b.stale|b.behind)&f.blocks[i].used
		stale, waiting := b.stale, b.waiting
		b.stale = 0
		var behind uint64
		var sum Lag
		c.unlocked(func() {
			for n := range eachBit(candidates) {
				end := slots[n].end
				next := end - int64(waiting[n])
				l := Lag{Next: next, Delivered: next, End: end, TimesMissing: true}
				if timed || waiting[n] == 0 || stale&(1<<n) != 0 {
					l, waiting[n] = s.lagIn(group, slots[n].queue, timed), 0
					if l.End == end && l.Next == l.Delivered && l.Unread() <= math.MaxUint8 {
						waiting[n] = uint8(l.Unread())
					}
				}
				if l.Next < l.End {
					behind |= 1 << n
					sum.add(&l)
				}
			}
		})
		b.behind, b.sum, b.waiting, timed = behind, sum, waiting, timed && time.Now().Before(timesUntil)
	}
	return g
}

func (s *Service) lagIn(group, queue string, timed bool) Lag {
	l := Lag{Progress: s.d.Progress(group, queue), TimesMissing: !timed}
	if timed && l.Next < l.End && s.isSubscribed(group, queue) {
		l.OldestUnread = s.d.Store.TimeOf(queue, 0, l.Next)
		if l.Delivered == l.Next {
			l.OldestReady = l.OldestUnread
		} else if l.Delivered < l.End {
			l.OldestReady = s.d.Store.TimeOf(queue, 0, l.Delivered)
		}
	}
	return l
}

// Lag returns the progress of a group in the lite topics of a parent topic. It reads missing store times from the disk until a deadline, which
// may be the zero time; the next call continues.
func (s *Service) Lag(group, parent string, timesUntil time.Time) (sum Lag) {
	s.read(parent, func(c *catalog, f *family) {
		g := s.refreshLocked(c, f, group, timesUntil)
		for i := range g.blocks {
			sum.add(&g.blocks[i].sum)
		}
		finished := max(f.end-sum.End, 0) // in the other lite topics
		sum.add(&Lag{Next: finished, Delivered: finished, End: finished})
	})
	return sum
}

// Behind returns the queues of a parent topic in which a group has unfinished messages.
func (s *Service) Behind(group, parent string) (queues []string) {
	s.read(parent, func(c *catalog, f *family) {
		g := s.refreshLocked(c, f, group, time.Time{})
		for i := range g.blocks {
			for n := range eachBit(g.blocks[i].behind) {
				queues = append(queues, f.blocks[i].slots[n].queue)
			}
		}
	})
	return queues
}
