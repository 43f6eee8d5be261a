// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package smalltable loads, saves and copies a replicated table that is small enough to be saved as a whole. Tables
// that need a journal use package versioned.
package smalltable

import (
	"errors"
	"fmt"
	"io/fs"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

// Table holds a snapshot of type T, which is replaced and never modified. C is the decoded form of a state record, of a
// page and of the file. The owner sets the fields, calls Open, and puts Apply, Restore and Flush into its
// state.Component.
type Table[T, C any] struct {
	FS      vfs.FS
	Path    string
	Content string // names the table in errors: "the subgroups"

	Encode  func(*T) []byte // returns the content of the file
	Decode  func([]byte) (C, error)
	Merge   func(old *T, change C) *T  // returns the snapshot after a state record
	Replace func(old *T, pages []C) *T // returns the snapshot after a copy; the file counts as one page
	// Same, if not nil, reports whether the file can stay as it is although the snapshot was replaced.
	Same func(saved, now *T) bool

	// Changing is held while Merge or Replace runs. The owner holds it from Load until it has recorded its change, unless
	// nothing else can change the table meanwhile.
	Changing          vsync.Mutex
	atomic.Pointer[T] // is the current snapshot

	saving vsync.Mutex // is held while the file is written, and guards saved
	saved  *T
}

// Open reads the file, or its backup if the file is missing or damaged. If neither exists, the table is empty.
func (t *Table[T, C]) Open() error {
	t.Store(new(T))
	_, err := statefile.Load(t.FS, t.Path, func(content []byte) error { return t.Restore([][]byte{content}) })
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	t.saved = t.Load()
	return nil
}

// Apply merges a state record into the table.
func (t *Table[T, C]) Apply(record []byte, _ int64) error {
	change, err := t.Decode(record)
	if err != nil {
		return err
	}
	t.Changing.Lock()
	defer t.Changing.Unlock()
	t.Store(t.Merge(t.Load(), change))
	return nil
}

// Restore replaces the table with the pages of a copy. After an error, nothing has changed.
func (t *Table[T, C]) Restore(pages [][]byte) (err error) {
	decoded := make([]C, len(pages))
	for i, page := range pages {
		if decoded[i], err = t.Decode(page); err != nil {
			return err
		}
	}
	t.Changing.Lock()
	defer t.Changing.Unlock()
	t.Store(t.Replace(t.Load(), decoded))
	return nil
}

// Flush writes the file if the table has changed. After an error, the next call tries again.
func (t *Table[T, C]) Flush() error {
	t.saving.Lock()
	defer t.saving.Unlock()
	now := t.Load()
	if now == t.saved || (t.Same != nil && t.Same(t.saved, now)) {
		return nil
	}
	if err := statefile.Write(t.FS, t.Path, t.Encode(now)); err != nil {
		return fmt.Errorf("save %s: %w", t.Content, err)
	}
	t.saved = now
	return nil
}

// Decode decodes JSON. what names the content in the error.
func Decode[C any](what string, content []byte) (C, error) {
	var c, zero C
	if err := javajson.Unmarshal(content, &c); err != nil {
		return zero, fmt.Errorf("decode %s: %w", what, err)
	}
	return c, nil
}
