// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package simulation

// This file adds groups that acknowledge by majority (allAckInSyncStateSet=false). They are held to the same rules as
// the others: the newest master has every acknowledged record.

import (
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/broker/replica/replication"
	"github.com/goddard-mq/goddard/internal/controller"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

// heartbeat is a heartbeat that may arrive late.
type heartbeat struct {
	id int64
	controller.Heartbeat
}

// isPartial reports whether a member of the in-sync set may lack acknowledged records.
func isPartial(g *controller.Group) bool { return g.Quorum > 0 && g.Quorum < len(g.InSync) }

// heartbeatOf returns what an admitted broker reports now.
func (w *world) heartbeatOf(b *broker) controller.Heartbeat {
	end := int64(len(b.log))
	h := controller.Heartbeat{
		Registration: b.registration, Epoch: b.replica.Epoch(), IsMaster: b.acts(), LogEnd: end,
		FencedEpoch: b.replica.Fenced(), LogEpoch: b.epochs.Last(end),
	}
	if w.mistake.noFence {
		h.FencedEpoch = w.group().Epoch
	}
	if w.mistake.longestLog {
		h.LogEpoch = 0
	}
	if h.FencedEpoch != 0 && w.majority && !w.memory {
		b.durable = len(b.log) // A follower syncs what it appends, and a broker syncs its log when it opens it.
	}
	return h
}

// configure gives a broker its setting. Some wait for more copies than the others, or for all.
func (w *world) configure(b *broker) {
	b.replica.Require([]int{0, w.least + 1, w.least, w.least, w.least, w.least, w.least, w.least}[w.rng.IntN(8)])
}

// stepMajority may do a thing that concerns only these groups.
func (w *world) stepMajority(b *broker) {
	switch n := w.rng.IntN(100); {
	case n < 20 && len(w.pulses) > 0:
		i := w.rng.IntN(len(w.pulses))
		h := w.pulses[i]
		w.pulses = slices.Delete(w.pulses, i, i+1)
		if r := w.group().Replica(h.id); r != nil && r.Registration == h.Registration {
			w.live.Heard(w.time(), groupName, h.id, h.Heartbeat)
		}
	case !b.running || b.replica == nil:
	case n < 40:
		w.pulses = append(w.pulses, heartbeat{b.id, w.heartbeatOf(b)})
	case n < 42:
		w.configure(b)
	case n < 45:
		b.replica.HandOver(w.rng.IntN(3) == 0)
	case n < 50:
		w.note()
	}
}

// note lets the controller store the size of the group, and whether a move is about to release a member.
func (w *world) note() {
	if g := w.group(); w.majority && g != nil {
		if e := w.live.NextNote(w.time(), w.state, g); e != nil {
			w.state.Apply(controller.Event{Copies: e})
			w.decided()
		}
	}
}

// prepareHandover lets the master raise its quorum to all members.
func (w *world) prepareHandover() {
	for _, b := range w.brokers {
		if b.acts() {
			b.replica.HandOver(true)
		}
	}
}

// agreed returns what a majority has confirmed. stored is the end of what the master has stored.
func (w *world) agreed(b *broker, stored int64) int64 {
	if w.mistake.unstoredQuorum {
		return b.replica.CopiedTo(w.least)
	}
	return b.replica.Agreed(stored)
}

// electByMajority takes the next step of an election, for no reason. The leader of the controllers may be a new one.
func (w *world) electByMajority(g *controller.Group) {
	if w.rng.IntN(10) == 0 {
		w.live = controller.NewLiveness()
		w.live.Place(w.state.Placement)
	}
	e, err := w.live.Elect(w.time(), g, g.InSync[w.rng.IntN(len(g.InSync))])
	switch {
	case err != nil:
	case w.rng.IntN(3) == 0:
		w.election = e
	default:
		w.apply(e)
	}
}

// checkQuorum checks the promise on which elections rely: enough members have copied the last acknowledged record.
func (w *world) checkQuorum() {
	g := w.group()
	if !w.majority || w.lossy || len(w.committed) == 0 || w.mistake.name != "" {
		return
	}
	last := w.committed[len(w.committed)-1]
	lacking := slices.DeleteFunc(slices.Clone(g.InSync), func(id int64) bool { return slices.Contains(w.holders[last.id], id) })
	if len(lacking) > 0 && (!isPartial(g) || len(lacking) > len(g.InSync)-g.Quorum) {
		w.violated("members %v of %v lack the acknowledged record %v, with quorum %d", lacking, g.InSync, last, g.Quorum)
	}
}

// phase lets some brokers work for a while. The others are frozen or cut off.
func (w *world) phase() {
	working := slices.DeleteFunc(slices.Clone(w.brokers), func(*broker) bool { return w.rng.IntN(4) == 0 })
	for range 1 + w.rng.IntN(1<<w.rng.IntN(6)) {
		w.now += replication.TickInterval
		for _, b := range working {
			if !b.running {
				w.start(b)
			}
			w.act(b)
		}
		if w.group() != nil {
			w.supervise()
		}
	}
}

// runMajority is run for a group that acknowledges by majority. Its elections take many steps, so random steps alternate
// with phases of orderly work.
func runMajority(seed uint64, m mistake, trace *strings.Builder) (broken string) {
	m.majority = true
	w := newWorld(seed, m)
	w.trace = trace
	defer func() {
		r := recover()
		if v, ok := r.(violation); ok {
			broken = string(v)
		} else if r != nil {
			panic(r)
		}
	}()
	w.rates.elect += 30
	for _, b := range w.brokers {
		w.start(b)
	}
	for range 12 {
		w.round()
	}
	for range 2 * steps {
		if w.rng.IntN(15) == 0 {
			w.phase()
		} else {
			w.step()
		}
		if w.checkQuorum(); w.lossy {
			return ""
		}
	}
	w.checkLogs()
	if m.name == "" {
		w.repair()
		w.loseOne()
	}
	return ""
}

// loseOne freezes one broker of a healthy group for good, while another one lags. The group must go on.
func (w *world) loseOne() {
	if w.lossy || w.stuck() || len(w.brokers) < 3 {
		return
	}
	order := w.rng.Perm(len(w.brokers))
	lost, lagging := w.brokers[order[0]], w.brokers[order[1]]
	w.log("broker %d lags, and then broker %d freezes", lagging.name, lost.name)
	const lagRounds = 5
	before := 0
	for i := range 1000 {
		w.now += replication.TickInterval
		for _, b := range w.brokers {
			if (i < lagRounds && b != lagging) || (i >= lagRounds && b != lost) {
				w.act(b)
			}
		}
		w.supervise()
		if w.checkQuorum(); !w.group().IsInSync(lost.id) && len(w.committed) > before {
			return
		}
		before = len(w.committed)
	}
	w.violated("one lost broker blocks the group: master %d, in-sync set %v", w.group().Master, w.group().InSync)
}

// runMajorityMoves is runMoves for a group that acknowledges by majority.
func runMajorityMoves(seed uint64, m mistake, trace *strings.Builder) string {
	m.majority = true
	return runMoves(seed, m, trace)
}

func TestHistoriesByMajority(t *testing.T) {
	t.Parallel()
	runHistories(t, runMajority, 1, testrun.Cases(300, 30_000))
}

func TestHistoriesByMajorityWithMoves(t *testing.T) {
	t.Parallel()
	runHistories(t, runMajorityMoves, 1, testrun.Cases(200, 10_000))
}

func TestMistakesOfMajoritiesAreFound(t *testing.T) {
	t.Parallel()
	findMistakes(t, runMajority, []mistake{
		{name: "unstored-quorum", noticedBy: 11, unstoredQuorum: true},
		{name: "no-fence", noticedBy: 70, noFence: true},
		{name: "longest-log", noticedBy: 598, longestLog: true},
		{name: "elect-drops", noticedBy: 5031, electDrops: true},
	})
}
