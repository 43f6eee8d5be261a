// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package segment

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/disk/zfile"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// logForms is what only the Files of a log have.
type logForms struct {
	cache      *zfile.Cache
	corrected  atomic.Int64
	converting vsync.Mutex     // is held by Compress and Unpack
	of         map[int64]*form // has the existing files by start; Files.mu guards the map
}

// form is the state of one file of a log.
type form struct {
	// gate is read-locked while the file is opened or written to, and locked while it changes its form or is removed.
	gate    vsync.RWMutex
	removed bool // is guarded by gate
	// converted is true once a copy was renamed. After an error, both forms may exist. It is guarded by gate.
	converted bool
	// unsettled is true if the other form may exist after an error, or come back after a power cut. See Files.settle.
	unsettled atomic.Bool

	// Files.mu guards these fields.
	compressed     bool
	bytes          int64 // is the size on disk
	created        int64 // is the size of a compressed file before it was written to
	writes         int64 // counts the finished writes
	incompressible bool  // is true if Compress has found that, and nothing was written since
}

// Info describes a file of a log.
type Info struct {
	Start      int64 // is the offset of its first byte
	Bytes      int64 // is its size on disk, which is FileSize for a plain file
	Compressed bool
	// Compressible is true if Compress may shrink the file: it is plain, or has grown through writes.
	Compressible bool
}

// Info describes the file of a log that contains off. It does not use the disk. ok is false if there is no such file.
func (f *Files) Info(off int64) (_ Info, ok bool) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	start := f.Start(off)
	if f.forms == nil || f.forms.of[start] == nil {
		return Info{}, false
	}
	return f.infoLocked(start), true
}

// Infos describes all files of a log, in ascending order.
func (f *Files) Infos() []Info {
	f.mu.RLock()
	defer f.mu.RUnlock()
	infos := make([]Info, len(f.starts))
	for i, start := range f.starts {
		infos[i] = f.infoLocked(start)
	}
	return infos
}

func (f *Files) infoLocked(start int64) Info {
	m := f.forms.of[start]
	grown := m.bytes-m.created > f.size/16
	return Info{Start: start, Bytes: m.bytes, Compressed: m.compressed, Compressible: !m.incompressible && (!m.compressed || grown)}
}

// Compressed reports whether the file that contains off is compressed.
func (f *Files) Compressed(off int64) bool {
	if f.forms == nil {
		return false
	}
	info, _ := f.Info(off)
	return info.Compressed
}

// Corrected returns how many damaged places in the compressed files of a log were corrected since the last call.
func (f *Files) Corrected() int64 { return f.forms.corrected.Swap(0) }

// Uncache removes [from, to) from the cache of plain blocks, so that the next read verifies the compressed files.
func (f *Files) Uncache(from, to int64) {
	for ; from < to; from = f.Start(from) + f.size {
		_ = f.with(from, func(h *handle, at int64) error { // A file that cannot be opened has no cached blocks.
			if file, ok := h.file.(*zfile.File); ok {
				file.Uncache(at, to-from)
			}
			return nil
		})
	}
}

// formOf returns the state of the file that contains off, or nil if there is none, or if f is not a log.
func (f *Files) formOf(off int64) *form {
	if f.forms == nil {
		return nil
	}
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.forms.of[f.Start(off)]
}

// enter keeps the file that contains off in its form until leave is called. The result is nil if f is not a log.
func (f *Files) enter(off int64) (*form, error) {
	m := f.formOf(off)
	if m == nil && f.forms != nil {
		return nil, ErrGone
	}
	if m != nil {
		if m.gate.RLock(); m.removed {
			m.leave()
			return nil, ErrGone
		}
	}
	return m, nil
}

func (m *form) leave() {
	if m != nil {
		m.gate.RUnlock()
	}
}

// change is like with, for a use that changes the content.
func (f *Files) change(off int64, use func(h *handle, at int64) error) error {
	m, err := f.enter(off)
	if err != nil {
		return err
	}
	defer m.leave()
	if m != nil && m.unsettled.Load() {
		if err := f.settle(f.Start(off)); err != nil {
			return err
		}
		m.unsettled.Store(false)
	}
	h, err := f.acquireEntered(off)
	if err != nil {
		return err
	}
	defer f.handles.release(h)
	err = use(h, off-h.key.start)
	if m != nil { // Even a write that has failed may have changed something.
		var bytes int64
		if file, ok := h.file.(*zfile.File); ok {
			bytes, _ = file.StoredSize() // After an error, the next write finds the size.
		}
		f.mu.Lock()
		m.writes, m.incompressible, m.bytes = m.writes+1, false, max(m.bytes, bytes)
		f.mu.Unlock()
	}
	return err
}

// settle removes the other form of a file for good. It precedes a write, after which the two forms would differ, so that
// the next start would be refused.
func (f *Files) settle(start int64) error {
	own, other := f.path(start), f.plainPath(start)
	if own == other {
		other += compressedSuffix
	}
	if _, err := f.handles.fs.Stat(own); err != nil { // Otherwise the other form may be the only one.
		return err
	}
	if err := f.handles.fs.SyncDir(f.dir(start)); err != nil { // The name of the own form may not be durable yet.
		return err
	}
	return removeDurably(f.handles.fs, other)
}

// removeDurably removes a file if it exists, and syncs its directory.
func removeDurably(fsys vfs.FS, path string) error {
	if err := remove(fsys, path); err != nil {
		return err
	}
	return fsys.SyncDir(filepath.Dir(path))
}

// openForm returns the content of a file that was just opened. It closes raw after an error.
func (f *Files) openForm(raw vfs.File, start int64) (vfs.File, error) {
	if !f.Compressed(start) {
		return raw, nil
	}
	file, err := zfile.Open(doubted{raw, f}, f.size, f.forms.cache, &f.forms.corrected)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open %s: %w", f.path(start), err), raw.Close())
	}
	return file, nil
}

// doubted tests the disk before a compressed file takes a failed read for damage. See Handles.DoubtLosses.
type doubted struct {
	vfs.File
	files *Files
}

func (d doubted) ReadAt(p []byte, at int64) (int, error) { return d.files.read(d.File, p, at) }

// tidy removes what an interrupted change of form has left in a directory of a log, and returns the other entries.
func (f *Files) tidy(dir string, entries []fs.DirEntry) (rest []fs.DirEntry, err error) {
	fsys := f.handles.fs
	if len(entries) == 0 {
		return nil, nil
	}
	// The last process may have been killed after it renamed or removed a form, which a power cut could still undo.
	if err := fsys.SyncDir(dir); err != nil {
		return nil, err
	}
	for _, e := range entries {
		stem, isCopy := strings.CutSuffix(e.Name(), copySuffix)
		_, isLog := ParseName(stem)
		hasPlain := len(rest) > 0 && rest[len(rest)-1].Name()+compressedSuffix == e.Name()
		switch {
		case isLog && isCopy:
			err = fsys.Remove(filepath.Join(dir, e.Name()))
		case hasPlain: // CheckForms has found both equal.
			err = removeDurably(fsys, filepath.Join(dir, e.Name()))
		default:
			if _, ok := ParseLogName(e.Name()); ok && !e.IsDir() {
				rest = append(rest, e)
			}
		}
		if err != nil {
			return nil, err
		}
	}
	return rest, nil
}

// compressedForm returns the state of a compressed file that has the given size on disk.
func (f *Files) compressedForm(path string, bytes int64) (*form, error) {
	raw, err := f.handles.fs.Open(path, os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	defer raw.Close()
	switch h, err := zfile.ReadHeader(raw); {
	case err != nil && !errors.Is(err, zfile.ErrHeader):
		return nil, fmt.Errorf("read %s: %w", path, err)
	case err == nil && h.Size != f.size:
		return nil, fmt.Errorf("%s holds %d bytes, configured are %d: the file size of a store must not change", path, h.Size, f.size)
	default:
		return &form{compressed: true, bytes: bytes, created: h.Created}, nil
	}
}

// fillsCompressedGap reports whether a new file belongs between the files of a log that has compressed ones. It then
// replaces a deleted file, whose plain content may not fit the disk.
func (f *Files) fillsCompressedGap(start int64) bool {
	f.mu.RLock()
	defer f.mu.RUnlock()
	if n := len(f.starts); f.forms == nil || n == 0 || start > f.starts[n-1] {
		return false
	}
	for _, m := range f.forms.of {
		if m.compressed {
			return true
		}
	}
	return false
}

// makeBlank fills a new, empty file with zeros, and returns its size on disk.
func (f *Files) makeBlank(raw vfs.File, compressed bool) (bytes int64, err error) {
	if !compressed {
		return f.size, raw.Truncate(f.size)
	}
	if err := zfile.CreateBlank(raw, f.size); err != nil {
		return 0, err
	}
	return raw.Size()
}
