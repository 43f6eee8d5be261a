// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"slices"
	"testing"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// newMajority is like newElection, for a group of a size in which a send waits for a majority.
func newMajority(size int64) (*election, *State) {
	e := newElection()
	for id := int64(4); id <= size; id++ {
		e.g.Replicas = append(e.g.Replicas, &Replica{ID: id, Registration: 1})
		e.g.InSync = append(e.g.InSync, id)
		e.beat(id, Heartbeat{})
	}
	e.useLeases()
	e.g.Quorum = int(size/2 + 1)
	return e, &State{Groups: []*Group{e.g}, Format: dataformat.V11}
}

// stopAt sends the heartbeat of a broker that has learned of the fence.
func (e *election) stopAt(id int64, logEpoch int32, logEnd int64) {
	e.beat(id, Heartbeat{FencedEpoch: e.g.Epoch, LogEpoch: logEpoch, LogEnd: logEnd})
}

func TestWhoIsChosenAfterAFence(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		situation string
		size      int64
		steps     func(*election)
		master    int64 // 0: nobody
		set       []int64
		lossy     bool
	}{
		{"the longer log, and the set stays", 3, func(e *election) { e.kill(1); e.stopAt(2, 1, 10); e.stopAt(3, 1, 20) }, 3, []int64{1, 2, 3}, false},
		{"equal logs, and the set shrinks", 3, func(e *election) { e.kill(1); e.stopAt(2, 1, 20); e.stopAt(3, 1, 20) }, 2, []int64{2, 3}, false},
		{"the higher epoch", 3, func(e *election) { e.kill(1); e.stopAt(2, 0, 90); e.stopAt(3, 1, 20) }, 3, []int64{1, 2, 3}, false},
		{"one report is too few", 3, func(e *election) { e.kill(1, 2); e.stopAt(3, 1, 20) }, 0, nil, false},
		{"a report from before the fence does not count", 3, func(e *election) {
			e.kill(1)
			e.beat(2, Heartbeat{LogEnd: 10})
			e.stopAt(3, 1, 20)
		}, 0, nil, false},
		{"a suspect does not count", 3, func(e *election) {
			e.kill(1)
			e.suspect(protocol.SuspectMemory, 2)
			e.stopAt(2, 1, 10)
			e.stopAt(3, 1, 20)
		}, 0, nil, false},
		{"the old master is enough", 3, func(e *election) { e.kill(2, 3); e.stopAt(1, 1, 20) }, 1, []int64{1}, false},
		{"a power cut at a quorum", 3, func(e *election) {
			e.suspect(protocol.SuspectMemory, 1, 2)
			e.beat(2, Heartbeat{Registering: true, LogEpoch: 1, LogEnd: 30})
			e.stopAt(3, 1, 20)
		}, 2, []int64{2}, true},
		{"three of five", 5, func(e *election) {
			e.kill(1, 2)
			e.stopAt(3, 1, 10)
			e.stopAt(4, 1, 30)
			e.stopAt(5, 1, 20)
		}, 4, []int64{1, 2, 3, 4, 5}, false},
		{"two of five are too few", 5, func(e *election) { e.kill(1, 2, 3); e.stopAt(4, 1, 30); e.stopAt(5, 1, 30) }, 0, nil, false},
		{"the priority decides among proven logs", 5, func(e *election) {
			e.kill(1)
			for id, priority := range map[int64]int32{2: 0, 3: 0, 4: 1, 5: 2} {
				e.beat(id, Heartbeat{FencedEpoch: 1, LogEpoch: 1, LogEnd: 10 * id, Priority: priority})
			}
		}, 4, []int64{1, 2, 3, 4, 5}, false},
	} {
		e, s := newMajority(row.size)
		e.g.fence(Fence{})
		e.timeOf(e.now, e.g)
		e.now = e.now.Add(fenceWait)
		row.steps(e)
		event, err := e.Choose(e.now, e.g, 0)
		if err == nil {
			err = s.Apply(Event{Elect: event}).Err
		}
		if e.g.Master != row.master || (err == nil && (!slices.Equal(e.g.InSync, row.set) || event.Lossy != row.lossy)) {
			t.Errorf("%s: master %d, in-sync set %v, event %+v, error %v", row.situation, e.g.Master, e.g.InSync, event, err)
		}
	}
}

func TestElectionByMajorityHasTwoSteps(t *testing.T) {
	t.Parallel()
	e, s := newMajority(3)
	refused := func(what string, event Event) {
		t.Helper()
		if s.Apply(event).Err == nil {
			t.Fatalf("%s is accepted", what)
		}
	}
	refused("an ordinary election", Event{Elect: &Elect{Group: "g", Epoch: 1, Master: 2}})
	refused("the second step", Event{Elect: &Elect{Group: "g", Epoch: 1, Master: 2, Proven: true}})
	refused("the removal of a member", Event{Remove: &Remove{Group: "g", IDs: []int64{2}}})

	e.kill(1, 2)
	if event, err := e.Choose(e.now, e.g, 0); err == nil {
		t.Fatalf("%+v, although the second step is impossible", event)
	}
	e.beat(2, Heartbeat{})
	first, err := e.Choose(e.now, e.g, 0)
	if err != nil || s.Apply(Event{Elect: first}).Err != nil || e.g.Master != 0 || e.g.Epoch != 1 {
		t.Fatalf("the first step %+v (%v) leaves %+v", first, err, e.g)
	}
	refused("a request of the old master", Event{Alter: &Alter{Group: "g", Master: 1, Epoch: 1, SetEpoch: e.g.SetEpoch, InSync: []int64{1}}})
	if _, err := e.Force(e.now, e.g, e.g.Replica(2)); err == nil {
		t.Fatal("an election can be forced while the brokers are reporting their logs")
	}

	e.Liveness = NewLiveness() // Another controller has become the leader.
	if why, _ := e.NeedsMaster(e.now, e.g, 3); why == "" {
		t.Fatal("the new leader does not continue the election")
	}
	e.now = e.now.Add(fenceWait)
	e.stopAt(2, 1, 10)
	e.stopAt(3, 1, 20)
	second, err := e.Elect(e.now, e.g, 0)
	if err != nil || s.Apply(Event{Elect: second}).Err != nil || e.g.Master != 3 || e.g.Fence != nil || e.g.Quorum != 2 {
		t.Fatalf("the second step %+v (%v) leaves %+v", second, err, e.g)
	}
}

func TestQuorumWaitsForTheUpgrade(t *testing.T) {
	t.Parallel()
	for format, size := range map[int]int{dataformat.V10: 0, dataformat.V11: 3} {
		e, s := newMajority(3)
		s.Format, e.g.Quorum = format, 0
		err := s.Apply(Event{Alter: &Alter{Group: "g", Master: 1, Epoch: 1, InSync: e.g.InSync, Quorum: 2}}).Err
		if got := s.sizeForMajority(e.g, 3); got != size || (err == nil) != (size > 0) {
			t.Errorf("format %d: size %d, and the request for a quorum gets %v", format, got, err)
		}
	}
}

func TestLoneMasterKeepsTheWholeQuorum(t *testing.T) {
	t.Parallel()
	e, _ := newMajority(3)
	e.kill(2)
	stay := e.Keep(e.now, e.g, &Alter{Epoch: 1, InSync: []int64{1}, Quorum: 2}, true)
	if !slices.Equal(stay, []int64{2, 3}) {
		t.Errorf("%v stay, although only broker 2 may have the last messages", stay)
	}
}

func TestWhenMembersMayLackMessages(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		situation string
		quorum    int
		inSync    []int64
		lease     bool
		want      bool
	}{
		{"sends wait for all", 0, []int64{1, 2, 3}, false, false},
		{"a quorum below the set", 2, []int64{1, 2, 3}, true, true},
		{"a quorum of the whole set", 2, []int64{1, 2}, true, false},
		{"no majority", 0, []int64{1, 2}, true, true},
		{"no majority, and only the master", 0, []int64{1}, true, false},
	} {
		g := &Group{Quorum: row.quorum, InSync: row.inSync, Replicas: []*Replica{{ID: 1, Lease: row.lease}}}
		if got := g.InSyncMayLack(); got != row.want {
			t.Errorf("%s: got %t", row.situation, got)
		}
	}
}
