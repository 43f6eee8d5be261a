// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package statemap

// How the entries are saved, copied and backed up.

import (
	"bufio"
	"fmt"
	"maps"
	"math"
	"path/filepath"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
)

const (
	// pageBytes is the memory of the entries at which a page ends. Only a page with one entry has more. Escaping can make
	// the encoded page six times as large.
	pageBytes = 2 << 20
	// recordBytes is like pageBytes for a state record that repeats changes.
	recordBytes = 256 << 10
)

func newTable(d Deps, s Spec, values valueType) *table {
	t := &table{d: d, spec: s, values: values, entries: entries{}, unrecorded: map[string]bool{}}
	fsys := d.FS
	if s.NoJournal {
		fsys = statefile.WithSmallBytes(fsys, math.MaxInt64)
	}
	t.file = statefile.NewTable(statefile.TableOptions{
		FS:           fsys,
		Path:         filepath.Join(d.Dir, s.File),
		Logger:       d.Logger,
		Encode:       t.writeFile,
		AllowJournal: s.AllowJournal,
	})
	return t
}

// Component returns the callbacks that copy, save and back up the table. The owner may add others, and passes the result
// to state.State.Add.
func (t *table) Component() state.Component {
	return state.Component{
		Name:      t.spec.Name,
		Kind:      t.spec.Kind.Name,
		Files:     []string{t.spec.File},
		Journaled: !t.spec.NoJournal,
		Derived:   t.optional,
		Apply:     t.apply,
		Page:      t.page,
		Restore:   t.restore,
		Backup:    t.backup,
		Flush:     t.Flush,
		Close:     func() error { return t.save(t.file.Complete) },
	}
}

func (t *table) decode(content []byte) (entries, error) {
	c, err := t.values.decode(content)
	if err != nil {
		return nil, fmt.Errorf("decode the %s: %w", t.spec.Name, err)
	}
	return c, nil
}

// add decodes a file, a page or a record of the journal, and applies it to all.
func (t *table) add(all entries, content []byte) error {
	c, err := t.decode(content)
	for key, v := range c {
		if v == nil {
			delete(all, key)
		} else {
			all[key] = v
		}
	}
	return err
}

func (t *table) load() error {
	all := entries{}
	add := func(content []byte) error { return t.add(all, content) }
	if _, err := t.file.Load(add, add); err != nil {
		return fmt.Errorf("read the %s: %w", t.spec.Name, err)
	}
	t.storeLocked(all) // Nobody else has the table yet.
	return nil
}

func (t *table) loadOptional() {
	t.optional = true
	if err := t.load(); err != nil {
		t.d.Logger.Warn("a state file cannot be read; the broker continues without it", "content", t.spec.Name, "err", err)
		t.file.Replaced()
	}
}

// durable reports whether the table may leave the memory.
func (t *table) durable() bool { return !t.spec.AfterUpgrade || t.d.Term.Finished(t.spec.Kind) }

// Flush blocks until the changes so far are on disk. After an error, the next call tries again.
func (t *table) Flush() error { return t.save(t.file.Flush) }

func (t *table) save(write func() error) error {
	if !t.durable() {
		return nil
	}
	if err := write(); err != nil {
		return fmt.Errorf("save the %s: %w", t.spec.Name, err)
	}
	return nil
}

func (t *table) writeFile(w *bufio.Writer) error {
	if t.values.writeFile != nil {
		t.values.writeFile(w, t.all())
		return nil
	}
	_, err := w.Write(t.values.encode(t.all()))
	return err
}

func (t *table) backup(b *state.Backup) {
	if t.Bytes() > 0 && t.durable() {
		b.Files[t.spec.File] = statefile.Encoded(t.writeFile)
	}
}

// part returns the entries of the first keys, up to a limit of bytes. It has at least one entry, unless keys is empty.
func (t *table) part(all entries, keys []string, limit int) entries {
	part := entries{}
	for _, key := range keys {
		limit -= max(t.bytesOf(key, all[key]), len(key))
		if limit < 0 && len(part) > 0 {
			break
		}
		part[key] = all[key]
	}
	return part
}

func (t *table) page(after string) (page []byte, next string) {
	all := t.all()
	maps.DeleteFunc(all, func(key string, _ any) bool { return key <= after })
	keys := slices.Sorted(maps.Keys(all))
	part := t.part(all, keys, pageBytes)
	if len(part) < len(keys) {
		next = keys[len(part)-1]
	}
	return t.values.encode(part), next
}

// restore replaces the table with the pages of a copy. After an error, nothing has changed.
func (t *table) restore(pages [][]byte) error {
	if len(pages) == 0 && t.keepsWithoutPages {
		return nil
	}
	c := entries{}
	for _, page := range pages {
		if err := t.add(c, page); err != nil {
			return err
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for key := range t.entries {
		if _, stays := c[key]; !stays {
			c[key] = nil
		}
	}
	if differs := t.storeLocked(c); differs { // So a table that stays empty gets no file.
		t.file.Replaced()
	}
	return nil
}
