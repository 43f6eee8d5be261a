// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package archive

// This file is for readers that find the blocks of an object without an index, or that must use a damaged one.

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/bitflip"
)

// BlockSize returns the size that the block at the start of data states, with its head. data has at least 4 bytes.
func BlockSize(data []byte) int64 {
	return blockHead + int64(binary.BigEndian.Uint32(data)&^compressedBit)
}

// frameMagic begins each Zstandard frame.
var frameMagic = []byte{0x28, 0xB5, 0x2F, 0xFD}

// LooksCompressed reports whether data begins like a compressed block. It verifies no checksum.
func LooksCompressed(data []byte) bool {
	return len(data) > blockHead && isCompressed(data) && bytes.HasPrefix(data[blockHead:], frameMagic)
}

// MendBlock is like DecodeBlock, but corrects one flipped bit, wherever it is. It also returns the size of the block in
// data, which it does not modify. It reports false after other damage, but see bitflip.Correct for a plain block.
func MendBlock(data []byte) (content []byte, size int, ok bool) {
	const sizeBytes = 4
	if len(data) < blockHead {
		return nil, 0, false
	}
	content, size, err := decodeBlock(data, MaxObject)
	if err == nil {
		return content, size, true
	}
	data = slices.Clone(data)
	for bit := range 8 * sizeBytes { // The checksum can show another bit only if the size is right.
		data[bit/8] ^= 1 << (bit % 8)
		if content, size, err = decodeBlock(data, MaxObject); err == nil {
			return content, size, true
		}
		data[bit/8] ^= 1 << (bit % 8)
	}
	end := BlockSize(data)
	if end > int64(len(data)) {
		return nil, 0, false
	}
	covered := slices.Concat(data[:sizeBytes], data[blockHead:end])
	if !bitflip.Correct(covered, binary.BigEndian.Uint32(data[sizeBytes:])) || !bytes.HasPrefix(covered, data[:sizeBytes]) {
		return nil, 0, false
	}
	copy(data[blockHead:], covered[sizeBytes:])
	binary.BigEndian.PutUint32(data[sizeBytes:], checksum(data[:sizeBytes], covered[sizeBytes:]))
	content, size, err = decodeBlock(data, MaxObject)
	return content, size, err == nil
}
