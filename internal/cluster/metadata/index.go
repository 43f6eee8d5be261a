// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metadata

import (
	"slices"
	"sort"
)

// index finds the entries of a kind, and those that have changed lately, without reading the whole table.
type index struct {
	byKind  map[Kind]map[string]*Entry
	history []merged // the oldest first. It has all entries, and some that were replaced since
	added   int      // bytes of the entries that were added since prune has last dropped any
}

// merged is an entry with the revision that the table had after storing it, which is not below that of the entry.
type merged struct {
	entry    *Entry
	revision int64
}

func (x *index) add(e *Entry, revision int64) {
	if x.byKind == nil {
		x.byKind = map[Kind]map[string]*Entry{}
	}
	if x.byKind[e.Kind] == nil {
		x.byKind[e.Kind] = map[string]*Entry{}
	}
	x.byKind[e.Kind][e.Key] = e
	x.history = append(x.history, merged{e, revision})
	x.added += e.size()
}

func (x *index) replaced(m merged) bool { return x.byKind[m.entry.Kind][m.entry.Key] != m.entry }

// prune drops the replaced entries from the history when they may need as much memory as the table.
func (x *index) prune(tableBytes int) {
	if x.added > tableBytes {
		x.history, x.added = slices.DeleteFunc(x.history, x.replaced), 0
	}
}

// since returns the entries that have changed after a revision.
func (x *index) since(revision int64) (changed []Entry) {
	for _, m := range x.history[sort.Search(len(x.history), func(i int) bool { return x.history[i].revision > revision }):] {
		if m.entry.Revision > revision && !x.replaced(m) {
			changed = append(changed, *m.entry)
		}
	}
	return changed
}
