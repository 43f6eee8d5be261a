// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package segment

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/disk/zfile"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// ErrGone is returned if no file contains an offset: the file was removed, or was never created.
var ErrGone = errors.New("no file at this offset")

// SizeError is returned if a file does not have the configured size. The file size of a store must not change, and only the
// last file may be truncated.
type SizeError struct {
	Path       string
	Size, Want int64
}

func (e *SizeError) Error() string {
	if e.Size < e.Want {
		return fmt.Sprintf("%s has %d bytes, configured are %d: the file size of a store must not change; if the file was truncated, restore it from a copy, or continue without the lost part after: truncate -s %d %s",
			e.Path, e.Size, e.Want, e.Want, e.Path)
	}
	return fmt.Sprintf("%s has %d bytes, configured are %d: the file size of a store must not change", e.Path, e.Size, e.Want)
}

// Files is a sequence of files of the same size. Its methods are safe for concurrent use, but callers must not write to a
// part that others read or remove.
type Files struct {
	handles *Handles
	dirs    []string // a new file that begins at offset s goes to dirs[s/size%newDirs]
	newDirs int      // number of directories that get new files: the first ones
	size    int64
	forms   *logForms // nil unless the files are those of a log

	mu     vsync.RWMutex
	starts []int64       // offsets of the existing files, ascending
	dirOf  map[int64]int // index of a file's directory, if there are several
}

// Open lists the files in dirs. Directories that do not exist count as empty.
//
// It repairs what a crash leaves: an empty file at the end is removed. If the last file that contains data is too short,
// because its size was not durable or because somebody truncated it, it is extended with zeros. Subdirectories and files
// whose names are not offsets are ignored.
func Open(handles *Handles, size int64, dirs ...string) (*Files, error) {
	return open(handles, size, false, dirs, nil, nil)
}

// OpenLog is like Open, but for files that can be compressed. It keeps up to cacheBytes of their plain blocks in memory.
// It also uses the files in the directories old, which get no new files.
func OpenLog(handles *Handles, size, cacheBytes int64, dirs, old []string) (*Files, error) {
	return open(handles, size, false, dirs, old, &logForms{cache: zfile.NewCache(cacheBytes), of: map[int64]*form{}})
}

// OpenDerived is like Open, but for files that can be rebuilt. It removes empty and truncated files wherever they are. This
// may leave gaps, or remove all later files.
func OpenDerived(handles *Handles, size int64, dirs ...string) (*Files, error) {
	return open(handles, size, true, dirs, nil, nil)
}

func open(handles *Handles, size int64, derived bool, dirs, old []string, forms *logForms) (*Files, error) {
	f := &Files{handles: handles, dirs: slices.Concat(dirs, old), newDirs: len(dirs), size: size, forms: forms}
	dirs = f.dirs
	if len(dirs) > 1 {
		f.dirOf = make(map[int64]int)
	}
	odd := make(map[int64]int64)
	for i, dir := range dirs {
		if err := f.list(i, dir, odd); err != nil {
			return nil, err
		}
	}
	slices.Sort(f.starts)
	whole := len(odd) < len(f.starts)
	for _, start := range slices.Backward(slices.Sorted(maps.Keys(odd))) {
		if !f.Has(start) {
			continue // removed with one before it
		}
		if err := f.repair(start, odd[start], derived, whole); err != nil {
			return nil, err
		}
	}
	return f, nil
}

// repair removes an empty file, or extends a truncated one if no later file contains data. For derived files it removes a
// truncated file and all later ones; whole says that some files have the configured size.
func (f *Files) repair(start, bytes int64, derived, whole bool) error {
	wrong := &SizeError{f.path(start), bytes, f.size}
	if bytes > f.size {
		return wrong
	}
	if bytes == 0 && derived {
		return f.Remove(start)
	}
	later, used := false, false
	for _, other := range f.starts {
		if other <= start {
			continue
		}
		later = true
		var err error
		if used, err = f.used(other); err != nil {
			return err
		}
		if used {
			break
		}
	}
	switch {
	case used && derived && whole:
		_, err := f.RemoveFrom(start)
		return err
	case used:
		return wrong
	case bytes == 0 && !later:
		return f.Remove(start)
	}
	return f.restoreSize(start)
}

// usedBytes is the number of bytes at the start of a file that show whether it contains data: no record and no unit of a
// queue begins with that many zeros.
const usedBytes = 16

func (f *Files) used(start int64) (bool, error) {
	if f.Compressed(start) {
		return true, nil
	}
	file, err := f.handles.fs.Open(f.path(start), os.O_RDONLY)
	if err != nil {
		return false, err
	}
	defer file.Close()
	var b [usedBytes]byte
	if _, err := file.ReadAt(b[:], 0); err != nil && !errors.Is(err, io.EOF) {
		return false, err
	}
	return b != [usedBytes]byte{}, nil
}

// restoreSize extends a truncated file.
func (f *Files) restoreSize(start int64) error {
	path := f.path(start)
	file, err := f.handles.fs.Open(path, os.O_RDWR)
	if err != nil {
		return err
	}
	err = file.Truncate(f.size)
	if cerr := file.Close(); err == nil {
		err = cerr
	}
	if err != nil {
		return fmt.Errorf("extend %s to its configured size: %w", path, err)
	}
	return nil
}

// list adds the files of one directory. It puts the sizes of files that do not have the configured size into odd.
func (f *Files) list(i int, dir string, odd map[int64]int64) error {
	entries, err := f.handles.fs.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	parse := ParseName
	if err == nil && f.forms != nil {
		if err := CheckForms(f.handles.fs, dir); err != nil {
			return err
		}
		parse = ParseLogName
		entries, err = f.tidy(dir, entries)
	}
	if err != nil {
		return fmt.Errorf("list %s: %w", dir, err)
	}
	for _, e := range entries {
		start, ok := parse(e.Name())
		if !ok || e.IsDir() {
			continue
		}
		path := filepath.Join(dir, e.Name())
		info, err := e.Info()
		if err != nil {
			return fmt.Errorf("stat %s: %w", path, err)
		}
		m := &form{bytes: f.size}
		switch {
		case start%f.size != 0:
			return fmt.Errorf("%s: its name is not a multiple of the configured file size %d: use the setting with which it was created, such as mappedFileSizeCommitLog", path, f.size)
		case IsCompressed(path):
			if m, err = f.compressedForm(path, info.Size()); err != nil {
				return err
			}
		case info.Size() != f.size:
			odd[start] = info.Size()
		}
		if slices.Contains(f.starts, start) && len(f.dirs) > 1 {
			return fmt.Errorf("%s: there is a file of the same name in %s", path, f.dirs[f.dirOf[start]])
		}
		f.starts = append(f.starts, start)
		if f.dirOf != nil {
			f.dirOf[start] = i
		}
		if f.forms != nil {
			f.forms.of[start] = m
		}
	}
	return nil
}

// FileSize returns the size of each file in bytes.
func (f *Files) FileSize() int64 { return f.size }

// Start returns the offset at which the file that contains off begins.
func (f *Files) Start(off int64) int64 { return off - off%f.size }

// Range returns the start of the first file and the end of the last one. ok is false if there are no files.
func (f *Files) Range() (first, end int64, ok bool) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	if len(f.starts) == 0 {
		return 0, 0, false
	}
	return f.starts[0], f.starts[len(f.starts)-1] + f.size, true
}

// Len returns the number of files.
func (f *Files) Len() int {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return len(f.starts)
}

// Starts returns the offsets at which the files begin, ascending.
func (f *Files) Starts() []int64 {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return slices.Clone(f.starts)
}

// Has reports whether there is a file that contains off.
func (f *Files) Has(off int64) bool {
	f.mu.RLock()
	defer f.mu.RUnlock()
	_, ok := slices.BinarySearch(f.starts, f.Start(off))
	return ok
}

// Gaps returns the first missing offset of each gap between files. Normally there are none.
func (f *Files) Gaps() []int64 {
	f.mu.RLock()
	defer f.mu.RUnlock()
	var holes []int64
	for i := 1; i < len(f.starts); i++ {
		if end := f.starts[i-1] + f.size; end != f.starts[i] {
			holes = append(holes, end)
		}
	}
	return holes
}

func (f *Files) dir(start int64) string {
	if f.dirOf == nil {
		return f.dirs[0]
	}
	f.mu.RLock()
	defer f.mu.RUnlock()
	if i, ok := f.dirOf[start]; ok {
		return f.dirs[i]
	}
	return f.dirs[start/f.size%int64(f.newDirs)]
}

func (f *Files) plainPath(start int64) string { return filepath.Join(f.dir(start), Name(start)) }

func (f *Files) path(start int64) string {
	if f.Compressed(start) {
		return f.plainPath(start) + compressedSuffix
	}
	return f.plainPath(start)
}

// Path returns the path of the file that contains off, whether it exists or not.
func (f *Files) Path(off int64) string { return f.path(f.Start(off)) }

// with calls use with the open file that contains off, and the position of off in it.
func (f *Files) with(off int64, use func(h *handle, at int64) error) error {
	h, err := f.acquire(off)
	if err != nil {
		return err
	}
	defer f.handles.release(h)
	return use(h, off-h.key.start)
}

func (f *Files) acquire(off int64) (*handle, error) {
	m, err := f.enter(off)
	if err != nil {
		return nil, err
	}
	defer m.leave()
	return f.acquireEntered(off)
}

// acquireEntered is acquire for a caller that has called enter.
func (f *Files) acquireEntered(off int64) (*handle, error) {
	if off < 0 || !f.Has(off) {
		return nil, ErrGone
	}
	h, err := f.handles.acquire(f, f.Start(off))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, ErrGone
	}
	return h, err
}

// Pin opens the file that contains off and keeps it open until Unpin, Remove or Close. Until then, reading, writing and
// syncing it needs no further file descriptor.
func (f *Files) Pin(off int64) error {
	h, err := f.acquire(off)
	if err != nil {
		return err
	}
	f.handles.pin(h)
	return nil
}

// Unpin ends the effect of Pin. It does nothing if the file is not pinned.
func (f *Files) Unpin(off int64) { f.handles.unpin(f, f.Start(off)) }

// Close closes all open files. Files in use are closed when their last user is done. From then on Files is empty. The files
// stay on disk.
func (f *Files) Close() {
	f.mu.Lock()
	starts := f.starts
	f.starts = nil
	if f.forms != nil {
		clear(f.forms.of)
	}
	f.mu.Unlock()
	for _, start := range starts {
		f.handles.drop(f, start)
	}
}

// ReadAt reads len(p) bytes at off, but not beyond the end of the file that contains off: then n is smaller and the error is
// io.EOF. It returns ErrGone if there is no such file.
func (f *Files) ReadAt(p []byte, off int64) (n int, err error) {
	h, err := f.acquire(off)
	if err != nil {
		return 0, err
	}
	defer f.handles.release(h)
	at := off - h.key.start
	if rest := f.size - at; int64(len(p)) > rest {
		n, err = f.read(h.file, p[:rest], at)
		if err == nil {
			err = io.EOF
		}
		return n, err
	}
	return f.read(h.file, p, at)
}

// WriteAt writes p at off. All bytes must belong to one existing file.
func (f *Files) WriteAt(p []byte, off int64) error {
	return f.change(off, func(h *handle, at int64) error {
		if at+int64(len(p)) > f.size {
			return fmt.Errorf("write %d bytes at %d of %s: beyond its end", len(p), at, f.path(h.key.start))
		}
		_, err := h.file.WriteAt(p, at)
		return err
	})
}

// Create creates the file that contains off with its final size, and its directory. It syncs neither of them.
func (f *Files) Create(off int64) error {
	start := f.Start(off)
	if f.Has(start) {
		return nil
	}
	dir := f.dir(start)
	if err := f.handles.fs.MkdirAll(dir); err != nil {
		return err
	}
	m, path := &form{compressed: f.fillsCompressedGap(start)}, filepath.Join(dir, Name(start))
	if m.compressed {
		path += compressedSuffix
	}
	file, err := f.handles.fs.Open(path, os.O_RDWR|os.O_CREATE)
	if err != nil {
		return err
	}
	if m.bytes, err = f.makeBlank(file, m.compressed); err != nil {
		return errors.Join(err, file.Close(), f.handles.fs.Remove(path))
	}
	if err := file.Close(); err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if i, ok := slices.BinarySearch(f.starts, start); !ok {
		f.starts = slices.Insert(f.starts, i, start)
		if f.dirOf != nil {
			f.dirOf[start] = slices.Index(f.dirs, dir)
		}
		if f.forms != nil {
			f.forms.of[start] = m
		}
	}
	return nil
}

// SyncDirs syncs the names of created and removed files.
func (f *Files) SyncDirs() error {
	return vfs.SyncDirs(f.handles.fs, f.dirs...)
}

// Allocate reserves the blocks of [off, off+n), which must be in one file.
func (f *Files) Allocate(off, n int64) error {
	return f.with(off, func(h *handle, at int64) error { return h.file.Allocate(at, n) })
}

// Zero fills [off, off+n) with zeros. The range must be in one file.
func (f *Files) Zero(off, n int64) error {
	return f.change(off, func(h *handle, at int64) error { return h.file.Zero(at, n) })
}

// DataEnd returns the offset of the first hole in the file that contains off, or the end of the file if it has none.
func (f *Files) DataEnd(off int64) (end int64, err error) {
	err = f.with(off, func(h *handle, _ int64) error {
		n, err := h.file.DataEnd()
		end = h.key.start + min(n, f.size)
		return err
	})
	return end, err
}

// Datasync syncs the content of the file that contains off.
func (f *Files) Datasync(off int64) error {
	return f.with(off, func(h *handle, _ int64) error { return h.file.Datasync() })
}

// DatasyncInParts is like Datasync, but delays other syncs on the same disk less.
func (f *Files) DatasyncInParts(off int64) error {
	return f.with(off, func(h *handle, _ int64) error { return h.file.DatasyncInParts(0, f.FileSize(), nil) })
}

// Evict removes [from, to) from the page cache, if possible. It skips files that cannot be opened.
func (f *Files) Evict(from, to int64) {
	for ; from < to; from = f.Start(from) + f.size {
		_ = f.with(from, func(h *handle, at int64) error {
			h.file.Evict(at, min(to-from, f.size-at))
			return nil
		})
	}
}

// ModTime returns the modification time of the file that contains off, in ms since 1970.
func (f *Files) ModTime(off int64) (ms int64, err error) {
	info, err := f.handles.fs.Stat(f.Path(off))
	if err != nil {
		return 0, err
	}
	return info.ModTime().UnixMilli(), nil
}

// Remove removes the file that contains off. It does not sync the directory.
func (f *Files) Remove(off int64) error {
	start := f.Start(off)
	m := f.formOf(start)
	if m != nil {
		m.gate.Lock()
		m.removed = true
		defer m.gate.Unlock()
	}
	path := f.plainPath(start)
	f.mu.Lock()
	if m != nil && f.forms.of[start] == m {
		delete(f.forms.of, start)
	}
	if i, ok := slices.BinarySearch(f.starts, start); ok {
		f.starts = slices.Delete(f.starts, i, i+1)
	}
	f.mu.Unlock()
	f.handles.drop(f, start)
	if m != nil && (m.compressed || m.converted) {
		if err := remove(f.handles.fs, path+compressedSuffix); err != nil {
			return err
		}
	}
	if err := remove(f.handles.fs, path); err != nil {
		return err
	}
	if f.dirOf != nil {
		f.mu.Lock()
		delete(f.dirOf, start)
		f.mu.Unlock()
	}
	return nil
}

// RemoveFrom removes all files that begin at off or above. It removes the last one first, so that a crash leaves no gap.
func (f *Files) RemoveFrom(off int64) (removed int, err error) {
	for _, start := range slices.Backward(f.Starts()) {
		if start < off {
			break
		}
		if err := f.Remove(start); err != nil {
			return removed, err
		}
		removed++
	}
	return removed, nil
}
