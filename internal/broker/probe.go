// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"context"
	"net/netip"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/consume"
	"github.com/goddard-mq/goddard/internal/broker/consume/broadcast"
	"github.com/goddard-mq/goddard/internal/broker/consume/canary"
	"github.com/goddard-mq/goddard/internal/broker/consume/lite"
	"github.com/goddard-mq/goddard/internal/broker/consume/longpoll"
	"github.com/goddard-mq/goddard/internal/broker/consume/subgroup"
	"github.com/goddard-mq/goddard/internal/broker/deferred/delay"
	"github.com/goddard-mq/goddard/internal/broker/deferred/timer"
	"github.com/goddard-mq/goddard/internal/broker/deferred/transaction"
	"github.com/goddard-mq/goddard/internal/broker/produce"
	"github.com/goddard-mq/goddard/internal/broker/produce/dedup"
	"github.com/goddard-mq/goddard/internal/broker/replica/registration"
	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/broker/replica/upgrade"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/table/retry"
	"github.com/goddard-mq/goddard/internal/broker/table/stats"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/lossguard"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/retain"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/scrub"
	"github.com/goddard-mq/goddard/internal/broker/view/brokermetrics"
	"github.com/goddard-mq/goddard/internal/broker/view/groupcheck"
	"github.com/goddard-mq/goddard/internal/broker/view/groupview"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Probe exposes the parts of a broker to the tests in test/servers, which prepare and inspect states that no
// request can reach. Production code must not use it.
type Probe struct {
	b *Broker

	Config       *config.Live[Config]
	Limits       *lossguard.Keeper
	Metrics      *brokermetrics.Metrics
	Client       *remoting.Client
	Format       *dataformat.Gate
	Store        *store.Store
	Tier         retain.Tiers
	State        *state.State
	Topics       *topic.Table
	Groups       *group.Table
	Modes        *group.Modes
	Filters      *group.Filters
	Offsets      *offset.Table
	Retries      *retry.Owners
	Stats        *stats.Set
	Members      *group.Members
	Locks        *group.Locks
	Delay        *delay.Scheduler
	Timers       *timer.Scheduler
	Transactions *transaction.Manager
	PendingPulls *longpoll.PendingPulls
	Broadcast    *offset.Broadcast
	Broadcasts   *broadcast.Service
	Subgroups    *subgroup.Table
	Canary       *canary.Service
	Lite         *lite.Service
	Sender       *produce.Sender
	Windows      *dedup.Windows
	Scrubber     *scrub.Scrubber
	Role         *role.Role
	Registrar    *registration.Registrar
	Upgrade      *upgrade.Upgrade
	View         *groupview.View
	Checker      *groupcheck.Checker
	MainPort     *remoting.Server
	MainRouter   *router.Router
}

// Probe returns the parts of the broker, for tests.
func (b *Broker) Probe() Probe {
	return Probe{
		b:            b,
		Config:       b.cfg,
		Limits:       b.losses.keeper,
		Metrics:      b.metrics,
		Client:       b.client,
		Format:       b.format,
		Store:        b.store,
		Tier:         b.tier,
		State:        b.state,
		Topics:       b.topics,
		Groups:       b.groups,
		Modes:        b.modes,
		Filters:      b.filters,
		Offsets:      b.offsets,
		Retries:      b.retries,
		Stats:        b.stats,
		Members:      b.members,
		Locks:        b.locks,
		Delay:        b.delay,
		Timers:       b.timers,
		Transactions: b.transactions,
		PendingPulls: b.pendingPulls,
		Broadcast:    b.broadcast,
		Broadcasts:   b.broadcasts,
		Subgroups:    b.subgroups,
		Canary:       b.canary,
		Lite:         b.lite,
		Sender:       b.sender,
		Windows:      b.windows,
		Scrubber:     b.scrubber,
		Role:         b.role,
		Registrar:    b.registrar,
		Upgrade:      b.upgrade,
		View:         b.view,
		Checker:      b.checker,
		MainPort:     b.ports.servers[0],
		MainRouter:   b.ports.main,
	}
}

// StoreHost returns the address of the broker as it appears in stored messages.
func (p Probe) StoreHost() netip.AddrPort { return p.b.storeHost() }

// NewReader returns a reader like the one that serves pulls.
func (p Probe) NewReader() *consume.Reader { return p.b.newReader(nil) }

// NewReadFilters returns filters like those that pulls and pops use.
func (p Probe) NewReadFilters() *consume.Filters { return p.b.newReadFilters() }

// PopHere pops without a connection and without access control.
func (p Probe) PopHere(ctx context.Context, req *protocol.PopHeader) (*protocol.PopResult, error) {
	return p.b.popHere(ctx, req)
}

// ApplySettings passes the current settings to the parts that keep a copy of them.
func (p Probe) ApplySettings() error { return p.b.applySettings(nil) }

// HoldReopening keeps the server from opening its broker again until release is called. It is for tests.
func (s *Server) HoldReopening() (release func()) {
	s.opening.Lock()
	return s.opening.Unlock
}

// Components returns the stateful parts of the broker, for the test of their contract. They must not be changed.
func (b *Broker) Components() []*state.Component { return b.state.Probe().Components() }
