// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package message

import (
	"slices"
	"strings"
	"testing"
)

func FuzzSplitKeys(f *testing.F) {
	f.Add("order 1|item 2", "7,99")
	f.Add(" a||b ", "-1")
	f.Fuzz(func(t *testing.T, text, otherLengths string) {
		keys := strings.Split(text, "|")
		list, lengths := strings.Join(keys, KeySeparator), KeyLengths(keys)
		if got, want := SplitKeys(list, lengths), slices.DeleteFunc(keys, func(key string) bool { return key == "" }); !slices.Equal(got, want) {
			t.Errorf("keys %q, want %q", got, want)
		}
		if got := SplitKeys(list, otherLengths); !slices.Equal(strings.Fields(strings.Join(got, " ")), strings.Fields(list)) {
			t.Errorf("the lengths %q make %q of %q", otherLengths, got, list)
		}
	})
}
