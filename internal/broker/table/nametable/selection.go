// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nametable

// selection is the part of a table that Select has chosen.
type selection[V any] struct {
	chosen func(*V) bool
	table  *Table[V]
}

// Select makes the table keep the chosen values in a second table, too, so that they are found without reading all. It is called once, while the
// table is empty. The result of chosen for a value must not change.
func (t *Table[V]) Select(chosen func(*V) bool) { t.selection = &selection[V]{chosen, New[V]()} }

// Selected returns the table with the values that Select has chosen. The caller must not change it.
func (t *Table[V]) Selected() *Table[V] { return t.selection.table }

// replace follows a change of the whole table. v is nil for a deletion, and s may be nil.
func (s *selection[V]) replace(name string, v *V) {
	switch {
	case s == nil:
	case v != nil && s.chosen(v):
		s.table.Put(name, v)
	case s.table.Get(name) != nil:
		s.table.Delete(name)
	}
}
