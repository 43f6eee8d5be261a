// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcheck

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestRosterTellsSettledFromPassingMembers(t *testing.T) {
	t.Parallel()
	g := &Group{Name: "G"}
	f := newFixture(g)
	for i, step := range []struct{ connected, away, want string }{ // The steps are 30 s apart.
		{"a", "old", "false [] [a old]"},
		{"a b", "old", "false [] [a b old]"},
		{"a b", "old", "true [a] [b old]"},
		{"a b", "", "true [a b] [old]"},
		{"b", "", "true [b] [a old]"},
		{"a b", "", "true [b] [a]"},
		{"b", "", "true [b] [a]"},
		{"b", "", "true [b] [a]"},
		{"b", "", "true [b] []"},
	} {
		g.Attendance = Attendance{Connected: strings.Fields(step.connected), Away: strings.Fields(step.away), Topics: []string{"T"}}
		f.check(30 * time.Second)
		r := f.Rosters("G")[0]
		if got := fmt.Sprint(r.Complete, r.Settled, r.Passing); got != step.want {
			t.Errorf("step %d: %s, want %s", i, got, step.want)
		}
	}
}
