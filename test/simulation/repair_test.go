// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package simulation

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/replica/replication"
)

// repair ends all faults: everything runs and communicates. Then the group must have a master again, which acknowledges new
// messages, and all brokers must get into the in-sync set.
func (w *world) repair() {
	w.log("all faults are repaired")
	if w.stuck() {
		return
	}
	w.requests, w.answers, w.beats, w.leases, w.election = nil, nil, nil, nil, nil
	for _, b := range w.brokers {
		if !b.running {
			w.start(b)
		}
	}
	w.settle()
}

// settle continues without faults until all brokers are in the in-sync set and new records are acknowledged.
func (w *world) settle() {
	before := len(w.committed)
	for range 1000 {
		w.now += replication.TickInterval
		w.round()
		if w.lossy {
			return
		}
		if len(w.committed) > before && w.allInSync() {
			w.checkLogs()
			return
		}
	}
	g := w.group()
	w.violated("no progress without faults: %d new records are acknowledged, master %d, in-sync set %v", len(w.committed)-before, g.Master, g.InSync)
}

// allInSync reports whether the in-sync set consists of the present brokers, and all of them are admitted.
func (w *world) allInSync() bool {
	g := w.group()
	return len(g.InSync) == len(w.brokers) &&
		!slices.ContainsFunc(w.brokers, func(b *broker) bool { return b.replica == nil || !g.IsInSync(b.id) })
}

// stuck reports whether only an operator can help: no member of the in-sync set still has its disk, unharmed. With a quorum, that
// is so if a quorum is harmed, including the master.
func (w *world) stuck() bool {
	g := w.group()
	if g == nil || g.Epoch == 0 {
		return false
	}
	unharmed := slices.DeleteFunc(slices.Clone(g.InSync), func(id int64) bool {
		return !slices.ContainsFunc(w.brokers, func(b *broker) bool {
			return b.id == id && !b.old && b.suspect == "" && g.Replica(id).Suspect == ""
		})
	})
	if !isPartial(g) {
		return len(unharmed) == 0
	}
	master := g.Master
	if g.Fence != nil {
		master = g.Fence.Deposed
	}
	return len(g.InSync)-len(unharmed) >= g.Quorum && !slices.Contains(unharmed, master)
}

// round lets everybody do what it does within 50 ms.
func (w *world) round() {
	for _, b := range w.brokers {
		w.act(b)
	}
	w.supervise()
}

// act lets a running broker do what it does within 50 ms.
func (w *world) act(b *broker) {
	if b.replica == nil {
		w.register(b)
		for len(w.requests) > 0 {
			w.deliverRequest()
		}
		return
	}
	g := w.group()
	w.live.Heard(w.time(), groupName, b.id, w.heartbeatOf(b))
	if r := g.Replica(b.id); r.Registration > b.registration {
		w.violated("broker %d has registration %d, the controller knows %d", b.name, b.registration, r.Registration)
	}
	w.learn(b, w.decisions[len(w.decisions)-1])
	if b.changed {
		w.begin(b)
	}
	if !b.running {
		w.start(b)
		return
	}
	if b.replica == nil || b.changed {
		return
	}
	switch b.replica.Role() {
	case replication.RoleMaster:
		if w.weak {
			w.answerBeat(beat{b, b.run, b.replica.Epoch(), w.now})
			for len(w.leases) > 0 {
				w.deliverBeat()
			}
		}
		w.produce(b)
		b.durable = len(b.log)
		w.acknowledge(b)
		w.tick(b)
		for len(w.requests) > 0 {
			w.deliverRequest()
		}
		for len(w.answers) > 0 {
			w.deliverAnswer()
		}
	case replication.RoleFollower:
		if !b.connected() {
			w.connect(b)
		}
		if b.connected() {
			w.copy(b, 1000)
			w.report(b)
			for b.stream != nil && len(b.stream.pending) > 0 {
				w.deliverReport(b)
			}
		}
	}
}

// supervise lets the controller elect a master if the group needs one.
func (w *world) supervise() {
	w.note()
	w.live.Check(w.time(), replication.TickInterval)
	g := w.group()
	if why, except := w.live.NeedsMaster(w.time(), g, len(w.brokers)); why != "" && w.live.EndLease(w.time(), g) {
		if e, err := w.live.Elect(w.time(), g, except); err == nil {
			w.log("election: %s", why)
			w.apply(e)
		}
	}
}
