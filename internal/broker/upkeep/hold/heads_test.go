// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package hold

import "testing"

func TestHeadsAreReadOnceWhileTheyAreUsed(t *testing.T) {
	t.Parallel()
	var all heads
	want := func(situation string, h head, stored, want int64) {
		t.Helper()
		if got := all.get(h, func() int64 { return stored }); got != want {
			t.Errorf("%s: got %d, want %d", situation, got, want)
		}
	}
	first := head{offset: 7}
	want("before the term", first, 1, 1)
	all.age()
	want("a failure", first, -1, -1)
	want("the first read", first, 2, 2)
	for range 3 {
		all.age()
		want("the next survey", first, 3, 2)
	}
	want("a new topic of the same name", head{since: 500, offset: 7}, 4, 4)
	all.age()
	all.age()
	want("after a survey without the message", first, 5, 5)
	all.stop()
	want("after the term", first, 6, 6)
	all.age()
	want("in the next term", first, 7, 7)
}
