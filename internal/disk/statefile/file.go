// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package statefile

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/text/textfile"
)

// Suffixes of the files beside a state file.
const (
	backupSuffix  = ".bak"     // the previous generation, complete
	tempSuffix    = ".tmp"     // being written; ignored after a crash
	damagedSuffix = ".damaged" // a file that could not be decoded, kept for inspection
)

// DamagedError is returned if there is a state file, but neither it nor its backup can be used.
type DamagedError struct {
	Path   string
	Err    error // what is wrong with the file
	Backup error // what is wrong with the backup
}

func (e *DamagedError) Error() string {
	return fmt.Sprintf("%s is damaged (%v) and its backup %s%s cannot be used (%v): restore one of them from a copy, or remove both to start without their content",
		e.Path, e.Err, filepath.Base(e.Path), backupSuffix, e.Backup)
}

// Unwrap returns the error of the file itself.
func (e *DamagedError) Unwrap() error { return e.Err }

var errBlank = errors.New("the file is empty or contains only zero bytes")

// Load reads the state file at path and passes its content to decode. If the file is missing, empty, zeroed, or refused
// by decode, it does the same with the backup, the previous generation. decode must discard the results of a refused
// attempt.
//
// decode should refuse JSON that lacks the field for the entries, such as "offsetTable" in the file of consumer
// offsets. Every server writes that field, even if the table is empty. So {} is a damaged file, and not an empty table.
//
// from is the path that was read. If it is not path, the caller should log a warning. The error is fs.ErrNotExist if
// there is neither a file nor a backup, and a *DamagedError if neither can be used.
//
// If the backup is used, a damaged file is renamed to <file>.damaged.
func Load(fsys vfs.FS, path string, decode func([]byte) error) (from string, err error) {
	from, damaged, err := loadNewest(fsys, path, decode)
	if err == nil && damaged {
		// Move the damaged file aside. Otherwise the next Write would turn it into the backup, and overwrite the good
		// backup.
		if err := fsys.Rename(path, path+damagedSuffix); err != nil {
			return "", fmt.Errorf("move damaged file %s aside: %w", path, err)
		}
	}
	return from, err
}

// Peek is like Load, but changes nothing on disk. It is for callers that do not own the file.
func Peek(fsys vfs.FS, path string, decode func([]byte) error) (from string, err error) {
	from, _, err = loadNewest(fsys, path, decode)
	return from, err
}

// loadNewest decodes the file or else its backup. damaged reports whether the backup was used although there is a file.
func loadNewest(fsys vfs.FS, path string, decode func([]byte) error) (from string, damaged bool, err error) {
	fileErr := loadFile(fsys, path, decode)
	if fileErr == nil {
		return path, false, nil
	}
	missing := errors.Is(fileErr, fs.ErrNotExist)
	var content *contentError
	if !missing && !errors.As(fileErr, &content) {
		return "", false, fileErr // permission or I/O: the content may be good
	}
	backup := path + backupSuffix
	backupErr := loadFile(fsys, backup, decode)
	switch {
	case backupErr == nil:
		return backup, !missing, nil
	case missing && errors.Is(backupErr, fs.ErrNotExist):
		return "", false, fileErr
	case missing:
		return "", false, fmt.Errorf("%s is missing and its backup cannot be used: %w", path, backupErr)
	case errors.Is(backupErr, fs.ErrNotExist):
		backupErr = errors.New("it does not exist")
	}
	return "", false, &DamagedError{Path: path, Err: fileErr, Backup: backupErr}
}

// contentError is an error in the content of a file that could be read.
type contentError struct{ err error }

func (e *contentError) Error() string { return e.err.Error() }
func (e *contentError) Unwrap() error { return e.err }

func loadFile(fsys vfs.FS, path string, decode func([]byte) error) error {
	b, err := vfs.ReadFile(fsys, path)
	if err != nil {
		return err
	}
	if blank(b) {
		return &contentError{errBlank}
	}
	if err := decode(b); err != nil {
		// A file that was changed with an editor can have a byte order mark. The bytes are tried first, because some files are binary.
		if text, textErr := textfile.Decode(b); textErr != nil || len(text) == 0 || bytes.Equal(text, b) || decode(text) != nil {
			return &contentError{err}
		}
	}
	return nil
}

func blank(b []byte) bool {
	return !slices.ContainsFunc(b, func(c byte) bool { return c != 0 })
}

// Write replaces the state file at path and keeps the old one as its backup, <file>.bak. If it returns nil, the new content
// survives a crash. After an error, or a crash before it returns, the file has either the old content or the new content.
// The directory must exist. Calls for the same path must not run concurrently.
//
//	step                          state after a crash
//	write <file>.tmp, sync        file: old   .bak: older   .tmp: ignored
//	link file to .bak.tmp,        file: old   .bak: old
//	  rename that to .bak
//	rename .tmp to file           file: new (or old: not synced yet)   .bak: old
//	sync directory                file: new   .bak: old
func Write(fsys vfs.FS, path string, data []byte) error {
	if err := vfs.WriteFile(fsys, path+tempSuffix, data); err != nil {
		return abandon(fsys, path, err)
	}
	return install(fsys, path, true)
}

// abandon removes <file>.tmp after a failed write, and returns the error of the write.
func abandon(fsys vfs.FS, path string, err error) error {
	_ = fsys.Remove(path + tempSuffix) // useless, and harmless if it stays
	return fmt.Errorf("write %s: %w", path, err)
}

// install puts <file>.tmp, which is synced, in the place of the file.
func install(fsys vfs.FS, path string, keepBackup bool) error {
	if keepBackup {
		if err := backUp(fsys, path); err != nil {
			return abandon(fsys, path, fmt.Errorf("back up the old content: %w", err))
		}
	}
	if err := fsys.Rename(path+tempSuffix, path); err != nil {
		return abandon(fsys, path, err)
	}
	if err := fsys.SyncDir(filepath.Dir(path)); err != nil {
		return fmt.Errorf("write %s: sync its directory: %w", path, err)
	}
	return nil
}

// backUp adds the name of the backup to the file at path, so that a file exists at any moment. On a file system
// without links it renames the file. A crash before the new file is in place then leaves only the backup, which Load reads.
func backUp(fsys vfs.FS, path string) error {
	backup := path + backupSuffix
	link := backup + tempSuffix
	_ = fsys.Remove(link) // of a crash; if it stays, Link fails
	err := fsys.Link(path, link)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // no old content; an older backup stays
	}
	if err == nil {
		return fsys.Rename(link, backup)
	}
	return fsys.Rename(path, backup)
}
