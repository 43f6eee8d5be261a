// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package findings

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestFullDataDiskBesideTheDiskOfTheLog(t *testing.T) {
	t.Parallel()
	n := clusteradmin.NodeInfo{Table: map[string]string{"commitLogDiskRatio": "0.20", "consumeQueueDiskRatio": "0.88"}}
	found := Of(Judge(&Facts{Nodes: []clusteradmin.NodeInfo{n}}), DiskFull)
	if len(found) != 1 || found[0].Severity != Error || !strings.HasPrefix(found[0].Cause, "The disk of the data directory of") {
		t.Errorf("got %+v", found)
	}
}

func TestBrokersOfAServerShareOneFindingAboutTheDisk(t *testing.T) {
	t.Parallel()
	f := &Facts{State: &clusteradmin.ClusterState{}}
	for _, b := range []struct {
		server, addr, used string
		keepsRoom          bool
	}{
		{"mq1", "mq1:1", "0.85", false}, // This broker is idle, and cannot make room itself.
		{"mq1", "mq1:2", "0.86", true},
		{"mq2", "mq2:1", "0.84", false},
		{"mq2", "mq2:2", "0.86", false},
		{"mq3", "mq3:1", "0.50", true},
	} {
		n := clusteradmin.NodeInfo{Table: map[string]string{"commitLogDiskRatio": b.used}}
		n.Addr = b.addr
		if b.keepsRoom {
			n.Table[protocol.KeepsRoomKey] = "true"
		}
		f.Nodes = append(f.Nodes, n)
		f.State.Groups = append(f.State.Groups, protocol.GroupState{Brokers: []protocol.BrokerState{{Addr: b.addr, Server: b.server}}})
	}
	var got []string
	for _, found := range Of(Judge(f), DiskFull) {
		got = append(got, fmt.Sprint(found.Severity, " ", found.Subject, " ", found.Cause))
	}
	want := []string{
		"error mq2:1 The disk of server mq2 is 86 % full. It will refuse messages.",
		"notice mq1:1 The disk of server mq1 is 86 % full. Above 85 %, consumed messages are removed before they expire.",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
