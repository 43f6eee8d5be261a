// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

import (
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestOutage(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		what, leader, down string
		inSync             string // servers, the master first
		cause              Cause
		want               string
	}{
		{"all run", "a", "", "abc", "", ""},
		{"one is down", "a", "c", "ab", ServersDown, "1 of 4 (c). All broker groups still accept messages.\nStart them again"},
		{"two voters are down", "", "bc", "abc", NoMajority, "2 of 4 (b, c). The controllers have no majority, so they cannot elect masters. Broker groups that accept no messages: 1 of 1 (g).\nStart at least 1 of these servers: b, c."},
		{"the master was alone before", "", "bcd", "a", NoMajority, "All broker groups still accept messages.\nStart at least 1 of these servers: b, c."},
		{"the network is broken", "", "", "abc", NoLeader, "check the network"},
		{"the last broker in sync is down", "a", "c", "c", NoMaster, "1 of 4 (c). The group g has no master.\nStart c: "},
		{"no broker is in sync", "a", "", "", NoMaster, "The group g has no master.\n'goddard cluster elect g' shows"},
	} {
		s := &ClusterState{protocol.ClusterState{Leader: c.leader, Groups: []protocol.GroupState{{Name: "g"}}}, map[string]bool{}}
		for _, name := range []string{"a", "b", "c", "d"} {
			runs := !strings.Contains(c.down, name)
			s.Responding[name] = runs && name != "b" // a firewall keeps this program from b
			s.Servers = append(s.Servers, protocol.ServerState{Addr: name, Votes: name != "d"})
			s.Groups[0].Brokers = append(s.Groups[0].Brokers,
				protocol.BrokerState{Server: name, Runs: runs, InSync: strings.Contains(c.inSync, name), Master: strings.HasPrefix(c.inSync, name)})
		}
		if o := s.Outage(); (o == nil) != (c.cause == "") || o != nil && (o.Cause != c.cause || !strings.Contains(o.Error(), c.want)) {
			t.Errorf("%s: %v, want %s with %q", c.what, o, c.cause, c.want)
		}
	}
}

func TestOutageIncludesMastersThatRefuse(t *testing.T) {
	t.Parallel()
	for cause, want := range map[Cause]string{
		ServersDown: "accept no messages: 1 of 2 (g).\nThe master of g says: too few copies.",
		NoMajority:  "accept no messages: 1 of 2 (g).\nStart at least",
	} {
		infos := make([]NodeInfo, 3)
		for i, name := range []string{"g", "h", "of another cluster"} {
			infos[i].Name = name
			if name != "h" {
				infos[i].Table = map[string]string{protocol.SendRefusalKey: "too few copies"}
			}
		}
		o := &Outage{Cause: cause, Groups: 2, names: []string{"g", "h"}}
		o.AddRefusals(infos)
		if o.Cause == ServersDown || !strings.Contains(o.Error(), want) {
			t.Errorf("%s: got %s with %q, want %q", cause, o.Cause, o, want)
		}
	}
}
