// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package message

import (
	"slices"
	"strconv"
	"strings"
)

// Keys of gRPC clients may contain spaces, which separate the keys in PropKeys. PropKeyLengths then keeps their boundaries:
//
//	KEYS           order 1 item 2
//	__KEY_LENGTHS  7,6

// KeyLengths returns the value of PropKeyLengths for keys: their lengths in bytes, or "" if no key contains a space.
func KeyLengths(keys []string) string {
	if !slices.ContainsFunc(keys, func(key string) bool { return strings.Contains(key, KeySeparator) }) {
		return ""
	}
	lengths := make([]string, len(keys))
	for i, key := range keys {
		lengths[i] = strconv.Itoa(len(key))
	}
	return strings.Join(lengths, ",")
}

// SplitKeys returns the keys that the values of PropKeys and PropKeyLengths describe, without empty keys. Lengths that do not fit the
// list are ignored: an application may have changed the keys of a received message.
func SplitKeys(list, lengths string) []string {
	if keys := cutKeys(list, lengths); keys != nil {
		return keys
	}
	return strings.FieldsFunc(list, func(r rune) bool { return r == ' ' })
}

// cutKeys returns nil if the lengths do not fit the list.
func cutKeys(list, lengths string) (keys []string) {
	if lengths == "" {
		return nil
	}
	rest := list + KeySeparator
	for text := range strings.SplitSeq(lengths, ",") {
		n, err := strconv.Atoi(text)
		if err != nil || n < 0 || n >= len(rest) || rest[n] != ' ' {
			return nil
		}
		if n > 0 {
			keys = append(keys, rest[:n])
		}
		rest = rest[n+1:]
	}
	if rest != "" {
		return nil
	}
	return keys
}

// ExactKeySet is KeySet for a message that may have PropKeyLengths. Without that property, the results are the same.
func ExactKeySet(list, lengths []byte) []byte {
	if len(lengths) == 0 {
		return KeySet(list)
	}
	keys := SplitKeys(string(list), string(lengths))
	for i, key := range keys {
		keys[i] = strings.ReplaceAll(key, KeySeparator, "\x02") // which no value of a property contains
	}
	return KeySet([]byte(strings.Join(keys, KeySeparator)))
}
