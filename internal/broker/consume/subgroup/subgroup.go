// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package subgroup

import (
	"cmp"
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/state/statemap"
)

// Kind is the purpose of a subgroup.
type Kind string

// Kinds of subgroups.
const (
	Lane   Kind = "lane"   // a consumer lane
	Member Kind = "member" // a broadcast member
)

// Subgroup is a part of a consumer group that has its own progress. The values that a Table returns are shared between
// goroutines, and must not be modified.
type Subgroup struct {
	// Name is the group name under which the offsets, POP leases and retry topics of the subgroup are kept. It must be
	// a valid name of a consumer group.
	Name string `json:"name"`
	// Base is the consumer group of which the subgroup is a part.
	//
	// A broadcast member has no entry in the table of consumer groups, so use the settings of Base for it. Deleting a
	// consumer group also removes its broadcast members.
	Base string `json:"base"`
	Kind Kind   `json:"kind"`
	// Start is the physical offset at which the subgroup starts. In every queue, the subgroup skips the messages that
	// are stored below this offset. To skip all existing messages, set Start to Table.LogEnd. Table.StartOffset
	// converts Start to a queue offset.
	Start int64 `json:"start"`
	// Removing is true from the call of Table.Remove until the progress of the subgroup is deleted. Such a subgroup
	// must not be given messages.
	Removing bool `json:"removing,omitempty"`
	// Data is for the caller's own state, whose format depends on Kind. Packages canary and broadcast each store their
	// own JSON here.
	Data string `json:"data,omitempty"`
}

// change has the new subgroups by name. nil takes a subgroup out of the table.
type change = statemap.Change[Subgroup]

// snapshot is the content of the table at one moment. It is never modified.
type snapshot struct {
	byName map[string]*Subgroup
	byBase map[string][]*Subgroup // each list is sorted by Start, and then by Name
}

// with returns the content of the table after a change.
func (s *snapshot) with(c change) *snapshot {
	next := &snapshot{byName: map[string]*Subgroup{}, byBase: map[string][]*Subgroup{}}
	maps.Copy(next.byName, s.byName)
	maps.Copy(next.byBase, s.byBase)
	added := map[string][]*Subgroup{} // has a key for each base whose list changes
	for name := range c {
		if old := next.byName[name]; old != nil {
			added[old.Base] = nil
			delete(next.byName, name)
		}
	}
	for name, g := range c {
		if g != nil {
			next.byName[name] = g
			added[g.Base] = append(added[g.Base], g)
		}
	}
	for base, list := range added {
		list = slices.DeleteFunc(slices.Concat(s.byBase[base], list), func(g *Subgroup) bool {
			return next.byName[g.Name] != g
		})
		slices.SortFunc(list, func(a, b *Subgroup) int {
			return cmp.Or(cmp.Compare(a.Start, b.Start), cmp.Compare(a.Name, b.Name))
		})
		next.byBase[base] = list
		if len(list) == 0 {
			delete(next.byBase, base)
		}
	}
	return next
}

// sorted returns all subgroups, sorted by name.
func (s *snapshot) sorted() []*Subgroup {
	return slices.SortedFunc(maps.Values(s.byName), func(a, b *Subgroup) int { return cmp.Compare(a.Name, b.Name) })
}
