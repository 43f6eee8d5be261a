// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package zfile

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"sync/atomic"
	"syscall"

	"github.com/goddard-mq/goddard/internal/compression"
	"github.com/goddard-mq/goddard/internal/disk/bitflip"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// File is an open compressed file. It implements vfs.File for the plain content. Only one File may write to a file.
type File struct {
	raw       vfs.File
	size      int64
	id        uint64
	cache     *Cache
	corrected *atomic.Int64

	mu  vsync.RWMutex // is held for writing while the content changes
	end int64         // is the position of the next frame, or 0 before the first write

	rebuilding vsync.Mutex
	rebuilt    atomic.Pointer[[]frame] // replaces the stored table once that was found damaged
}

// Open returns the content of raw, which has size plain bytes. File.Close closes raw. Each correction of damage adds one
// to corrected. cache may be nil.
func Open(raw vfs.File, size int64, cache *Cache, corrected *atomic.Int64) (*File, error) {
	h, intact, err := readHeader(raw)
	switch {
	case errors.Is(err, ErrHeader):
		h.Size = size
	case err != nil:
		return nil, err
	case h.Size != size:
		return nil, fmt.Errorf("the compressed file holds %d bytes instead of %d", h.Size, size)
	}
	f := &File{raw: raw, size: size, id: fileIDs.Add(1), cache: cache, corrected: corrected}
	if !intact {
		f.correct(h.encode(), 0)
	}
	return f, nil
}

// correct writes over a damaged part of the file. If that fails, a later read corrects the part again.
func (f *File) correct(b []byte, pos int64) {
	f.corrected.Add(1)
	if _, err := f.raw.WriteAt(b, pos); err == nil {
		_ = f.raw.Datasync()
	}
}

func (f *File) blockLen(block int64) int { return int(min(BlockSize, f.size-block*BlockSize)) }

// ReadAt implements io.ReaderAt. Damaged blocks read as zeros.
func (f *File) ReadAt(p []byte, off int64) (n int, err error) {
	if off < 0 {
		return 0, fs.ErrInvalid
	}
	f.mu.RLock()
	defer f.mu.RUnlock()
	for n < len(p) {
		if off >= f.size {
			return n, io.EOF
		}
		block, at := off/BlockSize, int(off%BlockSize)
		part := p[n:min(len(p), n+f.blockLen(block)-at)]
		if err := f.readPart(part, block, at); err != nil {
			return n, err
		}
		n, off = n+len(part), off+int64(len(part))
	}
	return n, nil
}

func (f *File) readPart(p []byte, block int64, at int) error {
	key := blockKey{f.id, block}
	if f.cache.read(key, p, at) {
		return nil
	}
	b := buffers.Get().(*buffer)
	_, ok, err := f.load(b[:f.blockLen(block)], block)
	if err == nil {
		copy(p, b[at:])
	}
	if ok {
		f.cache.keep(key, b)
	} else {
		buffers.Put(b)
	}
	return err
}

// load fills content with a block from the disk. Unless its frame is intact, ok is false, and content has zeros.
func (f *File) load(content []byte, block int64) (fr frame, ok bool, err error) {
	if fr, err = f.locate(block); fr.unknown {
		err = fmt.Errorf("find block %d of a compressed file: %w", block, syscall.EIO)
	} else if fr.pos != 0 {
		ok, err = f.readFrame(content, fr)
	}
	if !ok || fr.length == 0 {
		clear(content)
	}
	return fr, ok, err
}

func (f *File) readFrame(content []byte, fr frame) (ok bool, err error) {
	b := buffers.Get().(*buffer)
	defer buffers.Put(b)
	stored := b[:entryBytes+fr.length]
	if _, err := f.raw.ReadAt(stored, fr.pos); errors.Is(err, io.EOF) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	data := stored[entryBytes:]
	flipped := !fr.loose && checksum(data) != fr.sum
	switch {
	case flipped && !bitflip.Correct(data, fr.sum):
		return false, nil
	case len(data) == len(content):
		copy(content, data)
	case fr.loose, len(data) > 0 && compression.DecompressInto(content, data) != nil:
		return false, nil
	}
	if _, head := fr.encode(); flipped || head != [entryBytes]byte(stored) {
		copy(stored, head[:])
		f.correct(stored, fr.pos)
	}
	return true, nil
}

// Uncache removes the blocks of [off, off+n) from the Cache, so that the next read verifies their frames.
func (f *File) Uncache(off, n int64) {
	for block := max(off, 0) / BlockSize; block < blockCount(min(off+n, f.size)); block++ {
		f.cache.drop(blockKey{f.id, block})
	}
}

// Evict is like Uncache, but also removes the frames and entries from the page cache.
func (f *File) Evict(off, n int64) {
	f.Uncache(off, n)
	first, end := max(off, 0)/BlockSize, blockCount(min(off+n, f.size))
	if first >= end {
		return
	}
	evict := func(from, to int64) { // The kernel drops only whole pages.
		if from -= from % page; to > from {
			f.raw.Evict(from, (to-from+page-1)/page*page)
		}
	}
	f.mu.RLock()
	defer f.mu.RUnlock()
	var from, to int64
	for block := first; block < end; block++ {
		fr, err := f.locate(block)
		if err != nil || fr.pos == 0 {
			continue
		}
		if fr.pos != to {
			evict(from, to)
			from = fr.pos
		}
		to = fr.end()
	}
	evict(from, to)
	evict(entryPos(first), entryPos(end))
}

// Size returns the size of the plain content.
func (f *File) Size() (int64, error) { return f.size, nil }

// StoredSize returns the size of the file on disk.
func (f *File) StoredSize() (int64, error) { return f.raw.Size() }

// DataEnd returns the size of the plain content.
func (f *File) DataEnd() (int64, error) { return f.size, nil }

// Close closes the file.
func (f *File) Close() error { return f.raw.Close() }
