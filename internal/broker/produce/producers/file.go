// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package producers

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"

	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

// pageEntries is the number of entries in a page for a slave. An entry takes at most about 1 KiB.
const pageEntries = 5000

// page is the content of the file, and of a page.
type page struct {
	Producers []*entry `json:"producers"`
}

func encode(entries []*entry) []byte { return javajson.Marshal(page{entries}, javajson.Standard) }

func decode(content []byte) ([]*entry, error) {
	var p page
	if err := javajson.Unmarshal(content, &p); err != nil {
		return nil, fmt.Errorf("decode the idempotent producers: %w", err)
	}
	if slices.ContainsFunc(p.Producers, func(e *entry) bool { return e == nil || len(e.Runs) == 0 }) {
		return nil, errors.New("the list of idempotent producers is incomplete")
	}
	return p.Producers, nil
}

// copyLocked returns copies of the entries whose newest message is behind a physical offset.
func (t *Table) copyLocked(after int64) []*entry {
	copies := []*entry{}
	for _, e := range t.entries {
		if e.newest().Last > after {
			c := *e
			c.Runs = slices.Clone(e.Runs)
			copies = append(copies, &c)
		}
	}
	return copies
}

// Open reads the file. The table can do without it, so an unreadable file only causes a warning.
func (t *Table) Open() error {
	t.mu.Lock()
	t.entries = map[key]*entry{}
	t.mu.Unlock()
	_, err := statefile.Load(t.d.FS, t.d.Path, func(content []byte) error { return t.Restore([][]byte{content}) })
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.d.Logger.Warn("a batch that an idempotent producer has sent before this start may be stored again", "err", err)
	}
	return t.Cut(t.d.Log.LogEnd())
}

// Flush forgets the producers that have been idle for Lifetime, and writes the file if the table has changed.
func (t *Table) Flush() error {
	t.saving.Lock()
	defer t.saving.Unlock()
	oldest := t.d.Clock.Now().Add(-Lifetime).UnixMilli()
	var entries []*entry
	t.mu.Lock()
	t.forgetLocked(func(e *entry) bool { return e.Stored < oldest })
	if t.changed {
		entries, t.changed = t.copyLocked(-1), false
	}
	t.mu.Unlock()
	if entries == nil {
		return nil
	}
	if err := statefile.Write(t.d.FS, t.d.Path, encode(entries)); err != nil {
		t.mu.Lock()
		t.changed = true
		t.mu.Unlock()
		return fmt.Errorf("save the idempotent producers: %w", err)
	}
	return nil
}

// Cleaned saves the table after files of the log were removed, because no start can read their messages again.
func (t *Table) Cleaned() {
	_ = t.Flush() // The next write of the consumer offsets repeats the attempt, and logs its error.
}

// Page returns the next entries for a slave, the oldest first. An entry that changes meanwhile moves to a later page.
func (t *Table) Page(after string) (content []byte, next string) {
	last, err := strconv.ParseInt(after, 10, 64)
	if err != nil {
		last = -1
	}
	t.mu.Lock()
	entries := t.copyLocked(last)
	t.mu.Unlock()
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
			t.recent, t.changed = nil, true
		}
	}
	t.limitLocked()
	return nil
}
