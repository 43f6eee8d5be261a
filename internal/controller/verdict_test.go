// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"slices"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/health"
)

// judging is a cluster of three servers whose brokers report their health. Server 1 has all masters at first.
type judging struct {
	*spreading
	g     *Group               // the first
	beats map[int64]*Heartbeat // by server
}

func newJudging(t *testing.T, groups int) *judging {
	j := &judging{spreading: newSpreading(t, groups), beats: map[int64]*Heartbeat{}}
	for _, g := range j.state.Groups {
		j.apply(&Elect{Group: g.Name, Master: 1})
	}
	j.join()
	j.g = j.state.Groups[0]
	for id := int64(1); id <= 3; id++ {
		j.beats[id] = &Heartbeat{Registration: 1, Health: health.Report{Measured: true, SyncMillis: 1, RoundTripMillis: 1, DiskLimitPercent: 85}}
	}
	j.pass(time.Second, nil)
	return j
}

// pass lets time pass, makes the urgent switches, and returns their number. each, if set, is called after each round of heartbeats.
func (j *judging) pass(d time.Duration, each func()) (switches int) {
	for end := j.now.Add(d); j.now.Before(end); j.now = j.now.Add(HeartbeatInterval) {
		for _, g := range j.state.Groups {
			for id, beat := range j.beats {
				j.live.Heard(j.now, g.Name, id, *beat)
			}
		}
		if each != nil {
			each()
		}
		j.live.Judge(j.now, &j.state, "")
		if h := j.live.Spread(j.now, j.state.Groups); h != nil && h.Urgent {
			g := j.state.Group(h.Group)
			e, err := j.live.Choose(j.now, g, g.Master)
			if err != nil {
				j.t.Fatal(err)
			}
			j.apply(e)
			switches++
		}
	}
	return switches
}

// askAlone returns the followers that stay if the master of the first group requests to continue alone.
func (j *judging) askAlone() []int64 {
	return j.live.Keep(j.now, j.g, &Alter{Master: j.g.Master, Epoch: j.g.Epoch, SetEpoch: j.g.SetEpoch, InSync: []int64{j.g.Master}}, true)
}

func (j *judging) slowDisk(server int64) {
	j.beats[server].Health.SyncMillis, j.beats[server].Health.SyncFloorMillis = 200, 200
}

func TestImpairedServerGivesUpItsMasters(t *testing.T) {
	t.Parallel()
	for minCopies, want := range map[int64][]int64{1: {2, 3}, 3: {1, 2, 3}} {
		j := newJudging(t, 4)
		for _, beat := range j.beats {
			beat.Health.MinCopies = minCopies
		}
		j.slowDisk(1)
		if n := j.pass(5*time.Second, nil); n != 4 || !slices.Equal(j.masters(), []int{0, 2, 2}) || !slices.Equal(j.g.InSync, want) {
			t.Errorf("minInSyncReplicas=%d: %d switches, masters %v, in sync %v", minCopies, n, j.masters(), j.g.InSync)
		}
		if a := j.live.advice(j.now, j.g); a.Avoid != "1" || j.live.checkDesignated(j.now, j.g, j.g.Replica(1)) == nil {
			t.Errorf("the impaired server is not avoided, or an operator can elect it: %+v", a)
		}
	}
}

func TestImpairedMasterWithoutSuccessorStays(t *testing.T) {
	t.Parallel()
	j := newJudging(t, 1)
	j.g.setInSync([]int64{1})
	j.slowDisk(1)
	if n := j.pass(time.Minute, nil); n > 0 {
		t.Errorf("%d switches to brokers that are not in sync", n)
	}
}

func TestMasterMovesToTheDiskWithRoom(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		percent []int64
		master  int64
	}{{[]int64{88, 20, 20}, 2}, {[]int64{88, 88, 20}, 3}, {[]int64{88, 88, 88}, 1}, {[]int64{86, 85, 84}, 1}} {
		j := newJudging(t, 1)
		for i, percent := range c.percent {
			j.beats[int64(i+1)].Health.DiskPercent = percent
		}
		j.pass(HeartbeatInterval, nil)
		keeps := j.live.advice(j.now, j.g).RoomElsewhere
		if n := j.pass(time.Minute, nil); n > 1 || j.g.Master != c.master || keeps != (n == 1) {
			t.Errorf("disks %v: %d switches to master %d, messages are kept: %t", c.percent, n, j.g.Master, keeps)
		}
	}
}

func TestMasterLeavesADiskThatKeepsDeletedFiles(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		cannotFree []int64
		master     int64
	}{{[]int64{1}, 2}, {[]int64{1, 2}, 3}, {[]int64{1, 2, 3}, 1}, {[]int64{2}, 1}} {
		j := newJudging(t, 1)
		for _, beat := range j.beats {
			beat.Health.DiskPercent = 86
		}
		for _, id := range c.cannotFree {
			j.beats[id].Health.CannotFree = true
		}
		if n := j.pass(time.Minute, nil); n > 1 || j.g.Master != c.master {
			t.Errorf("brokers %v cannot free space: %d switches to master %d", c.cannotFree, n, j.g.Master)
		}
	}
}

func TestElectionPrefersHealthUnlessMessagesWouldBeLost(t *testing.T) {
	t.Parallel()
	for lease, want := range map[bool]int64{false: 3, true: 2} {
		j := newJudging(t, 1)
		j.g.Replica(1).Lease, j.beats[2].LogEnd = lease, 100
		j.slowDisk(2)
		j.pass(5*time.Second, nil)
		if e, err := j.live.Choose(j.now, j.g, 1); err != nil || e.Master != want {
			t.Errorf("lease %t: %+v, %v", lease, e, err)
		}
	}
}

func TestIncompleteBrokerIsTheLastChoice(t *testing.T) {
	t.Parallel()
	j := newJudging(t, 1)
	j.beats[2].Health.Incomplete = true
	for _, want := range []int64{3, 2} {
		j.pass(5*time.Second, nil)
		if e, err := j.live.Choose(j.now, j.g, 1); err != nil || e.Master != want {
			t.Errorf("%+v, %v; want broker %d", e, err, want)
		}
		delete(j.beats, 3)
	}
}

func TestMasterIsAloneOnlyIfItsFollowersAreGone(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(*judging)
		kept   []int64
	}{
		"both run":         {func(*judging) {}, []int64{2, 3}},
		"dead and slow":    {func(j *judging) { delete(j.beats, 2); j.slowDisk(3) }, []int64{3}},
		"dead and hung":    {func(j *judging) { delete(j.beats, 2); j.beats[3].Health.HungMillis = 2000 }, nil},
		"full and suspect": {func(j *judging) { j.beats[2].Full, j.g.Replica(3).Suspect = true, "old backup" }, nil},
	} {
		j := newJudging(t, 1)
		c.change(j)
		j.pass(10*time.Second, nil)
		if kept := j.askAlone(); !slices.Equal(kept, c.kept) {
			t.Errorf("%s: %v stay, want %v", name, kept, c.kept)
		}
	}
}

func TestMasterThatReachesNoFollower(t *testing.T) {
	t.Parallel()
	j := newJudging(t, 1)
	delete(j.beats, 3)
	j.pass(5*time.Second, nil)
	var kept []int64
	ask := func() { kept = j.askAlone() }
	if n := j.pass(time.Minute, func() { j.beats[2].LogEnd++; ask() }); n > 0 || len(kept) != 1 {
		t.Errorf("while the follower copies slowly: %d switches, %v stay", n, kept)
	}
	if n := j.pass(strandedAfter+time.Second, ask); n != 1 || len(kept) != 1 {
		t.Errorf("when it copies nothing: %d switches, %v stay", n, kept)
	}
	if n := j.pass(unreachableAfter, ask); n > 0 || len(kept) > 0 {
		t.Errorf("when the successor reaches nobody either: %d switches, %v stay", n, kept)
	}
}

func TestControllerThatMissesMostServersDoubtsItself(t *testing.T) {
	t.Parallel()
	j := newJudging(t, 1)
	for _, r := range j.g.Replicas {
		r.Server = nodeName(uint64(r.ID))
		j.state.setNode(Node{ID: uint64(r.ID)})
	}
	for _, server := range []int64{2, 3} {
		j.beats[server].SinceResponse = 2 * masterTimeout
		j.pass(time.Second, nil)
		if got := j.live.MissesMajority(j.now, &j.state); got != (server == 3) {
			t.Errorf("%d servers get no responses: %t", server-1, got)
		}
	}
}
