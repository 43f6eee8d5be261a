// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package bitflip corrects a single flipped bit in data that has a CRC-32C.
//
// A CRC is linear, so the difference between the stored and the computed checksum depends only on the position of the
// bit. With CRC-32C, it differs for each position within 256 MiB, and two flipped bits never look like one.
package bitflip

import (
	"hash/crc32"
	"math/bits"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Correct reports whether at most one bit has flipped, in data or in its stored checksum. It flips that bit of data back.
//
// Larger damage looks like one bit by chance, in one of about 30,000 cases for 16 KiB. So the caller must verify the
// result in another way, for example by decompressing it.
func Correct(data []byte, checksum uint32) bool {
	difference := crc32.Checksum(data, castagnoli) ^ checksum
	if bits.OnesCount32(difference) <= 1 { // The bit is in the checksum itself, or there is none.
		return true
	}
	change := uint32(1)
	for bit := 8*int64(len(data)) - 1; bit >= 0; bit-- {
		change = change>>1 ^ (change&1)*crc32.Castagnoli
		if change == difference {
			data[bit/8] ^= 1 << (bit % 8)
			return true
		}
	}
	return false
}
