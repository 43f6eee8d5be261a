// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replication

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

// LogPart is a part of the log, physical offsets.
type LogPart struct {
	Begin int64 `json:"begin"`
	End   int64 `json:"end"`
}

// LostParts are the damaged parts of the log that no broker of the group had undamaged when they were looked for: config/lostLog.json.
type LostParts struct {
	fs   vfs.FS
	path string

	mu    vsync.Mutex // held while the file is written
	parts []LogPart
}

// lostFile is the content of the file.
type lostFile struct {
	Parts []LogPart `json:"parts"`
}

// OpenLostParts reads the file. If that fails, there are no parts.
func OpenLostParts(fsys vfs.FS, path string) (*LostParts, error) {
	l := &LostParts{fs: fsys, path: path}
	var content lostFile
	_, err := statefile.Load(fsys, path, func(b []byte) error {
		content = lostFile{}
		return javajson.Unmarshal(b, &content)
	})
	if errors.Is(err, fs.ErrNotExist) {
		return l, nil
	}
	if err != nil {
		return l, fmt.Errorf("read the lost parts of the log: %w", err)
	}
	l.parts = content.Parts
	return l, nil
}

// Contains reports whether the byte at an offset is in a lost part.
func (l *LostParts) Contains(offset int64) bool { return l.End(offset) > offset }

// End returns the end of the lost part that contains an offset, or the offset if there is none.
func (l *LostParts) End(offset int64) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range l.parts {
		if p.Begin <= offset && offset < p.End {
			return p.End
		}
	}
	return offset
}

// Add adds a part and returns when it is on disk. It removes parts below logBegin, the start of the log.
func (l *LostParts) Add(p LogPart, logBegin int64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if slices.Contains(l.parts, p) {
		return nil
	}
	next := slices.DeleteFunc(slices.Clone(l.parts), func(old LogPart) bool { return old.End <= logBegin })
	next = append(next, p)
	if err := statefile.Write(l.fs, l.path, javajson.Marshal(&lostFile{next}, javajson.Bare)); err != nil {
		return fmt.Errorf("save the lost parts of the log: %w", err)
	}
	l.parts = next
	return nil
}

// Truncate removes the parts behind the end of the log: other records may be there later.
func (l *LostParts) Truncate(end int64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	next := slices.DeleteFunc(slices.Clone(l.parts), func(p LogPart) bool { return p.End > end })
	if len(next) == len(l.parts) {
		return nil
	}
	if err := statefile.Write(l.fs, l.path, javajson.Marshal(&lostFile{next}, javajson.Bare)); err != nil {
		return fmt.Errorf("save the lost parts of the log: %w", err)
	}
	l.parts = next
	return nil
}
