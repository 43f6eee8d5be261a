// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package canary

import (
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/consume/canary/split"
	"github.com/goddard-mq/goddard/internal/broker/consume/subgroup"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

// entry is a lane in the table of subgroups. The entries of a view must not be modified: see entry.clone.
type entry struct {
	// row is the subgroup. Its Start is the rank of the lane's new periods, and its Data is the encoded laneData.
	row subgroup.Subgroup
	laneData
}

// laneData is the content of subgroup.Subgroup.Data for a lane.
type laneData struct {
	Lane split.Lane `json:"history"`
	// Deleted is true if the lane's group was deleted.
	Deleted bool `json:"deleted,omitempty"`
	// Orderly is true if a group of the family has ever consumed in order. Such members may be away when it matters.
	Orderly bool `json:"orderly,omitempty"`
	// Reads has the topics that members of the lane have subscribed to or asked for. It is sorted.
	Reads []string `json:"reads,omitempty"`
	// Keeps is true if the lane is inactive, and has messages that it cannot hand back.
	Keeps bool `json:"keeps,omitempty"`
}

func (e *entry) name() string { return e.Lane.Name }
func (e *entry) base() string { return e.row.Base }

// clone returns a copy that may be modified.
func (e *entry) clone() *entry {
	next := *e
	next.Lane.Periods = slices.Clone(e.Lane.Periods)
	return &next
}

// encode returns the subgroup that stores the entry.
func (e *entry) encode() subgroup.Subgroup {
	row := e.row
	row.Data = string(javajson.Marshal(&e.laneData, javajson.Standard))
	return row
}

// last returns the newest period, or the zero value.
func (e *entry) last() split.Period {
	if len(e.Lane.Periods) == 0 {
		return split.Period{}
	}
	return e.Lane.Periods[len(e.Lane.Periods)-1]
}

// rule returns the rule of an active lane.
func (e *entry) rule() split.Rule { return e.last().Rule }

// takes reports whether new messages can go to the lane.
func (e *entry) takes() bool { return e.last().Open && !e.rule().TakesNothing() }

// end returns the physical offset of the lane's last cut-over.
func (e *entry) end() int64 {
	p := e.last()
	if p.Open {
		return p.From
	}
	return p.To
}

// returning reports whether the lane is inactive, and may have unread messages in the topics of the family.
func (e *entry) returning() bool { return !e.Lane.Active() && e.Lane.Floor < e.end() }

// endPeriod ends the open period, if there is one, at a physical offset.
func (e *entry) endPeriod(at int64) {
	if last := e.Lane.Current(); last != nil {
		last.Open = false
		last.To = at
	}
}

// startPeriod ends the open period, if there is one, and opens p at a physical offset.
func (e *entry) startPeriod(p split.Period, at int64) {
	e.endPeriod(at)
	p.Rank = e.row.Start
	p.From = at
	p.Open = true
	e.Lane.Periods = append(e.Lane.Periods, p)
}

// addHold makes the family wait at a physical offset, after it has passed the lane's present Hold.
func (e *entry) addHold(at int64) {
	if e.Lane.Hold == 0 {
		e.Lane.Hold = at
	} else {
		e.Lane.NextHold = at
	}
}

// isRollback reports whether a rule leaves a lane only the messages that it has. e may be nil. A rollback is never
// refused, because each other remedy for a broken lane could be overtaken by the lane's next message.
func (e *entry) isRollback(rule split.Rule) bool {
	return e != nil && (e.Lane.Active() || e.Keeps) && rule.TakesNothing()
}

// confine moves all positions above the end of the log to that end, and reports whether there were any.
func (e *entry) confine(end int64) (changed bool) {
	positions := []*int64{&e.Lane.Floor, &e.Lane.Hold, &e.Lane.NextHold}
	for i := range e.Lane.Periods {
		p := &e.Lane.Periods[i]
		positions = append(positions, &p.From, &p.To, &p.Rank)
	}
	for _, position := range positions {
		if *position > end {
			*position = end
			changed = true
		}
	}
	reassigned := e.Lane.Reassigned.Within(-1, end)
	changed = changed || !maps.EqualFunc(reassigned, e.Lane.Reassigned, slices.Equal)
	e.Lane.Reassigned = reassigned
	folds, moved := e.Lane.Folds.Confined(end)
	e.Lane.Folds = folds
	return changed || moved
}

// view is the decoded form of the lanes in one version of the table of subgroups. It is never modified.
type view struct {
	version  subgroup.Version
	families split.Families
	entries  []*entry          // sorted by the name of the subgroup
	lanes    map[string]*entry // the entries that are not retired, by name
	retired  map[string]bool   // the names of the retired lanes
}

// view returns the current lanes. It does not block.
func (s *Service) view() *view {
	version := s.d.Subgroups.Version()
	if v := s.decoded.Load(); v != nil && v.version == version {
		return v
	}
	v := &view{version: version, lanes: map[string]*entry{}, retired: map[string]bool{}}
	byBase := map[string][]*split.Lane{}
	for _, row := range s.d.Subgroups.All() { // at least as new as version
		if row.Kind != subgroup.Lane {
			continue
		}
		e := &entry{row: *row}
		if err := javajson.Unmarshal([]byte(row.Data), &e.laneData); err != nil {
			s.d.Logger.Error("the stored rules of a consumer lane are ignored", "lane", row.Name, "err", err)
			continue
		}
		e.Lane.Keeps = e.Keeps
		v.entries = append(v.entries, e)
		byBase[e.base()] = append(byBase[e.base()], &e.Lane)
		if e.Lane.Retired {
			v.retired[e.name()] = true
		} else {
			v.lanes[e.name()] = e
		}
	}
	v.families = split.Families{ByBase: map[string]*split.Family{}, ByLane: map[string]*split.Family{}}
	for base, lanes := range byBase {
		f := split.NewFamily(base, lanes, s.d.Compile)
		v.families.ByBase[base] = f
		for name := range f.Lanes {
			v.families.ByLane[name] = f
		}
	}
	s.decoded.Store(v)
	return v
}

// lanesOf returns the lanes of a base that are not retired, sorted by name.
func (v *view) lanesOf(base string) (list []*entry) {
	for _, e := range v.entries {
		if e.base() == base && !e.Lane.Retired {
			list = append(list, e)
		}
	}
	return list
}
