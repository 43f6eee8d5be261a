// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package findings

import (
	"encoding/json"
	"slices"
	"strings"
	"time"
)

const (
	// flapWithin is the longest pause after which a finding continues its earlier entry.
	flapWithin = 30 * time.Minute
	// keepFor is how long a history has an entry after its end.
	keepFor = 14 * 24 * time.Hour
	// maxOpen limits the entries that last, so that a thousand faulty groups leave room for the past.
	maxOpen = 60
	// maxBytes limits a history in JSON. It must fit into one entry of the metadata.
	maxBytes = 60 << 10
	// maxCause limits the characters of a cause in a history.
	maxCause = 240
)

// Episode is a finding with its duration. It has the worst severity that the finding had, and the last cause with that severity.
type Episode struct {
	Finding
	Latest time.Time `json:"latest" doc:"time at which the finding began for the last time"`
	Until  time.Time `json:"until,omitzero" doc:"time at which the finding ended; absent if it lasts"`
	Times  int       `json:"times" doc:"how often the finding began, with pauses of less than 30 minutes"`
}

// History has the findings of the last two weeks, in the order of their beginning. Its methods do not modify it.
type History []Episode

// Change is the beginning or the end of a finding.
type Change struct {
	Finding
	Ended bool
}

// Observe returns the history after a judgement, and the changes. list is a result of Date. A finding begins when it first
// needs a person, and only such a finding has an end. If blind is true, no finding about groups or topics ends.
//
// The times at which a finding needed a person share an entry, and so do those at which it stayed a notice. Otherwise a
// planned restart would lengthen the outage before it.
func (h History) Observe(list []Finding, blind bool, now time.Time) (next History, changes []Change) {
	o := observation{now: now}
	o.h = slices.DeleteFunc(slices.Clone(h), func(e Episode) bool { return !e.Until.IsZero() && now.Sub(e.Until) > keepFor })
	var worst []Finding
	present := map[key]bool{}
	for _, f := range list { // The list has the worst first.
		if !f.recalled && !present[f.key()] {
			present[f.key()] = true
			worst = append(worst, f)
		}
	}
	o.endUnless(func(e *Episode) bool {
		return present[e.key()] || (blind && (e.Scope == OfGroup || e.Scope == OfTopic || e.Scope == OfNamespace))
	})
	for _, f := range worst {
		o.add(f)
	}
	slices.SortStableFunc(o.h, bySince)
	if !slices.Equal(h, o.h) {
		o.h = o.h.trimmed()
	}
	return o.h, o.changes
}

func bySince(a, b Episode) int { return a.Since.Compare(b.Since) }

// observation is the state of one call of Observe.
type observation struct {
	h       History
	now     time.Time
	open    int // is the number of entries that last
	changes []Change
}

// endUnless ends the entries that do not last.
func (o *observation) endUnless(lasts func(*Episode) bool) {
	for i := range o.h {
		switch e := &o.h[i]; {
		case !e.Until.IsZero():
		case lasts(e):
			o.open++
		default:
			e.Until = o.now
			if e.NeedsPerson() {
				o.changes = append(o.changes, Change{e.Finding, true})
			}
		}
	}
}

// add continues or begins the entry of a finding.
func (o *observation) add(f Finding) {
	f.Cause = shortened(f.Cause)
	f.phrase = nil
	f.grace = 0
	if f.Since.IsZero() {
		f.Since = o.now
	}
	i := slices.IndexFunc(o.h, func(e Episode) bool { return e.key() == f.key() && e.Until.IsZero() })
	switch {
	case i >= 0 && (o.h[i].NeedsPerson() || !f.NeedsPerson()):
		o.h[i].update(f)
	case i >= 0:
		o.h[i].withdraw()
		o.begin(f)
	case o.open >= maxOpen:
	case o.open >= maxOpen/2 && !f.NeedsPerson() && f.Scope == OfGroup: // It leaves the last places to worse ones.
	default:
		o.open++
		o.begin(f)
	}
}

// shortened returns a cause of at most maxCause characters. A longer one ends with an ellipsis, after a whole word if possible.
func shortened(cause string) string {
	runes := []rune(cause)
	if len(runes) <= maxCause {
		return cause
	}
	cause = string(runes[:maxCause-1])
	if space := strings.LastIndexByte(cause, ' '); space > len(cause)/2 {
		cause = cause[:space+1]
	}
	return cause + "…"
}

// withdraw takes the present finding out of an entry of notices, because it needs a person now.
func (e *Episode) withdraw() {
	e.Times--
	e.Until = e.Latest
}

// absorbNotices removes the entries of notices that a finding covers, and returns the sum of their Times.
func (o *observation) absorbNotices(f Finding) (times int) {
	o.h = slices.DeleteFunc(o.h, func(e Episode) bool {
		covered := e.key() == f.key() && !e.NeedsPerson() && !e.Since.Before(f.Since)
		if covered {
			times += e.Times
		}
		return covered
	})
	return times
}

// begin reopens a recent entry that is as urgent as a finding, or adds one.
func (o *observation) begin(f Finding) {
	times := 1
	if f.NeedsPerson() {
		o.changes = append(o.changes, Change{Finding: f})
		times += o.absorbNotices(f)
	}
	i := slices.IndexFunc(o.h, func(e Episode) bool {
		return e.key() == f.key() && e.NeedsPerson() == f.NeedsPerson() && o.now.Sub(e.Until) <= flapWithin
	})
	if i < 0 {
		i = len(o.h)
		o.h = append(o.h, Episode{Finding: f})
	}
	e := &o.h[i]
	e.Times += times
	e.Latest = f.Since
	e.Until = time.Time{}
	e.update(f)
}

// update takes the severity and the cause of a finding, unless the entry has seen worse.
func (e *Episode) update(f Finding) {
	if rank(f.Severity) < rank(e.Severity) || (f.Severity == e.Severity && f.count >= e.count) {
		e.Severity = f.Severity
		e.Cause = f.Cause
		e.count = f.count
	}
}

// SameExceptCauses reports whether two histories differ at most in their causes, whose numbers change all the time.
func (h History) SameExceptCauses(other History) bool {
	return slices.EqualFunc(h, other, func(a, b Episode) bool {
		a.Cause = b.Cause
		a.count = b.count
		return a == b
	})
}

// trimmed returns the history within maxBytes. It drops notices first, then the oldest entries, and those that last at the end.
func (h History) trimmed() History {
	sizeOf := func(e Episode) int {
		data, _ := json.Marshal(e) // An entry has only texts, numbers and times.
		return len(data) + 1
	}
	size := 0
	for _, e := range h {
		size += sizeOf(e)
	}
	for _, mayGo := range []func(Episode) bool{
		func(e Episode) bool { return !e.Until.IsZero() && !e.NeedsPerson() },
		func(e Episode) bool { return !e.Until.IsZero() },
		func(Episode) bool { return true },
	} {
		h = slices.DeleteFunc(h, func(e Episode) bool {
			if size <= maxBytes || !mayGo(e) {
				return false
			}
			size -= sizeOf(e)
			return true
		})
	}
	return h
}

// With returns the history with those entries of another one that it has missed.
func (h History) With(other History) History {
	all := slices.Clone(h)
	for _, o := range other {
		overlaps := func(e Episode) bool {
			alike := e.NeedsPerson() == o.NeedsPerson() || (e.Until.IsZero() && o.Until.IsZero())
			return e.key() == o.key() && alike && (e.Until.IsZero() || !o.Since.After(e.Until)) && (o.Until.IsZero() || !e.Since.After(o.Until))
		}
		if !slices.ContainsFunc(h, overlaps) {
			all = append(all, o)
		}
	}
	slices.SortStableFunc(all, bySince)
	return all.trimmed()
}

// WithoutDeleted returns the history without the entries of deleted namespaces that began before the deletion. deletedAt
// returns the time of a namespace's last deletion, or the zero time. With keepOpen, the entries that last stay.
func (h History) WithoutDeleted(deletedAt func(namespace string) time.Time, keepOpen bool) History {
	return slices.DeleteFunc(slices.Clone(h), func(e Episode) bool {
		return e.Since.Before(deletedAt(e.owner())) && (!keepOpen || !e.Until.IsZero())
	})
}

// From returns the entries in a namespace that last, or that have ended since a time. The zero time selects only the former.
func (h History) From(from time.Time, namespace string) History {
	list := History{}
	for _, e := range h {
		if e.In(namespace) && (e.Until.IsZero() || (!from.IsZero() && !e.Until.Before(from))) {
			list = append(list, e)
		}
	}
	return list
}
