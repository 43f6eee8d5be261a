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
	"unsafe"

	"github.com/goddard-mq/goddard/internal/vsync"
)

const parts = 1024

// value is the *V of a Table[V], which is the only type that it is converted to. An interface would double its size.
type value = unsafe.Pointer

// core is a Table without its type parameter. The methods of Table describe what those of core do.
type core struct {
	selection *selection // nil: none

	seed  maphash.Seed
	count atomic.Int64
	parts vsync.Pointer[[parts]part] // nil until the first name is stored, because many tables stay empty

	changes atomic.Uint64
	sorted  vsync.Pointer[sorted] // as of the last call of sortedValues
}

// sorted has the values in the order of their names, after a number of changes.
type sorted struct {
	changes uint64
	values  []value
}

type part struct {
	mu    sync.Mutex // held to replace names
	names vsync.Pointer[map[string]value]
}

func newCore() core { return core{seed: maphash.MakeSeed()} }

func (c *core) get(name string) value {
	return c.namesOf(maphash.String(c.seed, name))[name]
}

func (c *core) getBytes(name []byte) value {
	return c.namesOf(maphash.Bytes(c.seed, name))[string(name)]
}

func (c *core) getOrPut(name string, make func() value) (v value, made bool) {
	if v := c.get(name); v != nil {
		return v, false
	}
	p := c.partOf(name)
	p.mu.Lock()
	defer p.mu.Unlock()
	if m := p.names.Load(); m != nil {
		if v := (*m)[name]; v != nil {
			return v, false
		}
	}
	v = make()
	c.replaceLocked(p, name, v)
	return v, true
}

func (c *core) put(name string, v value) value {
	p := c.partOf(name)
	p.mu.Lock()
	defer p.mu.Unlock()
	return c.replaceLocked(p, name, v)
}

func (c *core) delete(name string) value {
	p := c.partOf(name)
	p.mu.Lock()
	defer p.mu.Unlock()
	if m := p.names.Load(); m == nil || (*m)[name] == nil {
		return nil
	}
	return c.replaceLocked(p, name, nil)
}

func (c *core) each(f func(name string, v value) bool) {
	all := c.parts.Load()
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

// sortedValues returns a slice that the caller must not change.
func (c *core) sortedValues() []value {
	changes := c.changes.Load()
	if s := c.sorted.Load(); s != nil && s.changes == changes {
		return s.values
	}
	all := make(map[string]value, c.count.Load())
	c.each(func(name string, v value) bool {
		all[name] = v
		return true
	})
	s := &sorted{changes: changes, values: make([]value, 0, len(all))}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		s.values = append(s.values, all[name])
	}
	c.sorted.Store(s)
	return s.values
}

func (c *core) after(name string, limit int) (values []value, more bool) {
	type entry struct {
		name  string
		value value
	}
	var first []entry
	cut := func() {
		slices.SortFunc(first, func(a, b entry) int { return strings.Compare(a.name, b.name) })
		if len(first) > limit {
			first, more = first[:limit], true
		}
	}
	c.each(func(n string, v value) bool {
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
func (c *core) namesOf(hash uint64) map[string]value {
	if all := c.parts.Load(); all != nil {
		if m := all[hash%parts].names.Load(); m != nil {
			return *m
		}
	}
	return nil
}

// partOf returns the part of a name, for a change.
func (c *core) partOf(name string) *part {
	if c.parts.Load() == nil {
		c.parts.CompareAndSwap(nil, new([parts]part))
	}
	return &c.parts.Load()[maphash.String(c.seed, name)%parts]
}

// replaceLocked replaces the map of a part by a copy with a new value for the name; nil removes the name.
func (c *core) replaceLocked(p *part, name string, v value) (before value) {
	c.selection.replace(name, v) // first: whoever finds v in the table also finds it in the selection
	var next map[string]value
	if m := p.names.Load(); m != nil {
		before = (*m)[name]
		next = maps.Clone(*m)
	} else {
		next = make(map[string]value, 1)
	}
	switch {
	case v == nil:
		delete(next, name)
		c.count.Add(-1)
	case before == nil:
		c.count.Add(1)
		fallthrough
	default:
		next[name] = v
	}
	if len(next) > 0 {
		p.names.Store(&next)
	} else {
		p.names.Store(nil) // an empty map needs some hundred bytes
	}
	c.changes.Add(1)
	return before
}
