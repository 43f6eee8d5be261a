// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package statemap saves and replicates a map that a broker can do without. It owns the file with its journal, the pages
// of a copy, and the content of the state records. All of them have the form of [Change].
package statemap

import (
	"bufio"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/table/smalltable"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

const (
	// pageBytes is the size at which a page ends. Only a page with one entry is larger.
	pageBytes = 2 << 20
	// entryBytes estimates the memory of an entry beyond its key and value.
	entryBytes = 128
)

// Log writes the state records of a master. Its methods must not block.
type Log interface {
	// Finished reports whether the upgrade to the data format of the map is finished. Until then, the map stays in memory.
	Finished() bool
	// Record appends a record, unless the broker must not write one now.
	Record(kind string, change []byte)
}

// Options configures a Map.
type Options[V any] struct {
	Name   string       // is the state.Component.Name
	Kind   string       // is the kind of the state records, and the name of the file without ".json"
	Size   func(*V) int // estimates the memory of a value
	Logger *slog.Logger
	FS     vfs.FS
	Dir    string // is the config directory
	Log    Log
}

// Map is a map that is saved and replicated. Its values are never modified. All methods may be called concurrently.
type Map[V any] struct {
	o    Options[V]
	file *statefile.Table

	mu      vsync.RWMutex
	entries map[string]*V
	bytes   int
}

// Change is the content of a state record, of a record in the journal, of a page, and of the file.
type Change[V any] struct {
	Removed []string      `json:"removed,omitempty"`
	Set     map[string]*V `json:"set,omitempty"`
}

// Open reads the file. An error is only logged, and leaves the map empty.
func Open[V any](o Options[V]) *Map[V] {
	m := &Map[V]{o: o, entries: map[string]*V{}}
	m.file = statefile.NewTable(statefile.TableOptions{
		FS:     o.FS,
		Path:   filepath.Join(o.Dir, m.fileName()),
		Logger: o.Logger,
		Encode: func(w *bufio.Writer) error {
			_, err := w.Write(m.encode())
			return err
		},
	})
	load := func(content []byte) error {
		c, err := smalltable.Decode[Change[V]](o.Name, content)
		m.mergeLocked(c) // Nobody else has the map yet.
		return err
	}
	if _, err := m.file.Load(load, load); err != nil {
		o.Logger.Warn("a state file cannot be read; the broker continues without it", "content", o.Name, "err", err)
		m.file.Replaced()
	}
	return m
}

func (m *Map[V]) fileName() string { return m.o.Kind + ".json" }

func (m *Map[V]) encode() []byte { return javajson.Marshal(&Change[V]{Set: m.All()}, javajson.Bare) }

// Component returns the callbacks that copy, save and back up the map. The owner adds those for deletions.
func (m *Map[V]) Component() state.Component {
	whenFinished := func(write func() error) func() error {
		return func() error {
			if !m.o.Log.Finished() {
				return nil
			}
			return write()
		}
	}
	return state.Component{
		Name:    m.o.Name,
		Kind:    m.o.Kind,
		Files:   []string{m.fileName()},
		Derived: true,
		Apply:   m.apply,
		Page:    m.page,
		Restore: m.restore,
		Backup:  m.backup,
		Flush:   whenFinished(m.file.Flush),
		Close:   whenFinished(m.file.Complete),
	}
}

// Get returns the value of a key, or nil.
func (m *Map[V]) Get(key string) *V {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.entries[key]
}

// All returns a copy of the map.
func (m *Map[V]) All() map[string]*V {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return maps.Clone(m.entries)
}

// Each iterates over the entries. The body of the loop must not use the map.
func (m *Map[V]) Each(yield func(key string, v *V) bool) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	maps.All(m.entries)(yield)
}

// Bytes returns an estimate of the memory of all entries.
func (m *Map[V]) Bytes() int {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.bytes
}

// BytesOf returns what an entry adds to Bytes. v may be nil.
func (m *Map[V]) BytesOf(key string, v *V) int {
	if v == nil {
		return 0
	}
	return entryBytes + len(key) + m.o.Size(v)
}

// Change applies a change at the master, and records it. It does not block.
func (m *Map[V]) Change(c Change[V]) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if record := m.changeLocked(c); record != nil {
		m.o.Log.Record(m.o.Kind, record)
	}
}

// RemoveIf removes entries without a record, because every broker applies the deletion of a topic or a group.
func (m *Map[V]) RemoveIf(match func(key string, v *V) bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	var c Change[V]
	for key, v := range m.entries {
		if match(key, v) {
			c.Removed = append(c.Removed, key)
		}
	}
	m.changeLocked(c)
}

// mergeLocked changes only the memory.
func (m *Map[V]) mergeLocked(c Change[V]) {
	for _, key := range c.Removed {
		m.bytes -= m.BytesOf(key, m.entries[key])
		delete(m.entries, key)
	}
	for key, v := range c.Set {
		if v != nil {
			m.bytes += m.BytesOf(key, v) - m.BytesOf(key, m.entries[key])
			m.entries[key] = v
		}
	}
}

// changeLocked applies a change in memory, and queues it for the file. It returns its record, or nil if it is empty.
func (m *Map[V]) changeLocked(c Change[V]) []byte {
	if len(c.Removed) == 0 && len(c.Set) == 0 {
		return nil
	}
	record := javajson.Marshal(&c, javajson.Bare)
	m.mergeLocked(c)
	m.file.Append(record)
	return record
}

func (m *Map[V]) apply(record []byte, _ int64) error {
	c, err := smalltable.Decode[Change[V]](m.o.Name, record)
	if err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mergeLocked(c)
	m.file.Append(record)
	return nil
}

func (m *Map[V]) page(after string) (page []byte, next string) {
	all := m.All()
	part := Change[V]{Set: map[string]*V{}}
	size := 0
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if key <= after {
			continue
		}
		size += m.BytesOf(key, all[key])
		if size > pageBytes && len(part.Set) > 0 {
			next = after
			break
		}
		part.Set[key] = all[key]
		after = key
	}
	return javajson.Marshal(&part, javajson.Bare), next
}

func (m *Map[V]) restore(pages [][]byte) error {
	whole := Change[V]{Set: map[string]*V{}}
	for _, page := range pages {
		part, err := smalltable.Decode[Change[V]](m.o.Name, page)
		if err != nil {
			return err
		}
		maps.Copy(whole.Set, part.Set)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	whole.Removed = slices.Collect(maps.Keys(m.entries))
	if len(whole.Removed) > 0 || len(whole.Set) > 0 { // A map that stays empty gets no file.
		m.mergeLocked(whole)
		m.file.Replaced()
	}
	return nil
}

func (m *Map[V]) backup(b *state.Backup) {
	if m.Bytes() > 0 && m.o.Log.Finished() {
		b.Files[m.fileName()] = m.encode()
	}
}
