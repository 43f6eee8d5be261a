// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metadata

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
)

// maxDeletions limits the recorded deletions (tombstones) in a table. If there are more, the table forgets the older
// half of them.
const maxDeletions = 30_000

// Table holds the metadata that all servers of a cluster share: topics, consumer groups, settings and users. Each
// controller has a Table and applies the same changes to it. These tables stay equal, because the outcome of Apply
// depends only on the table and the change. The zero value is an empty table. A Table is not safe for concurrent use.
type Table struct {
	revision int64
	// forgotten is the highest revision among the tombstones (the entries that record deletions) that the table has
	// removed to save space. A copy of the table with a lower revision may have missed a deletion, and must fetch the
	// whole table.
	forgotten int64
	entries   map[name]*Entry
	size      int
	deletions int
	index     index
}

// Revision returns the revision of the last change.
func (t *Table) Revision() int64 { return t.revision }

// Apply makes a change either completely or not at all. The error wraps ErrConflict if an entry does not have the
// revision that the change expects. It wraps ErrInvalid if the change is malformed or exceeds a limit.
func (t *Table) Apply(c *Change) error {
	changed, err := t.decide(c)
	if len(changed) > 0 {
		t.merge(t.revision+1, changed)
	}
	return err
}

// decide checks a change, and returns the entries that the change would store. Their field Revision is already set
// to the table's next revision. decide does not modify the table.
func (t *Table) decide(c *Change) ([]Entry, error) {
	var changed []Entry
	seen := make(map[name]bool, len(c.Ops)+len(c.Imports))
	growth := 0
	add := func(e Entry, takesEffect bool) error {
		if err := e.check(); err != nil {
			return err
		}
		if seen[e.name()] {
			return fmt.Errorf("%w: %s %.100q occurs twice", ErrInvalid, e.Kind, e.Key)
		}
		seen[e.name()] = true
		if takesEffect {
			e.Revision = t.revision + 1
			changed = append(changed, e)
			growth += e.size()
			if old := t.entries[e.name()]; old != nil {
				growth -= old.size()
			}
		}
		return nil
	}
	for _, op := range c.Ops {
		old := cmp.Or(t.entries[name{op.Kind, op.Key}], &Entry{})
		if r := op.Expected; r != nil && *r != old.Revision && (*r != 0 || !old.Deleted) {
			return nil, fmt.Errorf("%s %.100q: %w", op.Kind, op.Key, ErrConflict)
		}
		if op.Quiet && !op.Delete {
			continue
		}
		e := Entry{Kind: op.Kind, Key: op.Key, Value: op.Value, Deleted: op.Delete, DeletedAt: old.DeletedAt}
		if op.Delete && !op.Quiet {
			e.DeletedAt = max(c.Time, old.DeletedAt+1)
		}
		if err := add(e, op.Delete || old.Origin != Origin{} || !bytes.Equal(old.Value, op.Value)); err != nil {
			return nil, err
		}
	}
	for _, e := range c.Imports {
		if err := add(e, t.accepts(&e)); err != nil {
			return nil, err
		}
	}
	if growth > 0 && t.size+growth > MaxTable {
		return nil, fmt.Errorf("%w: it would have more than %d MiB: delete topics and groups that are not used",
			ErrInvalid, MaxTable>>20)
	}
	return changed, nil
}

// accepts reports whether the table should store the imported entry e. It should in two cases:
//   - The table has no entry with the same kind and key.
//   - The table has an older version of the entry. Versions are compared by Origin.Revision, which is possible only if
//     both come from the same known cluster (Origin.Source).
func (t *Table) accepts(e *Entry) bool {
	old := t.entries[e.name()]
	if old == nil {
		return true
	}
	sameSource := old.Origin.Source != "" && old.Origin.Source == e.Origin.Source
	return sameSource && old.Origin.Revision < e.Origin.Revision
}

// SetOrigin records in each entry's field Origin which cluster the entry comes from, and which revision it has there.
// source is the id of that cluster. If keep is true, entries that already have an Origin stay unchanged.
//
// The command 'goddard cluster recover' uses Origin to find the newest version of each entry. For example:
//  1. A cluster loses most of its controllers. The command makes a new cluster from server A.
//  2. A's table is out of date. SetOrigin records that a topic in it had the revision 7 in the old cluster.
//  3. Server B joins, and has the revision 9 of that topic from the old cluster. B's version replaces A's.
//
// If the table is too large, some topics and consumer groups get no Origin. Such a topic has no revision to compare in
// step 3, so A's version stays.
func (t *Table) SetOrigin(source string, keep bool) {
	// An entry's Origin holds the id of the old cluster and the entry's revision there. Without it, a server that joins
	// later cannot replace the entry with a newer version.
	//
	// Origin takes space, and the table has a size limit (MaxTable). If space runs out, we accept an outdated topic or
	// consumer group, but no other outdated entry, such as a user or a password. So go through the table twice:
	//  1. Set Origin in all entries except topics and consumer groups, even if that exceeds the limit.
	//  2. Set Origin in topics and consumer groups, as long as the table is within the limit.
	for _, definitions := range []bool{false, true} {
		for _, e := range t.entries {
			isDefinition := e.Kind == Topics || e.Kind == Groups
			if definitions != isDefinition || (keep && e.Origin.Source != "") || (definitions && t.size > MaxTable) {
				continue
			}
			t.size -= e.size()
			e.Origin = Origin{source, e.Revision}
			t.size += e.size()
		}
	}
}

// merge stores the changed entries, and sets the table's revision to the given one. The caller must pass all entries
// that have changed between the table's present revision and the new revision.
func (t *Table) merge(revision int64, changed []Entry) {
	if t.entries == nil {
		t.entries = make(map[name]*Entry, len(changed))
	}
	for _, e := range changed {
		t.remove(e.name())
		t.entries[e.name()] = &e
		t.index.add(&e, revision)
		t.size += e.size()
		if e.Deleted {
			t.deletions++
		}
	}
	t.revision = revision
	t.index.prune(t.size)
	if t.deletions > maxDeletions {
		t.forget()
	}
}

// remove drops an entry from the table. It leaves no tombstone (an entry that records a deletion) in its place.
func (t *Table) remove(n name) {
	if old := t.entries[n]; old != nil {
		delete(t.entries, n)
		delete(t.index.byKind[n.kind], n.key)
		t.size -= old.size()
		if old.Deleted {
			t.deletions--
		}
	}
}

// forget removes the older half of the tombstones, the entries that record deletions. It never removes a tombstone that
// has the table's newest revision.
func (t *Table) forget() {
	deleted := t.collect(func(e *Entry) bool { return e.Deleted && e.Revision < t.revision })
	slices.SortFunc(deleted, func(a, b Entry) int {
		return cmp.Or(cmp.Compare(a.Revision, b.Revision), compareEntries(a, b))
	})
	for _, e := range deleted[:min(len(deleted), t.deletions-maxDeletions/2)] {
		t.remove(e.name())
		t.forgotten = max(t.forgotten, e.Revision)
	}
}

// collect returns the entries for which the callback returns true, in any order.
func (t *Table) collect(keep func(*Entry) bool) []Entry {
	var list []Entry
	for _, e := range t.entries {
		if keep(e) {
			list = append(list, *e)
		}
	}
	return list
}

// Update holds the entries that bring a copy of a table up to date.
type Update struct {
	Source   string `json:"source,omitempty"`
	Revision int64  `json:"revision"`
	// Forgotten is the revision of the newest deletion that the sending table no longer remembers. A table numbers its
	// changes with rising revisions, and forgets old deletions to save space.
	//
	// For example, if Forgotten is 70, the table cannot report that a topic was deleted in revision 65. A receiver that
	// is still at revision 60 would keep that topic, so it needs the whole table (see Table.Since).
	Forgotten int64 `json:"forgotten,omitempty"`
	// Whole is true if Entries holds all entries of the table, and not only the changed entries.
	Whole   bool    `json:"whole,omitempty"`
	Entries []Entry `json:"entries,omitempty"`
}

// Since returns the update that a copy of the table needs if the copy is at the given revision. The caller must set
// Update.Source.
//
// The update normally holds only the entries that have changed after that revision. It holds the whole table in two
// cases:
//   - The revision is 0.
//   - The copy is so old that it may have missed a deletion that the table no longer remembers.
func (t *Table) Since(revision int64) Update {
	u := Update{Revision: t.revision, Forgotten: t.forgotten, Whole: revision == 0 || revision < t.forgotten}
	if u.Whole {
		u.Entries = t.collect(func(*Entry) bool { return true })
	} else {
		u.Entries = t.index.since(revision)
	}
	return u
}

// check returns an error if the update is invalid, which means that no table can have produced it.
func (u *Update) check() error {
	if u.Revision < 0 || u.Revision > math.MaxInt64/2 {
		return errors.New("the revision of the metadata is invalid")
	}
	for i := range u.Entries {
		if err := u.Entries[i].check(); err != nil {
			return err
		}
	}
	return nil
}

// update applies changes that were made in another table. It is used to keep t, a copy of that table, up to date.
func (t *Table) update(u *Update) {
	if u.Whole {
		*t = Table{}
	}
	t.forgotten = max(t.forgotten, u.Forgotten)
	t.merge(u.Revision, u.Entries)
}

// MarshalJSON encodes the whole table as an Update with sorted entries.
func (t *Table) MarshalJSON() ([]byte, error) {
	u := t.Since(0)
	slices.SortFunc(u.Entries, compareEntries)
	return json.Marshal(u)
}

// UnmarshalJSON replaces the table with one that MarshalJSON has encoded. It returns an error if the revision or an
// entry is invalid.
func (t *Table) UnmarshalJSON(b []byte) error {
	var parts struct {
		Update
		Entries []checkedEntry `json:"entries"`
	}
	if err := json.Unmarshal(b, &parts); err != nil {
		return err
	}
	u := parts.Update
	for _, e := range parts.Entries {
		u.Entries = append(u.Entries, Entry(e))
	}
	if err := u.check(); err != nil {
		return err
	}
	u.Whole = true
	t.update(&u)
	return nil
}

// checkedEntry is an Entry that is checked while it is decoded, so that decoding stops at the first invalid entry.
// Without this check, a small JSON text with millions of empty entries would be decoded completely, and would need
// far more memory than its own size.
type checkedEntry Entry

// UnmarshalJSON decodes an entry from JSON, and returns an error if the entry is invalid.
func (e *checkedEntry) UnmarshalJSON(b []byte) error {
	if err := json.Unmarshal(b, (*Entry)(e)); err != nil {
		return err
	}
	return (*Entry)(e).check()
}
