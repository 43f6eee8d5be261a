// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package statemap

import (
	"cmp"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

// valueKey is the only key in the map of a Value. It is not stored.
const valueKey = "value"

// Value is a table that is always replaced as a whole. Its file, its page and each of its records are the JSON of V. It
// has no file until it differs from the zero value, and keeps its value if the master does not have the table.
type Value[V any] struct {
	*table
	now *atomic.Pointer[V]
}

// OpenValue is like Open for a Value. Only Name, Kind and File of s are used.
func OpenValue[V any](d Deps, s Spec) (Value[V], error) {
	v := newValue[V](d, s)
	return v, v.load()
}

// OpenOptionalValue is like OpenOptional for a Value.
func OpenOptionalValue[V any](d Deps, s Spec) Value[V] {
	v := newValue[V](d, s)
	v.loadOptional()
	return v
}

func newValue[V any](d Deps, s Spec) Value[V] {
	now := new(atomic.Pointer[V])
	now.Store(new(V))
	orZero := func(c entries) *V {
		v, _ := c[valueKey].(*V)
		return cmp.Or(v, new(V))
	}
	s.NoJournal = true
	t := newTable(d, s, valueType{
		encode: func(c entries) []byte { return javajson.Marshal(orZero(c), javajson.Bare) },
		decode: func(content []byte) (entries, error) {
			v := new(V)
			err := javajson.Unmarshal(content, v)
			return entries{valueKey: orNil(unlessZero(v))}, err
		},
		changed: func(c entries) { now.Store(orZero(c)) },
	})
	t.keepsWithoutPages = true
	return Value[V]{t, now}
}

// Load returns the value, which must not be modified. It takes no lock, and never returns nil.
func (v Value[V]) Load() *V { return v.now.Load() }

// Store replaces the value in memory. Flush saves it, and Record passes it to the slaves.
func (v Value[V]) Store(next *V) { v.set(entries{valueKey: orNil(unlessZero(next))}) }

// Record writes the value to the log, as a record of a kind. It does not block.
func (v Value[V]) Record(k *statelog.Kind) statelog.Pending { return v.recordAll(k) }

func (t *table) recordAll(k *statelog.Kind) statelog.Pending {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.d.Term.Write(k, t.values.encode(t.entries))
}
