// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lightlag

import (
	"cmp"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Sum is the progress of a group in one or more queues.
type Sum struct {
	End      int64 // sum of the end offsets
	Unread   int64 // messages that the group has not finished
	InFlight int64 // unread messages that a member has received
	Queues   int32
	Popped   int32 // number of queues in which the group pops unread messages
}

func (s *Sum) add(other Sum, sign int32) {
	s.End += int64(sign) * other.End
	s.Unread += int64(sign) * other.Unread
	s.InFlight += int64(sign) * other.InFlight
	s.Queues += sign * other.Queues
	s.Popped += sign * other.Popped
}

// Sum returns the progress of a group in all light message queues in which it has an offset.
func (t *Tracker) Sum(group string) Sum {
	t.reading.Lock()
	defer t.reading.Unlock()
	return t.totals[group]
}

// Groups returns up to limit LMQ groups, those with the most unread messages first, and the number of all LMQ groups.
// The limit must be positive.
func (t *Tracker) Groups(limit int) (names []string, total int) {
	t.reading.Lock()
	defer t.reading.Unlock()
	compare := func(a, b groupSum) int {
		if a.Unread != b.Unread {
			return cmp.Compare(b.Unread, a.Unread)
		}
		return strings.Compare(a.group, b.group)
	}
	var best []groupSum
	trimmed := false
	for name, sum := range t.totals {
		if !protocol.IsLMQ(name) {
			continue
		}
		total++
		g := groupSum{name, sum}
		if trimmed && compare(g, best[limit-1]) > 0 {
			continue
		}
		best = append(best, g)
		if len(best) == 2*limit {
			slices.SortFunc(best, compare)
			best = best[:limit]
			trimmed = true
		}
	}
	slices.SortFunc(best, compare)
	for _, g := range best[:min(len(best), limit)] {
		names = append(names, g.group)
	}
	return names, total
}

// Behind returns up to limit queues in which a group has unread messages.
func (t *Tracker) Behind(group string, limit int) (queues []string) {
	t.reading.Lock()
	defer t.reading.Unlock()
	if t.totals[group].Unread == 0 {
		return nil
	}
	for i, s := range t.segments {
		if !slices.ContainsFunc(s.sums, func(g groupSum) bool { return g.Unread > 0 && g.group == group }) {
			continue
		}
		for o := range t.offsetsLocked(i) {
			if o.Group == group && t.d.Progress(o).Unread > 0 {
				queues = append(queues, o.Queue)
			}
			if len(queues) == limit {
				return queues
			}
		}
	}
	return queues
}
