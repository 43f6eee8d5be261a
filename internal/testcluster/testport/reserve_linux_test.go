// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package testport

import (
	"net/netip"
	"testing"
)

// Without the guard, the system gives out dozens of such main ports here.
func TestReservedPortIsNoFastPort(t *testing.T) {
	t.Parallel()
	reserved := map[int]bool{}
	for range 100 {
		reserved[int(netip.MustParseAddrPort(Reserve(t)).Port())] = true
	}
	for range 1000 {
		main, release, err := bind(0)
		if err != nil {
			t.Fatal(err)
		}
		release()
		if reserved[main-fastBelow] {
			t.Errorf("a broker at port %d would also listen on a reserved port", main)
		}
	}
}
