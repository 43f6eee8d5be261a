// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import (
	"errors"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/findings"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// stateWith returns a cluster in which the server s2 is down. It has the only broker of the given groups.
func stateWith(stopped ...string) *clusteradmin.ClusterState {
	s := &clusteradmin.ClusterState{Responding: map[string]bool{"s1": true}}
	s.Cluster = "main"
	s.Leader = "s1"
	s.Servers = []protocol.ServerState{{Addr: "s1", Votes: true}, {Addr: "s2"}}
	s.Groups = []protocol.GroupState{{Name: "a", Brokers: []protocol.BrokerState{{Server: "s1", Master: true, InSync: true, Runs: true}}}}
	for _, name := range stopped {
		s.Groups = append(s.Groups, protocol.GroupState{Name: name, Brokers: []protocol.BrokerState{{Server: "s2", Master: true, InSync: true}}})
	}
	return s
}

func TestClusterVerdict(t *testing.T) {
	t.Parallel()
	master := func(key, value string) []clusteradmin.NodeInfo {
		return []clusteradmin.NodeInfo{{Name: "a", Table: map[string]string{key: value}}}
	}
	nearlyFull := master("commitLogDiskRatio", "0.87")
	full := master(protocol.SendRefusalKey, "the disk is full")
	holding := master(protocol.RefusedTopicsKey, "orders")
	timeout := errors.New("timeout")
	const down = "Servers that are down"
	for _, tt := range []struct {
		situation     string
		facts         findings.Facts
		target        admin.Target
		failed        error
		headline, err string // are the beginnings
	}{
		{situation: "a kind that does not count", facts: findings.Facts{Nodes: nearlyFull}},
		{situation: "all sends are refused", facts: findings.Facts{Nodes: full}, err: "a refuses sends: the disk is full"},
		{situation: "a topic is refused", facts: findings.Facts{Nodes: holding}, err: "a refuses sends to topic orders"},
		{situation: "a fixed master is missing", facts: findings.Facts{Masterless: []string{"a"}}, err: "The group a has no master. Start it."},
		{situation: "a server is down", facts: findings.Facts{State: stateWith()}, headline: down},
		{situation: "a request fails, too", facts: findings.Facts{State: stateWith()}, failed: timeout, headline: down, err: "timeout"},
		{situation: "a topic is refused, too", facts: findings.Facts{State: stateWith(), Nodes: holding}, headline: down, err: "a refuses sends to"},
		{situation: "all sends are refused, too", facts: findings.Facts{State: stateWith(), Nodes: full}, err: down},
		{situation: "an outage explains a timeout", facts: findings.Facts{State: stateWith("b")}, failed: timeout, err: down},
		{situation: "an outage of another group", facts: findings.Facts{State: stateWith("b")}, target: admin.Target{Broker: "a"}, headline: down},
		{situation: "an outage of another cluster", facts: findings.Facts{State: stateWith("b")}, target: admin.Target{Cluster: "x"}, headline: down},
		{
			situation: "an outage of the selected group",
			facts:     findings.Facts{State: stateWith("b"), Masterless: []string{"b"}},
			target:    admin.Target{Broker: "b"},
			err:       down,
		},
	} {
		v := judgeCluster(tt.facts, tt.target, tt.failed)
		err := ""
		if v.err != nil {
			err = v.err.Error()
		}
		begins := func(got, want string) bool { return strings.HasPrefix(got, want) && (got == "") == (want == "") }
		if !begins(v.headline, tt.headline) || !begins(err, tt.err) {
			t.Errorf("%s: the headline is %q, and the error %q", tt.situation, v.headline, err)
		}
	}
}
