// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package zfile

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// WriteAt implements io.WriterAt. Like a write to a plain file, it is durable only after a sync.
func (f *File) WriteAt(p []byte, off int64) (n int, err error) {
	if err := f.change(off, int64(len(p)), p); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Zero fills [off, off+n) with zeros. Unlike in a plain file, that frees nothing. It takes 16 bytes for each block, and
// a loose frame at each end.
func (f *File) Zero(off, n int64) error { return f.change(off, min(n, f.size-off), nil) }

// change writes n bytes of p, or zeros if p is nil.
func (f *File) change(off, n int64, p []byte) error {
	if off < 0 || off+n > f.size {
		return fmt.Errorf("write %d bytes at %d of a compressed file that holds %d", n, off, f.size)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.end == 0 {
		end, err := f.findEnd()
		if err != nil {
			return err
		}
		f.end = end
	}
	b := batch{pos: f.end}
	for done := int64(0); done < n; {
		block, at := (off+done)/BlockSize, int((off+done)%BlockSize)
		part := zeros[:min(n-done, int64(f.blockLen(block)-at))]
		if p != nil {
			part = p[done:][:len(part)]
		}
		if err := f.changeBlock(&b, block, at, part); err != nil {
			return err
		}
		done += int64(len(part))
	}
	return f.commit(&b)
}

// changeBlock writes part to a position in a loose frame, or adds a new frame to b. If the block is damaged or lost, the
// rest of that frame has zeros. Otherwise a bad sector could never be repaired record by record.
func (f *File) changeBlock(b *batch, block int64, at int, part []byte) error {
	f.cache.drop(blockKey{f.id, block})
	if len(part) == f.blockLen(block) && bytes.Equal(part, zeros[:len(part)]) { // A truncation need not read what it erases.
		fr, err := f.locate(block)
		if err == nil && (fr.length > 0 || fr.unknown) {
			b.add(block, part, false)
		}
		return err
	}
	memory := buffers.Get().(*buffer)
	defer buffers.Put(memory)
	content := memory[:f.blockLen(block)]
	fr, ok, err := f.load(content, block)
	switch {
	case err != nil && !vfs.DataLost(err):
		return err
	case ok && fr.loose:
		_, err = f.raw.WriteAt(part, fr.pos+entryBytes+int64(at))
		return err
	case err == nil && fr.pos == 0 && bytes.HasPrefix(content[at:], part):
	case !ok || !bytes.HasPrefix(content[at:], part):
		copy(content[at:], part)
		b.add(block, content, len(part) < len(content))
	}
	return nil
}

// commit appends the frames of b, and makes them the valid ones. No entry ever points to a frame that is not durable.
func (f *File) commit(b *batch) error {
	if len(b.frames) == 0 {
		return nil
	}
	if _, err := f.raw.WriteAt(b.data, b.pos); err != nil {
		return err
	}
	f.end = b.end()
	if err := f.raw.Datasync(); err != nil {
		// Earlier writes may be lost, too. So the error must not look like a lack of space, after which callers go on.
		return fmt.Errorf("sync a compressed file: %v", err)
	}
	for _, fr := range b.frames {
		entry, _ := fr.encode()
		if _, err := f.raw.WriteAt(entry[:], entryPos(fr.block)); err != nil {
			return err
		}
		if table := f.rebuilt.Load(); table != nil {
			(*table)[fr.block] = fr
		}
	}
	return nil
}

// Truncate fails, because the size of the content is fixed.
func (f *File) Truncate(int64) error { return errors.ErrUnsupported }

// Allocate does nothing, as in a file system that cannot reserve blocks.
func (f *File) Allocate(_, _ int64) error { return nil }

// Datasync syncs the content.
func (f *File) Datasync() error { return f.raw.Datasync() }

// Sync syncs the content and all metadata.
func (f *File) Sync() error { return f.raw.Sync() }

// DatasyncInParts is Datasync, because writes sync their new frames themselves.
func (f *File) DatasyncInParts(_, _ int64, _ func(time.Duration)) error { return f.raw.Datasync() }
