// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replication

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/lease"
)

// The masters of these tests have the id 1, and begin epoch 1 with a log of 1000 bytes.

// depose lets a master learn that replica 2 is the master of the next epoch.
func depose(r *Replica) { r.Learn(Decision{Epoch: 2, Master: 2, SetEpoch: 2, InSync: []int64{1, 2}}) }

// tickUntil calls Tick at the usual interval, from one time to another. before is called before each Tick.
func tickUntil(r *Replica, from, to time.Duration, logEnd int64, before func(now time.Duration)) {
	for now := from; now <= to; now += TickInterval {
		before(now)
		r.Tick(now, logEnd)
	}
}

func TestCopiesCountOnlyInTheInSyncSet(t *testing.T) {
	t.Parallel()
	r := newMaster(1, 2, 3)
	for id, offset := range map[int64]int64{1: 9000, 2: 1500, 3: 1200, 4: 9000} {
		r.Report(id, 1, offset, 0)
	}
	for copies, want := range map[int]int64{1: math.MaxInt64, 2: 1500, 3: 1200, 4: 0} {
		if got := r.CopiedTo(copies); got != want || r.Few(copies) != (want == 0) {
			t.Errorf("%d copies up to %d, want %d; Few reports %t", copies, got, want, r.Few(copies))
		}
	}

	r.Learn(Decision{Epoch: 1, Master: 1, SetEpoch: 2, InSync: []int64{1, 5}})
	if r.CopiedTo(2) != 0 || r.Confirmed() != 0 {
		t.Errorf("a member that has never reported has the log up to %d and %d", r.CopiedTo(2), r.Confirmed())
	}
	depose(r)
	if r.CopiedTo(1) != 0 || r.Request(time.Minute) != nil || r.Lags() != nil {
		t.Error("a deposed master still acts as the master")
	}
}

func TestOldDecisionsHaveNoEffect(t *testing.T) {
	t.Parallel()
	r := newMaster(1, 2)
	for _, old := range []Decision{
		{Epoch: 1, Master: 1, SetEpoch: 1, InSync: []int64{1}},
		{Epoch: 1, Master: 1, SetEpoch: 0, InSync: []int64{1}},
		{Epoch: 0, Master: 2, SetEpoch: 9, InSync: []int64{1}},
	} {
		if old.NewerThan(new(r.Decision())) || r.Learn(old) || !slices.Equal(r.Needed(), []int64{2}) {
			t.Fatalf("after %+v, the master waits for %v", old, r.Needed())
		}
	}
	restarted := NewReplica(1, 4)
	if restarted.Learn(Decision{Epoch: 3, Master: 2}) || restarted.Decision().Epoch != 0 {
		t.Error("a replica accepts an epoch that is older than the one on its disk")
	}
}

func TestNewEpochForgetsReportsAndLease(t *testing.T) {
	t.Parallel()
	r := newMaster(1, 2, 3)
	r.Report(2, 1, 1500, 0)
	r.Disconnected(3)
	r.Request(0)
	r.Renew(1, 0)
	if !r.Learn(Decision{Epoch: 2, Master: 1, SetEpoch: 2, InSync: []int64{1, 2}}) || r.Leased(0) {
		t.Fatal("the master goes on in its old epoch")
	}
	r.Begin(0, 1000)
	if r.Confirmed() != 0 || r.Leased(0) || r.Request(0) != nil {
		t.Errorf("confirmed up to %d, leased is %t, request %+v", r.Confirmed(), r.Leased(0), r.Request(0))
	}
	r.Renew(1, 0)
	if r.Leased(0) {
		t.Error("a heartbeat of the old epoch gives a lease")
	}
	r.Renew(2, 0)
	if !r.Leased(lease.Held-1) || r.Leased(lease.Held+1) {
		t.Error("the lease does not last for lease.Held")
	}
}

func TestWhoCanSucceedTheMaster(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		events func(*Replica)
		want   bool
	}{
		"a member has the log":     {func(r *Replica) { r.Report(2, 1, 1000, time.Minute) }, true},
		"a member lacks a byte":    {func(r *Replica) { r.Report(2, 1, 999, time.Minute) }, false},
		"a member is silent":       {func(r *Replica) { r.Report(2, 1, 1000, 0) }, false},
		"a stranger has the log":   {func(r *Replica) { r.Report(3, 1, 1000, time.Minute) }, false},
		"the master reports to it": {func(r *Replica) { r.Report(1, 1, 1000, time.Minute) }, false},
		"a member is disconnected": {func(r *Replica) {
			r.Report(2, 1, 1000, time.Minute)
			r.Disconnected(2)
		}, false},
		"a member has never reported": {func(r *Replica) {
			r.Learn(Decision{Epoch: 1, Master: 1, SetEpoch: 2, InSync: []int64{1, 5}})
		}, false},
	} {
		r := newMaster(1, 2)
		row.events(r)
		if got := r.HasSuccessor(1000, time.Minute); got != row.want {
			t.Errorf("%s: %t", situation, got)
		}
	}
	if newMaster(1).HasSuccessor(0, 0) {
		t.Error("a master with an empty log is its own successor")
	}
}

func TestWhoStopsJoining(t *testing.T) {
	t.Parallel()
	for situation, event := range map[string]func(*Replica){
		"its process has restarted": func(r *Replica) { r.Report(2, 2, 1000, 0) },
		"it is disconnected": func(r *Replica) {
			r.Disconnected(2)
			r.Tick(0, 1000)
		},
		"it does not catch up": func(r *Replica) {
			tickUntil(r, 0, 2*catchUpTimeout, 2000, func(now time.Duration) { r.Report(2, 1, 1000, now) })
		},
		"the controller has refused it": func(r *Replica) {
			r.Request(0)
			r.Answered()
		},
	} {
		r := newMaster(1)
		r.Report(2, 1, 1000, 0)
		r.Tick(0, 1000)
		r.Tick(0, 1000)
		if !slices.Equal(r.Needed(), []int64{2}) {
			t.Fatalf("the master waits for %v, want the joining replica", r.Needed())
		}
		event(r)
		if needed, req := r.Needed(), r.Request(0); len(needed) > 0 || req != nil {
			t.Errorf("%s: the master waits for %v, and requests %+v", situation, needed, req)
		}
	}
}

// The controller may have accepted a request whose answer is missing. So the master must wait for its members.
func TestRequestedMemberIsNeededUntilTheAnswer(t *testing.T) {
	t.Parallel()
	r := newMaster(1)
	r.Report(2, 1, 1000, 0)
	r.Tick(0, 1000)
	r.Tick(0, 1000)
	r.Request(0)
	r.Disconnected(2)
	r.Tick(0, 2000)
	r.Tick(0, 2000)
	if got := r.Confirmed(); got != 1000 {
		t.Errorf("confirmed up to %d, want 1000", got)
	}
}

func TestWhenAMasterIsIsolated(t *testing.T) {
	t.Parallel()
	const asked = time.Minute
	const late = asked + controllerTimeout + 1
	for situation, row := range map[string]struct {
		event func(*Replica)
		now   time.Duration
		want  bool
	}{
		"neither the member nor the controller responds": {func(*Replica) {}, late, true},
		"the controller may still respond":               {func(*Replica) {}, late - 1, false},
		"the controller has responded":                   {(*Replica).Answered, late, false},
		"the member is back":                             {func(r *Replica) { r.Report(2, 1, 1000, late) }, late, false},
		"the master has a lease":                         {func(r *Replica) { r.Renew(1, late) }, late, false},
		"the master is deposed":                          {depose, late, false},
		"the process was paused":                         {func(r *Replica) { r.Tick(late, 1000) }, late, false},
		"the controller had no time during a pause": {func(r *Replica) {
			r.Tick(late, 1000)
			r.Disconnected(2)
		}, late, false},
		"a pause does not end an isolation": {func(r *Replica) {
			tickUntil(r, asked, late+TickInterval, 1000, func(time.Duration) {})
			r.Tick(2*late, 1000)
		}, 2 * late, true},
	} {
		r := newMaster(1, 2)
		tickUntil(r, 0, asked, 1000, func(time.Duration) {})
		if r.Request(asked) == nil {
			t.Fatal("the master does not ask to remove the silent member")
		}
		row.event(r)
		if got := r.Isolated(row.now); got != row.want {
			t.Errorf("%s: isolated is %t", situation, got)
		}
	}
}

func TestPauseOfTheMasterRemovesNoMember(t *testing.T) {
	t.Parallel()
	r := newMaster(1, 2)
	tickUntil(r, 0, 2*MemberTimeout, 1000, func(time.Duration) {})
	r.Tick(time.Minute, 1000)
	if req := r.Request(time.Minute); req != nil {
		t.Errorf("the master requests %+v", req)
	}
}

func TestFollowerThatIsFarBehindDoesNotJoin(t *testing.T) {
	t.Parallel()
	for behind, joins := range map[int64]bool{joinGap: true, joinGap + 1: false} {
		r := newMaster(1)
		r.Report(2, 1, 1000, 0)
		r.Tick(0, 1000+behind)
		_, measured := r.Lags()[2]
		if needed := len(r.Needed()) > 0; needed != joins || measured != joins {
			t.Errorf("%d bytes behind: needed is %t, and its lag is measured: %t", behind, needed, measured)
		}
	}
}

func TestAvoidedFollowerIsAMemberOnlyIfItIsNeeded(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		situation string
		inSync    []int64
		reporting []int64
		lost      int64
		duration  time.Duration
		want      []int64 // the requested set; nil: no request
	}{
		{"it does not join two members", []int64{1, 2}, []int64{2, 3}, 0, time.Second, nil},
		{"it stays if the other follower fails", []int64{1, 2, 3}, []int64{3}, 2, time.Second, []int64{1, 3}},
		{"it may be silent for longer", []int64{1, 3}, nil, 0, avoidedTimeout, nil},
		{"but not for ever", []int64{1, 3}, nil, 0, avoidedTimeout + TickInterval, []int64{1}},
		{"it leaves when it is disconnected", []int64{1, 3}, nil, 3, 0, []int64{1}},
	} {
		r := newMaster(row.inSync...)
		r.Avoid([]int64{3}, 2)
		r.Disconnected(row.lost)
		tickUntil(r, 0, row.duration, 1000, func(now time.Duration) {
			for _, id := range row.reporting {
				r.Report(id, 1, 1000, now)
			}
		})
		var got []int64
		if req := r.Request(row.duration); req != nil {
			got = req.InSync
		}
		if !slices.Equal(got, row.want) {
			t.Errorf("%s: the master requests %v, want %v", row.situation, got, row.want)
		}
	}
}
