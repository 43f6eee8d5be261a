// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package message

import (
	"bytes"
	"slices"
)

// KeySet returns a value of PropKeys in the form that all lists of the same keys share: sorted, each key once, with single separators.
// Some clients keep keys in a set, whose order differs between processes. The result is nil if the list is blank, and may alias it.
//
// Servers, clients and the rows of inboxes of all versions must agree on the result.
func KeySet(list []byte) []byte {
	if len(bytes.TrimSpace(list)) == 0 {
		return nil
	}
	separator := []byte(KeySeparator)
	if isKeySet(list, separator) {
		return list
	}
	keys := slices.DeleteFunc(bytes.Split(list, separator), func(key []byte) bool { return len(key) == 0 })
	slices.SortFunc(keys, bytes.Compare)
	return bytes.Join(slices.CompactFunc(keys, bytes.Equal), separator)
}

// isKeySet reports whether each key of a list is greater than the one before, and none is empty.
func isKeySet(list, separator []byte) bool {
	var before, key []byte
	for more := true; more; before = key {
		if key, list, more = bytes.Cut(list, separator); bytes.Compare(before, key) >= 0 {
			return false
		}
	}
	return true
}
