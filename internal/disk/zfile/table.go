// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package zfile

import (
	"errors"
	"io"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// locate returns the valid frame of a block. The caller holds File.mu, at least for reading.
func (f *File) locate(block int64) (frame, error) {
	if f.rebuilt.Load() == nil {
		var b [entryBytes]byte
		_, err := f.raw.ReadAt(b[:], entryPos(block))
		if err != nil && !vfs.DataLost(err) {
			return frame{}, err
		}
		if fr, ok := parseEntry(b[:], block); ok && err == nil {
			return fr, nil
		}
		if err := f.rebuild(); err != nil {
			return frame{}, err
		}
	}
	return (*f.rebuilt.Load())[block], nil
}

// rebuild replaces the damaged entries with the last frames of their blocks. It reads the whole file.
func (f *File) rebuild() error {
	f.rebuilding.Lock()
	defer f.rebuilding.Unlock()
	if f.rebuilt.Load() != nil {
		return nil
	}
	table := make([]frame, blockCount(f.size))
	complete, err := f.scan(entryPos(int64(len(table))), func(fr frame) { table[fr.block] = fr })
	if err != nil {
		return err
	}
	stored := make([]byte, len(table)*entryBytes)
	if _, err := f.readAround(stored, entryPos(0)); err != nil {
		return err
	}
	for block := range int64(len(table)) {
		b := stored[block*entryBytes:][:entryBytes]
		fr, ok := parseEntry(b, block)
		if !ok {
			fr = table[block]
			fr.block, fr.unknown = block, fr.pos == 0 && !complete
			entry, _ := fr.encode()
			copy(b, entry[:])
		}
		table[block] = fr
	}
	f.rebuilt.Store(&table)
	if complete { // Otherwise a later attempt may find more.
		f.correct(stored, entryPos(0))
	}
	return nil
}

// scan calls found for each frame from a position on. complete is false if the disk cannot read a part of the file.
//
// It goes from head to head, so it does not take the content of a frame for a head. Only where a head is damaged does it
// search for the next. The checksum of a head covers its position, so even then a copy of a compressed file in the
// content does not mislead it.
func (f *File) scan(pos int64, found func(frame)) (complete bool, err error) {
	size, err := f.raw.Size()
	if err != nil {
		return false, err
	}
	complete = true
	buffer := make([]byte, min(stepBytes, max(size-pos, 0)))
	for pos+entryBytes <= size {
		b := buffer[:min(int64(len(buffer)), size-pos)]
		all, err := f.readAround(b, pos)
		if err != nil {
			return false, err
		}
		complete = complete && all
		at := 0
		for at+entryBytes <= len(b) {
			if string(b[at:at+len(frameMagic)]) != frameMagic {
				at++
			} else if fr, ok := parseHead(b[at:], pos+int64(at)); !ok || fr.block >= blockCount(f.size) {
				at++
			} else {
				found(fr)
				at += entryBytes + fr.length
			}
		}
		pos += int64(at)
	}
	return complete, nil
}

// readAround fills b from the file, with zeros for what is beyond its end, and for the pages that the disk cannot read.
// all is false if there are such pages.
func (f *File) readAround(b []byte, pos int64) (all bool, err error) {
	n, err := f.raw.ReadAt(b, pos)
	switch {
	case err == nil, errors.Is(err, io.EOF):
		clear(b[n:])
		return true, nil
	case !vfs.DataLost(err):
		return false, err
	}
	for len(b) > 0 {
		part := b[:min(int64(len(b)), page-pos%page)]
		if _, err := f.raw.ReadAt(part, pos); vfs.DataLost(err) {
			clear(part)
		} else if err != nil {
			return false, err
		}
		b, pos = b[len(part):], pos+int64(len(part))
	}
	return false, nil
}

// findEnd returns the position for new frames. If a crash or a cut has shortened the file, that is beyond the frames
// that a head or an entry still describes. Otherwise a scan could skip new frames, or two blocks could share a loose one.
func (f *File) findEnd() (int64, error) {
	size, err := f.raw.Size()
	if err != nil {
		return 0, err
	}
	first := entryPos(blockCount(f.size))
	end := max(size, first)
	_, err = f.scan(max(size-entryBytes-BlockSize, first), func(fr frame) { end = max(end, fr.end()) })
	for block := int64(0); block < blockCount(f.size) && err == nil; block++ {
		var fr frame
		fr, err = f.locate(block)
		end = max(end, fr.end())
	}
	return end, err
}
