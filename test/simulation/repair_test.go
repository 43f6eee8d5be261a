// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package simulation

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/replica/replication"
	"github.com/goddard-mq/goddard/internal/controller"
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
		if g := w.group(); len(w.committed) > before && len(g.InSync) == len(w.brokers) {
			w.checkLogs()
			return
		}
	}
	g := w.group()
	w.violated("no progress without faults: %d new records are acknowledged, master %d, in-sync set %v", len(w.committed)-before, g.Master, g.InSync)
}

// stuck reports whether only an operator can help: no member of the in-sync set still has its disk, unharmed.
func (w *world) stuck() bool {
	g := w.group()
	if g == nil || g.Epoch == 0 {
		return false
	}
	return !slices.ContainsFunc(g.InSync, func(id int64) bool {
		return slices.ContainsFunc(w.brokers, func(b *broker) bool {
			return b.id == id && !b.old && b.suspect == "" && g.Replica(id).Suspect == ""
		})
	})
}

// round lets everybody do what it does within 50 ms.
func (w *world) round() {
	for _, b := range w.brokers {
		if b.replica == nil {
			w.register(b)
			for len(w.requests) > 0 {
				w.deliverRequest()
			}
			continue
		}
		g := w.group()
		w.live.Heard(w.time(), groupName, b.id, controller.Heartbeat{
			Registration: b.registration, Epoch: b.replica.Epoch(), IsMaster: b.acts(), LogEnd: int64(len(b.log)),
		})
		if r := g.Replica(b.id); r.Registration > b.registration {
			w.violated("broker %d has registration %d, the controller knows %d", b.name, b.registration, r.Registration)
		}
		w.learn(b, w.decisions[len(w.decisions)-1])
		if b.changed {
			w.begin(b)
		}
		if !b.running {
			w.start(b)
			continue
		}
		if b.replica == nil || b.changed {
			continue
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
	w.live.Check(w.time(), replication.TickInterval)
	g := w.group()
	if why, except := w.live.NeedsMaster(w.time(), g, len(w.brokers)); why != "" && w.live.EndLease(w.time(), g) {
		if e, err := w.live.Elect(w.time(), g, except); err == nil {
			w.log("election: %s", why)
			w.apply(e)
		}
	}
}
