// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"slices"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/health"
	"github.com/goddard-mq/goddard/internal/cluster/reach"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// probeFor lets time pass in which the servers a, b, c and x run. Server x has no broker of the group, and does not
// reach the servers in the given list.
func (e *election) probeFor(d time.Duration, unreached string, priorities ...int32) {
	servers := []string{"a", "b", "c", "x"}
	for end := e.now.Add(d); e.now.Before(end); {
		e.now = e.now.Add(HeartbeatInterval)
		for i, server := range servers {
			report := protocol.LinkReport{Probes: true}
			if server == "x" {
				report.Unreached = unreached
			} else if i < len(priorities) {
				e.beat(int64(i+1), Heartbeat{Priority: priorities[i]})
			} else {
				e.beat(int64(i+1), Heartbeat{})
			}
			e.reach.Note(server, reach.Probe{Began: e.now, Ended: e.now, Answered: true, Report: report})
		}
		e.reach.Update(e.now, servers, nil)
		if next := e.Spread(e.now, []*Group{e.g}); next != nil {
			e.g.Master = next.To
			e.g.Epoch++
		}
	}
}

func TestWhereAnUnreachedMasterGoes(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		unreached string
		event     func(*election)
		master    int64
	}{
		"to the best follower":              {"a", func(*election) {}, 2},
		"to a follower that all reach":      {"a;b", func(*election) {}, 3},
		"even to an impaired one":           {"a;b", func(e *election) { e.blame(3, health.SlowDisk, true) }, 3},
		"not to a disabled one":             {"a;b", func(e *election) { e.blame(3, health.FailedWrites, true) }, 1},
		"not to one that lacks messages":    {"a;b", func(e *election) { e.g.InSync = []int64{1, 2} }, 1},
		"nowhere if only followers are cut": {"b;c", func(*election) {}, 1},
	} {
		e := newElection()
		row.event(e)
		e.probeFor(time.Minute, row.unreached)
		if switches := e.g.Epoch - 1; e.g.Master != row.master || switches > 1 {
			t.Errorf("%s: the master is %d after %d switches, want %d", situation, e.g.Master, switches, row.master)
		}
	}
}

func TestFlappingLinkMovesAMasterOnce(t *testing.T) {
	t.Parallel()
	e := newElection()
	for range 10 {
		e.probeFor(10*time.Second, "a", 1, 2, 2)
		e.probeFor(50*time.Second, "", 1, 2, 2)
	}
	if e.g.Master != 2 || e.g.Epoch != 2 {
		t.Fatalf("the master is %d in epoch %d", e.g.Master, e.g.Epoch)
	}
	if best := e.best(e.now, e.g, e.g.Replicas, 2); best.ID != 3 {
		t.Errorf("a failover prefers broker %d", best.ID)
	}
	e.probeFor(31*time.Minute, "", 1, 2, 2)
	if e.g.Master != 1 {
		t.Error("the priority does not bring the master back after the probation")
	}
}

func TestOperatorCannotChooseAnUnreachedMaster(t *testing.T) {
	t.Parallel()
	e := newElection()
	e.probeFor(10*time.Second, "b")
	if e.checkDesignated(e.now, e.g, e.g.Replica(2)) == nil || e.checkDesignated(e.now, e.g, e.g.Replica(3)) != nil {
		t.Error("only broker 2 must be refused")
	}
}

func TestBetterPriorityMovesAMaster(t *testing.T) {
	t.Parallel()
	e := newElection()
	e.probeFor(time.Minute, "", 3, 2, 1)
	if e.g.Master != 3 || e.g.Epoch != 2 {
		t.Errorf("the master is %d in epoch %d, want one switch to the best priority", e.g.Master, e.g.Epoch)
	}

	e = newElection()
	e.placed = map[string]*PlacedGroup{"g": {Hosts: []string{"a", "b", "c"}, Target: []string{"a", "b"}}}
	e.probeFor(time.Minute, "", 2, 2, 1)
	if e.g.Epoch != 1 {
		t.Error("a broker that leaves its server has become the master")
	}
}

func TestPriorityCountsBeforeTheLogEndUnlessLogsMayBeIncomplete(t *testing.T) {
	t.Parallel()
	e := newElection()
	e.beat(2, Heartbeat{Priority: 2, LogEnd: 9})
	e.beat(3, Heartbeat{Priority: 1, LogEnd: 5})
	winners := []int64{e.best(e.now, e.g, e.g.Replicas, 1).ID}
	e.useLeases()
	winners = append(winners, e.best(e.now, e.g, e.g.Replicas, 1).ID)
	if !slices.Equal(winners, []int64{3, 2}) {
		t.Errorf("without and with leases: %v", winners)
	}
}
