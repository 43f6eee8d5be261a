// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topicplace

import (
	"cmp"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// UsualCount is the number of broker groups that a new topic gets unless it asks for another.
const UsualCount = 3

// Group is a broker group that could get a topic.
type Group struct {
	Name string
	// Rack is the rack of its master. A group without one counts as a rack of its own.
	Rack string
	// Load says how much the group is used. All groups of a list have the same unit, such as writable queues.
	Load int64
	// Closed is true if the group accepts no messages now.
	Closed bool
}

// Groups lists the broker groups of a cluster.
type Groups []Group

// Choose returns the sorted names of count broker groups for a topic, or of all if there are fewer. The result has all
// names in present, which are the groups that have the topic already, even if they are too many or not in the list.
//
// Each further group is chosen by these rules, in this order:
//  1. It is not closed.
//  2. Its rack has the fewest of the topic's groups.
//  3. It has the lowest load.
//  4. A hash of the names decides, so that two attempts at the same time agree, and different topics spread.
func (gs Groups) Choose(topic string, count int, present []string) []string {
	chosen := slices.Compact(slices.Sorted(slices.Values(present)))
	inRack := map[string]int{}
	var left Groups
	for _, g := range gs {
		if !slices.Contains(chosen, g.Name) {
			left = append(left, g)
		} else if g.Rack != "" {
			inRack[g.Rack]++
		}
	}
	for len(chosen) < count && len(left) > 0 {
		i := left.best(topic, inRack)
		chosen = append(chosen, left[i].Name)
		if rack := left[i].Rack; rack != "" {
			inRack[rack]++
		}
		left = slices.Delete(left, i, i+1)
	}
	slices.Sort(chosen)
	return chosen
}

// best returns the index of the next group for a topic. inRack has the number of the topic's groups in each rack.
func (gs Groups) best(topic string, inRack map[string]int) int {
	compare := func(a, b Group) int {
		switch {
		case a.Closed == b.Closed:
			return cmp.Or(cmp.Compare(inRack[a.Rack], inRack[b.Rack]), cmp.Compare(a.Load, b.Load))
		case a.Closed:
			return 1
		}
		return -1
	}
	first := slices.MinFunc(gs, compare)
	var equal []string
	for _, g := range gs {
		if compare(g, first) == 0 {
			equal = append(equal, g.Name)
		}
	}
	name := route.Home(equal, topic)
	return slices.IndexFunc(gs, func(g Group) bool { return g.Name == name })
}

// Names returns the names of the groups.
func (gs Groups) Names() []string {
	names := make([]string, len(gs))
	for i, g := range gs {
		names[i] = g.Name
	}
	return names
}

// AddLoad raises the load of the named groups.
func (gs Groups) AddLoad(names []string, load int64) {
	for i := range gs {
		if slices.Contains(names, gs[i].Name) {
			gs[i].Load += load
		}
	}
}

// BelongsEverywhere reports whether a topic needs all broker groups, because each broker writes to it by itself. The
// name may have a namespace.
func BelongsEverywhere(topic string) bool {
	return protocol.IsRetryTopic(topic) || protocol.IsDeadLetterTopic(topic) || protocol.IsSystemTopic(topic) ||
		strings.HasSuffix(topic, protocol.TopicTrace)
}
