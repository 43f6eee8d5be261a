// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replication

import (
	"math"
	"slices"
	"testing"
	"time"
)

// majorityMaster returns the master 1 of a group of three. It has begun with 1000 bytes, and needs two copies.
func majorityMaster(quorum int) *Replica {
	r := NewReplica(1, 0)
	r.Learn(Decision{Epoch: 1, Master: 1, SetEpoch: 1, InSync: []int64{1, 2, 3}, Quorum: quorum, Size: 3})
	r.Begin(0, 1000)
	r.Require(2)
	return r
}

const allStored = math.MaxInt64

func TestWhatIsAMajority(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		copies, size int
		want         bool
	}{{2, 3, true}, {3, 3, true}, {2, 2, true}, {3, 5, true}, {2, 4, false}, {1, 1, false}, {2, 1, false}, {2, 0, false}, {0, 3, false}} {
		r := NewReplica(1, 0)
		r.Learn(Decision{Epoch: 1, Size: row.size})
		if r.Require(row.copies); r.ByMajority() != row.want {
			t.Errorf("%d of %d: %t", row.copies, row.size, !row.want)
		}
	}
}

func TestMajorityCountsOnlyWhenTheQuorumIsStored(t *testing.T) {
	t.Parallel()
	r := majorityMaster(0)
	r.Report(2, 1, 2000, 0)
	r.Renew(1, 0)
	q := r.Request(0)
	if q == nil || q.Quorum != 2 || r.Agreed(allStored) != 0 || r.Leased(0) {
		t.Fatalf("request %+v, agreed %d, leased %t", q, r.Agreed(allStored), r.Leased(0))
	}
	r.Learn(Decision{Epoch: 1, Master: 1, SetEpoch: 2, InSync: q.InSync, Quorum: 2, Size: 3})
	r.Answered()
	if got := r.Agreed(allStored); got != 2000 {
		t.Errorf("agreed %d, although one follower has 2000", got)
	}
}

func TestMajorityNeedsARecordOfThePresentEpoch(t *testing.T) {
	t.Parallel()
	r := majorityMaster(2)
	if r.Report(2, 1, 1000, 0); r.Agreed(allStored) != 0 {
		t.Error("the records of the old master are confirmed by themselves")
	}
	if r.Report(2, 1, 1100, 0); r.Agreed(1000) != 0 {
		t.Error("a record counts that the master has not stored")
	}
	if got := r.Agreed(1100); got != 1100 {
		t.Errorf("agreed %d", got)
	}
}

func TestSetShrinksOnlyToMembersThatHaveCaughtUp(t *testing.T) {
	t.Parallel()
	r := majorityMaster(2)
	r.Report(2, 1, 3000, 0)
	r.Report(3, 1, 2000, 0)
	r.Agreed(allStored)
	r.Disconnected(2)
	if q := r.Request(0); q != nil {
		t.Fatalf("request %+v, although only the failed follower has the last messages", q)
	}
	if r.LacksFollower(0) {
		t.Error("the master lacks a follower, although a quorum responds")
	}
	r.Report(3, 1, 3000, 0)
	if q := r.Request(0); q == nil || !slices.Equal(q.InSync, []int64{1, 3}) {
		t.Fatalf("request %+v", q)
	}
	if r.Report(2, 1, 4000, 0); r.Agreed(allStored) != 3000 {
		t.Error("a follower counts that the controllers may have removed")
	}
}

func TestQuorumRisesOnlyWhenAllHaveCaughtUp(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		change func(*Replica)
		quorum int
	}{
		"a handover":          {func(r *Replica) { r.HandOver(true) }, 3},
		"a higher setting":    {func(r *Replica) { r.Require(3) }, 3},
		"the default setting": {func(r *Replica) { r.Require(0) }, 0},
		"one copy":            {func(r *Replica) { r.Require(1) }, 0},
		"a move": {func(r *Replica) {
			r.Learn(Decision{Epoch: 1, Master: 1, SetEpoch: 2, InSync: []int64{1, 2, 3}, Quorum: 2, Size: 3, Shrinks: true})
		}, 3},
	} {
		r := majorityMaster(2)
		r.Report(2, 1, 3000, 0)
		r.Report(3, 1, 2000, 0)
		r.Agreed(allStored)
		row.change(r)
		r.Renew(1, 0)
		r.Report(2, 1, 4000, 0)
		if q := r.Request(0); q != nil || r.Agreed(allStored) > 2000 || r.Leased(time.Millisecond) {
			t.Errorf("%s: request %+v, agreed %d, leased %t", name, q, r.Agreed(allStored), r.Leased(time.Millisecond))
		}
		r.Report(3, 1, 3000, 0)
		if q := r.Request(0); q == nil || q.Quorum != row.quorum {
			t.Errorf("%s: request %+v after all have caught up", name, q)
		}
	}
}

func TestReplicaIsFencedOnlyAfterItHasEndedItsRole(t *testing.T) {
	t.Parallel()
	r := NewReplica(2, 0)
	r.Learn(Decision{Epoch: 4, Master: 1, SetEpoch: 1})
	r.Begin(0, 0)
	before := r.Fenced()
	r.Learn(Decision{Epoch: 4, SetEpoch: 2})
	during := r.Fenced()
	r.Begin(0, 0)
	r.Learn(Decision{Epoch: 4, Master: 1, SetEpoch: 1})
	if before != 0 || during != 0 || r.Fenced() != 4 || r.Role() != RoleWaiting {
		t.Errorf("fenced in the epochs %d, %d and %d; the role is %s", before, during, r.Fenced(), r.Role())
	}
}
