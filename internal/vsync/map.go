// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package vsync

import (
	"sync"
	"sync/atomic"
	"unsafe"
)

// Map is like sync.Map. It is for structs that many packages can reach: a sync.Map is made of generic types, which each of
// these packages would compile again, see [OnUse].
type Map struct {
	_     [0]sync.Mutex  // lets go vet report a copy
	inner unsafe.Pointer // is a *sync.Map, or nil while the map is empty
}

// innerOf returns the map that does the work. It is no method, because the type of its result would then be reachable.
func innerOf(m *Map) *sync.Map {
	if atomic.LoadPointer(&m.inner) == nil {
		atomic.CompareAndSwapPointer(&m.inner, nil, unsafe.Pointer(new(sync.Map)))
	}
	return (*sync.Map)(atomic.LoadPointer(&m.inner))
}

// Load returns the value of a key.
func (m *Map) Load(key any) (value any, ok bool) {
	inner := (*sync.Map)(atomic.LoadPointer(&m.inner))
	if inner == nil {
		return nil, false
	}
	return inner.Load(key)
}

// Store sets the value of a key.
func (m *Map) Store(key, value any) { innerOf(m).Store(key, value) }

// LoadOrStore returns the value of a key. If there is none, it stores and returns the given value.
func (m *Map) LoadOrStore(key, value any) (actual any, loaded bool) {
	return innerOf(m).LoadOrStore(key, value)
}

// Swap sets the value of a key, and returns the previous one.
func (m *Map) Swap(key, value any) (previous any, loaded bool) { return innerOf(m).Swap(key, value) }

// Delete removes a key.
func (m *Map) Delete(key any) { innerOf(m).Delete(key) }

// CompareAndDelete removes a key if its value is old, and reports whether it was.
func (m *Map) CompareAndDelete(key, old any) bool { return innerOf(m).CompareAndDelete(key, old) }

// Clear removes all keys.
func (m *Map) Clear() { innerOf(m).Clear() }

// Range calls f for each key, in no order, until f returns false. f may change the map.
func (m *Map) Range(f func(key, value any) bool) { innerOf(m).Range(f) }
