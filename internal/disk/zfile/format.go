// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package zfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/goddard-mq/goddard/internal/compression"
	"github.com/goddard-mq/goddard/internal/disk/bitflip"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// BlockSize is the number of plain bytes in a block. The last block of a file may be shorter.
const BlockSize = 16 << 10

const (
	fileMagic  = "GDZF"
	frameMagic = "\xb7\x5a"
	version    = 1
	// maxSize limits the memory for the table of a file, whatever its header says.
	maxSize = 64 << 30

	headerBytes = 32
	// entryBytes is the size of an entry, and of the head of a frame. No entry lies in two sectors.
	entryBytes = 16
	page       = 4 << 10 // is the unit in which the kernel reads and caches a file
	looseBit   = 0x8000  // is set in the length of a loose frame
)

var (
	be         = binary.BigEndian
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	zeros      [BlockSize]byte
)

func checksum(b []byte) uint32 { return crc32.Checksum(b, castagnoli) }

func blockCount(size int64) int64 { return (size + BlockSize - 1) / BlockSize }

// entryPos returns the position of a block's entry in the file.
func entryPos(block int64) int64 { return headerBytes + block*entryBytes }

// ErrHeader means that the header of a file is damaged or missing.
var ErrHeader = errors.New("the header of the compressed file is damaged")

// Header describes a file.
type Header struct {
	Size    int64 // is the size of the plain content
	Created int64 // is the size that Create has left the file with, or 0 if that is unknown
}

func (h Header) encode() []byte {
	b := be.AppendUint32([]byte(fileMagic), version)
	b = be.AppendUint64(b, uint64(h.Size))
	b = be.AppendUint64(b, uint64(h.Created))
	b = be.AppendUint32(b, 0)
	return be.AppendUint32(b, checksum(b))
}

// HasMagic reports whether the first bytes of a file are those of a compressed file.
func HasMagic(head []byte) bool { return bytes.HasPrefix(head, []byte(fileMagic)) }

// ReadHeader returns the header of a file. It corrects one flipped bit, and returns ErrHeader for other damage.
func ReadHeader(raw vfs.File) (Header, error) {
	h, _, err := readHeader(raw)
	return h, err
}

func readHeader(raw vfs.File) (h Header, intact bool, err error) {
	b := make([]byte, headerBytes)
	if _, err := raw.ReadAt(b, 0); vfs.DataLost(err) {
		return h, false, ErrHeader
	} else if err != nil {
		return h, false, err
	}
	fields, sum := b[:headerBytes-4], be.Uint32(b[headerBytes-4:])
	intact = checksum(fields) == sum
	if !bitflip.Correct(fields, sum) || !HasMagic(b) {
		return h, false, ErrHeader
	}
	if found := be.Uint32(b[4:]); found != version {
		return h, false, fmt.Errorf("the compressed file has version %d, but this program knows only %d", found, version)
	}
	h = Header{Size: int64(be.Uint64(b[8:])), Created: int64(be.Uint64(b[16:]))}
	if h.Size <= 0 || h.Size > maxSize {
		return Header{}, false, ErrHeader
	}
	return h, intact, nil
}

// frame describes one version of a block. The entry and the head both encode it.
type frame struct {
	block  int64
	pos    int64  // is the position of the head in the file, or 0 if the block has no frame, and reads as zeros
	length int    // counts the bytes after the head: 0 for zeros, the size of the block for plain bytes, or fewer
	loose  bool   // is true if these bytes are plain, and may change
	sum    uint32 // is their checksum, unless the frame is loose

	unknown bool // is true if the entry is damaged, and the frame may be where the disk cannot read
}

func (fr frame) end() int64 { return fr.pos + entryBytes + int64(fr.length) }

// encode returns the entry and the head. Each leaves out what its own position tells, but their checksum covers all.
func (fr frame) encode() (entry, head [entryBytes]byte) {
	length := uint16(fr.length)
	if fr.loose {
		length |= looseBit
	}
	var all [4 + entryBytes]byte
	be.PutUint32(all[:], uint32(fr.block))
	be.PutUint64(all[4:], uint64(fr.pos)<<16|uint64(length))
	be.PutUint32(all[12:], fr.sum)
	be.PutUint32(all[16:], checksum(all[:16]))
	entry = [entryBytes]byte(all[4:])
	head = entry
	copy(head[:], frameMagic)
	copy(head[2:], all[:4])
	return entry, head
}

// decode completes fr from an entry or a head.
func (fr frame) decode(b []byte) frame {
	length := be.Uint16(b[6:])
	fr.length, fr.loose, fr.sum = int(length&^looseBit), length&looseBit != 0, be.Uint32(b[8:])
	return fr
}

func parseEntry(b []byte, block int64) (fr frame, ok bool) {
	fr = frame{block: block, pos: int64(be.Uint64(b) >> 16)}.decode(b)
	entry, _ := fr.encode()
	return fr, entry == [entryBytes]byte(b) && fr.length <= BlockSize
}

func parseHead(b []byte, pos int64) (fr frame, ok bool) {
	fr = frame{block: int64(be.Uint32(b[2:])), pos: pos}.decode(b)
	_, head := fr.encode()
	return fr, head == [entryBytes]byte(b) && fr.length <= BlockSize
}

// batch collects frames for one write to the end of a file.
type batch struct {
	pos    int64 // is the position of data in the file
	data   []byte
	frames []frame
}

func (b *batch) end() int64 { return b.pos + int64(len(b.data)) }

func (b *batch) add(block int64, content []byte, loose bool) {
	fr, at := frame{block: block, pos: b.end(), loose: loose}, len(b.data)
	b.data = append(b.data, zeros[:entryBytes]...)
	if loose {
		b.data = append(b.data, content...)
	} else if !bytes.Equal(content, zeros[:len(content)]) {
		b.data, _ = compression.Append(b.data, content)
		fr.sum = checksum(b.data[at+entryBytes:])
	}
	fr.length = len(b.data) - at - entryBytes
	_, head := fr.encode()
	copy(b.data[at:], head[:])
	b.frames = append(b.frames, fr)
}
