// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package statemap

// How the entries change, in memory and in the log.

import (
	"bufio"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// entryBytes estimates the memory of an entry beyond its key and the result of Options.Size.
const entryBytes = 128

// ErrFull is wrapped by the error for a new key in a map that has reached Spec.MaxBytes.
var ErrFull = errors.New("the table is full")

// entries holds pointers to the values of a Map. In a change, nil removes a key.
type entries = map[string]any

// valueType holds the functions of Options and Layout. Only encode and decode are never nil.
type valueType struct {
	encode    func(entries) []byte
	decode    func([]byte) (entries, error)
	writeFile func(*bufio.Writer, entries)
	size      func(any) int
	merge     func(old, next any) any
	changed   func(entries)
}

// table is a Map without the type of its values.
type table struct {
	d      Deps
	spec   Spec
	values valueType
	file   *statefile.Table
	// optional is true if a broker can do without the file.
	optional bool
	// keepsWithoutPages is true if a copy without pages changes nothing.
	keepsWithoutPages bool

	mu      vsync.RWMutex // is taken before the locks of the log
	entries entries
	bytes   int
	// unrecorded has the keys whose latest change the slaves lack. Only a master has any.
	unrecorded map[string]bool
}

func (t *table) get(key string) any {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.entries[key]
}

func (t *table) all() entries {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return maps.Clone(t.entries)
}

func (t *table) each(yield func(key string, v any) bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	maps.All(t.entries)(yield)
}

// Keys returns the sorted keys.
func (t *table) Keys() []string { return slices.Sorted(maps.Keys(t.all())) }

// Bytes returns an estimate of the memory of all entries.
func (t *table) Bytes() int {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.bytes
}

// bytesOf returns what an entry adds to Bytes. v may be nil.
func (t *table) bytesOf(key string, v any) int {
	switch {
	case v == nil:
		return 0
	case t.values.size == nil:
		return entryBytes + len(key)
	}
	return entryBytes + len(key) + t.values.size(v)
}

// storeLocked changes only the memory, and reports whether any entry differs from before.
func (t *table) storeLocked(c entries) (differs bool) {
	for key, v := range c {
		old := t.entries[key]
		differs = differs || !reflect.DeepEqual(old, v)
		t.bytes += t.bytesOf(key, v) - t.bytesOf(key, old)
		if v == nil {
			delete(t.entries, key)
		} else {
			t.entries[key] = v
		}
	}
	if t.values.changed != nil && len(c) > 0 {
		t.values.changed(c)
	}
	return differs
}

// setLocked changes the memory, and queues the change for the file.
func (t *table) setLocked(c entries) {
	switch differs := t.storeLocked(c); {
	case !differs:
	case t.spec.NoJournal || !t.durable():
		t.file.Replaced()
	default:
		t.file.Append(t.values.encode(c))
	}
}

func (t *table) set(c entries) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.setLocked(c)
}

// mergeLocked replaces the values of a change with the results of Options.Merge.
func (t *table) mergeLocked(c entries) {
	if t.values.merge == nil {
		return
	}
	for key, next := range c {
		if next != nil {
			c[key] = t.values.merge(t.entries[key], next)
		}
	}
}

func (t *table) rewrite(next func(key string, v any) any) (changed bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := entries{}
	for key, old := range t.entries {
		if v := next(key, old); v != old {
			c[key] = v
		}
	}
	t.setLocked(c)
	return len(c) > 0
}

// apply implements state.Component.Apply.
func (t *table) apply(record []byte, _ int64) error {
	c, err := t.decode(record)
	if err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mergeLocked(c)
	t.setLocked(c)
	return nil
}

func (t *table) change(k *statelog.Kind, c entries) (statelog.Pending, error) {
	if len(c) == 0 {
		return statelog.Pending{}, nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mergeLocked(c)
	if err := t.limitLocked(c); err != nil {
		return statelog.Pending{}, err
	}
	t.setLocked(c)
	var pending statelog.Pending
	err := t.recordAgainLocked(k)
	if err == nil {
		pending = t.d.Term.Write(k, t.values.encode(c))
		err = pending.Refused()
	}
	for key, v := range c {
		// Until the map is durable, no slave has an entry that was removed.
		if err == nil || (v == nil && !t.durable()) {
			delete(t.unrecorded, key)
		} else {
			t.unrecorded[key] = true
		}
	}
	return pending, err
}

// limitLocked enforces Spec.MaxBytes. It refuses a change, or adds the removal of other entries to it.
func (t *table) limitLocked(c entries) error {
	limit := t.spec.MaxBytes
	if limit == 0 {
		return nil
	}
	after := t.bytes
	for key, v := range c {
		old := t.entries[key]
		if old == nil && v != nil && t.bytes >= limit && !t.spec.Evicts {
			return fmt.Errorf("%s: %w at %d MiB: delete unused topics and groups", t.spec.Name, ErrFull, limit>>20)
		}
		after += t.bytesOf(key, v) - t.bytesOf(key, old)
	}
	for key, v := range t.entries {
		if after <= limit || !t.spec.Evicts {
			break
		}
		if _, changes := c[key]; !changes {
			after -= t.bytesOf(key, v)
			c[key] = nil
		}
	}
	return nil
}

// RecordAgain records the changes that the term has refused. If some are left, it returns why. It does not block.
func (t *table) RecordAgain() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.unrecorded) == 0 {
		return nil
	}
	return t.recordAgainLocked(t.spec.Kind)
}

// recordAgainLocked returns nil if the term accepts records of a kind, and has got all earlier changes.
func (t *table) recordAgainLocked(k *statelog.Kind) error {
	if err := t.d.Term.Check(k); err != nil {
		return err
	}
	for keys := slices.Sorted(maps.Keys(t.unrecorded)); len(keys) > 0; {
		part := t.part(t.entries, keys, recordBytes)
		if err := t.d.Term.Write(k, t.values.encode(part)).Refused(); err != nil {
			return err
		}
		keys = keys[len(part):]
	}
	clear(t.unrecorded)
	return nil
}
