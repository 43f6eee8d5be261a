// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller_test

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Requests of a client that is no controller must neither end a controller nor change the members, even if it knows the cluster's id.
func TestRequestsOfStrangers(t *testing.T) { virtual.Test(t, testRequestsOfStrangers) }

func testRequestsOfStrangers(t *testing.T) {
	servers := startCluster(t, 3)
	c := newClient(t)
	var before protocol.ControllerMetadata
	testrun.Eventually(t, "all controllers know a leader and three peers", func() bool {
		for _, s := range servers {
			before = c.metadata(s)
			if before.LeaderAddr == "" || strings.Count(before.Peers, ";") != 3 {
				return false
			}
		}
		return true
	})

	call := func(addr string, req *remoting.Command) *remoting.Command {
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		resp, err := c.Call(ctx, addr, req)
		if err != nil {
			t.Fatal(err)
		}
		return resp
	}
	closed := testport.Listen(t)
	_ = closed.Close()
	for _, addr := range []string{servers[0].addr, servers[1].addr, servers[2].addr, closed.Addr().String()} {
		resp := call(servers[0].addr, &remoting.Command{Code: protocol.ControllerJoin, Header: header.Of(&protocol.ControllerJoinRequest{NodeID: 5, Addr: addr})})
		if resp.Code != protocol.ControllerInvalidRequest {
			t.Errorf("a server that does not exist joins at %s: code %d %s", addr, resp.Code, resp.Remark)
		}
	}

	tooOld := header.Of(&protocol.ControllerRaftHeader{ClusterID: "C", FromAddr: closed.Addr().String(), Format: dataformat.Full})
	if resp := call(servers[0].addr, &remoting.Command{Code: protocol.ControllerRaftMessage, Header: tooOld}); !strings.Contains(resp.Remark, "1.5.0 first") {
		t.Errorf("a controller from before the previous release: code %d %s", resp.Code, resp.Remark)
	}

	for _, s := range servers {
		if resp := call(s.addr, &remoting.Command{Code: protocol.ControllerGetSyncStateData, Body: make([]byte, 1<<20)}); !strings.Contains(resp.Remark, "bytes") {
			t.Errorf("a request with 1 MiB: code %d %s", resp.Code, resp.Remark)
		}
	}

	var cluster string
	b, err := os.ReadFile(filepath.Join(servers[0].dir, "state.json"))
	if err == nil {
		_, text, _ := strings.Cut(string(b), `"clusterId":"`)
		cluster, _, _ = strings.Cut(text, `"`)
	}
	if err != nil || cluster == "" {
		t.Fatalf("cluster id %q, %v", cluster, err)
	}
	entry := func(index uint64, data string) []*raftpb.Entry {
		return []*raftpb.Entry{{Index: new(index), Term: new(uint64(40)), Type: raftpb.EntryNormal.Enum(), Data: []byte(data)}}
	}
	for peer := range strings.SplitSeq(strings.TrimSuffix(before.Peers, ";"), ";") {
		name, addr, _ := strings.Cut(peer, ":")
		to, err := strconv.ParseUint(name, 36, 64)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range []*raftpb.Message{
			{},
			{Type: raftpb.MsgHup.Enum(), From: new(^uint64(0))},
			{Type: raftpb.MsgProp.Enum()},
			{Type: raftpb.MsgHeartbeat.Enum(), Commit: new(uint64(1 << 40))},
			{Type: raftpb.MsgHeartbeat.Enum(), Term: new(^uint64(0))},
			{Type: raftpb.MsgVote.Enum(), Term: new(^uint64(0)), Context: []byte("CampaignTransfer")},
			{Type: raftpb.MsgAppResp.Enum(), Index: new(uint64(1 << 40))},
			{Type: raftpb.MsgApp.Enum(), Entries: entry(1, "{}")},
			{Type: raftpb.MsgApp.Enum(), Entries: entry(7, "{}")},
			{Type: raftpb.MsgApp.Enum(), Index: new(uint64(1)), LogTerm: new(uint64(1)), Entries: entry(2, "")}, // contradicts a committed entry
			{Type: raftpb.MsgSnap.Enum()},
			{Type: raftpb.MsgSnap.Enum(), Snapshot: &raftpb.Snapshot{Data: []byte("{}"), Metadata: &raftpb.SnapshotMetadata{
				Index: new(uint64(1 << 40)), Term: new(uint64(40)), ConfState: &raftpb.ConfState{Voters: []uint64{to}}}}},
		} {
			m.To = new(to)
			if m.From == nil {
				m.From = new(uint64(77))
			}
			if m.Term == nil {
				m.Term = new(uint64(40))
			}
			b, err := proto.Marshal(m)
			if err != nil {
				t.Fatal(err)
			}
			call(addr, &remoting.Command{Code: protocol.ControllerRaftMessage, Body: b,
				Header: header.Of(&protocol.ControllerRaftHeader{ClusterID: cluster, FromAddr: closed.Addr().String()})})
		}
	}

	// All of them still work, also after a restart.
	broker := startBroker(t, c, servers, testport.Listen(t), 0, 1)
	testrun.Eventually(t, "a master is elected", func() bool { m, _ := broker.known(); return m == broker.id })
	for i, s := range servers {
		s.stop()
		servers[i] = startServer(t, s.dir, testport.ListenAt(t, s.addr), nil)
		testrun.Eventually(t, "the controller knows the leader again", func() bool {
			m := c.metadata(servers[i])
			return m.LeaderAddr != "" && m.Peers == before.Peers
		})
	}
}
