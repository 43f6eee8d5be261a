// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"slices"
	"testing"
	"time"
)

// unfitFollowers lists the reasons for which a follower must not become the master. Each function applies to broker 2.
var unfitFollowers = map[string]func(*judging){
	"suspect":        func(j *judging) { j.g.Replica(2).Suspect = "old backup" },
	"not in sync":    func(j *judging) { j.g.setInSync([]int64{1, 3}) },
	"stopped":        func(j *judging) { delete(j.beats, 2) },
	"disk is full":   func(j *judging) { j.beats[2].Full = true },
	"writes fail":    func(j *judging) { j.beats[2].Health.Unwritable = true },
	"just restarted": func(j *judging) { j.g.Replica(2).Registration++ },
}

func TestOnlyFitFollowersAreElectable(t *testing.T) {
	t.Parallel()
	j := newJudging(t, 1)
	if got := idsOf(j.live.electable(j.now, j.g)); !slices.Equal(got, []int64{2, 3}) {
		t.Errorf("in a healthy group, brokers %v are electable, want both followers", got)
	}
	for reason, change := range unfitFollowers {
		j := newJudging(t, 1)
		change(j)
		j.pass(5*time.Second, nil)
		if got := idsOf(j.live.electable(j.now, j.g)); !slices.Equal(got, []int64{3}) {
			t.Errorf("%s: brokers %v are electable, want only broker 3", reason, got)
		}
	}
}

// The disks of brokers 1 and 3 are nearly full, so only broker 2 could replace the master.
func TestMasterIsNotHandedToAnUnfitFollower(t *testing.T) {
	t.Parallel()
	for reason, change := range unfitFollowers {
		j := newJudging(t, 1)
		change(j)
		j.pass(5*time.Second, nil)
		j.beats[1].Health.DiskPercent = 88
		j.beats[3].Health.DiskPercent = 88
		if switches := j.pass(time.Minute, nil); switches > 0 {
			t.Errorf("%s: the master was asked to hand over %d times", reason, switches)
		}
		if j.live.advice(j.now, j.g).RoomElsewhere {
			t.Errorf("%s: the master is told that another broker has room", reason)
		}
	}
}

// Broker 2 has the longest log, so it would be the first choice if it were not suspect.
func TestSuspectFollowerIsNeverElected(t *testing.T) {
	t.Parallel()
	j := newJudging(t, 4)
	j.beats[2].LogEnd = 100
	j.g.Replica(2).Suspect = "old backup"
	j.pass(time.Second, nil)
	if j.live.isBetter(j.now, j.g, j.g.Replica(2)) || !j.live.isBetter(j.now, j.g, j.g.Replica(3)) {
		t.Error("masters must be spread to broker 3 only")
	}
	e, err := j.live.Choose(j.now, j.g, 1)
	if err != nil || e.Master != 3 || slices.Contains(e.InSync, 2) {
		t.Errorf("election %+v, %v; want broker 3, and an in-sync set without broker 2", e, err)
	}
	if r := j.state.Apply(Event{Elect: &Elect{Group: j.g.Name, Epoch: j.g.Epoch, Master: 2}}); r.Err == nil {
		t.Error("the state accepts the election of the suspect broker")
	}
}
