// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build !race

package auth

import "testing"

func TestAdmittedRequestAllocatesNothing(t *testing.T) {
	g, conn := guardOf(producer(t, Key{Secret: "secret"})), new(fakeConn)
	fields := signed("shop", "secret", nil)
	if n := testing.AllocsPerRun(100, func() {
		if err := send(g, fields, nil, conn); err != nil {
			t.Fatal(err)
		}
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
