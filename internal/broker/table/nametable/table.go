// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nametable

import "github.com/goddard-mq/goddard/internal/vsync"

// Table maps names to values. It is safe for concurrent use. Create it with New.
//
// Table only converts pointers, and core does the work, so that little is compiled for each type of values.
type Table[V any] struct {
	core     core
	selected *Table[V] // is nil without Select
}

// New returns an empty table.
func New[V any]() *Table[V] { return &Table[V]{core: newCore()} }

// Get returns the value of a name, or nil.
func (t *Table[V]) Get[_ vsync.OnUse](name string) *V { return (*V)(t.core.get(name)) }

// GetBytes is like Get, without allocating a string.
func (t *Table[V]) GetBytes[_ vsync.OnUse](name []byte) *V { return (*V)(t.core.getBytes(name)) }

// GetOrPut returns the value of a name. If there is none, it stores the result of make, and made is true. make is called at
// most once for a name, with a part of the table locked: it must not use the table.
func (t *Table[V]) GetOrPut[_ vsync.OnUse](name string, make func() *V) (v *V, made bool) {
	found, made := t.core.getOrPut(name, func() value { return value(make()) })
	return (*V)(found), made
}

// Put sets the value of a name and returns the previous one, or nil.
func (t *Table[V]) Put[_ vsync.OnUse](name string, v *V) *V { return (*V)(t.core.put(name, value(v))) }

// Delete removes a name and returns its value, or nil.
func (t *Table[V]) Delete[_ vsync.OnUse](name string) *V { return (*V)(t.core.delete(name)) }

// Len returns the number of names.
func (t *Table[V]) Len[_ vsync.OnUse]() int { return int(t.core.count.Load()) }

// Changes returns a number that grows with each change, after the change is visible.
func (t *Table[V]) Changes[_ vsync.OnUse]() uint64 { return t.core.changes.Load() }

// Each calls f for each name, in no order, until f returns false. Names that are added or removed meanwhile may be skipped.
func (t *Table[V]) Each[_ vsync.OnUse](f func(name string, v *V) bool) {
	t.core.each(func(name string, v value) bool { return f(name, (*V)(v)) })
}

// Sorted returns the values in the order of their names. Only the first call after a change sorts them.
func (t *Table[V]) Sorted[_ vsync.OnUse]() []*V { return typed[V](t.core.sortedValues()) }

// After returns the values of the first names behind a name, in their order, at most limit, and whether others follow. It does not sort all
// names, so that a table that changes all the time can be read in parts.
func (t *Table[V]) After[_ vsync.OnUse](name string, limit int) (values []*V, more bool) {
	first, more := t.core.after(name, limit)
	return typed[V](first), more
}

// Select keeps the chosen values in a second table, too, so that they are found without reading all.
// It is called once, while the table is empty. The result of chosen for a value must not change.
func (t *Table[V]) Select[_ vsync.OnUse](chosen func(*V) bool) {
	t.selected = New[V]()
	t.core.selection = &selection{chosen: func(v value) bool { return chosen((*V)(v)) }, table: &t.selected.core}
}

// Selected returns the table with the values that Select has chosen. The caller must not change it.
func (t *Table[V]) Selected[_ vsync.OnUse]() *Table[V] { return t.selected }

// typed returns a copy of values with their real type. The copy is nil if values is nil.
func typed[V any](values []value) []*V {
	if values == nil {
		return nil
	}
	list := make([]*V, len(values))
	for i, v := range values {
		list[i] = (*V)(v)
	}
	return list
}
