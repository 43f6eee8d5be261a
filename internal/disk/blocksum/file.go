// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package blocksum

import (
	"errors"
	"hash/crc32"
	"io"
	"slices"
	"sync"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// ErrMismatch is returned if a block differs from its checksum.
var ErrMismatch = errors.New("the checksum of a block differs")

// Damaged reports whether a read has failed because the block differs from its checksum, or the disk has lost it.
func Damaged(err error) bool { return errors.Is(err, ErrMismatch) || vfs.DataLost(err) }

// Layout divides a sequence of files of the same size into blocks. The last block of each file may be shorter.
type Layout struct{ BlockBytes, FileBytes int64 }

// Block is the position of a block in a sequence of files.
type Block struct{ Number, Start, End int64 }

func (l Layout) blocksPerFile() int64 { return (l.FileBytes + l.BlockBytes - 1) / l.BlockBytes }

// At returns the block that contains the byte at an offset.
func (l Layout) At(off int64) Block {
	return l.Block(off/l.FileBytes*l.blocksPerFile() + off%l.FileBytes/l.BlockBytes)
}

// Block returns the block with a number.
func (l Layout) Block(number int64) Block {
	file := number / l.blocksPerFile() * l.FileBytes
	start := file + number%l.blocksPerFile()*l.BlockBytes
	return Block{Number: number, Start: start, End: min(start+l.BlockBytes, file+l.FileBytes)}
}

// File is a file, or a sequence of files, together with its checksums.
type File struct {
	Table
	Layout
	Data io.ReaderAt
	// Describe returns the note of a block to which data was appended. old is the previous note. It may be nil.
	Describe func(old Note, data []byte) Note
}

func (f File) describe(old Note, data []byte) Note {
	if f.Describe == nil {
		return old
	}
	return f.Describe(old, data)
}

// Appended extends the checksums with data that was written at an offset. It may be called again with the same data.
// If the checksum of the first block ends before the offset, the rest of that block stays without a checksum.
func (f File) Appended(off int64, data []byte) {
	if f.stream == nil {
		return
	}
	first := f.At(off).Number
	var sums []Sum
	for len(data) > 0 {
		block := f.At(off)
		part := data[:min(int64(len(data)), block.End-off)]
		var sum Sum
		if off > block.Start {
			sum = f.Get(block.Number)
		}
		if covered := block.Start + sum.Length - off; covered >= 0 && covered < int64(len(part)) {
			added := part[covered:]
			sum.CRC = crc32.Update(sum.CRC, castagnoli, added)
			sum.Length += int64(len(added))
			sum.Note = f.describe(sum.Note, added)
		}
		sums = append(sums, sum)
		off += int64(len(part))
		data = data[len(part):]
	}
	f.Put(first, sums...)
}

// Seal sets the checksum of a block whose content is known to be right. data begins at the start of the block.
func (f File) Seal(block int64, data []byte) { f.Put(block, SumOf(data, f.describe(Note{}, data))) }

var buffers = sync.Pool{New: func() any { return new([]byte) }}

// ReadAt is like Data.ReadAt, but verifies the bytes that have a checksum. After an error, the first n bytes are valid.
// It may run while data is appended, if Appended is called after the write.
func (f File) ReadAt(p []byte, off int64) (n int, err error) {
	for n < len(p) && err == nil {
		var read int
		read, err = f.readInBlock(p[n:], off+int64(n))
		n += read
	}
	return n, err
}

func (f File) readInBlock(p []byte, off int64) (n int, err error) {
	block := f.At(off)
	sum := f.Get(block.Number)
	if off >= block.Start+sum.Length {
		return f.Data.ReadAt(p[:min(int64(len(p)), block.End-off)], off)
	}
	buffer := buffers.Get().(*[]byte)
	defer buffers.Put(buffer)
	if *buffer, err = f.ReadCovered(*buffer, block, sum); err != nil {
		return 0, err
	}
	return copy(p, (*buffer)[off-block.Start:]), nil
}

// ReadCovered reads and verifies the bytes of a block that its checksum sum covers. The result reuses the memory of
// buffer, and is empty after an error.
func (f File) ReadCovered(buffer []byte, block Block, sum Sum) ([]byte, error) {
	buffer = slices.Grow(buffer[:0], int(sum.Length))[:sum.Length]
	if _, err := f.Data.ReadAt(buffer, block.Start); err != nil {
		return buffer[:0], err
	}
	if !sum.Matches(buffer) {
		return buffer[:0], ErrMismatch
	}
	return buffer, nil
}

// Verify reads a block up to the offset end, and adds the checksum for bytes that have none. It returns the number of
// bytes. No data may be appended meanwhile.
func (f File) Verify(block Block, end int64) (bytes int64, err error) {
	data := make([]byte, min(block.End, end)-block.Start)
	if _, err := f.ReadAt(data, block.Start); err != nil {
		return 0, err
	}
	if f.Get(block.Number).Length < int64(len(data)) {
		f.Seal(block.Number, data)
	}
	return int64(len(data)), nil
}

// Cut removes the checksums of the bytes from the offset end on. It must be called before those bytes are changed,
// because it has to verify their block in order to shorten its checksum. If the block fails that test, Cut returns
// false, and the rest of the block keeps failing it.
func (f File) Cut(end int64) (intact bool) {
	block := f.At(end)
	if end == block.Start {
		f.RemoveFrom(block.Number)
		return true
	}
	f.RemoveFrom(block.Number + 1)
	old := f.Get(block.Number)
	if block.Start+old.Length <= end {
		return true
	}
	data := make([]byte, old.Length)
	_, err := f.Data.ReadAt(data, block.Start)
	intact = err == nil && old.Matches(data)
	data = data[:end-block.Start]
	if intact {
		f.Seal(block.Number, data)
		return true
	}
	wrong := SumOf(data, Note{})
	wrong.CRC = ^wrong.CRC
	f.Put(block.Number, wrong)
	return false
}
