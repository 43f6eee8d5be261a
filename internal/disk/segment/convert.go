// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package segment

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/disk/zfile"
)

// ErrChanged is returned if a file was written to while it was compressed or unpacked. A later attempt may succeed.
var ErrChanged = errors.New("the file was written to during its copy")

// stepBytes is the number of plain bytes that are copied or compared at a time.
const stepBytes = 1 << 20

// Hooks let the caller take part in a change of form. Each may be nil.
type Hooks struct {
	// Pace is called before each read of the original, with its size of at most 1 MiB, and with the bytes that were
	// written to the copy so far. It may wait, and its error ends the work.
	Pace func(read, written int64) error
	// Replace is called once the copy is durable and verified. It must call do, which puts the copy in the place of the
	// file at the path original, and frees that file's space. It returns the error of do.
	Replace func(original string, do func() error) error
}

// Compress replaces the file of a log that contains off with a compressed copy. It does nothing unless
// Info.Compressible is true. A file that does not shrink stays as it is, which is no error.
//
// The file is read twice. Meanwhile, others can read, write and remove it, which may result in ErrChanged or ErrGone.
// After an error, the file has its content in one of its forms.
//
// Only one file is compressed or unpacked at a time. The caller must not call Close before the call has returned.
func (f *Files) Compress(off int64, hooks Hooks) error { return f.convert(off, true, hooks) }

// Unpack replaces the compressed file that contains off with a plain copy, in the same way as Compress. It does nothing
// if the file is plain.
func (f *Files) Unpack(off int64, hooks Hooks) error { return f.convert(off, false, hooks) }

// conversion is one call of Compress or Unpack.
type conversion struct {
	files    *Files
	fs       vfs.FS
	start    int64
	plain    string // is the path of the plain form
	form     *form
	writes   int64 // is form.writes from before the first read
	compress bool
	hooks    Hooks
	written  int64 // counts the bytes of the copy
}

func (f *Files) convert(off int64, compress bool, hooks Hooks) error {
	f.forms.converting.Lock()
	defer f.forms.converting.Unlock()
	start := f.Start(off)
	c := &conversion{files: f, fs: f.handles.fs, start: start, form: f.formOf(off), compress: compress, hooks: hooks}
	c.plain = f.plainPath(start)
	info, ok := f.Info(off)
	if !ok || c.form == nil {
		return ErrGone
	}
	if compress && !info.Compressible || !compress && !info.Compressed {
		return nil
	}
	f.mu.RLock()
	c.writes = c.form.writes
	f.mu.RUnlock()
	err := c.run()
	if err == nil {
		return nil
	}
	_ = c.fs.Remove(c.plain + copySuffix) // Otherwise the next attempt or start removes it.
	if !errors.Is(err, zfile.ErrIncompressible) {
		return fmt.Errorf("change the form of %s: %w", f.path(start), err)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	c.form.incompressible = c.form.writes == c.writes
	return nil
}

func (c *conversion) run() error {
	size, err := c.writeCopy()
	if err != nil {
		return err
	}
	if c.hooks.Replace == nil {
		return c.replace(size)
	}
	return c.hooks.Replace(c.files.path(c.start), func() error { return c.replace(size) })
}

func (c *conversion) replace(size int64) error {
	// The last user of a removed file frees its blocks, which takes long. This one does so without a lock.
	if original, err := c.fs.Open(c.files.path(c.start), os.O_RDONLY); err == nil {
		defer original.Close()
	}
	pinned, err := c.commit(size)
	if pinned {
		_ = c.files.Pin(c.start) // Otherwise the file is opened when it is needed.
	}
	return err
}

// ReadAt reads the original by position in the file, at the caller's pace.
func (c *conversion) ReadAt(p []byte, at int64) (int, error) {
	if c.hooks.Pace != nil {
		if err := c.hooks.Pace(int64(len(p)), c.written); err != nil {
			return 0, err
		}
	}
	n, err := c.files.ReadAt(p, c.start+at)
	return n, cmp.Or(c.stale(), err)
}

// stale returns an error if the original was removed or written to.
func (c *conversion) stale() error {
	f := c.files
	f.mu.RLock()
	defer f.mu.RUnlock()
	switch {
	case f.forms.of[c.start] != c.form:
		return ErrGone
	case c.form.writes != c.writes:
		return ErrChanged
	}
	return nil
}

// writeCopy writes, syncs and verifies the copy, and returns its size.
func (c *conversion) writeCopy() (size int64, err error) {
	raw, err := c.fs.Open(c.plain+copySuffix, os.O_RDWR|os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, raw.Close()) }()
	if c.compress {
		err = zfile.Create(counted{raw, &c.written}, c, c.files.size)
	} else if err = raw.Truncate(c.files.size); err == nil {
		err = c.eachStep(func(b []byte, at int64) error { return vfs.WriteSparse(counted{raw, &c.written}, b, at) })
	}
	if err == nil {
		size, err = raw.Size()
	}
	if err == nil {
		err = raw.DatasyncInParts(0, size, nil)
	}
	if err != nil {
		return 0, err
	}
	raw.Evict(0, size)
	return size, c.compare(raw)
}

// counted adds up the bytes that are written to a file.
type counted struct {
	vfs.File
	bytes *int64
}

func (c counted) WriteAt(p []byte, at int64) (int, error) {
	*c.bytes += int64(len(p))
	return c.File.WriteAt(p, at)
}

// eachStep calls use with each part of the original.
func (c *conversion) eachStep(use func(b []byte, at int64) error) error {
	size := c.files.size
	buffer := make([]byte, min(stepBytes, size))
	for at := int64(0); at < size; at += stepBytes {
		b := buffer[:min(stepBytes, size-at)]
		if _, err := c.ReadAt(b, at); err != nil {
			return err
		}
		if err := use(b, at); err != nil {
			return err
		}
	}
	return nil
}

// compare returns an error if the copy differs from the original, or has needed a correction.
func (c *conversion) compare(raw vfs.File) (err error) {
	var content io.ReaderAt = raw
	var corrected atomic.Int64
	if c.compress {
		if content, err = zfile.Open(raw, c.files.size, nil, &corrected); err != nil {
			return err
		}
	}
	buffer := make([]byte, min(stepBytes, c.files.size))
	return c.eachStep(func(want []byte, at int64) error {
		got := buffer[:len(want)]
		if _, err := content.ReadAt(got, at); err != nil {
			return err
		}
		if !bytes.Equal(got, want) || corrected.Load() > 0 {
			return fmt.Errorf("the copy differs from the original near position %d, so the disk or the memory may be faulty", at)
		}
		return nil
	})
}

// commit puts the copy, which has size bytes, in the place of the original. pinned reports whether that was pinned.
//
// Even after an error, the file has the form that a start would choose.
func (c *conversion) commit(size int64) (pinned bool, err error) {
	f, m := c.files, c.form
	m.gate.Lock()
	defer m.gate.Unlock()
	if err := c.stale(); err != nil {
		return false, err
	}
	original, target := f.path(c.start), c.plain
	if c.compress {
		target += compressedSuffix
	}
	m.converted = true
	leftover := m.unsettled.Swap(true)
	if err := c.fs.Rename(c.plain+copySuffix, target); err != nil {
		return false, err
	}
	dir := filepath.Dir(target)
	err = c.fs.SyncDir(dir)
	if err == nil && original != target {
		err = remove(c.fs, original)
	} else if err == nil && leftover { // An earlier attempt to unpack the file may have left the plain form.
		err = remove(c.fs, c.plain)
	}
	if err != nil && original == c.plain {
		if _, failed := c.fs.Stat(original); !errors.Is(failed, fs.ErrNotExist) {
			return false, err
		}
	}
	f.mu.Lock()
	m.compressed, m.bytes, m.created, m.incompressible = c.compress, size, size, false
	f.mu.Unlock()
	pinned = f.handles.drop(f, c.start)
	if err == nil {
		err = c.fs.SyncDir(dir)
	}
	m.unsettled.Store(err != nil)
	return pinned, err
}

// remove removes a file if it exists.
func remove(fsys vfs.FS, path string) error {
	if err := fsys.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
