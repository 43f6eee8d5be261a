// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"slices"
	"testing"
	"time"
)

// A broker that repairs its log waits for an answer of each broker that the controllers list.
func TestBrokerWithAReplacedDiskIsNotListed(t *testing.T) {
	t.Parallel()
	s := newSpreading(t, 1)
	g := s.state.Groups[0]
	s.apply(&Elect{Group: g.Name, Master: 1})
	s.live.Heard(time.Now().Add(-time.Hour), g.Name, 3, Heartbeat{Registration: 1})
	qs := &queries{view: &view{state: &s.state, live: s.live}}
	for _, want := range [][]int64{{2, 3}, {2, 4}} {
		var listed []int64
		for _, r := range qs.groupStateLocked(g).NotInSync {
			listed = append(listed, r.BrokerID)
		}
		if !slices.Equal(listed, want) {
			t.Errorf("brokers %v are listed, want %v", listed, want)
		}
		s.state.Apply(Event{Register: &Register{Group: g.Name, Addr: g.Replica(3).Addr, Instance: "new disk"}})
	}
}
