// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package zfile

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// ErrIncompressible means that compression saves less than a twentieth.
var ErrIncompressible = errors.New("the content does not shrink")

const (
	stepBytes    = 1 << 20 // is the number of bytes that are read at a time
	sampleBlocks = 128
)

func shrinks(compressed, plain int64) bool { return compressed <= plain-plain/20 }

// Create writes the first size bytes of plain to the empty file raw, which it does not sync. It reads at most 1 MiB at a
// time. The error is ErrIncompressible if a sample, or the whole content, shrinks too little.
func Create(raw vfs.File, plain io.ReaderAt, size int64) error {
	if size <= 0 || size > maxSize {
		return fmt.Errorf("cannot compress a file of %d bytes: the limit is %d", size, int64(maxSize))
	}
	if err := sample(plain, size); err != nil {
		return err
	}
	buffer := make([]byte, min(stepBytes, size))
	b := batch{pos: entryPos(blockCount(size))}
	for off := int64(0); off < size; off += stepBytes {
		step := buffer[:min(stepBytes, size-off)]
		if _, err := plain.ReadAt(step, off); err != nil {
			return err
		}
		for content := range slices.Chunk(step, BlockSize) {
			b.add(off/BlockSize+int64(len(b.frames)), content, false)
		}
		if !shrinks(b.end(), size) {
			return ErrIncompressible
		}
		var entries []byte
		for _, fr := range b.frames {
			entry, _ := fr.encode()
			entries = append(entries, entry[:]...)
		}
		if _, err := raw.WriteAt(b.data, b.pos); err != nil {
			return err
		}
		if _, err := raw.WriteAt(entries, entryPos(off/BlockSize)); err != nil {
			return err
		}
		b = batch{pos: b.end(), data: b.data[:0], frames: b.frames[:0]}
	}
	_, err := raw.WriteAt(Header{Size: size, Created: b.pos}.encode(), 0)
	return err
}

// sample compresses one block from each of sampleBlocks equal parts of a large file. It chooses them irregularly, so
// that a pattern in the content does not mislead it.
func sample(plain io.ReaderAt, size int64) error {
	blocks := size / BlockSize
	if blocks < 2*sampleBlocks {
		return nil
	}
	random := rand.New(rand.NewPCG(0, 0))
	content := make([]byte, BlockSize)
	var b batch
	for part := range int64(sampleBlocks) {
		block := (part*blocks + random.Int64N(blocks)) / sampleBlocks
		if _, err := plain.ReadAt(content, block*BlockSize); err != nil {
			return err
		}
		b.add(block, content, false)
		b = batch{pos: b.end() + entryBytes, data: b.data[:0]}
	}
	if !shrinks(b.pos, sampleBlocks*BlockSize) {
		return ErrIncompressible
	}
	return nil
}

// CreateBlank writes a compressed file that holds size zeros to the empty file raw. It does not sync it.
func CreateBlank(raw vfs.File, size int64) error {
	b := Header{Size: size}.encode()
	for block := range blockCount(size) {
		entry, _ := frame{block: block}.encode()
		b = append(b, entry[:]...)
	}
	_, err := raw.WriteAt(b, 0)
	return err
}
