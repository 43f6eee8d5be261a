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
		if h4, ok := hash4(h, s[i:]); ok { // the usual case
			h = h4
			i += 4
			continue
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

// hash4 adds four ASCII bytes at once, which avoids waiting for the product of each previous byte.
func hash4(h int32, s []byte) (int32, bool) {
	if len(s) < 4 {
		return 0, false
	}
	w := binary.LittleEndian.Uint32(s)
	if w&0x80808080 != 0 {
		return 0, false
	}
	return 31*31*31*31*h + 31*31*31*int32(w&0xFF) + 31*31*int32(w>>8&0xFF) + 31*int32(w>>16&0xFF) + int32(w>>24), true
}

// QueueOfKey returns the index of the queue for a sharding key (RocketMQ: SelectMessageQueueByHash).
func QueueOfKey(key string, queues int) int {
	i := HashString([]byte(key)) % int32(queues)
	return int(max(i, -i))
}

// TagsCode returns the hash of a message's tags that consume queues store for filtering, 0 if there are no tags.
func TagsCode(tags []byte) int64 { return int64(HashString(tags)) }
