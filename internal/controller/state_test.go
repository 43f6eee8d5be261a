// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"errors"
	"fmt"
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Each step changes the state of the previous one. It is written as "epoch master [in-sync set](set epoch) of brokers", with the ids of
// suspect brokers.
func TestState(t *testing.T) {
	t.Parallel()
	register := func(id int64, instance string, suspect protocol.Suspicion, logEnd int64, previous ...string) Event {
		return Event{Register: &Register{Group: "g", ID: id, Addr: instance[:1] + ":1", Instance: instance, Previous: previous, Suspect: suspect, LogEnd: logEnd}}
	}
	alter := func(master int64, epoch, setEpoch int32, registrations map[int64]int64, set ...int64) Event {
		return Event{Alter: &Alter{Group: "g", Master: master, Epoch: epoch, InSync: set, SetEpoch: setEpoch, Registrations: registrations}}
	}
	elect := func(epoch int32, master int64, set ...int64) Event {
		return Event{Elect: &Elect{Group: "g", Epoch: epoch, Master: master, InSync: set}}
	}
	s := &State{}
	for _, step := range []struct {
		name  string
		event Event
		code  int32
		state string
	}{
		{"the first broker", register(0, "a1", "", 0), 0, "0 0 [](0) of 1"},
		{"a repeated request", register(0, "a1", "", 0), 0, "0 0 [](0) of 1"},
		{"the second one", register(0, "b1", "", 0), 0, "0 0 [](0) of 2"},
		{"the first election", elect(0, 1), 0, "1 1 [1](1) of 2"},
		{"an election for an earlier state", elect(0, 2), protocol.ControllerElectMasterFailed, "1 1 [1](1) of 2"},
		{"a broker that lacks messages", elect(1, 2), protocol.ControllerElectMasterFailed, "1 1 [1](1) of 2"},
		{"a new member", alter(1, 1, 1, map[int64]int64{2: 1}, 1, 2), 0, "1 1 [1 2](2) of 2"},
		{"a copy of this request", alter(1, 1, 1, map[int64]int64{2: 1}, 1, 2), protocol.ControllerFencedSyncStateSetEpoch, "1 1 [1 2](2) of 2"},
		{"a broker with messages of another group", register(0, "c1", "", 9), protocol.ControllerInvalidReplicas, "1 1 [1 2](2) of 2"},
		{"the master restarts", register(1, "a2", "", 9, "a1"), 0, "1 0 [1 2](2) of 2"},
		{"its old process asks", alter(1, 1, 2, nil, 1), protocol.ControllerInvalidMaster, "1 0 [1 2](2) of 2"},
		{"the other one is elected", elect(1, 2, 1), 0, "2 2 [1 2](3) of 2"},
		{"a member loses power", register(1, "a3", protocol.SuspectMemory, 5, "a2"), 0, "2 2 [1 2](3) of 2 suspect 1"},
		{"and starts again", register(1, "a4", "", 5, "a2", "a3"), 0, "2 2 [1 2](3) of 2 suspect 1"},
		{"it cannot be elected", elect(2, 1), protocol.ControllerElectMasterFailed, "2 2 [1 2](3) of 2 suspect 1"},
		{"it leaves the set", alter(2, 2, 3, nil, 2), 0, "2 2 [2](4) of 2"},
		{"a request from before the power cut", alter(2, 2, 4, map[int64]int64{1: 2}, 1, 2), protocol.ControllerInvalidReplicas, "2 2 [2](4) of 2"},
		{"an old backup", register(1, "a5", "", 1, "a1"), protocol.ControllerBrokerIDInvalid, "2 2 [2](4) of 2"},
		{"an empty disk", register(0, "a6", "", 0), 0, "2 2 [2](4) of 3"},
		{"the master cannot be removed", Event{Remove: &Remove{Group: "g", IDs: []int64{2}}}, protocol.ControllerInvalidCleanBrokerMetadata, "2 2 [2](4) of 3"},
		{"a broker can", Event{Remove: &Remove{Group: "g", IDs: []int64{3}}}, 0, "2 2 [2](4) of 2"},
	} {
		r := s.Apply(step.event)
		code := int32(0)
		if e, ok := errors.AsType[*protocol.Error](r.Err); ok {
			code = e.Code
		}
		g := s.Group("g")
		state := fmt.Sprintf("%d %d %v(%d) of %d", g.Epoch, g.Master, g.InSync, g.SetEpoch, len(g.Replicas))
		for _, r := range g.Replicas {
			if r.Suspect != "" {
				state += fmt.Sprint(" suspect ", r.ID)
			}
		}
		if code != step.code || state != step.state {
			t.Errorf("%s: code %d, state %q, want %d, %q (%v)", step.name, code, state, step.code, step.state, r.Err)
		}
	}
}

// After a false registration with the highest epoch, the brokers get higher ones, and must still be admitted when they start again.
func TestHighestEpoch(t *testing.T) {
	t.Parallel()
	s := &State{}
	for i, e := range []Event{
		{Register: &Register{Group: "g", Addr: "a:1", Instance: "a1"}},
		{Elect: &Elect{Group: "g", Master: 1}},
		{Register: &Register{Group: "g", Addr: "b:1", Instance: "b1", Epoch: maxEpoch}},
		{Elect: &Elect{Group: "g", Epoch: 1, Master: 1}},
		{Register: &Register{Group: "g", ID: 1, Addr: "a:1", Instance: "a2", Previous: []string{"a1"}, Epoch: maxEpoch + 1}},
	} {
		if r := s.Apply(e); r.Err != nil {
			t.Fatalf("event %d: %v", i, r.Err)
		}
	}
	if r := s.Apply(Event{Register: &Register{Group: "g", Addr: "c:1", Instance: "c1", Epoch: maxEpoch + 2}}); r.Err == nil {
		t.Error("an epoch above the limit and that of the group was accepted")
	}
}
