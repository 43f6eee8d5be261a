// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package controller

import (
	"slices"
	"testing"
	"time"
)

// Servers that join a cluster get masters, until the numbers differ by at most one.
func TestMastersMoveToNewServers(t *testing.T) {
	t.Parallel()
	for groups, want := range map[int][]int{1: {1, 0, 0}, 2: {1, 0, 1}, 3: {1, 1, 1}, 7: {3, 2, 2}} {
		s := newSpreading(t, groups)
		for _, g := range s.state.Groups {
			s.apply(&Elect{Group: g.Name, Master: 1})
		}
		s.join()
		s.run(time.Hour)
		got := s.masters()
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) {
			t.Errorf("%d groups: masters %v, want %v", groups, got, want)
		}
		if n := s.run(time.Hour); n > 0 {
			t.Errorf("%d groups: %d further switches", groups, n)
		}
	}
}

func TestMastersAreSpread(t *testing.T) {
	t.Parallel()
	s := newSpreading(t, 3)
	s.run(time.Second)
	s.join()
	if got := s.masters(); !slices.Equal(got, []int{1, 1, 1}) {
		t.Fatalf("masters after the first elections: %v", got)
	}
	if n := s.run(time.Hour); n > 0 {
		t.Errorf("%d switches although the masters are spread", n)
	}
	for server := int64(1); server <= 3; server++ {
		s.down = server
		s.run(10 * time.Second)
		s.join()
		if got := s.masters(); got[server-1] != 0 {
			t.Fatalf("masters without server %d: %v", server, got)
		}
		s.down = 0
		s.register(server)
		if n := s.run(time.Hour); n > 0 {
			t.Errorf("server %d got a group although it is not in sync", server)
		}
		s.join()
		if n := s.run(spreadWait); n > 0 {
			t.Errorf("server %d got a group before it had been in sync for %v", server, spreadWait)
		}
		if n := s.run(time.Hour); n != 1 || !slices.Equal(s.masters(), []int{1, 1, 1}) {
			t.Errorf("%d switches after server %d is back, masters: %v", n, server, s.masters())
		}
	}
}
