// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package offset

import "testing"

func TestAdvances(t *testing.T) {
	t.Parallel()
	const reset = -1 // to offset 100
	for _, tt := range []struct {
		name    string
		commits []int64
		want    int64
	}{
		{"a group that starts at the end", []int64{500}, 0},
		{"two commits after the first", []int64{500, 504, 510}, 10},
		{"a commit that was overtaken", []int64{0, 8, 5, 10}, 10},
		{"a skip, and a commit from before it", []int64{0, 3, reset, 4}, 3},
		{"a member goes back", []int64{50, 0}, 0},
	} {
		table := open(t, options(t.TempDir()))
		for _, offset := range tt.commits {
			if offset == reset {
				table.Reset("T", "G", 0, 100)
			} else {
				table.CommitBytes([]byte("T"), []byte("G"), 0, offset)
			}
		}
		got := int64(0)
		for range 2 { // the second call finds nothing
			table.TakeAdvances(func(_, _ string, messages int64) { got += messages })
		}
		if got != tt.want {
			t.Errorf("%s: %d messages, want %d", tt.name, got, tt.want)
		}
	}
}
