// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"slices"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestFirstElectionWaitsForHolders(t *testing.T) {
	t.Parallel()
	s := &State{DefaultGroup: "broker-a", GroupCount: 1, Nodes: []Node{{ID: 1}, {ID: 2}, {ID: 3}}}
	s.addHolders([]protocol.ControllerJoinResponse{{NodeID: 1}, {NodeID: 2, Groups: "broker-d;own"}, {NodeID: 3, Groups: "broker-d"}})
	g := s.Group("broker-d")
	if s.GroupCount != 4 || len(s.Groups) != 1 || !slices.Equal(g.Holders, []string{"2", "3"}) {
		t.Fatalf("%d groups of servers, %d in the state, holders %v", s.GroupCount, len(s.Groups), g.Holders)
	}
	l, now := NewLiveness(), time.Now()
	// All brokers have the id 1 on their disks.
	register := func(server string, logEnd int64) *Replica {
		q := &protocol.RegisterReplicaRequest{BrokerName: g.Name, BrokerID: 1, Instance: "i" + server, Server: server, LogEnd: logEnd}
		r := s.Apply(Event{Register: &Register{Group: g.Name, ID: s.idFor(q, nil), Addr: "h:" + server, Instance: q.Instance, Server: server, LogEnd: logEnd}})
		if r.Err != nil {
			t.Fatal(r.Err)
		}
		l.Heard(now, g.Name, r.Replica.ID, Heartbeat{Registration: r.Replica.Registration, LogEnd: logEnd})
		return r.Replica
	}
	empty, filled := register("1", 0), register("2", 500)
	if again := register("2", 500); again != filled || filled == empty {
		t.Errorf("ids %d, %d, and %d for the repeated request", empty.ID, filled.ID, again.ID)
	}
	if e, err := l.Choose(now, g, 0); err == nil {
		t.Errorf("broker %d is elected before that of server 3 has registered", e.Master)
	}
	if l.checkFirstMaster(now, g, empty) == nil || l.checkFirstMaster(now, g, filled) != nil {
		t.Error("an operator must be able to choose the broker with messages, and no other one")
	}
	s.removeNode(3)
	if e, err := l.Choose(now, g, 0); err != nil || e.Master != filled.ID {
		t.Errorf("after the removal of server 3: %+v, %v", e, err)
	}
}

func TestServerThatAsksToJoinIsWaitedFor(t *testing.T) {
	t.Parallel()
	hs, now := newHolders(newView(&Config{}, 1)), time.Now()
	g := hs.view.state.addGroup("C", "broker-b")
	hs.noteHolderLocked(now, 7, "broker-a;broker-b")
	if hs.waitsForHolderLocked(now, g) == nil || hs.waitsForHolderLocked(now, &Group{Name: "broker-c"}) != nil {
		t.Error("only its groups must wait")
	}
	if hs.waitsForHolderLocked(now.Add(holderTimeout), g) != nil {
		t.Error("the group waits for a server that no longer asks")
	}
	hs.view.state.setNode(Node{ID: 7})
	if hs.waitsForHolderLocked(now.Add(time.Hour), g) == nil {
		t.Error("the group does not wait for a member")
	}
}
