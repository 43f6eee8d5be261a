// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package producers

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

const (
	// pageEntries is the number of entries in a page for a slave. An entry takes at most about 1 KiB.
	pageEntries = 5000
	// stepEntries is the number of entries after which a save releases Table.mu, for which appends wait.
	stepEntries = 256
	// saveDelay is the time after which a master saves a change, unless the consumer offsets are saved before.
	saveDelay = 5 * time.Second
)

// page is the content of the file, of a page, and of a record in the journal. In a record, an entry without runs is
// forgotten.
type page struct {
	Producers []*entry `json:"producers"`
}

func encode(entries []*entry) []byte { return javajson.Marshal(page{entries}, javajson.Standard) }

func decodeRecord(content []byte) ([]*entry, error) {
	var p page
	if err := javajson.Unmarshal(content, &p); err != nil {
		return nil, fmt.Errorf("decode the idempotent producers: %w", err)
	}
	if slices.Contains(p.Producers, nil) {
		return nil, errIncomplete
	}
	return p.Producers, nil
}

var errIncomplete = errors.New("the list of idempotent producers is incomplete")

// decode decodes the file or a page.
func decode(content []byte) ([]*entry, error) {
	entries, err := decodeRecord(content)
	if slices.ContainsFunc(entries, func(e *entry) bool { return len(e.Runs) == 0 }) {
		return nil, errIncomplete
	}
	return entries, err
}

// journalPolicy is a file system that lets the file have a journal only when the upgrade is finished. A program of an
// older format would ignore the journal.
type journalPolicy struct {
	vfs.FS
	table *Table
}

// SmallStateBytes is the result of statefile.SmallBytes.
func (p journalPolicy) SmallStateBytes() int64 {
	if !p.table.mayUseJournal() {
		return math.MaxInt64
	}
	return statefile.SmallBytes(p.FS)
}

func (t *Table) mayUseJournal() bool { return t.d.Format.Finished() >= dataformat.V11 }

// inSteps calls visit with t.mu held for each entry of a sequence, but releases the lock after every stepEntries. It
// returns copies of the entries for which visit returns true.
//
// The sequence may be t.entries. An entry that is added meanwhile may then be missed.
func (t *Table) inSteps(entries iter.Seq[*entry], visit func(*entry) (wanted bool)) []*entry {
	copies := []*entry{}
	visited := 0
	t.mu.Lock()
	defer t.mu.Unlock()
	for e := range entries {
		if visit(e) {
			c := *e
			c.Runs = slices.Clone(e.Runs)
			copies = append(copies, &c)
		}
		visited++
		if visited%stepEntries == 0 {
			t.mu.Unlock()
			copies = slices.Grow(copies, stepEntries)
			t.mu.Lock()
		}
	}
	return copies
}

// allLocked iterates over the entries.
func (t *Table) allLocked(yield func(*entry) bool) { maps.Values(t.entries)(yield) }

// copyAll returns copies of the entries whose newest message is behind a physical offset.
func (t *Table) copyAll(after int64) []*entry {
	return t.inSteps(t.allLocked, func(e *entry) bool { return e.newest().Last > after })
}

func (t *Table) writeFile(w *bufio.Writer) error {
	_, err := w.Write(encode(t.copyAll(-1)))
	return err
}

// Open reads the file and its journal. The table can do without them, so an unreadable file only causes a warning.
func (t *Table) Open() error {
	entries := map[key]*entry{}
	loader := func(decode func([]byte) ([]*entry, error)) func([]byte) error {
		return func(content []byte) error {
			list, err := decode(content)
			for _, e := range list {
				entries[e.key()] = e
			}
			return err
		}
	}
	if _, err := t.file.Load(loader(decode), loader(decodeRecord)); err != nil {
		t.d.Logger.Warn("a batch that an idempotent producer has sent before this start may be stored again", "err", err)
	}
	maps.DeleteFunc(entries, func(_ key, e *entry) bool { return len(e.Runs) == 0 })
	t.mu.Lock()
	t.entries = entries
	t.limitLocked()
	t.mu.Unlock()
	return t.Cut(t.d.Log.LogEnd())
}

// Flush forgets the producers that have been idle for Lifetime, and saves the entries that have changed.
func (t *Table) Flush() error { return t.save(t.file.Flush) }

// Close is like Flush, but leaves the whole table in the file.
func (t *Table) Close() error { return t.save(t.file.Complete) }

func (t *Table) save(write func() error) error {
	t.saving.Lock()
	defer t.saving.Unlock()
	oldest := t.d.Clock.Now().Add(-Lifetime).UnixMilli()
	t.inSteps(t.allLocked, func(e *entry) bool {
		if e.Stored < oldest {
			t.forgetLocked(e)
		}
		return false
	})

	t.mu.Lock()
	unsaved, replaced := t.unsaved, t.replaced
	t.unsaved, t.replaced = nil, false
	t.mu.Unlock()
	changes := t.inSteps(slices.Values(unsaved), func(e *entry) bool {
		e.listed = false
		return !replaced
	})
	if replaced {
		t.file.Replaced()
	} else if len(changes) > 0 {
		t.file.Append(encode(changes))
	}
	if err := write(); err != nil {
		return fmt.Errorf("save the idempotent producers: %w", err)
	}
	return nil
}

// Run saves the changes of a master until ctx ends. Otherwise they would pile up while no group commits, and delay the
// next save of the consumer offsets. Without a journal, each save costs too much for that.
func (t *Table) Run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-t.changed:
		}
		if sleep.For(ctx, saveDelay) && t.mayUseJournal() {
			_ = t.Flush() // The next write of the consumer offsets repeats the attempt, and logs its error.
		}
	}
}

// Cleaned saves the table after files of the log were removed, because no start can read their messages again.
func (t *Table) Cleaned() {
	_ = t.Flush() // The next write of the consumer offsets repeats the attempt, and logs its error.
}

// File returns the content of a file with all changes so far, or nil if the table is empty.
func (t *Table) File() []byte {
	if all := t.copyAll(-1); len(all) > 0 {
		return encode(all)
	}
	return nil
}

// Page returns the next entries for a slave, the oldest first. An entry that changes meanwhile moves to a later page.
func (t *Table) Page(after string) (content []byte, next string) {
	last, err := strconv.ParseInt(after, 10, 64)
	if err != nil {
		last = -1
	}
	entries := t.copyAll(last)
	if len(entries) > pageEntries {
		slices.SortFunc(entries, byAge)
		entries = entries[:pageEntries]
		next = strconv.FormatInt(entries[pageEntries-1].newest().Last, 10)
	}
	return encode(entries), next
}

// Restore adds the entries of some pages. It keeps newer ones, which the log has brought while the pages were under way.
func (t *Table) Restore(pages [][]byte) error {
	var entries []*entry
	for _, content := range pages {
		more, err := decode(content)
		if err != nil {
			return err
		}
		entries = append(entries, more...)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, e := range entries {
		if own := t.entries[e.key()]; own == nil || byAge(own, e) <= 0 {
			t.entries[e.key()] = e
			t.recent, t.replaced = nil, true
		}
	}
	t.limitLocked()
	return nil
}
