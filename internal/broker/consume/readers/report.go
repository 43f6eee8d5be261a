// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package readers

import (
	"cmp"
	"math"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Report returns the response to protocol.ListReaders.
func (l *List) Report(h *protocol.ListReadersHeader) *protocol.TopicReaders {
	report := new(protocol.TopicReaders)
	for _, r := range l.Of(h.Topic) {
		if r.Member != nil {
			report.Members = append(report.Members, *r.Member)
		} else {
			report.Groups = append(report.Groups, r.Group)
		}
	}
	if h.Definitions {
		report.Definitions = l.definitions()
	}
	return report
}

// definitions returns protocol.TopicReaders.Definitions. Lanes come after their bases, and by age, because the oldest
// lane gets a message that several lanes select.
func (l *List) definitions() (list []*group.Config) {
	_, all := l.Groups.All()
	isBase := map[string]bool{}
	for _, g := range all {
		isBase[g.LaneOf()] = true
	}
	for _, g := range all {
		if g.Delivery() != "" || isBase[g.GroupName] {
			list = append(list, g)
		}
	}
	rank := func(g *group.Config) int64 {
		if g.LaneOf() == "" {
			return -1
		}
		if lane := l.parts.Load().Subgroups.Get(g.GroupName); lane != nil {
			return lane.Start
		}
		return math.MaxInt64
	}
	slices.SortStableFunc(list, func(a, b *group.Config) int { return cmp.Compare(rank(a), rank(b)) })
	return list
}
