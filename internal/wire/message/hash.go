// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package message

import (
	"encoding/binary"
	"unicode/utf8"
)

// HashString returns the same hash as Java's String.hashCode for UTF-8 text. Java hashes UTF-16 units, so a character above
// U+FFFF counts as two surrogates. Each invalid byte counts as U+FFFD.
func HashString(s []byte) int32 { return UpdateHash(0, s) }

// UpdateHash adds s to the hash h: the hash of a+b is UpdateHash(HashString(a), b).
func UpdateHash(h int32, s []byte) int32 {
	for i := 0; i < len(s); {
		if len(s)-i >= 8 {
			if w := binary.LittleEndian.Uint64(s[i:]); w&0x8080808080808080 == 0 { // the usual case
				h = hash8(h, w)
				i += 8
				continue
			}
		}
		if c := s[i]; c < utf8.RuneSelf {
			h = 31*h + int32(c)
			i++
			continue
		}
		r, n := utf8.DecodeRune(s[i:])
		if r >= 0x10000 {
			r -= 0x10000
			h = 31*h + 0xD800 + r>>10
			r = 0xDC00 + r&0x3FF
		}
		h = 31*h + r
		i += n
	}
	return h
}

// hash8 adds eight ASCII bytes at once, which avoids waiting for the product of each previous byte. The lowest byte of w
// is the first.
func hash8(h int32, w uint64) int32 {
	const (
		evenBytes = 0x00FF00FF00FF00FF
		evenPairs = 0x0000FFFF0000FFFF
		power4    = 31 * 31 * 31 * 31
	)
	pairs := 31*(w&evenBytes) + (w>>8)&evenBytes              // holds the hashes of four pairs, in 16 bits each
	halves := 31*31*(pairs&evenPairs) + (pairs>>16)&evenPairs // holds the hashes of both halves, in 32 bits each
	return power4*(power4*h+int32(halves)) + int32(halves>>32)
}

// QueueOfKey returns the index of the queue for a sharding key (RocketMQ: SelectMessageQueueByHash).
func QueueOfKey(key string, queues int) int {
	i := HashString([]byte(key)) % int32(queues)
	return int(max(i, -i))
}

// TagsCode returns the hash of a message's tags that consume queues store for filtering, 0 if there are no tags.
func TagsCode(tags []byte) int64 { return int64(HashString(tags)) }
