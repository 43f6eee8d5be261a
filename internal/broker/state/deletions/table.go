// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package deletions

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/table/versioned"
	"github.com/goddard-mq/goddard/internal/cluster/staterecord"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Deletion is the deletion of topics, or of a consumer group.
type Deletion struct {
	Topics   []string `json:"topics,omitempty"`
	Group    string   `json:"group,omitempty"`
	Progress bool     `json:"progress,omitempty"` // the offsets of the group go, too

	ID         string   `json:"id"`
	At         int64    `json:"at"`                   // where the log ended when it began, a physical offset
	Dependents []string `json:"dependents,omitempty"` // topics that go, too
	Parents    []string `json:"parents,omitempty"`    // those of Topics that have lite topics
}

// Change is a state record, a page, a record of the journal, or the whole file.
type Change = staterecord.Deletions[Deletion]

// Decode decodes a state record or a page.
func Decode(content []byte) (c Change, err error) {
	if err := javajson.Unmarshal(content, &c); err != nil {
		return c, fmt.Errorf("decode a deletion: %w", err)
	}
	return c, nil
}

// Table has the pending deletions and the tombstones. Its methods may be called concurrently.
type Table struct {
	at versioned.File

	mu         vsync.Mutex
	file       *statefile.JournaledFile // nil until the first deletion
	version    protocol.DataVersion
	pending    []Deletion
	tombstones map[string]int64
	pager      versioned.Pager
}

// New returns an empty table. The caller calls Load, and Close at the end.
func New(at versioned.File) *Table { return &Table{at: at, tombstones: map[string]int64{}} }

// Load reads the files, if there are any.
func (t *Table) Load() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, path := range append(statefile.JournalPaths(t.at.Path), t.at.Path) {
		if _, err := t.at.FS.Stat(path); !errors.Is(err, fs.ErrNotExist) {
			return t.openLocked()
		}
	}
	return nil
}

func (t *Table) openLocked() error {
	all, err := versioned.Read(t.at, func(c *Change) bool { return c.Replace })
	if err != nil {
		return err
	}
	if all != nil {
		t.version = all.Version
		t.applyLocked(all)
	}
	journal, replayed, err := versioned.Replay(t.at, &t.version, func(c Change) error {
		t.applyLocked(&c)
		return nil
	})
	if err == nil {
		t.file = statefile.OpenJournaledFile(journal, t.encode, replayed, t.at.Logger)
	}
	return err
}

func (t *Table) applyLocked(c *Change) {
	t.pending = c.Apply(t.pending, staterecord.DeletionTable[Deletion]{
		ID:           func(d Deletion) string { return d.ID },
		Clear:        func() { t.tombstones = map[string]int64{} },
		SetTombstone: func(name string, at int64) { t.tombstones[name] = at },
	})
}

// Apply makes a change. It does not wait for the disk.
func (t *Table) Apply(c Change) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.file == nil {
		if len(c.Begun) == 0 && len(c.Tombstones) == 0 {
			return nil
		}
		if err := t.openLocked(); err != nil {
			return err
		}
	}
	t.changeLocked(c)
	return nil
}

func (t *Table) changeLocked(c Change) {
	t.version.Counter++
	c.Version = t.version
	t.applyLocked(&c)
	t.file.Append(versioned.Encode(c))
}

// Pending returns the deletions that are not finished.
func (t *Table) Pending() []Deletion {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.pending)
}

// Tombstone returns the physical offset at which the log ended when the named light message queue (LMQ) was last
// deleted, or 0 if there is no tombstone. When the queues are rebuilt from the log, the messages of this LMQ before
// that offset are skipped. A tombstone is kept until retention has removed that part of the log.
//
// Lite topics are stored as LMQs, so they get tombstones too. So does their parent topic when it is deleted.
//
// An ordinary topic needs no tombstone, because its settings hold the offset at which it was created, and the rebuild
// skips older messages. An LMQ has no settings that could hold such an offset.
func (t *Table) Tombstone(name string) int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.tombstones[name]
}

// HasTombstones reports whether the table has any tombstone.
func (t *Table) HasTombstones() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.tombstones) > 0
}

// Confine drops the tombstones before the beginning of the log. It moves those behind its end to the end: they would cover new messages.
func (t *Table) Confine(begin, end int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	moved := map[string]int64{}
	for name, at := range t.tombstones {
		if at > end {
			moved[name] = end
		} else if at < begin {
			delete(t.tombstones, name) // it leaves the file with the next snapshot
		}
	}
	if len(moved) > 0 {
		t.changeLocked(Change{Tombstones: moved})
	}
}

// pageNames is the number of tombstones in a page.
const pageNames = 20_000

// Page implements state.Component.Page.
func (t *Table) Page(after string) (page []byte, next string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := Change{Begun: t.pending, Tombstones: map[string]int64{}}
	next = t.pager.Page(after, func() []string { return slices.Collect(maps.Keys(t.tombstones)) }, func(name string) (full bool) {
		if at, ok := t.tombstones[name]; ok {
			c.Tombstones[name] = at
		}
		return len(c.Tombstones) >= pageNames
	})
	return versioned.Encode(c), next
}

// Restore implements state.Component.Restore.
func (t *Table) Restore(pages [][]byte) error {
	all := Change{Replace: true, Tombstones: map[string]int64{}}
	for _, page := range pages {
		c, err := Decode(page)
		if err != nil {
			return err
		}
		all.Begun = c.Begun
		maps.Copy(all.Tombstones, c.Tombstones)
	}
	return t.Apply(all)
}

// File returns the content of a file with all changes so far.
func (t *Table) File() []byte { return statefile.Encoded(t.encode) }

// encode writes the table as a Change.
func (t *Table) encode(w *bufio.Writer) error {
	t.mu.Lock()
	head, tombstones := versioned.Encode(Change{Version: t.version, Replace: true, Begun: t.pending}), maps.Clone(t.tombstones)
	t.mu.Unlock()
	return versioned.WriteTable(w, bytes.TrimSuffix(head, []byte("}")), "tombstones", versioned.Sorted(tombstones))
}

// Flush blocks until all changes are on disk.
func (t *Table) Flush() error { return t.ifOpen((*statefile.JournaledFile).Flush) }

// Close writes the file if it lacks a change.
func (t *Table) Close() error { return t.ifOpen((*statefile.JournaledFile).Close) }

func (t *Table) ifOpen(do func(*statefile.JournaledFile) error) error {
	t.mu.Lock()
	f := t.file
	t.mu.Unlock()
	if f == nil {
		return nil
	}
	return do(f)
}
