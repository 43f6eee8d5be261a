// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package simulation

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/broker/replica/replication"
	"github.com/goddard-mq/goddard/internal/controller"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

// moves is a world whose group is placed on some of five servers, and moves between them. world.brokers has those that have a store.
type moves struct {
	*world
	servers  []*broker
	views    []view             // all that the controller has decided
	seen     []int              // by server: the index of the view of its controller
	proposed []controller.Event // by a leader, and not decided yet
}

// view is what a server learns from its controller.
type view struct{ hosts, released []string }

func (b *broker) server() string { return "s" + strconv.Itoa(b.name) }

// hasLeft reports whether the controller has taken the group from the server of a broker.
func (w *world) hasLeft(b *broker) bool {
	g := w.state.Placement.Group(groupName)
	return g != nil && (!slices.Contains(g.Hosts, b.server()) || b.id != 0 && w.group().Replica(b.id) == nil)
}

func newMoves(seed uint64, m mistake) *moves {
	w := &moves{world: newWorld(seed, m), seen: make([]int, 5)}
	w.least, w.brokers = 1, nil
	p := &controller.Placement{Replicas: 1 + w.rng.IntN(3), NextNumber: 1}
	for i := range w.seen {
		b := &broker{name: i + 1}
		w.servers, p.Servers = append(w.servers, b), append(p.Servers, controller.PlacedServer{ID: b.server()})
	}
	if w.majority {
		w.least, p.Replicas = 2, 2+min(w.rng.IntN(4), 1)
	}
	hosts := w.someServers(p.Replicas)
	p.Groups = []controller.PlacedGroup{{Name: groupName, Hosts: hosts, Target: hosts}}
	w.decide(controller.Event{Layout: &controller.Layout{Placement: p}})
	w.informAll()
	return w
}

func (w *moves) someServers(n int) (ids []string) {
	for _, i := range w.rng.Perm(len(w.servers))[:n] {
		ids = append(ids, w.servers[i].server())
	}
	return ids
}

func (w *moves) placed() *controller.PlacedGroup { return w.state.Placement.Group(groupName) }

// decide applies an event of the placement.
func (w *moves) decide(e controller.Event) {
	var members int
	if g := w.group(); g != nil {
		members = len(g.InSync)
	}
	var target []string
	if e.Release != nil && w.mistake.releaseEarly {
		target, w.placed().Target = w.placed().Target, w.placed().Target[:1]
	}
	err := w.state.Apply(e).Err
	if target != nil {
		w.placed().Target = target
	}
	if err != nil {
		return
	}
	placed := w.placed()
	w.log("controller: hosts %v, target %v", placed.Hosts, placed.Target)
	w.views = append(w.views, view{placed.Hosts, slices.Clone(w.state.Released)})
	if g := w.group(); g != nil {
		if w.decided(); len(g.InSync) < min(members, len(placed.Target)) {
			w.violated("a move leaves %d brokers in sync instead of %d", len(g.InSync), len(placed.Target))
		}
	}
}

// inform lets a server act on a view.
func (w *moves) inform(i, at int) {
	b, v := w.servers[i], w.views[at]
	w.seen[i] = at
	hosted := slices.Contains(v.hosts, b.server())
	released := slices.ContainsFunc(b.instances, func(instance string) bool { return slices.Contains(v.released, instance) })
	if (released || !hosted) && slices.Contains(w.brokers, b) {
		w.crash(b, false)
		w.brokers = slices.DeleteFunc(w.brokers, func(other *broker) bool { return other == b })
	}
	if released || !hosted && w.mistake.deleteUnlisted {
		w.log("server %d deletes its store", b.name)
		if g := w.group(); g != nil && g.IsInSync(b.id) {
			w.violated("server %d deletes the store of broker %d, which is in sync", b.name, b.id)
		}
		b.disk, b.suspect, b.backup = disk{}, "", nil
	}
	if hosted && !slices.Contains(w.brokers, b) {
		w.brokers = append(w.brokers, b)
		w.start(b)
	}
}

func (w *moves) informAll() {
	for i := range w.servers {
		w.inform(i, len(w.views)-1)
	}
}

// move does one random thing that concerns the placement.
func (w *moves) move() {
	i, g := w.rng.IntN(len(w.servers)), w.group()
	switch n := w.rng.IntN(20); {
	case n < 1:
		p := w.state.Placement.Clone()
		p.Groups[0].Target = w.someServers(p.Replicas)
		w.proposed = append(w.proposed, controller.Event{Layout: &controller.Layout{Placement: p}})
	case n < 2: // a controller that starts has an old state
		w.inform(i, w.rng.IntN(len(w.views)))
	case n < 8:
		w.inform(i, w.seen[i]+w.rng.IntN(len(w.views)-w.seen[i]))
	case g == nil:
	case n < 10: // the state must refuse what is unsafe, whatever a leader believes
		w.proposed = append(w.proposed, controller.Event{Release: &controller.Release{Group: groupName, Server: w.servers[i].server(), SetEpoch: g.SetEpoch}})
	case n < 14:
		for _, b := range w.brokers {
			if b.replica != nil {
				w.live.Heard(w.time(), groupName, b.id, w.heartbeatOf(b))
			}
		}
		if e, ok := w.live.NextMove(w.time(), w.state, func(server string) bool { return server != w.servers[i].server() }); ok {
			w.proposed = append(w.proposed, e)
		}
	case len(w.proposed) > 0:
		at := w.rng.IntN(len(w.proposed))
		e := w.proposed[at]
		w.proposed = slices.Delete(w.proposed, at, at+1)
		w.decide(e)
	}
}

// calmRound is round with the moves and handovers of the leader.
func (w *moves) calmRound() {
	w.informAll()
	for _, b := range w.brokers {
		if !b.running {
			w.start(b)
		}
	}
	w.now += replication.TickInterval
	w.live.Place(w.state.Placement)
	w.round()
	if g, h := w.group(), w.live.Spread(w.time(), w.state.Groups); h != nil && w.live.EndLease(w.time(), g) {
		w.prepareHandover()
		w.apply(&controller.Elect{Group: groupName, Epoch: h.Epoch, Master: h.To, InSync: g.InSync})
	}
	if e, ok := w.live.NextMove(w.time(), w.state, func(string) bool { return true }); ok {
		w.decide(e)
	}
}

// finish ends all faults. Then the group must reach its target and acknowledge new records. Only lost disks or memory can prevent that.
func (w *moves) finish() {
	w.log("all faults are repaired")
	w.informAll()
	if w.stuck() {
		if w.rates.disk == 0 && !w.memory {
			w.violated("no member of the in-sync set has its log")
		}
		return
	}
	w.requests, w.answers, w.beats, w.leases, w.election = nil, nil, nil, nil, nil
	before := len(w.committed)
	for range 2000 {
		if w.calmRound(); w.lossy {
			return
		}
		placed := w.placed()
		if len(w.committed) > before && len(w.group().InSync) == len(placed.Target) && slices.Equal(slices.Sorted(slices.Values(placed.Hosts)), slices.Sorted(slices.Values(placed.Target))) {
			w.informAll()
			w.checkLogs()
			for _, b := range w.servers {
				if len(b.log) > 0 && !slices.Contains(placed.Hosts, b.server()) {
					w.violated("server %d has kept its store", b.name)
				}
			}
			return
		}
	}
	w.violated("the moves do not end without faults: %+v, in-sync set %v", *w.placed(), w.group().InSync)
}

// runMoves is run for a group that moves.
func runMoves(seed uint64, m mistake, trace *strings.Builder) (broken string) {
	w := newMoves(seed, m)
	w.trace = trace
	defer func() {
		r := recover()
		if v, ok := r.(violation); ok {
			broken = string(v)
		} else if r != nil {
			panic(r)
		}
	}()
	for range 2 * steps {
		switch n := w.rng.IntN(100); {
		case n < 4 || w.group() == nil: // a new replica needs some quiet to catch up
			w.calmRound()
		case n < 25 || len(w.brokers) == 0:
			w.move()
		default:
			w.step()
		}
		w.checkQuorum()
		if w.lossy {
			return ""
		}
	}
	w.checkLogs()
	if m.name == "" {
		w.finish()
	}
	return ""
}

func TestHistoriesWithMoves(t *testing.T) {
	t.Parallel()
	runHistories(t, runMoves, 1, testrun.Cases(quickHistoriesWithMoves, quickHistoriesWithMoves))
}

func TestMistakesOfMovesAreFound(t *testing.T) {
	t.Parallel()
	findMistakes(t, runMoves, []mistake{
		{name: "delete-unlisted", noticedBy: 4, deleteUnlisted: true},
		{name: "release-early", noticedBy: 5, releaseEarly: true},
	})
}

// In this history, the master's server returns with an empty store while its old broker still counts as running. The
// group then shrinks to that server, and the other one must keep the only copy.
func TestMoveKeepsTheCopyThatAnEmptiedServerLacks(t *testing.T) {
	t.Parallel()
	if broken := runMoves(1799523749830636600, mistake{}, nil); broken != "" {
		t.Error(broken)
	}
}
