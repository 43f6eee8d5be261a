// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package versioned

import (
	"bufio"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"log/slog"
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/table/nametable"
	"github.com/goddard-mq/goddard/internal/cluster/staterecord"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// File is the state file of a table.
type File struct {
	FS      vfs.FS
	Path    string
	Logger  *slog.Logger
	Content string // for log messages and errors: "topics"
}

// Read decodes the file. If it is missing or damaged, Read logs a warning and decodes the backup. It returns nil if there is neither.
// A file is damaged, too, if complete returns false: every server writes all tables, and an empty file must not pass for an empty
// table.
func Read[T any](f File, complete func(*T) bool) (*T, error) {
	var content *T
	from, err := statefile.Load(f.FS, f.Path, func(b []byte) error {
		content = new(T)
		if err := javajson.Unmarshal(b, content); err != nil {
			return err
		}
		if !complete(content) {
			return errors.New("a table is missing")
		}
		return nil
	})
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("read %s: %w", f.Content, err)
	case from != f.Path:
		f.Logger.Warn("state file is missing or damaged; the backup is used", "content", f.Content, "file", f.Path, "backup", from)
	}
	return content, nil
}

// Change is a record of the journal, which is JSON.
type Change = staterecord.Versioned

// Replay opens the journal and applies the changes that are newer than version, the version of the file. It advances version, and
// reports whether there were any. The caller closes the journal.
func Replay[C Change](f File, version *protocol.DataVersion, apply func(C) error) (j *statefile.Journal, replayed bool, err error) {
	j, err = statefile.OpenJournal(f.FS, f.Path, func(record []byte) error {
		var c C
		if err := javajson.Unmarshal(record, &c); err != nil {
			return err
		}
		made := c.MadeVersion()
		if !staterecord.IsNewer(made, *version) {
			return nil
		}
		if err := apply(c); err != nil {
			return err
		}
		*version, replayed = made, true
		return nil
	})
	if err != nil {
		return nil, false, fmt.Errorf("read the journal of %s: %w", f.Content, err)
	}
	if damaged := j.Damaged(); damaged != nil {
		f.Logger.Error("journal is damaged: changes are lost", "content", f.Content, "file", f.Path, "err", damaged)
	}
	return j, replayed, nil
}

// Encode returns a change as a record of the journal.
func Encode(c Change) []byte { return javajson.Marshal(c, javajson.Bare) }

// WarnInvalid logs the names of entries that were ignored.
func (f File) WarnInvalid(names *nametable.Names) {
	if names.Len() > 0 {
		f.Logger.Warn("entries of a state file are ignored: their names are too long, or cannot be used in directory names",
			"content", f.Content, "file", f.Path, "names", names)
	}
}

// AppendVersion begins a file.
func AppendVersion(b []byte, version protocol.DataVersion) []byte {
	return javajson.Append(append(b, `{"dataVersion":`...), version, javajson.Bare)
}

// WriteTable writes a file: head, which begins with AppendVersion, and then the last table, one entry per line.
func WriteTable(w *bufio.Writer, head []byte, name string, entries iter.Seq2[string, any]) error {
	_, _ = fmt.Fprintf(w, "%s,\n%q:", head, name) // the last write repeats an error
	WriteEntries(w, entries)
	_, err := w.WriteString("}\n")
	return err
}

// WriteEntries writes a JSON object, one entry per line. Errors stay in w.
func WriteEntries(w *bufio.Writer, entries iter.Seq2[string, any]) {
	_ = w.WriteByte('{')
	separator := "\n"
	for key, value := range entries {
		line := javajson.Append(append(w.AvailableBuffer(), separator...), key, javajson.Bare)
		_, _ = w.Write(javajson.Append(append(line, ':'), value, javajson.Bare))
		separator = ",\n"
	}
	_, _ = w.WriteString("\n}")
}

// Sorted returns the entries of a map in the order of their keys, for WriteEntries.
func Sorted[V any](table map[string]V) iter.Seq2[string, any] {
	return func(yield func(string, any) bool) {
		for _, key := range slices.Sorted(maps.Keys(table)) {
			if !yield(key, table[key]) {
				return
			}
		}
	}
}

// Page returns up to size entries of a sorted table, starting at index first, for clients that read it in parts. If the client has
// read another version of the table, or none, the page starts at 0.
func Page[T any](all []T, version protocol.DataVersion, first, size int, known *protocol.DataVersion) []T {
	if known == nil || !known.Equal(version) {
		first = 0
	}
	first = min(max(first, 0), len(all))
	return all[first:min(first+max(size, 0), len(all))]
}
