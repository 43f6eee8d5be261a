// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nametable

import (
	"hash/maphash"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
)

const parts = 1024

// Table maps names to values. It is safe for concurrent use. Create it with New.
type Table[V any] struct {
	selection *selection[V] // nil: none

	seed  maphash.Seed
	count atomic.Int64
	parts atomic.Pointer[[parts]part[V]] // nil until the first name is stored, because many tables stay empty

	changes atomic.Uint64
	sorted  atomic.Pointer[sorted[V]] // as of the last call of Sorted
}

// sorted has the values in the order of their names, after a number of changes.
type sorted[V any] struct {
	changes uint64
	values  []*V
}

type part[V any] struct {
	mu    sync.Mutex // held to replace names
	names atomic.Pointer[map[string]*V]
}

// New returns an empty table.
func New[V any]() *Table[V] { return &Table[V]{seed: maphash.MakeSeed()} }

// Get returns the value of a name, or nil.
func (t *Table[V]) Get(name string) *V {
	return t.namesOf(maphash.String(t.seed, name))[name]
}

// GetBytes is like Get, without allocating a string.
func (t *Table[V]) GetBytes(name []byte) *V {
	return t.namesOf(maphash.Bytes(t.seed, name))[string(name)]
}

// GetOrPut returns the value of a name. If there is none, it stores the result of make, and made is true. make is called at
// most once for a name, with a part of the table locked: it must not use the table.
func (t *Table[V]) GetOrPut(name string, make func() *V) (v *V, made bool) {
	if v := t.Get(name); v != nil {
		return v, false
	}
	p := t.partOf(name)
	p.mu.Lock()
	defer p.mu.Unlock()
	if m := p.names.Load(); m != nil {
		if v := (*m)[name]; v != nil {
			return v, false
		}
	}
	v = make()
	t.replaceLocked(p, name, v)
	return v, true
}

// Put sets the value of a name and returns the previous one, or nil.
func (t *Table[V]) Put(name string, v *V) *V {
	p := t.partOf(name)
	p.mu.Lock()
	defer p.mu.Unlock()
	return t.replaceLocked(p, name, v)
}

// Delete removes a name and returns its value, or nil.
func (t *Table[V]) Delete(name string) *V {
	p := t.partOf(name)
	p.mu.Lock()
	defer p.mu.Unlock()
	if m := p.names.Load(); m == nil || (*m)[name] == nil {
		return nil
	}
	return t.replaceLocked(p, name, nil)
}

// Len returns the number of names.
func (t *Table[V]) Len() int { return int(t.count.Load()) }

// Changes returns a number that grows with each change, after the change is visible.
func (t *Table[V]) Changes() uint64 { return t.changes.Load() }

// Each calls f for each name, in no order, until f returns false. Names that are added or removed meanwhile may be skipped.
func (t *Table[V]) Each(f func(name string, v *V) bool) {
	all := t.parts.Load()
	if all == nil {
		return
	}
	for i := range all {
		m := all[i].names.Load()
		if m == nil {
			continue
		}
		for name, v := range *m {
			if !f(name, v) {
				return
			}
		}
	}
}

// Sorted returns the values in the order of their names. Only the first call after a change sorts them.
func (t *Table[V]) Sorted() []*V {
	changes := t.changes.Load()
	if s := t.sorted.Load(); s != nil && s.changes == changes {
		return slices.Clone(s.values)
	}
	all := make(map[string]*V, t.Len())
	t.Each(func(name string, v *V) bool {
		all[name] = v
		return true
	})
	s := &sorted[V]{changes: changes, values: make([]*V, 0, len(all))}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		s.values = append(s.values, all[name])
	}
	t.sorted.Store(s)
	return slices.Clone(s.values)
}

// After returns the values of the first names behind a name, in their order, at most limit, and whether others follow. It does not sort all
// names, so that a table that changes all the time can be read in parts.
func (t *Table[V]) After(name string, limit int) (values []*V, more bool) {
	type entry struct {
		name  string
		value *V
	}
	var first []entry
	cut := func() {
		slices.SortFunc(first, func(a, b entry) int { return strings.Compare(a.name, b.name) })
		if len(first) > limit {
			first, more = first[:limit], true
		}
	}
	t.Each(func(n string, v *V) bool {
		if n > name && (!more || n < first[limit-1].name) {
			if first = append(first, entry{n, v}); len(first)/2 >= limit {
				cut()
			}
		}
		return true
	})
	cut()
	for _, e := range first {
		values = append(values, e.value)
	}
	return values, more
}

// namesOf returns the names in the part of a hash. The map must not be changed, and is nil if the part is empty.
func (t *Table[V]) namesOf(hash uint64) map[string]*V {
	if all := t.parts.Load(); all != nil {
		if m := all[hash%parts].names.Load(); m != nil {
			return *m
		}
	}
	return nil
}

// partOf returns the part of a name, for a change.
func (t *Table[V]) partOf(name string) *part[V] {
	if t.parts.Load() == nil {
		t.parts.CompareAndSwap(nil, new([parts]part[V]))
	}
	return &t.parts.Load()[maphash.String(t.seed, name)%parts]
}

// replaceLocked replaces the map of a part by a copy with a new value for the name; nil removes the name.
func (t *Table[V]) replaceLocked(p *part[V], name string, v *V) (before *V) {
	t.selection.replace(name, v) // first: whoever finds v in the table also finds it in the selection
	var next map[string]*V
	if m := p.names.Load(); m != nil {
		before = (*m)[name]
		next = maps.Clone(*m)
	} else {
		next = make(map[string]*V, 1)
	}
	switch {
	case v == nil:
		delete(next, name)
		t.count.Add(-1)
	case before == nil:
		t.count.Add(1)
		fallthrough
	default:
		next[name] = v
	}
	if len(next) > 0 {
		p.names.Store(&next)
	} else {
		p.names.Store(nil) // an empty map needs some hundred bytes
	}
	t.changes.Add(1)
	return before
}
