// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replication

import (
	"math"
	"slices"
	"testing"
	"time"
)

// newMaster returns replica 1 as master of epoch 1, with a log of 1000 bytes.
func newMaster(inSync ...int64) *Replica {
	r := NewReplica(1, 0)
	r.Learn(Decision{Epoch: 1, Master: 1, SetEpoch: 1, InSync: inSync})
	r.Begin(0, 1000)
	return r
}

func TestRoles(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name      string
		epoch     int32 // on disk
		decisions []Decision
		role      Role
		after     int32 // epoch
	}{
		{"elected", 3, []Decision{{Epoch: 4, Master: 1}}, RoleMaster, 4},
		{"another one is elected", 3, []Decision{{Epoch: 4, Master: 2}}, RoleFollower, 4},
		{"restarted follower", 4, []Decision{{Epoch: 4, Master: 2}}, RoleFollower, 4},
		{"restarted master waits for an election", 4, []Decision{{Epoch: 4, Master: 1}}, RoleWaiting, 4},
		{"and is elected again", 4, []Decision{{Epoch: 4, Master: 1}, {Epoch: 5, Master: 1}}, RoleMaster, 5},
		{"an old notification", 4, []Decision{{Epoch: 3, Master: 1}}, RoleWaiting, 4},
		{"an old notification after a new one", 4, []Decision{{Epoch: 6, Master: 2}, {Epoch: 5, Master: 1}}, RoleFollower, 6},
		{"no master", 4, []Decision{{Epoch: 5, Master: 1}, {Epoch: 6}}, RoleWaiting, 5},
		{"a change of the in-sync set", 4, []Decision{{Epoch: 5, Master: 1}, {Epoch: 5, Master: 1, SetEpoch: 1}}, RoleMaster, 5},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := NewReplica(1, tt.epoch)
			for _, d := range tt.decisions {
				if r.Learn(d) {
					r.Begin(0, 0)
				}
			}
			if r.Role() != tt.role || r.Epoch() != tt.after {
				t.Errorf("%s in epoch %d, want %s in epoch %d", r.Role(), r.Epoch(), tt.role, tt.after)
			}
		})
	}
}

// From the moment it learns of a newer epoch, a master acknowledges nothing.
func TestDeposedMasterConfirmsNothing(t *testing.T) {
	t.Parallel()
	r := newMaster(1, 2)
	r.Report(2, 1, 900, 0)
	if got := r.Confirmed(); got != 900 {
		t.Errorf("confirmed up to %d, want 900", got)
	}
	if !r.Learn(Decision{Epoch: 2, Master: 2, SetEpoch: 2, InSync: []int64{2}}) {
		t.Fatal("the role does not change")
	}
	if r.Report(2, 1, 2000, 0); r.Confirmed() != 0 {
		t.Errorf("confirmed up to %d after the election of another master", r.Confirmed())
	}
}

func TestMemberLeavesAfterControllerAnswered(t *testing.T) {
	t.Parallel()
	r := newMaster(1, 2, 3)
	r.Report(2, 1, 1500, 0)
	r.Report(3, 1, 1200, 0)
	r.Disconnected(3)
	req := r.Request(0)
	if req == nil || !slices.Equal(req.InSync, []int64{1, 2}) || req.SetEpoch != 1 || req.Registrations[2] != 1 {
		t.Fatalf("request %+v", req)
	}
	if got := r.Confirmed(); got != 1200 {
		t.Errorf("confirmed up to %d before the controller has answered, want 1200", got)
	}
	r.Disconnected(2)
	if again := r.Request(time.Second); again != req {
		t.Errorf("another request %+v before the answer to the first one", again)
	}
	r.Learn(Decision{Epoch: 1, Master: 1, SetEpoch: 2, InSync: []int64{1, 2}})
	r.Answered()
	if got := r.Confirmed(); got != 1500 {
		t.Errorf("confirmed up to %d, want 1500", got)
	}
	if req := r.Request(0); req == nil || !slices.Equal(req.InSync, []int64{1}) {
		t.Errorf("next request %+v", req)
	}
}

// A follower that responds, but does not get the messages, must not delay producers for ever.
func TestSlowMemberLeaves(t *testing.T) {
	t.Parallel()
	r := newMaster(1, 2)
	now := time.Duration(0)
	run := func(d time.Duration, reported, logEnd func() int64) *Request {
		for end := now + d; now < end; now += TickInterval {
			r.Report(2, 1, reported(), now)
			r.Tick(now, logEnd())
			if req := r.Request(now); req != nil {
				return req
			}
		}
		return nil
	}
	length := int64(1000)
	grows := func() int64 { length += 100; return length }
	if req := run(time.Minute, func() int64 { return length - 500 }, grows); req != nil {
		t.Fatalf("a follower that is always a little behind leaves: %+v", req)
	}
	stuck := length
	if req := run(time.Minute, func() int64 { return stuck }, grows); req == nil || !slices.Equal(req.InSync, []int64{1}) {
		t.Fatalf("request %+v", req)
	}
	r.Learn(Decision{Epoch: 1, Master: 1, SetEpoch: 2, InSync: []int64{1}})
	r.Answered()
	if req := run(time.Minute, func() int64 { return stuck }, grows); req != nil || len(r.Needed()) != 0 {
		t.Errorf("the master waits for %v, request %+v", r.Needed(), req)
	}
	if req := run(time.Minute, func() int64 { return length }, grows); req == nil || !slices.Equal(req.InSync, []int64{1, 2}) {
		t.Errorf("request %+v after it has caught up", req)
	}
}

func TestReplicaJoins(t *testing.T) {
	t.Parallel()
	r := newMaster(1)
	if got := r.Confirmed(); got != math.MaxInt64 {
		t.Errorf("a master alone waits: confirmed up to %d", got)
	}
	steps := []struct {
		name             string
		reported, logEnd int64
		waits, requests  bool
	}{
		{"it lacks what the master had when it was elected", 900, 1500, false, false},
		{"it is close: the master waits for it", 1000, 1500, true, false},
		{"it lacks what was acknowledged before that", 1500, 1600, true, false},
		{"it has everything", 1600, 1700, true, true},
	}
	for _, s := range steps {
		r.Report(2, 7, s.reported, 0)
		r.Tick(0, s.logEnd)
		if waits := slices.Contains(r.Needed(), 2); waits != s.waits {
			t.Errorf("%s: the master waits: %t", s.name, waits)
		}
		if req := r.Request(0); (req != nil) != s.requests {
			t.Errorf("%s: request %+v", s.name, req)
		}
	}
	if req := r.Request(0); !slices.Equal(req.InSync, []int64{1, 2}) || req.Registrations[2] != 7 {
		t.Errorf("request %+v", req)
	}
	r.Disconnected(2)
	r.Tick(0, 1700)
	if !slices.Contains(r.Needed(), 2) {
		t.Error("the master does not wait for a replica that may be in the in-sync set already")
	}
	r.Answered() // refused
	if len(r.Needed()) != 0 {
		t.Errorf("waits for %v after the request was refused", r.Needed())
	}
}

func TestSilentMember(t *testing.T) {
	t.Parallel()
	r := newMaster(1, 2)
	now := time.Duration(0)
	tick := func(until time.Duration) {
		for ; now < until; now += TickInterval {
			r.Tick(now, 1000)
		}
	}
	r.Report(2, 1, 1000, now)
	tick(MemberTimeout)
	if req := r.Request(now); req != nil || r.Isolated(now) {
		t.Errorf("the follower counts as failed too early: %+v", req)
	}
	now += 10 * time.Second // this process was paused
	tick(now + MemberTimeout)
	if req := r.Request(now); req != nil {
		t.Errorf("the follower counts as failed after a pause of the master: %+v", req)
	}
	tick(now + 2*TickInterval)
	if req := r.Request(now); req == nil || r.Isolated(now) {
		t.Errorf("request %+v, isolated %t", req, r.Isolated(now))
	}
	tick(now + controllerTimeout + 2*TickInterval)
	if !r.Isolated(now) {
		t.Error("not isolated although the controller does not answer")
	}
	now += 10 * time.Second
	if r.Tick(now, 1000); !r.Isolated(now) {
		t.Error("a pause of the master has ended its isolation")
	}
	if r.Answered(); r.Isolated(now) {
		t.Error("isolated although the controller has answered")
	}
}

// A replica that never joins, such as a Java broker, does not delay messages.
func TestLearner(t *testing.T) {
	t.Parallel()
	r := newMaster(1)
	for range 3 {
		r.Report(2, 0, 1000, 0)
		r.Tick(0, 1000)
	}
	if len(r.Needed()) != 0 || r.Request(0) != nil {
		t.Errorf("waits for %v, request %+v", r.Needed(), r.Request(0))
	}
}

// A master has asked for another one, and there was no response. The controllers may elect another one at any time, without waiting for the
// end of a lease.
func TestNoLeaseAfterResigning(t *testing.T) {
	t.Parallel()
	r := newMaster(1, 2)
	r.Renew(1, 0)
	if !r.Leased(1) {
		t.Error("the master has no lease")
	}
	r.Resign()
	r.Renew(1, 1) // the response to a heartbeat from before
	if r.Leased(2) {
		t.Error("the master has a lease after it has resigned")
	}
	r.Learn(Decision{Epoch: 2, Master: 1, SetEpoch: 2, InSync: []int64{1}})
	r.Begin(3, 1000)
	if r.Renew(2, 3); !r.Leased(4) {
		t.Error("the master of the next epoch has no lease")
	}
}

// Anything that connects to the replication port can call itself a replica, each time another one. The master forgets it when it has left.
func TestUnknownReplicasAreForgotten(t *testing.T) {
	t.Parallel()
	r := newMaster(1, 2)
	r.Report(2, 7, 1000, 0)
	r.Disconnected(2)
	for id := int64(3); id < 1000; id++ {
		r.Report(id, id%2, 1000, 0) // half of them could join the in-sync set
		r.Tick(0, 1000)
		r.Disconnected(id)
	}
	r.Tick(0, 1000)
	r.Tick(0, 1000)
	if r.followers[2] == nil || len(r.followers) != 2 {
		t.Errorf("%d replicas are known, want 1 and 2", len(r.followers))
	}
}
