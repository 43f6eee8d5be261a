// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package statemap

import (
	"bufio"
	"log/slog"

	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// Deps holds what all maps of a broker share.
type Deps struct {
	Logger *slog.Logger
	FS     vfs.FS
	Dir    string // is the config directory
	Term   *statelog.Term
}

// Spec describes a map, whatever the type of its values is.
type Spec struct {
	Name string // is the state.Component.Name
	Kind *statelog.Kind
	File string // is the name of the file in Deps.Dir

	// NoJournal is true if the file is always written whole.
	NoJournal bool
	// AllowJournal is that of statefile.TableOptions.
	AllowJournal func() error
	// AfterUpgrade is true if the map stays in memory until the upgrade to the format of Kind is finished.
	AfterUpgrade bool

	// MaxBytes limits the result of Bytes. A map that has reached it refuses new keys. 0 is for a map whose entries
	// are limited otherwise, such as one with an entry for each topic.
	MaxBytes int
	// Evicts is true if the map removes other entries to stay within MaxBytes, and refuses nothing.
	Evicts bool
}

// Options configures a Map. Its functions are called with the lock of the map held, and may be nil.
type Options[V any] struct {
	Spec
	// Layout is the stored form. The zero value is {"removed":[KEY],"set":{KEY:VALUE}}.
	Layout Layout[V]
	// Size estimates the memory to which a value refers.
	Size func(*V) int
	// Merge returns what a key has after a state record or Map.Change has set it to next, or nil to remove it. old may be nil.
	Merge func(old, next *V) *V
	// Changed is called with the content of the file, and after each change or copy. It must not keep or modify c.
	Changed func(c Change[V])
}

// Change has the new values of some keys. A nil value removes its key.
type Change[V any] map[string]*V

// Map is a map that is saved and replicated. Its values are never modified. All methods may be called concurrently.
type Map[V any] struct{ *table }

// Open reads the file of a map that a broker needs. The file need not exist.
func Open[V any](d Deps, o Options[V]) (Map[V], error) {
	t := newTable(d, o.Spec, o.erased())
	return Map[V]{t}, t.load()
}

// OpenOptional is like Open for a map that a broker can do without. An error is only logged, and leaves the map empty.
func OpenOptional[V any](d Deps, o Options[V]) Map[V] {
	t := newTable(d, o.Spec, o.erased())
	t.loadOptional()
	return Map[V]{t}
}

// Get returns the value of a key, or nil.
func (m Map[V]) Get(key string) *V {
	v, _ := m.get(key).(*V)
	return v
}

// All returns a copy of the map.
func (m Map[V]) All() map[string]*V { return typed[V](m.all()) }

// Each iterates over the entries. The body of the loop must not use the map.
func (m Map[V]) Each(yield func(key string, v *V) bool) {
	m.each(func(key string, v any) bool { return yield(key, v.(*V)) })
}

// Change applies a change at the master, and records it. It does not block.
//
// After ErrFull, nothing has changed. Any other error is the refusal of the term: the change is in effect, and is
// recorded later. To prevent such a change, call statelog.Term.Prepare first.
func (m Map[V]) Change(c Change[V]) (statelog.Pending, error) { return m.ChangeAs(m.spec.Kind, c) }

// ChangeAs is like Change for a record of another kind with the same name.
func (m Map[V]) ChangeAs(k *statelog.Kind, c Change[V]) (statelog.Pending, error) {
	return m.change(k, erase(c))
}

// Rewrite replaces each value with the result of next, and reports whether any differs. nil removes the entry. It writes
// no record, so it is for changes that every broker makes itself. next must not use the map.
func (m Map[V]) Rewrite(next func(key string, v *V) *V) (changed bool) {
	return m.rewrite(func(key string, v any) any { return orNil(next(key, v.(*V))) })
}

// RemoveIf is like Rewrite for the removal of entries, such as those of a deleted topic or group.
func (m Map[V]) RemoveIf(match func(key string, v *V) bool) {
	m.rewrite(func(key string, v any) any {
		if match(key, v.(*V)) {
			return nil
		}
		return v
	})
}

// erased returns the functions of the options for values of the type any.
func (o Options[V]) erased() valueType {
	l := o.Layout
	if l.Encode == nil {
		l = Layout[V]{Encode: encodeLists[V], Decode: decodeLists[V]}
	}
	v := valueType{
		encode: func(c entries) []byte { return l.Encode(typed[V](c)) },
		decode: func(content []byte) (entries, error) {
			c, err := l.Decode(content)
			return erase(c), err
		},
	}
	if l.WriteFile != nil {
		v.writeFile = func(w *bufio.Writer, all entries) { l.WriteFile(w, typed[V](all)) }
	}
	if o.Size != nil {
		v.size = func(value any) int { return o.Size(value.(*V)) }
	}
	if o.Merge != nil {
		v.merge = func(old, next any) any {
			before, _ := old.(*V)
			return orNil(o.Merge(before, next.(*V)))
		}
	}
	if o.Changed != nil {
		v.changed = func(c entries) { o.Changed(typed[V](c)) }
	}
	return v
}

func orNil[V any](v *V) any {
	if v == nil {
		return nil
	}
	return v
}

func erase[V any](c Change[V]) entries {
	erased := make(entries, len(c))
	for key, v := range c {
		erased[key] = orNil(v)
	}
	return erased
}

func typed[V any](erased entries) Change[V] {
	c := make(Change[V], len(erased))
	for key, v := range erased {
		c[key], _ = v.(*V)
	}
	return c
}
