// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package coordinate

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

// pageBytes is the size at which a page of a table ends. Only a page with one entry is larger.
const pageBytes = 2 << 20

// Log writes the state records of a master. They need data format 10.
type Log interface {
	// Finished reports whether the upgrade to that format is finished. Until then, tables stay in memory. It must not block.
	Finished() bool
	// Start returns nil if Record writes from now on. It may block.
	Start() error
	// Record appends a record, unless the broker must not write one now. It must not block.
	Record(kind string, change []byte)
	// Wait blocks until the records so far are committed like messages.
	Wait() error
}

// Storage holds the dependencies of the tables of this package.
type Storage struct {
	Logger *slog.Logger
	FS     vfs.FS
	Dir    string // the config directory
	Log    Log
}

// table is a map that is saved and replicated. Its values are never modified. All methods may be called concurrently.
type table[V any] struct {
	name, kind string
	size       func(*V) int // estimates the memory of a value
	log        Log
	file       *statefile.Table

	mu      vsync.Mutex
	entries map[string]*V
	bytes   int
}

// change is the content of a state record, of a record in the journal, of a page, and of the file.
type change[V any] struct {
	Removed []string      `json:"removed,omitempty"`
	Set     map[string]*V `json:"set,omitempty"`
}

// open reads the file. The owner has set name, kind and size. Groups can do without the file, so an error is only logged.
func (t *table[V]) open(s Storage) {
	t.log = s.Log
	t.entries = map[string]*V{}
	t.file = statefile.NewTable(statefile.TableOptions{
		FS:     s.FS,
		Path:   filepath.Join(s.Dir, t.fileName()),
		Logger: s.Logger,
		Encode: func(w *bufio.Writer) error {
			_, err := w.Write(t.encode())
			return err
		},
	})
	load := func(content []byte) error {
		c, err := smalltable.Decode[change[V]](t.name, content)
		t.mergeLocked(c) // Nobody else has the table yet.
		return err
	}
	if _, err := t.file.Load(load, load); err != nil {
		s.Logger.Warn("a state file cannot be read; the broker continues without it", "content", t.name, "err", err)
		t.file.Replaced()
	}
}

func (t *table[V]) fileName() string { return t.kind + ".json" }

func (t *table[V]) encode() []byte { return javajson.Marshal(&change[V]{Set: t.all()}, javajson.Bare) }

// component returns the callbacks that copy and save the table.
func (t *table[V]) component() state.Component {
	whenFinished := func(write func() error) func() error {
		return func() error {
			if !t.log.Finished() {
				return nil
			}
			return write()
		}
	}
	return state.Component{
		Name:    t.name,
		Kind:    t.kind,
		Files:   []string{t.fileName()},
		Derived: true,
		Apply:   t.apply,
		Page:    t.page,
		Restore: t.restore,
		Flush:   whenFinished(t.file.Flush),
		Close:   whenFinished(t.file.Complete),
	}
}

func (t *table[V]) get(key string) *V {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.entries[key]
}

func (t *table[V]) all() map[string]*V {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.entries)
}

func (t *table[V]) bytesOf(key string, v *V) int {
	if v == nil {
		return 0
	}
	return 2*nameBytes + len(key) + t.size(v)
}

// mergeLocked changes only the memory.
func (t *table[V]) mergeLocked(c change[V]) {
	for _, key := range c.Removed {
		t.bytes -= t.bytesOf(key, t.entries[key])
		delete(t.entries, key)
	}
	for key, v := range c.Set {
		if v != nil {
			t.bytes += t.bytesOf(key, v) - t.bytesOf(key, t.entries[key])
			t.entries[key] = v
		}
	}
}

// changeLocked applies a change in memory, and queues it for the file. It returns its record, or nil if it is empty.
func (t *table[V]) changeLocked(c change[V]) []byte {
	if len(c.Removed) == 0 && len(c.Set) == 0 {
		return nil
	}
	record := javajson.Marshal(&c, javajson.Bare)
	t.mergeLocked(c)
	t.file.Append(record)
	return record
}

// recordLocked applies a change at the master.
func (t *table[V]) recordLocked(c change[V]) {
	if record := t.changeLocked(c); record != nil {
		t.log.Record(t.kind, record)
	}
}

// remove removes entries without a record, because every broker applies the deletion of a topic or a group.
func (t *table[V]) remove(match func(key string, v *V) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	var c change[V]
	for key, v := range t.entries {
		if match(key, v) {
			c.Removed = append(c.Removed, key)
		}
	}
	t.changeLocked(c)
}

func (t *table[V]) apply(record []byte, _ int64) error {
	c, err := smalltable.Decode[change[V]](t.name, record)
	if err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mergeLocked(c)
	t.file.Append(record)
	return nil
}

func (t *table[V]) page(after string) (page []byte, next string) {
	all := t.all()
	part := change[V]{Set: map[string]*V{}}
	size := 0
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if key <= after {
			continue
		}
		size += t.bytesOf(key, all[key])
		if size > pageBytes && len(part.Set) > 0 {
			next = after
			break
		}
		part.Set[key] = all[key]
		after = key
	}
	return javajson.Marshal(&part, javajson.Bare), next
}

func (t *table[V]) restore(pages [][]byte) error {
	whole := change[V]{Set: map[string]*V{}}
	for _, page := range pages {
		part, err := smalltable.Decode[change[V]](t.name, page)
		if err != nil {
			return err
		}
		maps.Copy(whole.Set, part.Set)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	whole.Removed = slices.Collect(maps.Keys(t.entries))
	if len(whole.Removed) > 0 || len(whole.Set) > 0 { // A broker without such groups gets no file.
		t.mergeLocked(whole)
		t.file.Replaced()
	}
	return nil
}
