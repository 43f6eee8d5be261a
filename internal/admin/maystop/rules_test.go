// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package maystop

import (
	"fmt"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// healthy returns a cluster of the servers a, b, c and so on. Its one group has replicas on the first servers.
func healthy(servers, replicas int) *survey {
	s := &survey{reports: map[string]*protocol.ClusterState{}, minInSync: map[string]int{}}
	s.Leader = "a"
	s.Groups = []protocol.GroupState{{Name: "g"}}
	for i := range servers {
		addr := string(rune('a' + i))
		s.Servers = append(s.Servers, protocol.ServerState{Addr: addr, Votes: true})
		s.reports[addr] = &protocol.ClusterState{Leader: "a"}
		if i < replicas {
			b := protocol.BrokerState{Addr: addr + ":1", Server: addr, Master: i == 0, InSync: true, Runs: true}
			s.Groups[0].Brokers = append(s.Groups[0].Brokers, b)
		}
	}
	return s
}

func TestBlockers(t *testing.T) {
	t.Parallel()
	replica := func(s *survey, i int) *protocol.BrokerState { return &s.Groups[0].Brokers[i] }
	copying := func(s *survey) {
		last := replica(s, len(s.Groups[0].Brokers)-1)
		last.InSync = false
		last.Move = protocol.MoveCopying
	}
	for name, c := range map[string]struct {
		servers, replicas int
		change            func(*survey)
		want              string // the blockers to stopping b; "!" marks a permanent one
	}{
		"all is well":            {3, 3, func(*survey) {}, ""},
		"no leader":              {3, 3, func(s *survey) { s.Leader = "" }, "noLeader"},
		"another is down":        {3, 3, func(s *survey) { delete(s.reports, "c") }, "quorum replicaMissing"},
		"another is cut off":     {3, 3, func(s *survey) { s.reports["c"].Leader = "" }, "quorum replicaMissing"},
		"another lags":           {3, 3, func(s *survey) { replica(s, 2).InSync = false }, "replicaMissing"},
		"another broker fails":   {3, 3, func(s *survey) { replica(s, 2).Runs = false }, "replicaMissing"},
		"another one waits":      {3, 3, func(s *survey) { s.reports["c"].Stop = protocol.StopWaiting }, ""},
		"two servers":            {2, 2, func(*survey) {}, "quorum!"},
		"two replicas":           {3, 2, func(*survey) {}, ""},
		"all replicas needed":    {3, 3, func(s *survey) { s.minInSync["g"] = 3 }, "tooFewReplicas!"},
		"one of five is down":    {5, 3, func(s *survey) { delete(s.reports, "e") }, ""},
		"an extra one copies":    {5, 4, copying, ""},
		"it has no replica":      {3, 1, func(*survey) {}, ""},
		"a needed one copies":    {3, 3, func(s *survey) { copying(s); s.minInSync["g"] = 2 }, "replicaMissing"},
		"it is the only replica": {3, 1, func(s *survey) { replica(s, 0).Server = "b" }, "tooFewReplicas!"},
		"another is about to stop": {3, 3, func(s *survey) {
			s.reports["c"].Stop = protocol.StopReserved
		}, "quorum replicaMissing"},
		"it has no successor": {3, 3, func(s *survey) {
			replica(s, 0).Master, replica(s, 1).Master = false, true
			s.Groups[0].Succession = &protocol.Succession{Lack: "old messages"}
		}, "noSuccessor!"},
		"another has no successor": {3, 3, func(s *survey) {
			s.Groups[0].Succession = &protocol.Succession{Lack: "old messages"}
		}, ""},
		"another is impaired": {3, 3, func(s *survey) {
			s.Impaired = []protocol.Impairment{{Server: "c", Brokers: []string{"c:1"}}}
		}, "replicaMissing"},
		"it lags, as another does": {3, 3, func(s *survey) {
			replica(s, 1).InSync = false
			replica(s, 2).InSync = false
		}, ""},
		"two of five are down": {5, 3, func(s *survey) {
			delete(s.reports, "d")
			delete(s.reports, "e")
		}, "quorum"},
		"it is down itself": {2, 2, func(s *survey) {
			delete(s.reports, "b")
			replica(s, 1).Runs = false
		}, ""},
		"only the caller cannot reach it": {2, 2, func(s *survey) { delete(s.reports, "b") }, "quorum!"},
	} {
		s := healthy(c.servers, c.replicas)
		c.change(s)
		var kinds []string
		for _, o := range s.blockers("b") {
			kind := fmt.Sprint(o.Kind)
			if o.Permanent {
				kind += "!"
			}
			kinds = append(kinds, kind)
		}
		if got := strings.Join(kinds, " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestMajorityIsNeededInSync(t *testing.T) {
	t.Parallel()
	settings := map[string]string{"minInSyncReplicas": "0", "allAckInSyncStateSet": "false", "inSyncReplicas": "2"}
	for byMajority, want := range map[bool]int{true: 2, false: 0} {
		if got, err := neededInSync(settings, byMajority); got != want || err != nil {
			t.Errorf("by majority %t: %d replicas are needed (%v), want %d", byMajority, got, err, want)
		}
	}
}
