// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import "testing"

func TestDivide(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name     string
		messages int
		own      rival
		others   []rival
		want     int
	}{
		{"equals", 12, rival{0, 32}, []rival{{0, 32}, {0, 32}}, 4},
		{"the remainder", 1, rival{5, 32}, []rival{{5, 32}}, 1},
		{"the fewest first", 6, rival{6, 32}, []rival{{0, 32}}, 0},
		{"then in turn", 10, rival{6, 32}, []rival{{0, 32}}, 2},
		{"before busy ones", 6, rival{0, 32}, []rival{{6, 32}}, 6},
		{"what others do not want", 12, rival{100, 32}, []rival{{0, 1}}, 11},
		{"a large backlog", 64, rival{1000, 32}, []rival{{0, 32}}, 32},
	} {
		if got := divide(c.messages, c.own, c.others); got != c.want {
			t.Errorf("%s: %d messages, want %d", c.name, got, c.want)
		}
	}
}
