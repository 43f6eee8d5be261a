// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package change

// The figures of a plan are the counts in Lost and Effects. An answer covers no higher figure, unless its plan has said
// that this kind of figure grows. It then covers as much more as the sources have grown.

import (
	"maps"
	"slices"
)

// source marks a number that grows with the traffic that raises the figures, such as the end of a queue.
func (p *Plan) source(name string, value int64) {
	name = "source " + name
	if earlier, found := p.Earlier(name); found && value > earlier {
		p.growth += value - earlier
	}
	p.Mark(name, value)
}

// figure is the sum of the items that have the same name in all plans of a change.
type figure struct {
	kind  Kind
	count int64
	lost  bool
}

func (p *Plan) figures() map[string]figure {
	all := map[string]figure{}
	add := func(list string, items []Item) {
		for _, item := range items {
			name := list + " " + string(item.Kind) + " " + item.Group + " " + item.Topic
			all[name] = figure{kind: item.Kind, count: all[name].count + item.Count, lost: list == "lost"}
		}
	}
	add("lost", p.Lost)
	add("effect", p.Effects)
	return all
}

func growingMark(kind Kind) string { return "growing " + string(kind) }

// reviewFigures marks the figures, and says which of them grow. It reports whether the answer covers them. Without an
// answer, only the losses count.
func (p *Plan) reviewFigures() (covered bool) {
	covered = true
	growing := map[Kind]bool{}
	for name, f := range p.figures() {
		limit, _ := p.Earlier(name)
		_, mayGrow := p.Earlier(growingMark(f.kind))
		if mayGrow || (p.growth > 0 && f.count > limit) {
			growing[f.kind] = true
		}
		if mayGrow {
			limit += p.growth
		}
		if f.count > limit && (f.lost || p.Repeats()) {
			covered = false
		}
		p.Mark(name, f.count)
	}
	if growing[Stored] { // A new message is unread for a moment, even if its groups keep up.
		growing[Unread] = true
	}
	p.announceGrowth(slices.Collect(maps.Keys(growing)))
	return covered
}

// announceGrowth says that the figures of some kinds still grow.
func (p *Plan) announceGrowth(kinds []Kind) {
	if len(kinds) == 0 {
		return
	}
	p.Sending = true
	p.Warn(Growing, p.ifGrowing)
	for _, kind := range kinds {
		p.Mark(growingMark(kind), 0)
	}
	for _, items := range [][]Item{p.Lost, p.Effects} {
		for i := range items {
			items[i].Grows = slices.Contains(kinds, items[i].Kind)
		}
	}
}
