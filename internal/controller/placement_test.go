// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// site is a cluster whose brokers do at once what the placement asks of them.
type site struct {
	t       *testing.T
	state   *State
	live    *Liveness
	reports map[string]protocol.ServerReport
	now     time.Time
	started int // brokers
}

func newSite(t *testing.T, servers, replicas, groups int) *site {
	s := &site{t: t, live: NewLiveness(), reports: map[string]protocol.ServerReport{}, now: time.Unix(1000, 0)}
	s.state = &State{DefaultGroup: "broker-a", Placement: &Placement{Replicas: replicas, Founding: &Founding{Groups: groups}}}
	s.join(servers)
	return s
}

// siteID returns the id of the n-th server. It is as long as a real one.
func siteID(n int) uint64 { return 1<<61 + uint64(n) }

func siteAddr(n int) string { return fmt.Sprintf("goddard-%d.goddard.some-namespace.svc:9876", n) }

func (s *site) join(servers int) {
	for range servers {
		n := len(s.state.Nodes) + len(s.state.Removed) + 1
		s.joinAs(n, siteAddr(n), "")
	}
}

func (s *site) joinAs(n int, addr, stores string) {
	s.state.setNode(Node{ID: siteID(n), Addr: addr})
	s.reports[nodeName(siteID(n))] = protocol.ServerReport{Group: protocol.AnyGroup, Stores: stores}
}

func (s *site) fail(n int) { delete(s.reports, nodeName(siteID(n))) }

// apply applies an event as it arrives from the raft log.
func (s *site) apply(e Event) {
	s.t.Helper()
	b, err := json.Marshal(entry{Event: e})
	if err != nil || len(b) > maxEvent {
		s.t.Fatalf("the event has %d bytes: %v", len(b), err)
	}
	decoded, err := decodeEntry(b)
	if err == nil {
		err = s.state.Apply(decoded.Event).Err
	}
	if err != nil {
		s.t.Fatal(err)
	}
}

// update is what the leader does without a request.
func (s *site) update() {
	s.t.Helper()
	p := newPlanning(s.state, s.reports)
	if p.Placement.Founding != nil {
		p.found()
	}
	p.repair()
	s.apply(Event{Layout: &p.Layout})
}

func (s *site) change(q protocol.ChangePlacementRequest) error {
	s.t.Helper()
	p := newPlanning(s.state, s.reports)
	err := p.change(&q)
	if err == nil {
		s.apply(Event{Layout: &p.Layout})
	}
	return err
}

func (s *site) mustChange(q protocol.ChangePlacementRequest) {
	s.t.Helper()
	if err := s.change(q); err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) responds(id string) bool { _, ok := s.reports[id]; return ok }

// runBrokers starts the brokers of a group. All that run get into the in-sync set, and the one that is preferred most becomes the master.
func (s *site) runBrokers(placed *PlacedGroup) {
	var running []*Replica
	for _, id := range slices.DeleteFunc(slices.Clone(placed.Hosts), func(id string) bool { return !s.responds(id) }) {
		if g := s.state.Group(placed.Name); g == nil || g.newestOn(id) == nil {
			s.started++
			s.apply(Event{Register: &Register{Group: placed.Name, Addr: id + ":1", Instance: fmt.Sprint("i", s.started), Server: id}})
		}
		r := s.state.Group(placed.Name).newestOn(id)
		s.live.Heard(s.now, placed.Name, r.ID, Heartbeat{Registration: r.Registration})
		running = append(running, r)
	}
	if g := s.state.Group(placed.Name); len(running) > 0 {
		master := slices.MinFunc(running, func(a, b *Replica) int { return s.live.preference(g, a) - s.live.preference(g, b) })
		g.Epoch, g.Master = g.Epoch+1, master.ID
		g.setInSync(idsOf(running))
		s.live.Heard(s.now, placed.Name, master.ID, Heartbeat{Registration: master.Registration, Epoch: g.Epoch, IsMaster: true})
	}
}

// step runs the brokers and makes the next move. It reports whether there is one.
func (s *site) step() bool {
	s.t.Helper()
	s.live.Place(s.state.Placement)
	for i := range s.state.Placement.Groups {
		s.runBrokers(&s.state.Placement.Groups[i])
	}
	e, ok := s.live.NextMove(s.now, s.state, s.responds)
	if ok {
		s.apply(e)
	}
	adding := map[string]bool{}
	for _, g := range s.state.Placement.Groups {
		if g.Adding != "" && adding[g.Adding] {
			s.t.Fatalf("server %s copies two groups at once", g.Adding)
		}
		adding[g.Adding] = true
	}
	return ok
}

// settle makes all moves, and returns the numbers of the servers of each group.
func (s *site) settle() (hosts [][]int) {
	s.t.Helper()
	for s.update(); s.step(); {
	}
	if err := s.state.check(); err != nil {
		s.t.Fatal(err)
	}
	for _, g := range s.state.Placement.Groups {
		var numbers []int
		for n := range 200 {
			if slices.Contains(g.Hosts, nodeName(siteID(n))) {
				numbers = append(numbers, n)
			}
		}
		hosts = append(hosts, numbers)
	}
	return hosts
}

func (s *site) want(want string) {
	s.t.Helper()
	if got := fmt.Sprint(s.settle()); got != want {
		s.t.Errorf("the groups are on %s, want %s", got, want)
	}
}

var rebalanceRequest = protocol.ChangePlacementRequest{Action: protocol.PlacementRebalance}

func emptyRequest(n int) protocol.ChangePlacementRequest {
	return protocol.ChangePlacementRequest{Action: protocol.PlacementEmpty, Server: siteAddr(n)}
}

func TestLargestPlacementMoves(t *testing.T) {
	t.Parallel()
	s := newSite(t, 95, 3, 300)
	s.settle()
	s.join(5)
	s.mustChange(rebalanceRequest)
	load := map[int]int{}
	for _, hosts := range s.settle() {
		for _, n := range hosts {
			load[n]++
		}
	}
	for n := 1; n <= 100; n++ {
		if load[n] != 9 {
			t.Errorf("server %d has %d replicas", n, load[n])
		}
	}
	if len(s.state.Released) != 45 {
		t.Errorf("%d replicas have moved", len(s.state.Released))
	}
}

func TestGroupsGetTheirReplicasAsServersJoin(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1, 3, 0)
	s.want("[[1]]")
	s.join(3)
	s.want("[[1 2 3]]")
}

func TestGroupsWithMessagesBeginWhereTheseAre(t *testing.T) {
	t.Parallel()
	s := newSite(t, 3, 1, 0)
	s.state.addHolders([]protocol.ControllerJoinResponse{{NodeID: int64(siteID(3)), Groups: "broker-a;broker-z"}})
	s.want("[[3] [3] [1]]")
	if g := s.state.Placement.Groups[2]; g.Name != "broker-aa" || !g.New {
		t.Errorf("the added group is %+v", g)
	}
}

func TestServersReturnWithOtherIDs(t *testing.T) {
	t.Parallel()
	s := newSite(t, 4, 2, 2)
	s.want("[[1 2] [3 4]]")
	s.fail(1)
	s.state.removeNode(siteID(1))
	s.state.setNode(Node{ID: siteID(5), Addr: siteAddr(1)})
	s.want("[[1 2] [3 4]]") // until the server at its address has reported
	s.joinAs(5, siteAddr(1), "")
	s.want("[[2 5] [3 4]]")

	instance := s.state.Group("broker-b").newestOn(nodeName(siteID(3))).Instance
	s.joinAs(6, siteAddr(6), "other,"+instance)
	s.want("[[2 5] [3 4]]") // a copy of a server that runs
	s.fail(3)
	s.want("[[2 5] [4 6]]")
	if len(s.state.Released) > 0 {
		t.Errorf("stores are deleted: %v", s.state.Released)
	}
}

func TestTwoFailedServersAreRemovedOneAfterTheOther(t *testing.T) {
	t.Parallel()
	s := newSite(t, 5, 3, 1)
	s.want("[[1 2 3]]")
	s.fail(1)
	s.fail(2)
	s.want("[[1 2 3]]") // they may return
	s.mustChange(emptyRequest(1))
	s.want("[[2 3 4]]")
	s.state.removeNode(siteID(2)) // by an older command, which moves nothing
	s.want("[[3 4 5]]")
}

func TestReplicaStaysWhileItsSuccessorIsDown(t *testing.T) {
	t.Parallel()
	s := newSite(t, 3, 2, 1)
	s.want("[[1 2]]")
	s.mustChange(emptyRequest(1))
	s.step()
	s.fail(3)
	s.want("[[1 2 3]]")
	s.mustChange(protocol.ChangePlacementRequest{Action: protocol.PlacementCancel})
	s.want("[[1 2]]")
	if slices.ContainsFunc(s.state.Placement.Servers, func(s PlacedServer) bool { return s.Leaving }) {
		t.Error("a server still leaves")
	}
	r := s.state.Apply(Event{Register: &Register{Group: "broker-a", Addr: "late:1", Instance: "late", Server: nodeName(siteID(3))}})
	if r.Err == nil {
		t.Error("a broker has registered on a server that the group has left")
	}
}

func TestNameOfARemovedGroupIsNotUsedAgain(t *testing.T) {
	t.Parallel()
	s := newSite(t, 2, 2, 0)
	s.settle()
	s.mustChange(protocol.ChangePlacementRequest{Action: protocol.PlacementRemoveGroup, Group: "broker-b"})
	s.mustChange(rebalanceRequest)
	if g := s.state.Placement.Groups[1]; g.Name != "broker-c" || g.Number != 2 || s.state.Group("broker-b") != nil || len(s.state.Released) > 0 {
		t.Errorf("the new group is %+v, released are %v", g, s.state.Released)
	}
}

func TestChangesOfThePlacementThatAreRefused(t *testing.T) {
	t.Parallel()
	s := newSite(t, 2, 2, 1)
	s.settle()
	for want, q := range map[string]protocol.ChangePlacementRequest{
		"want a number from 1 to 7":      {Action: protocol.PlacementRebalance, Replicas: 8},
		"can have 1 to 300 groups":       {Action: protocol.PlacementRebalance, Groups: 301},
		"can have 1 to 180 groups":       {Action: protocol.PlacementRebalance, Replicas: 5, Groups: -1},
		"too low":                        {Action: protocol.PlacementRebalance, Rate: new(int64(-1))},
		"too few servers for 2 replicas": emptyRequest(1),
		"no groups are placed on":        emptyRequest(9),
		"is the last group":              {Action: protocol.PlacementRemoveGroup, Group: "broker-a"},
		"has placed no group":            {Action: protocol.PlacementRemoveGroup, Group: "other"},
		"is unknown":                     {Action: "other"},
	} {
		if err := s.change(q); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %q", q, err, want)
		}
	}
	for name, spoil := range map[string]func(p *Placement){
		"an old version":            func(p *Placement) { p.Version-- },
		"a replica is dropped":      func(p *Placement) { p.Groups[0].Hosts = p.Groups[0].Hosts[:1] },
		"a group is dropped":        func(p *Placement) { p.Groups = nil },
		"a server is unknown":       func(p *Placement) { p.Groups[0].Target = []string{"other"} },
		"a group has no target":     func(p *Placement) { p.Groups[0].Target = nil },
		"a name leaves a directory": func(p *Placement) { p.Groups = append(p.Groups, p.Groups[0]); p.Groups[1].Name = "x/../../y" },
	} {
		p := s.state.Placement.Clone()
		if spoil(p); s.state.Apply(Event{Layout: &Layout{Placement: p}}).Err == nil {
			t.Errorf("%s: the placement is accepted", name)
		}
	}
}

func TestGroupNames(t *testing.T) {
	t.Parallel()
	for first, want := range map[string]string{"broker-a": "broker-a broker-b broker-c broker-d", "broker-c": "broker-c broker-b broker-d broker-e", "own": "own broker-b broker-c broker-d"} {
		names := (&State{DefaultGroup: first}).groupNames(2 * MaxPlacedGroups)
		if got := strings.Join(names[:4], " "); got != want || len(slices.Compact(slices.Sorted(slices.Values(names)))) != len(names) {
			t.Errorf("the groups are called %s..., want %s and no name twice", got, want)
		}
	}
}

func TestVotesAreSpreadOverRacks(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		racks, want string // one letter for each server, - for none. The first ones vote
		voters      int
	}{
		{"aaabbbccc", "aabbc", 5},
		{"aaaaabbbb", "aaabb", 5},
		{"aab-", "-ab", 3},
		{"aabb", "aab", 3},
		{"------", "-----", 5},
	} {
		p := &Placement{}
		var ids []uint64
		for i, rack := range tt.racks {
			ids = append(ids, uint64(i))
			p.Servers = append(p.Servers, PlacedServer{ID: nodeName(uint64(i)), Rack: strings.Trim(string(rack), "-")})
		}
		for range len(ids) {
			if add, remove := p.spreadVotes(ids[:tt.voters], ids[tt.voters:]); add != nil {
				i, j := slices.Index(ids, add[0]), slices.Index(ids, remove[0])
				ids[i], ids[j] = ids[j], ids[i]
			}
		}
		var got []byte
		for _, id := range ids[:tt.voters] {
			got = append(got, tt.racks[id])
		}
		add, _ := p.spreadVotes(ids[:tt.voters], ids[tt.voters:])
		if slices.Sort(got); string(got) != tt.want || ids[0] != 0 || add != nil {
			t.Errorf("racks %s: the voters %v are in %s, want %s, with the leader, and no further change", tt.racks, ids[:tt.voters], got, tt.want)
		}
	}
}
