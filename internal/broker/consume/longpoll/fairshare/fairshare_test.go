// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package fairshare

import "testing"

// Connections that take all places that they can get leave some for others.
func TestShare(t *testing.T) {
	t.Parallel()
	var s Share
	takeAll := func(conn uint64) (n int) {
		for s.Take(conn, 1000) {
			n++
		}
		return n
	}
	for conn, want := range []int{500, 250, 125} {
		if n := takeAll(uint64(conn)); n != want {
			t.Errorf("connection %d has %d places, want %d", conn, n, want)
		}
	}
	for range 500 {
		s.Release(0)
	}
	if n := takeAll(3); n < 300 || s.Used() != 375+n {
		t.Errorf("after the first gave its places back another has %d, %d are in use", n, s.Used())
	}
}
