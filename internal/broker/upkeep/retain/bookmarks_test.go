// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retain

import "testing"

func TestBookmarksServeOnlyReadersThatMoveOn(t *testing.T) {
	t.Parallel()
	newBlock := func(id, first, next int64) *block {
		b := new(block)
		b.owner = new(owner)
		b.owner.ID = id
		b.First, b.Next = first, next
		return b
	}
	first, second, other := newBlock(1, 0, 100), newBlock(1, 100, 200), newBlock(2, 0, 100)
	var all bookmarks
	all.put(bookmark{first, 60, []byte("ahead")})
	all.put(bookmark{first, 10, []byte("behind")})
	for offset, want := range map[int64]string{5: "", 10: "", 11: "behind", 60: "behind", 90: "ahead"} {
		if got := all.find(first, offset); string(got) != want {
			t.Errorf("offset %d gets %q, want %q", offset, got, want)
		}
	}
	if all.find(second, 100) != nil || all.find(other, 90) != nil {
		t.Error("another block gets the records")
	}
	all.put(bookmark{second, 100, []byte("next block")})
	if got := all.find(first, 90); string(got) != "behind" || all.next != 2 {
		t.Errorf("the reader has not kept its slot: %q, %d slots", got, all.next)
	}
}
