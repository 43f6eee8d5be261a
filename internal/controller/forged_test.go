// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"strings"
	"syscall"
	"testing"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/transport/clusterkey"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	victimID   = 7
	strangerID = 77
)

// noNetwork is a network in which every port refuses connections.
type noNetwork struct{}

func (noNetwork) DialContext(context.Context, string, string) (net.Conn, error) {
	return nil, syscall.ECONNREFUSED
}

// keyWithoutNetwork keeps a controller from connecting to the made-up addresses of a test, where other programs may listen.
func keyWithoutNetwork(t *testing.T) *clusterkey.Key {
	t.Helper()
	key, err := clusterkey.Open(clusterkey.Config{Dialer: noNetwork{}})
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// openVictim starts a controller that belongs to a cluster of three. The test does the work of its goroutine.
func openVictim(t *testing.T, disk vfs.FS) *Controller {
	t.Helper()
	c, err := New(Config{Dir: "/controller", Addr: "127.0.0.1:1", FS: disk, NewID: victimID, Key: keyWithoutNetwork(t)})
	if err != nil {
		t.Fatal(err)
	}
	if c.storage.cluster == "" {
		c.storage.cluster = "C"
		if err := c.storage.install(snapshotOf(t, 1, stateOfVictim(), victimID, 8, 9), &raftpb.HardState{Term: new(uint64(1)), Commit: new(uint64(1))}); err != nil {
			t.Fatal(err)
		}
	}
	if err := c.consensus.open(); err != nil {
		t.Fatal(err)
	}
	return c
}

func closeVictim(t *testing.T, c *Controller) {
	t.Helper()
	c.links.close()
	for _, err := range []error{c.client.Close(), c.forwards.Close(), c.storage.close()} {
		if err != nil {
			t.Error(err)
		}
	}
}

func stateOfVictim() *State {
	return &State{ID: "C", Cluster: "C", DefaultGroup: "broker-a", Nodes: []Node{{ID: victimID, Addr: "127.0.0.1:1"}}}
}

func snapshotOf(t *testing.T, index uint64, s *State, voters ...uint64) *raftpb.Snapshot {
	t.Helper()
	b, err := json.Marshal(s)
	if err != nil {
		t.Fatal(err)
	}
	return &raftpb.Snapshot{Data: b, Metadata: &raftpb.SnapshotMetadata{Index: new(index), Term: new(uint64(1)), ConfState: &raftpb.ConfState{Voters: voters}}}
}

// receiveForged sends a message of a leader that does not exist, and does what raft asks for.
func receiveForged(t *testing.T, c *Controller, m *raftpb.Message) {
	t.Helper()
	m.From, m.To = new(uint64(strangerID)), new(uint64(victimID))
	if m.Term == nil {
		m.Term = new(uint64(5))
	}
	b, err := proto.Marshal(m)
	if err != nil {
		t.Fatal(err)
	}
	if m, err = decodeMessage(b); err != nil {
		return
	}
	c.inbox.receive(m, &protocol.ControllerRaftHeader{ClusterID: "C", FromAddr: "127.0.0.1:1"}, "stranger")
	if err := c.consensus.handleReady(t.Context()); err != nil {
		t.Fatalf("the controller stops: %v", err)
	}
}

// committed returns a message with entries that follow the first one of the victim, and are committed.
func committed(entries ...*raftpb.Entry) *raftpb.Message {
	for i, e := range entries {
		e.Index, e.Term = new(uint64(i+2)), new(uint64(5))
	}
	return &raftpb.Message{Type: raftpb.MsgApp.Enum(), Index: new(uint64(1)), LogTerm: new(uint64(1)), Commit: new(uint64(len(entries) + 1)), Entries: entries}
}

func changeOf(t *testing.T, context string, changes ...*raftpb.ConfChangeSingle) *raftpb.Entry {
	t.Helper()
	b, err := proto.Marshal(&raftpb.ConfChangeV2{Changes: changes, Context: []byte(context)})
	if err != nil {
		t.Fatal(err)
	}
	return &raftpb.Entry{Type: raftpb.EntryConfChangeV2.Enum(), Data: b}
}

// Somebody without a cluster key acts as the leader. Whatever the messages contain, the controller neither ends nor fails to start again.
func TestForgedLeader(t *testing.T) {
	t.Parallel()
	change := func(kind raftpb.ConfChangeType, id uint64) *raftpb.ConfChangeSingle {
		return &raftpb.ConfChangeSingle{Type: kind.Enum(), NodeId: new(id)}
	}
	var remove, many []*raftpb.ConfChangeSingle
	for _, id := range []uint64{victimID, 8, 9} {
		remove = append(remove, change(raftpb.ConfChangeRemoveNode, id))
	}
	for id := range uint64(5000) {
		many = append(many, change(raftpb.ConfChangeAddLearnerNode, 100+id))
	}
	state := func(change func(*State)) *raftpb.Message {
		s := stateOfVictim()
		s.Groups = []*Group{{Name: "g", NextID: 2, Epoch: 1, Master: 1, InSync: []int64{1}, Replicas: []*Replica{{ID: 1, Addr: "127.0.0.1:2", Registration: 1}}}}
		change(s)
		return &raftpb.Message{Type: raftpb.MsgSnap.Enum(), Snapshot: snapshotOf(t, 10, s, victimID, strangerID)}
	}
	for _, test := range []struct {
		situation string
		message   *raftpb.Message
		accepted  bool // the last entry or snapshot is stored
	}{
		{"an empty entry", committed(&raftpb.Entry{Type: raftpb.EntryNormal.Enum()}), true},
		{"all voters are removed", committed(changeOf(t, "", remove...)), true},
		{"a joint configuration ends that has not begun", committed(changeOf(t, "")), true},
		{"two changes of which each needs a joint configuration", committed(
			changeOf(t, "", change(raftpb.ConfChangeAddNode, 10), change(raftpb.ConfChangeAddNode, 11)),
			changeOf(t, "", change(raftpb.ConfChangeAddNode, 12), change(raftpb.ConfChangeAddNode, 13))), true},
		{"thousands of learners", committed(changeOf(t, "", many...)), true},
		{"addresses of thousands of servers", committed(changeOf(t, "["+strings.TrimSuffix(strings.Repeat(`{"id":1000,"addr":"a:1"},`, 4000), ",")+"]",
			change(raftpb.ConfChangeAddLearnerNode, 10))), true},
		{"a large entry", committed(&raftpb.Entry{Type: raftpb.EntryNormal.Enum(), Data: fmt.Appendf(nil, `{"event":{"remove":{"Group":"%01000000d"}}}`, 1)}), false},
		{"a valid state", state(func(*State) {}), true},
		{"the last possible epoch", state(func(s *State) { s.Groups[0].MaxEpoch = 1<<31 - 1 }), false},
		{"a master that does not exist", state(func(s *State) { s.Groups[0].Master = 5 }), false},
		{"a member of the in-sync set that does not exist", state(func(s *State) { s.Groups[0].InSync = []int64{1, 5} }), false},
		{"a billion groups of each server", state(func(s *State) { s.GroupCount = 1e9 }), false},
		{"thousands of servers", state(func(s *State) { s.Nodes = make([]Node, 5000) }), false},
		{"the last possible index", &raftpb.Message{Type: raftpb.MsgSnap.Enum(), Snapshot: snapshotOf(t, 1<<60, stateOfVictim(), victimID)}, false},
	} {
		t.Run(test.situation, func(t *testing.T) {
			disk := faultfs.NewDisk()
			c := openVictim(t, disk)
			before, _ := c.storage.LastIndex()
			receiveForged(t, c, test.message)
			after, _ := c.storage.LastIndex()
			if after > before != test.accepted {
				t.Errorf("the last entry is %d, before it was %d", after, before)
			}
			if n := len(c.view.state.Nodes); n > 2*maxNodes {
				t.Errorf("%d servers", n)
			}
			if n := len(c.consensus.conf.GetLearners()); n > 2*maxNodes {
				t.Errorf("%d learners", n)
			}
			if n := len(c.Info().Groups); n > MaxGroups {
				t.Errorf("%d groups", n)
			}
			closeVictim(t, c)
			c = openVictim(t, disk)
			if err := c.consensus.handleReady(t.Context()); err != nil {
				t.Errorf("after a restart: %v", err)
			}
			closeVictim(t, c)
		})
	}
}

// Each message of a stranger comes with another address for the response.
func TestForgedAddressesAreLimited(t *testing.T) {
	t.Parallel()
	c := openVictim(t, faultfs.NewDisk())
	defer closeVictim(t, c)
	for i := range 5 * maxSenders {
		m := &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), From: new(uint64(strangerID)), To: new(uint64(victimID)), Term: new(uint64(5))}
		c.inbox.receive(m, &protocol.ControllerRaftHeader{ClusterID: "C", FromAddr: fmt.Sprintf("127.0.0.1:%d", i+1)}, "stranger")
		if err := c.consensus.handleReady(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	c.links.mu.Lock()
	defer c.links.mu.Unlock()
	if n := len(c.links.byAddr); n > maxSenders {
		t.Errorf("%d connections", n)
	}
}

// Small messages that need much memory are not decoded.
func TestForgedMessageSize(t *testing.T) {
	t.Parallel()
	entries := bytes.Repeat([]byte{7<<3 | 2, 0}, maxParts+1)
	nested := append([]byte{14<<3 | 2, 2}, 7<<3|2, 0)
	for _, b := range [][]byte{entries, nested, {0xff}} {
		if _, err := decodeMessage(b); err == nil {
			t.Errorf("a message of %d bytes is decoded", len(b))
		}
	}
	if _, err := decodeMessage(entries[:100]); err != nil {
		t.Error(err)
	}
}
