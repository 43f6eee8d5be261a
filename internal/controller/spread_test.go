// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// spreading is a cluster of three servers, each with a broker of each group. The id of a broker is the number of its server.
type spreading struct {
	t     *testing.T
	state State
	live  *Liveness
	now   time.Time
	down  int64 // server that does not run
	full  int64 // server whose disk is full; -1: all
}

func newSpreading(t *testing.T, groups int) *spreading {
	s := &spreading{t: t, state: State{DefaultGroup: "broker-a", GroupCount: groups}, live: NewLiveness(), now: time.Unix(1000, 0)}
	for id := int64(1); id <= 3; id++ {
		s.register(id)
	}
	return s
}

// register starts the brokers of a server.
func (s *spreading) register(server int64) {
	for _, name := range s.state.ServerGroups() {
		id := int64(0)
		if g := s.state.Group(name); g != nil && g.Replica(server) != nil {
			id = server
		}
		run := fmt.Sprint(server, s.now.Unix())
		e := &Register{Cluster: "c", Group: name, ID: id, Addr: fmt.Sprintf("host:%d", server), Instance: run, Server: run}
		if id != 0 {
			e.Previous = []string{s.state.Group(name).Replica(server).Instance}
		}
		if r := s.state.Apply(Event{Register: e}); r.Err != nil {
			s.t.Fatal(r.Err)
		}
	}
}

// run passes time as the leader does, and returns the number of planned switches.
func (s *spreading) run(d time.Duration) (switches int) {
	for end := s.now.Add(d); s.now.Before(end); s.now = s.now.Add(HeartbeatInterval) {
		for _, g := range s.state.Groups {
			for _, r := range g.Replicas {
				if r.ID != s.down {
					s.live.Heard(s.now, g.Name, r.ID, Heartbeat{Registration: r.Registration, Epoch: g.Epoch, IsMaster: g.Master == r.ID, Full: s.full == r.ID || s.full < 0})
				}
			}
		}
		s.live.Check(s.now, HeartbeatInterval)
		next := s.live.Spread(s.now, s.state.Groups)
		if next != nil {
			g := s.state.Group(next.Group)
			s.apply(&Elect{Group: g.Name, Epoch: next.Epoch, Master: next.To, InSync: g.InSync})
			switches++
			continue
		}
		for _, g := range s.state.Groups {
			why, except := s.live.NeedsMaster(s.now, g, 3)
			if why == "" {
				continue
			}
			if e, err := s.live.Elect(s.now, g, except); err == nil {
				s.apply(e)
			}
		}
	}
	return switches
}

func (s *spreading) apply(e *Elect) {
	if r := s.state.Apply(Event{Elect: e}); r.Err != nil {
		s.t.Fatal(r.Err)
	}
}

// join adds the brokers of all running servers to the in-sync sets.
func (s *spreading) join() { s.joinGroups(s.state.Groups) }

func (s *spreading) joinGroups(groups []*Group) {
	for _, g := range groups {
		e := &Alter{Group: g.Name, Master: g.Master, Epoch: g.Epoch, SetEpoch: g.SetEpoch, Registrations: map[int64]int64{}}
		for _, r := range g.Replicas {
			if r.ID != s.down {
				e.InSync = append(e.InSync, r.ID)
				e.Registrations[r.ID] = r.Registration
			}
		}
		if r := s.state.Apply(Event{Alter: e}); r.Err != nil {
			s.t.Fatal(r.Err)
		}
	}
}

// masters returns the number of masters of each server.
func (s *spreading) masters() []int {
	n := make([]int, 3)
	for _, g := range s.state.Groups {
		n[g.Master-1]++
	}
	return n
}

func TestServerThatStillCopiesGetsNoMaster(t *testing.T) {
	t.Parallel()
	s := newSpreading(t, 3)
	s.run(time.Second)
	s.join()
	s.down = 3
	s.run(10 * time.Second)
	s.join()
	s.down = 0
	s.register(3)
	s.joinGroups(s.state.Groups[:2])
	if n := s.run(time.Hour); n > 0 {
		t.Errorf("%d switches while the server is not in sync with one group, masters: %v", n, s.masters())
	}
	s.join()
	if n := s.run(time.Hour); n != 1 || !slices.Equal(s.masters(), []int{1, 1, 1}) {
		t.Errorf("%d switches when it is in sync with all, masters: %v", n, s.masters())
	}
}

func TestDrainingServerGetsNoMaster(t *testing.T) {
	t.Parallel()
	s := newSpreading(t, 3)
	s.run(time.Second)
	s.join()
	s.down = 3
	s.run(10 * time.Second)
	s.down = 0
	s.register(3)
	s.join()
	s.run(time.Second)
	for _, g := range s.state.Groups {
		s.live.Stops(s.now, g, g.Replica(3))
	}
	if n := s.run(2 * spreadWait); n > 0 {
		t.Errorf("%d switches, masters: %v", n, s.masters())
	}
	s.down = 1
	s.run(10 * time.Second)
	if got := s.masters(); !slices.Equal(got, []int{0, 3, 0}) {
		t.Errorf("masters after the failure of server 1: %v", got)
	}
}

// A server whose disk is full hands over its groups, and gets one back when there is space again.
func TestFullDiskHandsOver(t *testing.T) {
	t.Parallel()
	s := newSpreading(t, 3)
	s.run(time.Second)
	s.join()
	s.full = 2
	if n := s.run(5 * time.Second); n != 1 || s.masters()[1] != 0 {
		t.Errorf("%d switches, masters: %v", n, s.masters())
	}
	if n := s.run(time.Hour); n > 0 {
		t.Errorf("%d further switches", n)
	}
	s.full = -1
	if n := s.run(time.Hour); n > 0 {
		t.Errorf("%d switches although all disks are full", n)
	}
	s.full = 0
	if n := s.run(time.Hour); n != 1 || !slices.Equal(s.masters(), []int{1, 1, 1}) {
		t.Errorf("%d switches when there is space again, masters: %v", n, s.masters())
	}
}

func TestServerGroups(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		first string
		count int
		want  []string
	}{
		{"broker-a", 0, []string{"broker-a"}},
		{"broker-a", 3, []string{"broker-a", "broker-b", "broker-c"}},
		{"broker-b", 3, []string{"broker-b", "broker-c", "broker-d"}},
		{"orders", 2, []string{"orders", "broker-b"}},
	} {
		s := &State{DefaultGroup: test.first, GroupCount: test.count}
		if got := s.ServerGroups(); !slices.Equal(got, test.want) {
			t.Errorf("%d groups, the first one %s: %v, want %v", test.count, test.first, got, test.want)
		}
	}
	s := &State{DefaultGroup: "broker-a", GroupCount: 1, Nodes: []Node{{ID: 7, Addr: "h:9876"}}}
	for i, test := range []struct {
		server       string
		groups, want int
	}{{"7", 3, 3}, {"7", 1, 3}, {"", 16, 3}, {"8", 16, 3}, {"7", 1 << 40, MaxGroups}} {
		s.Apply(Event{Register: &Register{Group: "broker-a", Addr: "h:1", Instance: fmt.Sprint(i), Server: test.server, Groups: test.groups}})
		if s.GroupCount != test.want {
			t.Errorf("server %q with %d groups: the cluster has %d, want %d", test.server, test.groups, s.GroupCount, test.want)
		}
	}
}
