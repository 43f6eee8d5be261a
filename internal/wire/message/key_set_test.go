// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package message

import "testing"

func TestKeySet(t *testing.T) {
	t.Parallel()
	for list, want := range map[string]string{
		"": "", " \t ": "", "k": "k", "k ": "k", " k": "k", "a b": "a b", "b a": "a b", "b  a b": "a b", "a a": "a",
		"b\ta": "b\ta", "b,a": "b,a", "ab a B": "B a ab",
	} {
		if got := KeySet([]byte(list)); string(got) != want || want == "" && got != nil {
			t.Errorf("KeySet(%q) = %q, want %q", list, got, want)
		}
	}
}
