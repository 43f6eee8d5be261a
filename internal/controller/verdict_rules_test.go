// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/health"
)

// blame sets the verdict about the server of a broker, as if Judge had just made it.
func (e *election) blame(id int64, cause health.Cause, acute bool) {
	if e.verdict == nil {
		e.verdict = health.Verdict{}
	}
	e.verdict[serverOf(e.g.Replica(id))] = health.Record{Impaired: true, Acute: acute, Cause: cause}
	e.judged = e.now
}

func (e *election) diskAt(id, percent int64) {
	e.beat(id, Heartbeat{Health: health.Report{DiskPercent: percent, DiskLimitPercent: 85}})
}

func TestWhenAMasterIsReplacedByAHealthierOne(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		event       func(*election)
		soon, later bool // whether a switch is due at once, and after healthSwitchWait
	}{
		"a healthy master":         {func(*election) {}, false, false},
		"a present symptom":        {func(e *election) { e.blame(1, health.SlowDisk, true) }, true, true},
		"a master on probation":    {func(e *election) { e.blame(1, health.SlowDisk, false) }, false, true},
		"a group without a master": {func(e *election) { e.g.Master = 0 }, false, false},
		"a failed master needs an election instead": {func(e *election) {
			e.blame(1, health.SlowDisk, true)
			e.kill(1)
		}, false, false},
	} {
		e := newElection()
		e.planHealthSwitch(e.now, e.g)
		e.after(time.Minute, 1, 2, 3)
		e.planHealthSwitch(e.now, e.g) // the wait counts from the last time at which the master was the fittest
		row.event(e)
		soon := e.planHealthSwitch(e.now, e.g) != nil
		e.after(healthSwitchWait, 1, 2, 3)
		row.event(e)
		if later := e.planHealthSwitch(e.now, e.g) != nil; soon != row.soon || later != row.later {
			t.Errorf("%s: a switch at once: %t, later: %t", situation, soon, later)
		}
		e.verdict = nil
		if h := e.planHealthSwitch(e.now, e.g); h != nil {
			t.Errorf("%s: the switch %+v outlasts its reason", situation, h)
		}
	}
}

func TestWhoBeginsInTheSetOfANewMaster(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		event func(*election)
		want  []int64
	}{
		"all are healthy":          {func(*election) {}, []int64{1, 2, 3}},
		"a slow follower":          {func(e *election) { e.blame(3, health.SlowDisk, true) }, []int64{1, 2}},
		"a follower's wrong clock": {func(e *election) { e.blame(3, health.WrongClock, true) }, []int64{1, 2, 3}},
		"an unhealthy old master":  {func(e *election) { e.blame(1, health.WrongClock, true) }, []int64{2, 3}},
		"a slow new master":        {func(e *election) { e.blame(2, health.SlowDisk, true) }, []int64{1, 2, 3}},
	} {
		e := newElection()
		row.event(e)
		if got := e.startingSet(e.now, e.g, e.g.Replica(2), e.g.Replicas); !slices.Equal(got, row.want) {
			t.Errorf("%s: %v, want %v", situation, got, row.want)
		}
	}
}

func TestHealthCountsInEitherOrderOfTheCandidates(t *testing.T) {
	t.Parallel()
	incomplete := Heartbeat{Health: health.Report{Incomplete: true}}
	for situation, worsen := range map[string]func(e *election, worse, better int64){
		"impaired": func(e *election, worse, _ int64) { e.blame(worse, health.WrongClock, true) },
		"impaired, and the other is incomplete": func(e *election, worse, better int64) {
			e.blame(worse, health.WrongClock, true)
			e.beat(better, incomplete)
		},
		"a shorter log, and both are incomplete": func(e *election, worse, better int64) {
			e.beat(worse, incomplete)
			e.beat(better, Heartbeat{LogEnd: 9, Health: incomplete.Health})
		},
	} {
		for worse, better := range map[int64]int64{2: 3, 3: 2} {
			e := newElection()
			worsen(e, worse, better)
			if got, err := e.Choose(e.now, e.g, 1); err != nil || got.Master != better {
				t.Errorf("%s: %+v, %v; want broker %d", situation, got, err, better)
			}
		}
	}
}

func TestDisabledBrokerIsNeverHealthier(t *testing.T) {
	t.Parallel()
	e := newElection()
	e.diskAt(1, 99)
	e.diskAt(2, 10)
	e.blame(1, health.FailedReads, true)
	e.blame(2, health.FailedReads, true)
	if e.healthier(e.now, e.g, e.g.Replica(2), e.g.Replica(1)) {
		t.Error("a broker that cannot read counts as healthier because its disk has room")
	}
}

func TestOperatorMayChooseAnImpairedBrokerOnlyWithoutAMaster(t *testing.T) {
	t.Parallel()
	e := newElection()
	e.blame(2, health.SlowDisk, false)
	accepts := func(id int64) bool { return e.checkDesignated(e.now, e.g, e.g.Replica(id)) == nil }
	if accepts(2) || !accepts(3) {
		t.Errorf("while the master runs, the impaired broker is accepted: %t, the healthy: %t", accepts(2), accepts(3))
	}
	e.kill(1)
	afterFailure := accepts(2)
	e.g.Master = 0
	if !afterFailure || !accepts(2) {
		t.Error("the impaired broker is refused although no master runs")
	}
}

func TestOldVerdictIsNotPassedOn(t *testing.T) {
	t.Parallel()
	e := newElection()
	e.blame(2, health.SlowDisk, true)
	recent := e.advice(e.now.Add(verdictLifetime), e.g)
	old := e.advice(e.now.Add(verdictLifetime+1), e.g)
	if recent.Avoid != "2" || old.Judged {
		t.Errorf("the recent advice is %+v, and the old advice %+v", recent, old)
	}
}

func TestWhenAControllerMissesTheMajority(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		servers, silent int
		duration        time.Duration
		ended, want     bool
	}{
		{3, 2, 2 * time.Second, false, true},
		{3, 1, 2 * time.Second, false, false},
		{5, 2, 2 * time.Second, false, false},
		{5, 3, 2 * time.Second, false, true},
		{3, 2, 2 * time.Second, true, false},
		{3, 2, reportLifetime + 1, false, false},
	} {
		e := newElection()
		s := &State{Groups: []*Group{e.g}}
		for id := range uint64(row.servers) {
			s.setNode(Node{ID: id + 1})
		}
		e.after(row.duration)
		for i, r := range e.g.Replicas {
			r.Server = nodeName(uint64(r.ID))
			if i >= row.silent {
				e.beat(r.ID, Heartbeat{})
			} else if row.ended {
				e.kill(r.ID)
			}
		}
		if got := e.MissesMajority(e.now, s); got != row.want {
			t.Errorf("%+v: got %t", row, got)
		}
	}
}

func TestOnlyRunningBrokersAreJudged(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		event  func(*election)
		blamed bool
	}{
		"it runs":               {func(*election) {}, true},
		"its process has ended": {func(e *election) { e.kill(2) }, false},
		"its report is old":     {func(e *election) { e.after(reportLifetime+1, 1, 3) }, false},
		"its disk was replaced": {func(e *election) { e.g.Replica(3).Server = "b" }, false},
	} {
		e := newElection()
		for i, r := range e.g.Replicas {
			r.Addr = fmt.Sprint("host:", i)
		}
		s := &State{Groups: []*Group{e.g}, Nodes: []Node{{ID: 1}}}
		for range 20 {
			e.after(HeartbeatInterval, 1, 3)
			e.beat(2, Heartbeat{Health: health.Report{NoDescriptors: true}})
			row.event(e)
			e.Judge(e.now, s, "")
		}
		if got := e.verdict["b"].Impaired; got != row.blamed {
			t.Errorf("%s: impaired is %t", situation, got)
		}
	}
}
