// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package segment

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// ReplaceMissing sets a function that is called if another program has deleted a file that is needed. If the function
// returns true, a file of zeros replaces the deleted one, so that its users find damage, which they can repair. Otherwise
// they get ErrGone. Call ReplaceMissing before the files are used concurrently.
func (h *Handles) ReplaceMissing(allow func(files *Files, start int64) bool) { h.replace = allow }

// openFile opens an existing file.
func (f *Files) openFile(start int64) (vfs.File, error) {
	fsys := f.handles.fs
	path := f.path(start)
	file, err := fsys.Open(path, os.O_RDWR)
	if allow := f.handles.replace; !errors.Is(err, fs.ErrNotExist) || allow == nil || !f.Has(start) || !allow(f, start) {
		return file, err
	}
	f.mu.Lock() // Otherwise Remove could overtake this call, and the new file would stay.
	defer f.mu.Unlock()
	if !slices.Contains(f.starts, start) {
		return nil, err
	}
	if err := vfs.CreateDir(fsys, filepath.Dir(path)); err != nil {
		return nil, err
	}
	// After an error the file is not removed, because another call may have created it.
	if file, err = fsys.Open(path, os.O_RDWR|os.O_CREATE); err != nil {
		return nil, err
	}
	if !IsCompressed(path) {
		err = file.Truncate(f.size)
	} else if err = f.blankCompressedLocked(file, start); err != nil {
		err = fmt.Errorf("replace %s: %w", path, err)
	}
	if err == nil {
		err = file.Sync()
	}
	if err == nil {
		err = fsys.SyncDir(filepath.Dir(path))
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// blankCompressedLocked fills the replacement of a compressed file with zeros, unless another call has done so.
func (f *Files) blankCompressedLocked(raw vfs.File, start int64) error {
	if size, err := raw.Size(); size > 0 || err != nil {
		return err
	}
	m := f.forms.of[start]
	bytes, err := f.makeBlank(raw, true)
	m.bytes, m.created, m.writes = bytes, 0, m.writes+1
	return err
}

// Missing returns the offsets of the files that another program has deleted, and whose content is gone because they were
// not open. It does not return those that ReplaceMissing lets it replace.
func (f *Files) Missing() (starts []int64, err error) {
	expected := f.Starts()
	exists := map[string]bool{}
	for _, dir := range f.dirs {
		entries, err := f.handles.fs.ReadDir(dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for _, e := range entries {
			exists[e.Name()] = true
		}
	}
	for _, start := range expected {
		if exists[filepath.Base(f.path(start))] {
			continue
		}
		switch err := f.with(start, func(*handle, int64) error { return nil }); {
		case errors.Is(err, ErrGone) && f.Has(start):
			starts = append(starts, start)
		case err != nil && !errors.Is(err, ErrGone):
			return nil, err
		}
	}
	return starts, nil
}
