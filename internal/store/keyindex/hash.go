// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package keyindex

import (
	"math"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

// KeyHash returns the hash of a key as stored in the index: that of topic#key, or of topic#T#key if the key is a tag.
func KeyHash(topic, key []byte, tags bool) int32 {
	return keyHash(message.HashString(topic), key, tags)
}

// keyHash is KeyHash for a topic whose hash is known.
func keyHash(topicHash int32, key []byte, tags bool) int32 {
	h := 31*topicHash + '#'
	if tags {
		h = 31*(31*h+'T') + '#'
	}
	return positive(message.UpdateHash(h, key))
}

// positive returns the absolute value, or 0 for the number that has none.
func positive(h int32) int32 {
	switch {
	case h == math.MinInt32:
		return 0
	case h < 0:
		return -h
	}
	return h
}
