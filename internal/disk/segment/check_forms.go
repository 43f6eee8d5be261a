// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package segment

// This file finds log files that somebody has put back in a wrong way. A start would destroy their content.

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/disk/zfile"
)

// recordMagic begins the magic number of every message, which follows its size of four bytes.
const recordMagic = "\xda\xa3\x20"

// CheckForms returns an error if a log file in a directory has two forms that differ, or the name of its other form. The
// error says what to do. CheckForms changes nothing, and a server may use the directory meanwhile.
func CheckForms(fsys vfs.FS, dir string) error {
	files, err := ListLog(fsys, dir)
	if err != nil {
		return fmt.Errorf("list %s: %w", dir, err)
	}
	var errs []error
	for _, f := range files {
		var err error
		if !IsCompressed(f.Path) {
			err = checkTwin(fsys, f.Path)
		}
		if err == nil {
			err = checkName(fsys, f.Path)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// checkName returns an error if a file begins like the other form. It leaves read errors to the readers of the file.
func checkName(fsys vfs.FS, path string) error {
	raw, err := fsys.Open(path, os.O_RDONLY)
	if err != nil {
		return nil
	}
	defer raw.Close()
	var head [4 + len(recordMagic)]byte
	if _, err := raw.ReadAt(head[:], 0); err != nil {
		return nil
	}
	plain, named := strings.CutSuffix(path, compressedSuffix)
	switch {
	case !named && zfile.HasMagic(head[:]):
		return fmt.Errorf("%s is a compressed log file, but has the name of a plain one: rename it to %s", path, path+compressedSuffix)
	case named && string(head[4:]) == recordMagic:
		return fmt.Errorf("%s is a plain log file, but has the name of a compressed one: rename it to %s", path, plain)
	}
	return nil
}

// checkTwin returns an error if a plain file also has a compressed form, unless both are known to be equal.
func checkTwin(fsys vfs.FS, plain string) error {
	err := compareForms(fsys, plain)
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return fmt.Errorf("%s and %s are two forms of one log file, but %w: move one of them to another directory, and check the rest with 'goddard verify'. If you have put a file back, keep that one",
		plain, plain+compressedSuffix, err)
}

// compareForms returns an error unless a plain file and its compressed form have the same content.
func compareForms(fsys vfs.FS, path string) error {
	var forms [2]vfs.File
	for i, name := range []string{path + compressedSuffix, path} {
		file, err := fsys.Open(name, os.O_RDONLY)
		if err != nil {
			return fmt.Errorf("they cannot be compared (%w)", err)
		}
		defer file.Close()
		forms[i] = file
	}
	size, err := forms[1].Size()
	if err == nil {
		forms[0], err = zfile.Open(forms[0], size, nil, new(atomic.Int64))
	}
	if err != nil {
		return fmt.Errorf("they do not match (%w)", err)
	}
	if size == 0 {
		return errors.New("the plain one is empty")
	}
	parts := [2][]byte{make([]byte, min(stepBytes, size)), make([]byte, min(stepBytes, size))}
	for at := int64(0); at < size; at += stepBytes {
		for i, file := range forms {
			parts[i] = parts[i][:min(stepBytes, size-at)]
			if _, err := file.ReadAt(parts[i], at); err != nil {
				return fmt.Errorf("they cannot be compared (%w)", err)
			}
		}
		if !bytes.Equal(parts[0], parts[1]) {
			return errors.New("they differ")
		}
	}
	return nil
}

// Missing returns the statement that the log file at a path exists under neither of its two names.
func Missing(path string) string {
	plain := strings.TrimSuffix(path, compressedSuffix)
	return plain + " is missing, also with the suffix " + compressedSuffix
}
