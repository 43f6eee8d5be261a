// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"encoding/json"
	"strings"
	"testing"
	"time"
)

// note passes time, and stores the conclusions about the first group as the leader does.
func (j *judging) note(d time.Duration) {
	j.t.Helper()
	j.pass(d, nil)
	if e := j.live.NextNote(j.now, &j.state, j.g); e != nil {
		if r := j.state.Apply(Event{Copies: e}); r.Err != nil {
			j.t.Fatal(r.Err)
		}
	}
	if e := j.live.NextNote(j.now, &j.state, j.g); e != nil {
		j.t.Fatalf("another event follows at once: %+v", e)
	}
}

// restartController keeps only what a snapshot has.
func (j *judging) restartController() {
	j.t.Helper()
	snapshot, err := json.Marshal(&j.state)
	if err != nil {
		j.t.Fatal(err)
	}
	j.state = State{}
	if err := json.Unmarshal(snapshot, &j.state); err != nil {
		j.t.Fatal(err)
	}
	j.g = j.state.Groups[0]
	j.live = NewLiveness()
}

func TestWhichGroupsNeedTwoCopies(t *testing.T) {
	t.Parallel()
	place := func(j *judging, target int, adding int64) {
		placed := PlacedGroup{Name: j.g.Name}
		for _, r := range j.g.Replicas {
			placed.Hosts = append(placed.Hosts, r.Server)
			if r.ID == adding {
				placed.Adding = r.Server
			}
		}
		placed.Target = placed.Hosts[3-target:]
		j.state.Placement = &Placement{Groups: []PlacedGroup{placed}}
	}
	for name, c := range map[string]struct {
		change func(*judging)
		want   bool
	}{
		"three replicas":         {func(*judging) {}, true},
		"the master is alone":    {func(j *judging) { j.g.setInSync([]int64{1}) }, true},
		"the controller is new":  {func(j *judging) { j.g.setInSync([]int64{1}); j.restartController() }, true},
		"a failover":             {func(j *judging) { j.apply(&Elect{Group: j.g.Name, Epoch: j.g.Epoch, Master: 2}) }, true},
		"three placed replicas":  {func(j *judging) { place(j, 3, 0) }, true},
		"one is removed":         {func(j *judging) { j.state.Apply(Event{Remove: &Remove{Group: j.g.Name, IDs: []int64{3}}}) }, false},
		"one is a Java broker":   {func(j *judging) { j.g.Replica(3).Registration = 0 }, false},
		"one replaces another":   {func(j *judging) { j.g.Replica(3).Server = j.g.Replica(2).Server }, false},
		"one of two is moved":    {func(j *judging) { place(j, 2, 0) }, false},
		"the third still copies": {func(j *judging) { place(j, 3, 3) }, false},
	} {
		j := newJudging(t, 1)
		j.note(time.Second)
		c.change(j)
		before, version := j.g.TwoCopies, j.g.SetEpoch
		j.note(time.Second)
		if j.g.TwoCopies != c.want || !before || (j.g.SetEpoch == version) != c.want {
			t.Errorf("%s: %t, then %t; version %d, then %d", name, before, j.g.TwoCopies, version, j.g.SetEpoch)
		}
	}
}

func TestTwoCopiesBeginWithTheSecondReplica(t *testing.T) {
	t.Parallel()
	j := newJudging(t, 1)
	want := func(when string, twoCopies bool) {
		t.Helper()
		j.note(time.Second)
		if j.g.TwoCopies != twoCopies {
			t.Fatalf("%s: TwoCopies is %t", when, j.g.TwoCopies)
		}
	}
	j.pass(time.Second, nil)
	late := j.live.NextNote(j.now, &j.state, j.g)
	want("with three replicas in sync", true)

	j.apply(&Elect{Group: j.g.Name, Epoch: j.g.Epoch, Master: 2, Lossy: true})
	if r := j.state.Apply(Event{Copies: late}); r.Err == nil {
		t.Error("an event from before the election is applied")
	}
	want("after a lossy election", false)

	// After a recovery, the set still lists the lost brokers, and a new controller assumes that they run.
	j.g.setInSync([]int64{1, 2, 3})
	second := j.beats[1]
	delete(j.beats, 1)
	delete(j.beats, 3)
	j.restartController()
	want("while the others are lost", false)
	j.beats[1] = second
	want("with a second replica", true)
}

func TestLastCopyOutlastsARestartOfTheControllers(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name    string
		short   []int64
		refusal string
	}{
		{name: "last copy", short: []int64{1, 2}, refusal: "has the last copy"},
		{name: "another copy", short: []int64{1}},
		{name: "all are equally short", short: []int64{1, 2, 3}},
	} {
		j := newComparing(t, 1, c.short...)
		servers := []string{j.g.Replica(1).Server, j.g.Replica(2).Server, j.g.Replica(3).Server}
		j.state.Placement = &Placement{Groups: []PlacedGroup{{Name: j.g.Name, Hosts: servers, Target: servers[:2]}}}
		j.note(time.Second)
		delete(j.beats, 3)
		j.g.setInSync([]int64{1, 2})
		want := func(when, refusal string) {
			t.Helper()
			err := j.view().checkRemoval(j.now, &Remove{Group: j.g.Name, IDs: []int64{3}})
			_, released := j.live.NextMove(j.now, &j.state, func(string) bool { return true })
			if (err == nil) != (refusal == "") || released != (err == nil) || (err != nil && !strings.Contains(err.Error(), refusal)) {
				t.Errorf("%s, %s: released: %t, removal: %v", c.name, when, released, err)
			}
		}
		for range 2 {
			j.restartController()
			if c.refusal != "" {
				want("before any heartbeat", "the last copy")
			}
			j.note(time.Second)
			j.note(5 * time.Second)
			want("after a restart", c.refusal)
		}
		j.live.waive(j.now, j.g, j.g.Replica(1))
		j.note(time.Second)
		want("after the loss is accepted", "")
	}
}

func TestLastCopyEndsWhenTheMessagesExpire(t *testing.T) {
	t.Parallel()
	j := newComparing(t, 1, 1, 2)
	j.note(time.Second)
	holdings := &j.beats[3].Holdings
	holdings.Surveyed = false
	j.note(time.Second)
	if j.g.Replica(3).Keeps == nil {
		t.Fatal("a broker that has not examined its log yet loses its mark")
	}
	holdings.Surveyed = true
	holdings.NeededFrom = 500
	j.note(time.Second)
	if from := j.g.Replica(3).Keeps; from != nil {
		t.Errorf("the broker still keeps the messages from %d on", *from)
	}
}

func TestNoCopyIsReleasedBeforeTheMasterHasTakenOver(t *testing.T) {
	t.Parallel()
	j := newComparing(t, 1)
	servers := []string{j.g.Replica(1).Server, j.g.Replica(2).Server, j.g.Replica(3).Server}
	j.state.Placement = &Placement{Groups: []PlacedGroup{{Name: j.g.Name, Hosts: servers, Target: servers[:2]}}}
	j.note(time.Second)
	j.note(5 * time.Second)
	releases := func() bool {
		e, _ := j.live.NextMove(j.now, &j.state, func(string) bool { return true })
		return e.Release != nil
	}
	if !releases() {
		t.Error("the surplus replica stays although the master leads")
	}
	j.g.Epoch, j.g.Master = j.g.Epoch+1, 2
	if releases() {
		t.Error("a replica is released although the new master was not heard since its election")
	}
}
