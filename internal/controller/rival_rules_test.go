// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import "testing"

func TestExactlyOneOfTwoRunningRecoveriesYields(t *testing.T) {
	t.Parallel()
	for m := 1; m <= 3; m++ {
		for n := 1; n <= 3; n++ {
			a := &State{ID: "A", Nodes: make([]Node, m)}
			b := &State{ID: "B", Nodes: make([]Node, n)}
			yields := a.yieldsTo(b.ID, n, true)
			if yields != (m < n) || yields == b.yieldsTo(a.ID, m, true) {
				t.Errorf("%d and %d servers: the wrong clusters stop", m, n)
			}
		}
	}
}
