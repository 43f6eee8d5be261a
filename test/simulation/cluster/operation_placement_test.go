// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

var _ = register(
	feature{name: "elect", share: 0.3, fits: replicated, operation: func(w *world, rng *rand.Rand) {
		w.model.disturbed(func() { w.promote(pick(rng, w.servers())) })
	}},
	feature{name: "rebalance", share: 0.35, fits: placed, operation: func(w *world, rng *rand.Rand) {
		w.moving.Lock()
		defer w.moving.Unlock()
		defer w.model.begin(&w.model.faults)()
		if len(w.servers()) == w.shape.servers {
			w.grow(w.shape.groups + rng.IntN(2))
		} else {
			w.remove(pick(rng, w.servers()))
		}
	}},
	feature{name: "drain", share: 0.15, fits: func(s shape) bool { return s.groups > 1 }, operation: drain},
)

// promote tries once to make the brokers of a server masters.
func (w *world) promote(s *server) {
	w.elect(func(addr string) bool { return hostOf(addr) == s.Host })
}

// elect tries once to make the chosen brokers masters.
func (w *world) elect(chosen func(addr string) bool) {
	masters, _ := w.admin().Masters(w.ctx, everywhere)
	for _, master := range masters {
		states, _ := clusteradmin.SyncStates(w.ctx, w.admin(), []string{master.Name})
		for _, r := range states[master.Name].InSync {
			if chosen(r.BrokerAddr) && r.BrokerAddr != master.Addr {
				w.logf("elect %s in %s: %v", r.BrokerAddr, master.Name, errOf(clusteradmin.ElectMaster(w.ctx, w.admin(), master.Cluster, master.Name, r.BrokerID)))
			}
		}
	}
}

// electSuccessors follows the advice of a move that waits because the servers' settings differ. Like 'goddard cluster elect', it accepts no other lack.
func (w *world) electSuccessors(p *protocol.Placement) {
	for _, g := range p.Groups {
		if !w.has("mixed-settings") || !g.LacksSuccessor() {
			continue
		}
		if next := g.Replicas[0].Addr; clusteradmin.AwaitTakeover(w.ctx, w.admin(), next, []string{protocol.LackSettings}) == nil {
			w.elect(func(addr string) bool { return addr == next })
		}
	}
}

func (w *world) changePlacement(q protocol.ChangePlacementRequest) error {
	return errOf(clusteradmin.ChangePlacement(w.ctx, w.admin(), &q))
}

// withPlacement returns a command that passes the current placement to a function.
func (w *world) withPlacement(use func(*protocol.Placement) error) func() error {
	return func() error {
		p, err := clusteradmin.Placement(w.ctx, w.admin())
		if err != nil {
			return err
		}
		return use(p)
	}
}

// grow adds a server, and takes the steps of 'goddard cluster rebalance'.
func (w *world) grow(groups int) {
	w.inject(func() {
		others := w.nameServers()
		s := w.addServer()
		s.join = others
		s.start()
		w.awaitHealth()
	})
	w.do(fmt.Sprint("rebalance with ", groups, " groups"), w.withPlacement(func(p *protocol.Placement) error {
		return w.changePlacement(protocol.ChangePlacementRequest{Action: protocol.PlacementRebalance, Groups: int32(max(groups, len(p.Groups)))})
	}))
	w.do("move the replicas", w.withPlacement(func(p *protocol.Placement) error {
		w.electSuccessors(p)
		return w.healthy()
	}))
	defer w.model.begin(&w.model.growths)()
	w.do("expand the topics", w.withPlacement(func(p *protocol.Placement) error {
		expansion, err := clusteradmin.PlanExpansion(w.ctx, w.admin(), p, nil)
		if err == nil {
			err = clusteradmin.ExpandTopics(w.ctx, w.admin(), expansion)
		}
		for _, g := range p.Groups {
			if err == nil && g.New {
				err = w.changePlacement(protocol.ChangePlacementRequest{Action: protocol.PlacementExpanded, Group: g.Name})
			}
		}
		return err
	}))
}

// remove takes the steps of 'goddard cluster remove'.
func (w *world) remove(s *server) {
	s.mayExit.Store(true)
	w.do("empty "+s.Host, func() error {
		return w.changePlacement(protocol.ChangePlacementRequest{Action: protocol.PlacementEmpty, Server: s.addr()})
	})
	w.do("remove "+s.Host, w.withPlacement(func(p *protocol.Placement) error {
		switch {
		case p.Server(s.addr()) == nil:
			return nil
		case p.Uses(s.addr()):
			w.electSuccessors(p)
			return errors.New("it still has replicas")
		}
		return clusteradmin.RemoveEmptiedServer(w.ctx, w.admin(), s.addr())
	}))
	w.inject(func() {
		w.dropServer(s)
		for _, other := range w.servers() {
			other.join = w.nameServers()
		}
		w.connectOperator()
	})
}

// drain takes the steps of 'goddard broker drain', checks that the group has delivered everything, and undoes it.
// A group with partitions of Kafka's clients must refuse.
func drain(w *world, rng *rand.Rand) {
	name := pick(rng, []string{"broker-a", "broker-b"})
	atMaster := func(use func(admin.Broker) error) func() error {
		return w.withPlacement(func(p *protocol.Placement) error {
			if p.Group(name).Master() == nil {
				return errors.New("it has no master")
			}
			return use(clusteradmin.MasterOf(p.Group(name)))
		})
	}
	if w.has("kafka") {
		w.queueOf(w.ctx, w.model.topics[kafkaTopic], 0) // From then on, the topic has numbered queues.
		w.do("try to drain "+name, atMaster(func(master admin.Broker) error {
			err := clusteradmin.SetBrokerWritable(w.ctx, w.admin(), master, false)
			if err == nil {
				w.failf("%s is drained, although it has partitions", name)
			}
			if errors.Is(err, admin.ErrInvalid) {
				return nil
			}
			return err
		}))
		return
	}
	w.awaitOffsets()
	defer w.model.begin(&w.model.drains)()
	began := time.Now()
	w.do("drain "+name, atMaster(func(master admin.Broker) error {
		if err := clusteradmin.SetBrokerWritable(admin.Force(w.ctx, true), w.admin(), master, false); err != nil {
			return err
		}
		left, err := clusteradmin.ReadRemaining(w.ctx, w.admin(), master)
		if err == nil {
			delete(left.Other, protocol.PendingCompacted) // they stay, and so does the broker group
		}
		if err == nil && !left.Empty() {
			return fmt.Errorf("it has %+v", *left)
		}
		return err
	}))
	w.model.each(func(m *message) {
		for _, g := range m.topic.groups {
			if m.queue.Broker == name && m.acked.Before(began) && g.receipts[m] == nil && w.model.lacksLocked(g, m) &&
				!w.model.departedLocked(g, m) {
				w.failf("%s is drained, but group %s lacks %s", name, g.name, m)
			}
		}
	})
	w.doEverywhere("undo the drain of "+name, atMaster(func(master admin.Broker) error { return clusteradmin.SetBrokerWritable(w.ctx, w.admin(), master, true) }))
}
