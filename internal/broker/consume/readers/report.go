// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package readers

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Report returns the response to protocol.ListReaders.
func (l *List) Report(h *protocol.ListReadersHeader) *protocol.TopicReaders {
	report := &protocol.TopicReaders{Broadcasters: l.Broadcasters(h.Topic)}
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

// Broadcasters returns the clients that subscribe to a topic in the mode BROADCASTING, and keep their own offsets.
func (l *List) Broadcasters(topic string) (list []protocol.Broadcaster) {
	for _, name := range l.Clients.GroupsOf(topic) {
		c := l.Clients.Consumers(name)
		if c == nil || l.Groups.Get(name).DeliversToAll() {
			continue
		}
		for _, m := range c.Members {
			if _, model, _ := l.Clients.Joined(name, m.ID); model == protocol.Broadcasting {
				list = append(list, protocol.Broadcaster{Group: name, Client: m.ID})
			}
		}
	}
	return list
}

// definitions returns protocol.TopicReaders.Definitions. Lanes come after their bases, and by age, because the oldest
// lane gets a message that several lanes select.
func (l *List) definitions() []*group.Config {
	found := map[string]*group.Config{}
	for name, g := range l.Groups.Each {
		if g.Delivery() == "" {
			continue
		}
		found[name] = g
		if base := l.Groups.Get(g.LaneOf()); base != nil {
			found[base.GroupName] = base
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
	return slices.SortedFunc(maps.Values(found), func(a, b *group.Config) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a.GroupName, b.GroupName))
	})
}
