// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package findings

import (
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// masterAndSlave returns the facts of a healthy group with fixed roles.
func masterAndSlave() *Facts {
	master, slave := reporting("a", 0, "mq1:1"), reporting("a", 1, "mq2:1")
	connection := protocol.HAConnectionStatus{Addr: "mq2:555", BrokerID: 2, InSync: true}
	return &Facts{
		Nodes: []clusteradmin.NodeInfo{master, slave},
		Replicas: []clusteradmin.Replication{
			{Node: master.Node, Master: true, Connections: []protocol.HAConnectionStatus{connection}},
			{Node: slave.Node, Client: protocol.HAClientStatus{MasterAddr: "mq1:2"}},
		},
	}
}

// addControllers adds controllers to the result of masterAndSlave, and returns what they know about the slave.
func addControllers(f *Facts) *protocol.BrokerState {
	brokers := []protocol.BrokerState{
		{ID: 1, Addr: "mq1:1", Server: "mq1", Master: true, InSync: true, Runs: true},
		{ID: 2, Addr: "mq2:1", Server: "mq2", Runs: true},
	}
	f.State = &clusteradmin.ClusterState{Leader: "mq1", Groups: []protocol.GroupState{{Name: "a", Brokers: brokers}}}
	return &brokers[1]
}

func disconnect(f *Facts, fault string) {
	f.Replicas[0].Connections = nil
	f.Replicas[1].Client = protocol.HAClientStatus{Fault: fault}
}

func TestEachReplicaThatDoesNotCopyIsAFinding(t *testing.T) {
	t.Parallel()
	const notCopying = "replica_not_copying mq2:1: The replica mq2:1 of a does not copy its master mq1:1."
	for situation, row := range map[string]struct {
		change func(*Facts)
		want   []string // These are the beginnings of the findings.
	}{
		"fixed roles":      {func(*Facts) {}, nil},
		"a refused slave":  {func(f *Facts) { disconnect(f, "refused") }, []string{notCopying + " (refused)"}},
		"a Java slave":     {func(f *Facts) { f.Replicas[0].Connections = nil }, []string{notCopying}},
		"one of two":       {func(f *Facts) { f.Replicas[1].Client.MasterAddr = "" }, []string{notCopying}},
		"with controllers": {func(f *Facts) { addControllers(f) }, nil},
		"a replica that is not even registered": {func(f *Facts) {
			disconnect(f, "")
			addControllers(f).Runs = false
			f.Nodes, f.Replicas = f.Nodes[:1], f.Replicas[:1]
		}, []string{notCopying + " The controllers get no heartbeats"}},
		"a slave that is down": {func(f *Facts) {
			disconnect(f, "")
			f.Replicas[0].Departed = []protocol.DepartedSlave{{Host: "mq2", For: 300_000}}
			f.Nodes, f.Replicas = f.Nodes[:1], f.Replicas[:1]
		}, []string{"replica_not_copying mq2,a: The slave of a at mq2 has been missing for 5m0s."}},
		"a lost slave that is still registered": {func(f *Facts) {
			disconnect(f, "")
			f.Replicas[0].Departed = []protocol.DepartedSlave{{Host: "mq2"}}
		}, []string{notCopying}},
		"a replica that has never started": {func(f *Facts) {
			addControllers(f)
			f.State.Groups[0].Unstarted = []string{"mq3"}
		}, []string{"replica_not_copying mq3,a: The server mq3 has not started its replica of a."}},
		"a broken link": {func(f *Facts) {
			disconnect(f, "")
			addControllers(f)
			f.State.BrokenLinks = []protocol.BrokenLink{{From: "mq1", To: "mq2"}, {From: "mq2", To: "mq1"}, {From: "mq4", To: "mq3"}}
		}, []string{"link_broken mq1,mq2: The servers mq1 and mq2", "link_broken mq3,mq4: ", notCopying + " The link between"}},
		"its server is down": {func(f *Facts) {
			disconnect(f, "")
			addControllers(f).Runs = false
			f.Outage = &clusteradmin.Outage{Cause: clusteradmin.ServersDown, Down: []string{"mq2"}}
		}, []string{"server_down"}},
		"it is behind": {func(f *Facts) {
			addControllers(f)
			f.Replicas[0].Connections[0].InSync = false
		}, []string{"replica_behind"}},
		"it moves here": {func(f *Facts) {
			addControllers(f).Move = protocol.MoveCopying
			f.Replicas[0].Connections[0].InSync = false
		}, nil},
		"its move is stuck": {func(f *Facts) {
			disconnect(f, "no room")
			addControllers(f).Move = protocol.MoveCopying
		}, []string{notCopying + " (no room)"}},
		"it moves away": {func(f *Facts) {
			disconnect(f, "")
			addControllers(f).Move = protocol.MoveLeaving
		}, nil},
		"a mirror that has not answered": {func(f *Facts) {
			disconnect(f, "")
			f.Replicas[0].Master = false
		}, nil},
		"a mirror lacks a copy": {func(f *Facts) {
			disconnect(f, "")
			f.Mirror = &clusteradmin.MirrorReport{Copies: []clusteradmin.MirrorCopy{
				{Server: "mq1", Name: "a"}, {Server: "mq2", Name: "a"}, {Server: "mq1", Name: "b"},
			}}
		}, []string{"mirror_behind mq2: The server mq2 of the mirror has no copy of b."}},
	} {
		f := masterAndSlave()
		row.change(f)
		var got []string
		for _, found := range Judge(f) {
			got = append(got, string(found.Kind)+" "+found.Subject+": "+found.Cause)
			if found.IsOutage() != (found.Kind == ServerDown) || (found.grace == 0) != (found.Kind == LinkBroken) {
				t.Errorf("%s: %+v", situation, found)
			}
		}
		if !slices.EqualFunc(got, row.want, strings.HasPrefix) {
			t.Errorf("%s: got %q, want %q", situation, got, row.want)
		}
	}
}

func TestBrokenLinkOfAServerThatStallsNamesNoHealthyServer(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		protocol.Impairment
		named bool
	}{
		"all its links stall":      {protocol.Impairment{Server: "mq2", Peers: []string{"mq1", "mq3"}}, false},
		"those of the other end":   {protocol.Impairment{Server: "mq1", Peers: []string{"mq2", "mq3"}}, false},
		"only this link stalls":    {protocol.Impairment{Server: "mq2", Peers: []string{"mq1"}}, true},
		"only other links stall":   {protocol.Impairment{Server: "mq2", Peers: []string{"mq3", "mq4"}}, true},
		"its links no longer do":   {protocol.Impairment{Server: "mq2", Peers: []string{"mq1", "mq3"}, Probation: true}, true},
		"it has a different fault": {protocol.Impairment{Server: "mq2", Cause: "slow_disk"}, true},
	} {
		f := masterAndSlave()
		addControllers(f).InSync = true
		f.State.BrokenLinks = []protocol.BrokenLink{{From: "mq1", To: "mq2"}}
		f.State.Impaired = []protocol.Impairment{row.Impairment}
		list := Judge(f)
		has := func(kind Kind) bool { return slices.ContainsFunc(list, func(f Finding) bool { return f.Kind == kind }) }
		if !has(ServerImpaired) || has(LinkBroken) != row.named {
			t.Errorf("%s: %+v", situation, list)
		}
	}
}

func TestBrokerBehindABrokenLinkIsNotDown(t *testing.T) {
	t.Parallel()
	silence := func(f *Facts, i int) {
		f.Nodes[i].Table = nil
		f.Replicas = slices.Delete(f.Replicas, i, i+1)
	}
	unregister := func(f *Facts, i int) {
		f.Missing = []MissingBroker{{Node: f.Nodes[i].Node, NoMaster: i == 0}}
		silence(f, i)
		f.Nodes = slices.Delete(f.Nodes, i, i+1)
	}
	for situation, row := range map[string]struct {
		cutOff string // The observer mq3 does not reach this server.
		change func(*Facts)
		want   []Kind // These are the findings besides the link.
	}{
		"a silent slave":   {"mq2", func(f *Facts) { silence(f, 1) }, nil},
		"a silent master":  {"mq1", func(f *Facts) { silence(f, 0) }, nil},
		"a missing slave":  {"mq2", func(f *Facts) { unregister(f, 1) }, nil},
		"a missing master": {"mq1", func(f *Facts) { unregister(f, 0); f.Masterless = []string{"a"} }, nil},
		"a slave that the controllers miss, too": {"mq2", func(f *Facts) {
			disconnect(f, "")
			silence(f, 1)
			f.State.Groups[0].Brokers[1].Runs = false
		}, []Kind{NotCopying}},
		"a master that the controllers miss, too": {"mq1", func(f *Facts) {
			silence(f, 0)
			f.State.Groups[0].Brokers[0].Runs = false
		}, []Kind{NoMaster}},
		"a silent slave on another server": {"mq1", func(f *Facts) { silence(f, 1) }, []Kind{ServerDown}},
	} {
		f := masterAndSlave()
		addControllers(f).InSync = true
		f.State.Servers = []protocol.ServerState{{Addr: "mq1"}, {Addr: "mq2"}, {Addr: "mq3"}}
		f.State.Responding = map[string]bool{"mq1": true, "mq2": true, "mq3": true}
		f.State.Responding[row.cutOff] = false
		f.State.BrokenLinks = []protocol.BrokenLink{{From: "mq3", To: row.cutOff}}
		row.change(f)
		f.Outage = f.State.Outage()
		var got []Kind
		for _, found := range Judge(f) {
			got = append(got, found.Kind)
		}
		want := append(row.want, LinkBroken)
		slices.Sort(got)
		if slices.Sort(want); !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", situation, got, want)
		}
	}
}
