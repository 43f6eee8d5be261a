// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package versioned

import (
	"bufio"
	"fmt"
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/nametable"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// View lists and saves the entries of a Table, but cannot change them. The owner of a Table embeds the View, so that it
// exports only these methods.
type View[V any] interface {
	// Len returns the number of entries.
	Len() int
	// Version returns the data version of the table. Each change increases the version.
	Version() protocol.DataVersion
	// All returns the data version of the table, and all entries sorted by name.
	All() (protocol.DataVersion, []*V)
	// Page returns a part of the result of All, and the total number of entries. See the function Page for the
	// arguments.
	Page(first, size int, known *protocol.DataVersion) (version protocol.DataVersion, part []*V, total int)
	// After returns up to limit entries whose names sort after name. If more entries follow, next is the last returned
	// name, otherwise "". The entries include all changes that were recorded before the call, and may include later
	// changes.
	After(name string, limit int) (version protocol.DataVersion, part []*V, next string)
	// File returns the content that the state file would have with all changes so far.
	File() []byte
	// Flush blocks until all changes are on disk. Concurrent callers share one fsync.
	Flush() error
	// Close writes the state file if the file lacks a change.
	Close() error
}

// Options holds what a Table needs from its owner, which is the table of topics or the table of consumer groups.
type Options[V any] struct {
	File File
	Now  func() time.Time

	// Entries holds the entries by name. The owner changes them while it holds Lock, and calls Table.AppendLocked for
	// each change before it unlocks. So the entries, the version and the journal always agree.
	Entries *nametable.Table[V]
	Lock    sync.Locker

	NameOf    func(entry *V) string
	ValidName func(name string) bool

	// Encode writes the content of the state file. It is called without Lock.
	Encode func(w *bufio.Writer) error
}

// Table keeps named entries, with a data version, in a state file and its journal.
type Table[V any] struct {
	o       Options[V]
	file    *statefile.JournaledFile
	invalid nametable.Names      // the names that Restore has skipped
	version protocol.DataVersion // guarded by o.Lock
}

// New returns an empty table. The caller must call Load before it uses the table.
func New[V any](o Options[V]) *Table[V] { return &Table[V]{o: o} }

// Loader holds the steps of Load that depend on the format. F is the content of the state file, and C is a record of
// the journal.
type Loader[F any, C Change] struct {
	// Complete reports whether a decoded file has all of its tables, see Read.
	Complete func(content *F) bool
	// FromFile restores the entries of the file, and returns the version of the file.
	FromFile func(content *F) protocol.DataVersion
	// FromJournal applies a change that is newer than the file.
	FromJournal func(change C) error
	// AddMissing adds the entries that must always exist, and reports whether any was missing.
	AddMissing func() bool
	// AdvanceIfAdded gives a stored table a new version if AddMissing has added an entry.
	AdvanceIfAdded bool
}

// Load fills a table from its state file and journal, which need not exist. If Load succeeds, the caller must close the
// table.
func Load[V, F any, C Change](t *Table[V], l Loader[F, C]) error {
	f := t.o.File
	content, err := Read(f, l.Complete)
	if err != nil {
		return err
	}
	found := content != nil
	if found {
		t.version = l.FromFile(content)
	}
	journal, replayed, err := Replay(f, &t.version, l.FromJournal)
	if err != nil {
		return err
	}
	f.WarnInvalid(&t.invalid)

	added := l.AddMissing()
	switch {
	case !found && !replayed:
		t.version = protocol.NewDataVersion(t.o.Now())
	case added && l.AdvanceIfAdded:
		t.AdvanceLocked()
	}
	outdated := !found || replayed || added
	t.file = statefile.OpenJournaledFile(journal, t.o.Encode, outdated, f.Logger)
	return nil
}

// Restore stores an entry that a Loader has read. It skips an entry with an invalid name, for which Load logs a
// warning.
func (t *Table[V]) Restore[_ vsync.OnUse](entry *V) {
	name := t.o.NameOf(entry)
	if !t.o.ValidName(name) {
		t.invalid.Add(name)
		return
	}
	t.o.Entries.Put(name, entry)
}

// Present returns the entries of a decoded JSON object in the order of their keys, without those that are null.
func Present[E any](decoded map[string]*E) iter.Seq2[string, *E] {
	return func(yield func(string, *E) bool) {
		for _, name := range slices.Sorted(maps.Keys(decoded)) {
			if entry := decoded[name]; entry != nil && !yield(name, entry) {
				return
			}
		}
	}
}

// Named returns the names of entries with the values that stored returns for them, as input for WriteTable.
func (t *Table[V]) Named[_ vsync.OnUse](entries []*V, stored func(*V) any) iter.Seq2[string, any] {
	return func(yield func(string, any) bool) {
		for _, entry := range entries {
			if !yield(t.o.NameOf(entry), stored(entry)) {
				return
			}
		}
	}
}

// AdvanceLocked gives the table a new version, without a record in the journal.
func (t *Table[V]) AdvanceLocked[_ vsync.OnUse]() { t.version.Advance(t.o.Now(), 0) }

// AppendLocked gives the table a new version, and appends the change that changeAt returns for that version to the
// journal. It then passes the encoded change to record, which may be nil. The journal comes first, because it must have
// every change that record writes to the commit log. AppendLocked returns the number of the change in the journal.
func (t *Table[V]) AppendLocked[_ vsync.OnUse](changeAt func(protocol.DataVersion) Change, record func(change []byte)) uint64 {
	t.AdvanceLocked()
	text := Encode(changeAt(t.version))
	n := t.file.Append(text)
	if record != nil {
		record(text)
	}
	return n
}

// Durable reports whether the change with the number n is on disk. It takes no lock.
func (t *Table[V]) Durable[_ vsync.OnUse](n uint64) bool { return t.file.Durable(n) }

// WaitDurable blocks until the change with the number n is on disk. The caller must not hold Options.Lock.
func (t *Table[V]) WaitDurable[_ vsync.OnUse](n uint64) error { return t.file.WaitDurable(n) }

// AllLocked is like All, for a caller that holds Options.Lock.
func (t *Table[V]) AllLocked[_ vsync.OnUse]() (protocol.DataVersion, []*V) {
	return t.version, t.o.Entries.Sorted()
}

// View returns the methods that the owner exports.
func (t *Table[V]) View[_ vsync.OnUse]() View[V] { return view[V]{t} }

// view implements View. Table itself does not, because each user of its owner would compile the methods again.
type view[V any] struct{ *Table[V] }

// Len implements View.
func (t view[V]) Len() int { return t.o.Entries.Len() }

// Version implements View.
func (t view[V]) Version() protocol.DataVersion {
	t.o.Lock.Lock()
	defer t.o.Lock.Unlock()
	return t.version
}

// All implements View.
func (t view[V]) All() (protocol.DataVersion, []*V) {
	t.o.Lock.Lock()
	defer t.o.Lock.Unlock()
	return t.AllLocked()
}

// Page implements View.
func (t view[V]) Page(first, size int, known *protocol.DataVersion) (protocol.DataVersion, []*V, int) {
	version, all := t.All()
	return version, Page(all, version, first, size, known), len(all)
}

// After implements View.
func (t view[V]) After(name string, limit int) (version protocol.DataVersion, part []*V, next string) {
	version = t.Version() // takes the lock, and so waits for a change that is in progress
	part, more := t.o.Entries.After(name, max(limit, 1))
	if more {
		next = t.o.NameOf(part[len(part)-1])
	}
	return version, part, next
}

// File implements View.
func (t view[V]) File() []byte { return statefile.Encoded(t.o.Encode) }

// Flush implements View.
func (t view[V]) Flush() error {
	if err := t.file.Flush(); err != nil {
		return fmt.Errorf("save %s: %w", t.o.File.Content, err)
	}
	return nil
}

// Close implements View.
func (t view[V]) Close() error {
	if err := t.file.Close(); err != nil {
		return fmt.Errorf("write %s: %w", t.o.File.Content, err)
	}
	return nil
}
