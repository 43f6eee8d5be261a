// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// newComparing returns a cluster whose brokers report their holdings. The logs of the short ones begin later.
func newComparing(t *testing.T, groups int, short ...int64) *judging {
	j := newJudging(t, groups)
	for _, beat := range j.beats {
		beat.LogEnd = 1000
		beat.Holdings = protocol.Holdings{Reported: true, Surveyed: true, TierReads: 2}
	}
	j.beats[1].IsMaster, j.beats[1].Epoch = true, j.g.Epoch
	for _, id := range short {
		j.beats[id].Holdings.LogBegin = 500
		j.beats[id].Holdings.NeededFrom = 500
	}
	j.pass(time.Second, nil)
	return j
}

func (j *judging) view() *view { return &view{state: &j.state, live: j.live} }

// request returns the master that a request for an election leads to, or 0.
func (j *judging) request(q protocol.ElectMasterRequest) int64 {
	el := &elections{view: j.view(), holders: &holders{view: j.view()}}
	e, err := el.electionAccepting(j.now, j.g, &q)
	if err != nil || e == nil {
		return 0
	}
	return e.Master
}

func TestPlannedStepsNeedACompleteSuccessor(t *testing.T) {
	t.Parallel()
	type holdings = protocol.Holdings
	for name, c := range map[string]struct {
		change   func(master, follower *holdings)
		complete bool
	}{
		"equal":              {func(_, _ *holdings) {}, true},
		"expired earlier":    {func(m, f *holdings) { m.NeededFrom, f.LogBegin = 500, 500 }, true},
		"an earlier release": {func(_, f *holdings) { *f = holdings{} }, true},
		"a shorter log":      {func(_, f *holdings) { f.LogBegin = 500 }, false},
		"shorter on purpose": {func(_, f *holdings) { f.LogBegin, f.BeginIntended = 500, true }, false},
		"not surveyed":       {func(m, f *holdings) { m.Surveyed, f.LogBegin = false, 500 }, false},
		"another tier":       {func(_, f *holdings) { f.TierReads = 0 }, false},
		"a table is missing": {func(_, f *holdings) { f.LacksTables = true }, false},
	} {
		j := newComparing(t, 3)
		c.change(&j.beats[1].Holdings, &j.beats[2].Holdings)
		j.beats[3].Holdings = j.beats[2].Holdings
		j.pass(2*spreadWait, nil)
		resignation := protocol.ElectMasterRequest{BrokerID: 1, ResignedEpoch: j.g.Epoch, Planned: true}
		allowed := map[string]bool{
			"balancing":   j.live.Spread(j.now, j.state.Groups) != nil,
			"an election": j.request(protocol.ElectMasterRequest{BrokerID: 2, Designate: true}) == 2,
			"resigning":   j.request(resignation) != 0,
			"a stop":      j.live.successionForStop(j.now, j.g) == nil,
		}
		j.slowDisk(1)
		allowed["switch to a healthier master"] = j.pass(10*time.Second, nil) > 0
		for step, got := range allowed {
			if got != c.complete {
				t.Errorf("%s: %s is allowed: %t", name, step, got)
			}
		}
	}
}

func TestFailoverPrefersTheCompleteReplica(t *testing.T) {
	t.Parallel()
	j := newComparing(t, 1, 2)
	j.beats[2].LogEnd++
	j.slowDisk(3)
	for _, want := range []int64{3, 2} {
		j.pass(5*time.Second, nil)
		if e, err := j.live.Choose(j.now, j.g, 1); err != nil || e.Master != want {
			t.Errorf("%+v, %v; want broker %d", e, err, want)
		}
		delete(j.beats, 3)
	}
}

func TestResignationWithALeaseKeepsAcknowledgedMessagesFirst(t *testing.T) {
	t.Parallel()
	for copied, want := range map[bool]int64{false: 2, true: 3} {
		j := newComparing(t, 1, 2)
		j.g.Replica(1).Lease = true
		j.beats[2].LogEnd++
		j.pass(time.Second, nil)
		q := protocol.ElectMasterRequest{BrokerID: 1, ResignedEpoch: j.g.Epoch, Copied: copied}
		if got := j.request(q); got != want {
			t.Errorf("copied: %t, the master is %d", copied, got)
		}
	}
}

func TestLaggingFollowersDelayAStop(t *testing.T) {
	t.Parallel()
	j := newComparing(t, 1)
	j.g.Replica(1).Lease = true
	for confirmed, waits := range map[int64]bool{2000: false, 2 * stopLagBytes: true} {
		j.beats[1].Confirmed = confirmed
		j.pass(time.Second, nil)
		if s := j.live.successionForStop(j.now, j.g); (s != nil && s.Expected) != waits {
			t.Errorf("confirmed up to %d: %+v", confirmed, s)
		}
	}
}

func TestShortMasterHandsBack(t *testing.T) {
	t.Parallel()
	for _, intended := range []bool{false, true} {
		j := newComparing(t, 1, 1, 2)
		j.beats[1].Holdings.BeginIntended = intended
		j.pass(restoreWait, nil)
		if h := j.live.Spread(j.now, j.state.Groups); (h != nil && h.To == 3) == intended {
			t.Errorf("intended: %t, the switch is %+v", intended, h)
		}
	}
}

func TestLastCopyStaysUntilItsLossIsAccepted(t *testing.T) {
	t.Parallel()
	for _, stopped := range []bool{false, true} {
		j := newComparing(t, 1, 1, 2)
		servers := []string{j.g.Replica(1).Server, j.g.Replica(2).Server, j.g.Replica(3).Server}
		j.state.Placement = &Placement{Groups: []PlacedGroup{{Name: j.g.Name, Hosts: servers, Target: servers[:2]}}}
		if stopped {
			delete(j.beats, 3)
		}
		for _, accepted := range []bool{false, true} {
			j.request(protocol.ElectMasterRequest{BrokerID: 1, Designate: true, AcceptLoss: accepted})
			j.pass(5*time.Second, nil)
			_, released := j.live.NextMove(j.now, &j.state, func(string) bool { return true })
			err := j.view().checkRemoval(j.now, &Remove{Group: j.g.Name, IDs: []int64{3}})
			if released != accepted || (err == nil) != accepted {
				t.Errorf("stopped: %t, accepted: %t, released: %t, removal: %v", stopped, accepted, released, err)
			}
		}
	}
}

func TestOldReportOfAStoppedBrokerHoldsNothingUp(t *testing.T) {
	t.Parallel()
	j := newComparing(t, 1)
	delete(j.beats, 3)
	j.pass(5*time.Second, nil)
	for _, beat := range j.beats {
		beat.Holdings.LogBegin = 500
	}
	j.pass(time.Second, nil)
	if err := j.view().checkRemoval(j.now, &Remove{Group: j.g.Name, IDs: []int64{3}}); err != nil {
		t.Error(err)
	}
}
