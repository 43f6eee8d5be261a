// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import "testing"

func TestOnlyTheServerOfTheMasterIsNotReplaced(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		group  string
		master int64
		want   bool
	}{
		"the master is on this server":    {"a", 1, false},
		"the master is on another server": {"a", 2, true},
		"the master has no controller":    {"a", 3, true},
		"the group has no master":         {"a", 0, true},
		"the group is unknown":            {"b", 2, false},
	} {
		s := &State{
			Nodes: []Node{{ID: 71, Addr: "192.0.2.1:9876"}, {ID: 72, Addr: "192.0.2.2:9876"}},
			Groups: []*Group{{Name: "a", Master: tt.master, Replicas: []*Replica{
				{ID: 1, Addr: "192.0.2.1:10911", Server: nodeName(71)},
				{ID: 2, Addr: "192.0.2.2:10911", Server: nodeName(72)},
				{ID: 3, Addr: "192.0.2.3:10911", Server: nodeName(73)},
			}}},
		}
		if got := s.masterReplaced(tt.group, 71); got != tt.want {
			t.Errorf("%s: got %t, want %t", name, got, tt.want)
		}
	}
}
