// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// assemble creates the parts of a controller and connects them. Each part is created after the parts that it uses,
// except c.consensus, the loop that runs raft.
func assemble(cfg Config, s *storage) *Controller {
	log := cfg.Logger
	wire := remoting.DefaultConfig()
	wire.Logger = slog.New(slog.DiscardHandler)
	wire.DialTimeout = dialTimeout
	wire.Sign = router.Signer(cfg.Gate.Guard.Credentials())

	v := newView(&cfg, s.nodeID)
	c := &Controller{
		cfg:       cfg,
		log:       log,
		view:      v,
		client:    remoting.NewClient(nil, cfg.Key.Dial, wire),
		forwards:  remoting.NewClient(nil, cfg.Key.Dial, wire),
		storage:   s,
		consensus: newConsensus(s, log),
		stalls:    &stallDetector{log: log, view: v},
	}
	exits := &exitWatcher{view: v, consensus: c.consensus}
	c.links = newLinks(c.client, exits.ended)
	c.proposer = newProposer(log, c.consensus, &c.metrics)
	c.outbox = &outbox{log: log, view: v, storage: s, consensus: c.consensus, links: c.links}
	c.membership = &membership{
		log:       log,
		view:      v,
		consensus: c.consensus,
		proposer:  c.proposer,
		outbox:    c.outbox,
		heard:     map[uint64]time.Time{},
	}
	metadataWake := make(wakeup, 1)
	machine := &stateMachine{
		view:         v,
		storage:      s,
		consensus:    c.consensus,
		proposer:     c.proposer,
		outbox:       c.outbox,
		membership:   c.membership,
		metadataWake: metadataWake,
		changed:      cfg.Changed,
	}

	// The following parts serve brokers and tools.
	holders := newHolders(v)
	received := new(atomic.Int64)
	c.forwarder = &forwarder{view: v, consensus: c.consensus, forwards: c.forwards, links: c.links, gate: cfg.gate()}
	c.queries = &queries{view: v, links: c.links, stop: stopNotice{draining: cfg.Stopping}}
	c.registry = &registry{log: log, view: v, consensus: c.consensus, proposer: c.proposer}
	c.elections = &elections{
		log:       log,
		view:      v,
		consensus: c.consensus,
		proposer:  c.proposer,
		links:     c.links,
		holders:   holders,
		metrics:   &c.metrics,
		electing:  map[string]bool{},
		unelected: map[string]*unelected{},
		requested: map[string]requestedHandover{},
	}
	c.heartbeats = &heartbeats{view: v, consensus: c.consensus, elections: c.elections}
	health := &healthGuard{log: log, view: v, consensus: c.consensus, outbox: c.outbox, reported: map[string]bool{}}
	c.health = health
	c.upgrades = &upgrades{log: log, view: v, proposer: c.proposer, membership: c.membership, formats: map[uint64]int{}}
	c.placer = &placer{
		log:       log,
		view:      v,
		consensus: c.consensus,
		proposer:  c.proposer,
		holders:   holders,
		reports:   map[uint64]serverReport{},
	}
	c.metadata = &sharedMetadata{
		view:      v,
		consensus: c.consensus,
		proposer:  c.proposer,
		forwards:  c.forwards,
		gate:      cfg.gate(),
		received:  received,
		wake:      metadataWake,
		changes:   map[uint64][]func(*remoting.Command){},
	}

	// The following parts talk to the other controllers.
	prober := &prober{id: s.nodeID, client: c.client, key: cfg.Key, wire: wire}
	c.joiner = &joiner{cfg: &cfg, log: log, view: v, storage: s, client: c.client}
	c.conflicts = &conflictFinder{
		log:      log,
		view:     v,
		prober:   prober,
		join:     cfg.Join,
		dir:      cfg.Dir,
		answered: map[string]*remoting.Conn{},
	}
	c.locator = &locator{
		log:            log,
		view:           v,
		consensus:      c.consensus,
		client:         c.client,
		prober:         prober,
		join:           cfg.Join,
		configuredAddr: cfg.Addr,
		nodesChanged:   machine.nodesChanged,
		located:        make(chan struct{}),
	}
	c.admissions = &admissions{
		cfg:        &cfg,
		view:       v,
		consensus:  c.consensus,
		client:     c.client,
		links:      c.links,
		forwarder:  c.forwarder,
		holders:    holders,
		membership: c.membership,
		upgrades:   c.upgrades,
	}
	c.inbox = &inbox{
		log:       log,
		view:      v,
		storage:   s,
		consensus: c.consensus,
		outbox:    c.outbox,
		joiner:    c.joiner,
		health:    health,
		upgrades:  c.upgrades,
		placer:    c.placer,
		received:  received,
	}

	// c.consensus uses three parts that did not exist yet when it was created. Attach them now:
	//   - the state machine
	//   - the outbox, which sends raft messages to the other controllers
	//   - the driver, which runs the other parts after each step of raft
	c.consensus.attach(machine, c.outbox, &driver{
		log:         log,
		view:        v,
		consensus:   c.consensus,
		proposer:    c.proposer,
		outbox:      c.outbox,
		stalls:      c.stalls,
		leaderWatch: &leaderWatch{log: log, view: v},
		membership:  c.membership,
		health:      health,
		linkGuard:   &linkGuard{log: log, view: v, consensus: c.consensus, outbox: c.outbox, health: health},
		elections:   c.elections,
		upgrades:    c.upgrades,
		placer:      c.placer,
		copies:      &copyNotes{log: log, view: v, proposer: c.proposer, pending: map[string]bool{}},
	})
	return c
}
