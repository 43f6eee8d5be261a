// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"encoding/json"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// settledState returns a state with the group g in epoch 5. Broker 1 is the master, broker 2 is in sync, broker 3 is
// not, and broker 4 is a RocketMQ broker.
func settledState() *State {
	return &State{Groups: []*Group{{
		Name:     "g",
		Epoch:    5,
		Master:   1,
		InSync:   []int64{1, 2},
		SetEpoch: 7,
		NextID:   5,
		Replicas: []*Replica{
			{ID: 1, Addr: "a:1", Registration: 1, Instance: "a"},
			{ID: 2, Addr: "b:1", Registration: 1, Instance: "b"},
			{ID: 3, Addr: "c:1", Registration: 1, Instance: "c"},
			{ID: 4, Addr: "d:1", Instance: "d"},
		},
	}}}
}

func TestRefusedEventsChangeNothing(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("x", maxText+1)
	alter := func(change func(*Alter)) Event {
		e := &Alter{Group: "g", Master: 1, Epoch: 5, SetEpoch: 7, InSync: []int64{1}}
		change(e)
		return Event{Alter: e}
	}
	elect := func(change func(*Elect)) Event {
		e := &Elect{Group: "g", Epoch: 5, Master: 2}
		change(e)
		return Event{Elect: e}
	}
	register := func(change func(*Register)) Event {
		e := &Register{Group: "g", Addr: "e:1", Instance: "e"}
		change(e)
		return Event{Register: e}
	}
	for _, valid := range []Event{alter(func(*Alter) {}), elect(func(*Elect) {}), register(func(*Register) {})} {
		if r := settledState().Apply(valid); r.Err != nil {
			t.Fatalf("an event without a fault is refused: %v", r.Err)
		}
	}

	for situation, event := range map[string]Event{
		"a set for another group":         alter(func(e *Alter) { e.Group = "other" }),
		"a set from a follower":           alter(func(e *Alter) { e.Master, e.InSync = 2, []int64{2} }),
		"a set from an earlier epoch":     alter(func(e *Alter) { e.Epoch-- }),
		"a set that replaces an old one":  alter(func(e *Alter) { e.SetEpoch-- }),
		"a set without the master":        alter(func(e *Alter) { e.InSync = []int64{2} }),
		"a set with an unknown broker":    alter(func(e *Alter) { e.InSync = []int64{1, 9} }),
		"a set with a RocketMQ broker":    alter(func(e *Alter) { e.InSync = []int64{1, 4} }),
		"a set with an unverified member": alter(func(e *Alter) { e.InSync = []int64{1, 3} }),

		"an election in another group":    elect(func(e *Elect) { e.Group = "other" }),
		"an election that comes too late": elect(func(e *Elect) { e.Epoch-- }),
		"a master that is not in sync":    elect(func(e *Elect) { e.Master = 3 }),
		"a member that is not in sync":    elect(func(e *Elect) { e.InSync = []int64{3} }),
		"a forced unknown master":         elect(func(e *Elect) { e.Master, e.Lossy = 9, true }),
		"a forced RocketMQ master":        elect(func(e *Elect) { e.Master, e.Lossy = 4, true }),

		"no group name":           register(func(e *Register) { e.Group = "" }),
		"a long group name":       register(func(e *Register) { e.Group = long }),
		"a long cluster name":     register(func(e *Register) { e.Cluster = long }),
		"no host":                 register(func(e *Register) { e.Addr = ":1" }),
		"no port":                 register(func(e *Register) { e.Addr = "e:" }),
		"a long address":          register(func(e *Register) { e.Addr = long + ":1" }),
		"a long instance":         register(func(e *Register) { e.Instance = long }),
		"a long server":           register(func(e *Register) { e.Server = long }),
		"a long suspicion":        register(func(e *Register) { e.Suspect = protocol.Suspicion(long) }),
		"too many processes":      register(func(e *Register) { e.Previous = make([]string, maxPrevious+1) }),
		"a negative epoch":        register(func(e *Register) { e.Epoch = -1 }),
		"a negative log end":      register(func(e *Register) { e.LogEnd = -1 }),
		"foreign mirror messages": register(func(e *Register) { e.LogEnd, e.Epoch = 9, protocol.MirrorEpoch }),

		"RocketMQ in another group":      {Register: &Register{Group: "other", ID: 4}},
		"RocketMQ without an id":         {Register: &Register{Group: "g", ID: 9}},
		"RocketMQ as a Goddard broker":   {Register: &Register{Group: "g", ID: 2}},
		"RocketMQ with a long address":   {Register: &Register{Group: "g", ID: 4, Addr: long}},
		"an id that is not the next":     {ApplyID: &ApplyID{Group: "g", ID: 6}},
		"the id of another broker":       {ApplyID: &ApplyID{Group: "g", ID: 4, CheckCode: "e"}},
		"the id of a Goddard broker":     {ApplyID: &ApplyID{Group: "g", ID: 2, CheckCode: "b"}},
		"an id without a group":          {ApplyID: &ApplyID{ID: 1}},
		"an id in a long group":          {ApplyID: &ApplyID{Group: long, ID: 1}},
		"an id in a long cluster":        {ApplyID: &ApplyID{Group: "g", ID: 5, Cluster: long}},
		"an id with a long check code":   {ApplyID: &ApplyID{Group: "g", ID: 5, CheckCode: long}},
		"the removal of a missing group": {Remove: &Remove{Group: "other"}},
		"the removal of the master":      {Remove: &Remove{Group: "g", IDs: []int64{1}}},
	} {
		s := settledState()
		before, _ := json.Marshal(s)
		r := s.Apply(event)
		if after, _ := json.Marshal(s); r.Err == nil || string(after) != string(before) {
			t.Errorf("%s: error %v, state %s", situation, r.Err, after)
		}
	}
}

func TestRemovalKeepsABrokerWithAllMessages(t *testing.T) {
	t.Parallel()
	s := settledState()
	g := s.Group("g")
	g.Master = 0
	remove := func(ids ...int64) error { return s.Apply(Event{Remove: &Remove{Group: "g", IDs: ids}}).Err }
	if remove(1, 2) == nil {
		t.Fatal("the whole in-sync set can be removed")
	}
	if err := remove(2); err != nil || !slices.Equal(g.InSync, []int64{1}) || g.SetEpoch != 8 || g.Replica(2) != nil {
		t.Errorf("after the removal of a member: %+v, %v", g, err)
	}
	g.InSync = nil // as before the first election
	if err := remove(1); err != nil {
		t.Errorf("in a group without an in-sync set: %v", err)
	}
}

func TestElectionEndsSuspicion(t *testing.T) {
	t.Parallel()
	s := settledState()
	g := s.Group("g")
	g.MaxEpoch = 20
	g.Replica(1).Suspect = "old backup"
	g.Replica(2).Suspect = "old backup"
	r := s.Apply(Event{Elect: &Elect{Group: "g", Epoch: 5, Master: 2, Lossy: true}})
	if r.Err != nil || g.Epoch != 21 || !slices.Equal(g.InSync, []int64{2}) {
		t.Fatalf("after the election: %+v, %v", g, r.Err)
	}
	if left, master := g.Replica(1), g.Replica(2); left.Suspect != "" || left.Since != 21 || master.Suspect != "" {
		t.Errorf("the former master is %+v, and the new master %+v", left, master)
	}
	if since := g.Replica(3).Since; since != 0 {
		t.Errorf("a broker that was never suspect must not act up to epoch %d", since)
	}
}

func TestRegistrationStoresWhatAnElectionNeeds(t *testing.T) {
	t.Parallel()
	s := settledState()
	r := s.Apply(Event{Register: &Register{
		Group: "g", ID: 3, Addr: "new:1", Instance: "c2", Previous: []string{"c"},
		Server: "s", Epoch: 9, LogEnd: 100, Lease: true, Suspect: "old backup",
	}})
	want := Replica{ID: 3, Addr: "new:1", Registration: 2, Instance: "c2", Server: "s", Epoch: 9, LogEnd: 100, Lease: true, Since: 5}
	if g := s.Group("g"); r.Err != nil || *g.Replica(3) != want || g.MaxEpoch != 9 || g.Master != 1 {
		t.Errorf("broker %+v in group %+v; %v", g.Replica(3), g, r.Err)
	}
}

func TestImpossibleStatesAreRefused(t *testing.T) {
	t.Parallel()
	if err := settledState().check(); err != nil {
		t.Fatal(err)
	}
	for situation, spoil := range map[string]func(*State, *Group){
		"a missing group":         func(s *State, _ *Group) { s.Groups[0] = nil },
		"no name":                 func(_ *State, g *Group) { g.Name = "" },
		"a group twice":           func(s *State, g *Group) { s.Groups = append(s.Groups, g) },
		"a negative epoch":        func(_ *State, g *Group) { g.Epoch = -1 },
		"the last epoch":          func(_ *State, g *Group) { g.SetEpoch = math.MaxInt32 },
		"no next id":              func(_ *State, g *Group) { *g = Group{Name: "g"} },
		"the last id":             func(_ *State, g *Group) { g.NextID = math.MaxInt64 },
		"a missing broker":        func(_ *State, g *Group) { g.Replicas[3] = nil },
		"a broker without id":     func(_ *State, g *Group) { g.Replicas[3].ID = 0 },
		"a broker with a free id": func(_ *State, g *Group) { g.Replicas[3].ID = 5 },
		"a negative registration": func(_ *State, g *Group) { g.Replicas[3].Registration = -1 },
		"the last registration":   func(_ *State, g *Group) { g.Replicas[3].Registration = math.MaxInt64 },
		"an unknown master":       func(_ *State, g *Group) { g.Master = 9 },
		"an unknown member":       func(_ *State, g *Group) { g.InSync = []int64{9} },
		"a master with a free id": func(_ *State, g *Group) { g.Master = g.NextID },
		"a member with a free id": func(_ *State, g *Group) { g.InSync = []int64{g.NextID} },
		"too many brokers":        func(_ *State, g *Group) { g.Replicas = slices.Repeat(g.Replicas, maxReplicas) },
		"too many groups":         func(s *State, _ *Group) { s.GroupCount = MaxGroups + 1 },
		"a negative group count":  func(s *State, _ *Group) { s.GroupCount = -1 },
		"too many servers":        func(s *State, _ *Group) { s.Nodes = make([]Node, 2*maxNodes+1) },
		"too many removed":        func(s *State, _ *Group) { s.Removed = make([]uint64, maxRemoved+1) },
		"too many released":       func(s *State, _ *Group) { s.Released = make([]string, maxReleased+1) },
	} {
		s := settledState()
		spoil(s, s.Groups[0])
		if s.check() == nil {
			t.Errorf("%s: the state is accepted", situation)
		}
	}
}

func TestNoBrokerBeyondTheLimit(t *testing.T) {
	t.Parallel()
	for situation, event := range map[string]Event{
		"a new broker":      {Register: &Register{Group: "g", Addr: "e:1", Instance: "e"}},
		"a new group":       {Register: &Register{Group: "other", Addr: "e:1", Instance: "e"}},
		"a RocketMQ broker": {ApplyID: &ApplyID{Group: "other", ID: 1}},
	} {
		s := settledState()
		for g := s.Group("g"); len(g.Replicas) < maxReplicas; {
			g.addReplica()
		}
		if r := s.Apply(event); r.Err == nil || len(s.Groups) > 1 {
			t.Errorf("%s: %d groups, error %v", situation, len(s.Groups), r.Err)
		}
		again := &Register{Group: "g", ID: 3, Addr: "c:1", Instance: "c2", Previous: []string{"c"}}
		if r := s.Apply(Event{Register: again}); r.Err != nil {
			t.Errorf("a known broker cannot start again: %v", r.Err)
		}
	}
}

// A RocketMQ broker repeats its request for an id if the response was lost.
func TestLastBrokerMayRepeatItsRequestForAnID(t *testing.T) {
	t.Parallel()
	s := settledState()
	g := s.Group("g")
	for len(g.Replicas) < maxReplicas-1 {
		g.addReplica()
	}
	request := Event{ApplyID: &ApplyID{Group: "g", ID: g.NextID, CheckCode: "e:1;code"}}
	for attempt := range 2 {
		if r := s.Apply(request); r.Err != nil || len(s.Group("g").Replicas) != maxReplicas {
			t.Errorf("attempt %d: %d brokers, error %v", attempt, len(s.Group("g").Replicas), r.Err)
		}
	}
}

func TestRemovalsAffectOnlyTheirObject(t *testing.T) {
	t.Parallel()
	s := settledState()
	other := s.addGroup("", "other")
	other.Origin = nodeName(2)
	g := s.Group("g")
	g.Origin = nodeName(1)
	g.Holders = []string{nodeName(1), nodeName(2)}
	s.setNode(Node{ID: 1})
	s.setNode(Node{ID: 2})

	s.removeNode(1)
	if g.Origin != "" || other.Origin == "" || !slices.Equal(g.Holders, []string{nodeName(2)}) {
		t.Errorf("after the removal of server 1, the groups are %+v and %+v", g, other)
	}
	s.setNode(Node{ID: 2, Addr: "new:1"})
	if !slices.Equal(s.Nodes, []Node{{ID: 2, Addr: "new:1"}}) || !slices.Equal(s.Removed, []uint64{1}) {
		t.Errorf("the servers are %v, and %v are removed", s.Nodes, s.Removed)
	}
	s.Apply(Event{Remove: &Remove{Group: "g"}})
	if !slices.Equal(s.Groups, []*Group{other}) {
		t.Errorf("%d groups are left, want only the other group", len(s.Groups))
	}
}

func TestFinishedUpgradeShutsOutOlderVersions(t *testing.T) {
	t.Parallel()
	up := &upgrades{view: newView(&Config{}, 1)}
	s := up.view.state
	required := []int{up.requiredFormat()}
	up.finishing = 1
	required = append(required, up.requiredFormat())
	if want := []int{dataformat.Full, dataformat.Current}; !slices.Equal(required, want) {
		t.Errorf("while events are proposed, servers need the formats %v, want %v", required, want)
	}

	allowedBefore := s.Allows(dataformat.Current)
	s.finishUpgrade(dataformat.Current)
	s.finishUpgrade(dataformat.Reversible)
	if allowedBefore || !s.Allows(dataformat.Current) || s.RefuseFormat4 == 0 {
		t.Errorf("allowed before the upgrade: %t; the state afterwards: %+v", allowedBefore, s)
	}
	if checkUnderstood(dataformat.Current) != nil || checkUnderstood(dataformat.Current+1) == nil {
		t.Error("this binary must refuse exactly the formats above its own")
	}
}
