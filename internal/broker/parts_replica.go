// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file creates the parts of the family replica, except those in parts_metadata.go and format.go.

package broker

import (
	"cmp"
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/broker/consume/grouprate"
	"github.com/goddard-mq/goddard/internal/broker/handler/clients"
	"github.com/goddard-mq/goddard/internal/broker/replica/cutover"
	"github.com/goddard-mq/goddard/internal/broker/replica/heartbeat"
	"github.com/goddard-mq/goddard/internal/broker/replica/mirror"
	"github.com/goddard-mq/goddard/internal/broker/replica/mirror/javasource"
	"github.com/goddard-mq/goddard/internal/broker/replica/registration"
	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/broker/replica/takeover"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// clientConfig returns the settings of the connections to other servers.
func (b *Broker) clientConfig() remoting.Config {
	rc := remoting.DefaultConfig()
	rc.Logger = b.log
	rc.Sign = router.Signer(b.gate.Guard.Credentials())
	// Another Goddard server may shut down while a request of this broker is on its way. If the connection closed
	// before the response, this broker would not know whether its request was executed.
	//
	// A stopping server avoids that for peers that it recognizes as Goddard: it asks them to send no new requests, and
	// still answers those that are on their way (see remoting.Server.Shutdown). It recognizes them by LanguageGo
	// together with the default rc.Version.
	rc.Language = remoting.LanguageGo
	return rc
}

// sign signs a request of this broker. A slave without controllers may need other keys than the rest of its process.
func (b *Broker) sign(req *remoting.Command) *remoting.Command {
	keys := b.gate.Guard.Credentials()
	if cfg := b.cfg.Load(); cfg.Identity.Role == brokerconfig.Slave && !cfg.Replication.Controller {
		keys = b.gate.Guard.SlaveCredentials()
	}
	return router.Signer(keys)(req)
}

// createRegistrar creates the clients that connect to name servers, controllers and other brokers, and the registrar
// that registers this broker with the name servers.
func (b *Broker) createRegistrar(_ context.Context, d *Deps) error {
	rc := b.clientConfig()
	b.newClient = func(h remoting.Handler) *remoting.Client { return remoting.NewClient(h, d.Key.Dial, rc) }
	own := rc
	own.Compression = d.Compression
	if rc.Sign != nil {
		own.Sign = b.sign
	}
	b.client = remoting.NewClient(nil, d.Key.Dial, own)
	// With many topics, a registration can take a second. A heartbeat to a controller could time out if it had to wait
	// for that. So registrations get their own client. They then never share a connection with heartbeats, even if one
	// server is both a controller and a name server.
	if d.Registrations == nil {
		b.registrations = b.newClient(nil)
	}
	b.heartbeats = cmp.Or(d.Heartbeats, heartbeat.NewSender(b.client))
	addrs := route.Addresses{Fixed: b.cfg.Load().Names.Addrs}
	b.nameServers = route.NewNameServers(addrs, route.AsServer(b.client), clients.RouteTimeout)
	id := &b.cfg.Load().Identity
	others := grouprate.Masters{Cluster: id.Cluster, Broker: id.Name, NameServers: b.nameServers, Client: b.client}
	b.rates = grouprate.New(grouprate.Deps{Rate: d.Quotas.GroupRate, Others: others.Demands})
	rack := d.Rack
	b.registrar = registration.New(registration.Options{
		Logger: b.log,
		Client: cmp.Or(d.Registrations, b.registrations),
		Topics: b.topics,
		Config: func() *registration.Config { return &b.cfg.Load().Names },
		Broker: func() registration.Broker {
			self := b.role.Registration()
			self.Zone = rack
			return self
		},
		Registered: func(addr, haAddr string) { b.role.MasterFound(addr, haAddr) },
	})
	return nil
}

// createRole creates b.role, which decides whether the broker is the master. The store needs some callbacks from
// b.role, and createRole adds them to forStore. So createRole must run before the store is opened.
func (b *Broker) createRole(d *Deps, forStore *store.Deps) (err error) {
	b.role, err = role.New(role.Deps{
		Memory:  d.Memory,
		Logger:  b.log,
		FS:      d.FS,
		Boot:    d.Boot,
		Files:   b.cfg.Load().Store,
		Format:  b.format,
		Timings: d.timings(),
		Server:  d.Server,
		Rack:    d.Rack,
		Groups:  d.Groups,
		Copying: d.Copying,
		Refusal: d.Refusal,
		Config:  func() *role.Config { return &b.cfg.Load().Replication },
		Broker:  func() registration.Broker { return b.cfg.Load().Registered() },
		Identity: func() (running, configured role.Identity) {
			return b.cfg.Load().Identity.RoleIdentity(), b.cfg.Configured().Identity.RoleIdentity()
		},
		Assign: func(to role.Identity) error {
			return b.cfg.Update(func(c *Config) error {
				c.Identity.Role, c.Identity.ID = to.Kind, to.ID
				return nil
			})
		},
		Key:         d.Key,
		Slaves:      d.Slaves,
		Client:      b.client,
		Heartbeats:  b.heartbeats,
		Registrar:   b.registrar,
		State:       b.state,
		Inventory:   b.inventory,
		Background:  b.background,
		Isolated:    b.pendingPulls.WakeAll,
		MemberID:    b.memberOn,
		Reopened:    d.reopened,
		Inherit:     b.inherited.Fetch,
		ClockOffset: d.ClockOffset,
		Tier:        b.tier.Use,
		ProbeTier:   b.tier.ProbeArchive,
		Mirror:      b.mirror,
	}, forStore)
	return err
}

// openCutover opens the fence and the promotions of the group.
func (b *Broker) openCutover(_ context.Context, d *Deps) (err error) {
	started := b.cfg.Load()
	b.cutover, err = cutover.Open(cutover.Deps{
		Core:     b.core(),
		FS:       d.FS,
		Root:     b.cfg.Load().Store.Root,
		Locate:   b.transactions.Locate,
		Diverged: b.role.Diverged,
		TailRisk: func() cutover.TailRisk { return b.tailRisk(started) },
		Promoted: func() protocol.Promotion {
			if b.mirror == nil {
				return protocol.Promotion{}
			}
			s := b.mirror.Standing()
			return protocol.Promotion{ID: s.PromotionID, Forced: s.Forced, At: s.End, CopiedUntil: b.mirror.Status().CompleteUntil}
		},
	})
	return err
}

// tailRisk implements cutover.Deps.TailRisk for a broker that was opened with the given settings.
func (b *Broker) tailRisk(started *Config) cutover.TailRisk {
	replica := started.Identity.Role == brokerconfig.Slave
	copied := replica && b.state.WasComplete() // it has followed a master since it was opened
	electedInSync := started.Replication.Controller && (started.Replication.AllAck || b.role.ElectedWithQuorum())
	switch {
	case b.store.LogEnd() == 0 && !b.store.Info().MayLackTail: // the broker group is new
		return cutover.TailUnknown
	case replica && !started.Replication.Controller && (!copied || b.role.Diverged()):
		return cutover.OtherHistory
	case replica && !electedInSync, !copied && b.store.Info().MayLackTail:
		return cutover.TailAtRisk
	case !copied:
		return cutover.TailUnknown
	}
	return cutover.TailKept
}

// FinishedFormat returns the highest data format that the broker may write.
func (b *Broker) FinishedFormat() int { return b.format.Finished() }

// Fenced reports whether another site stores the messages of the broker's group.
func (b *Broker) Fenced() bool { return b.cutover.Fenced() }

// The broker as a mirror, and as the source of one: READ_FOR_MIRROR (901603, Goddard only). See package mirror.

func (b *Broker) createMirror(_ context.Context, d *Deps) error {
	if cfg := b.cfg.Load(); d.Mirror != nil {
		b.mirror = mirror.New(mirror.Deps{
			Inherit: b.inherited.Adopt,
			Site:    *d.Mirror, Logger: b.log, FS: d.FS, Root: cfg.Store.Root, Group: cfg.Identity.Name, FileSize: cfg.Store.LogFileBytes,
			TierURL: cfg.Tier.URL, Format: b.format, State: b.state, Tier: b.tier.Tier, Java: javasource.Open,
		})
	}
	return nil
}

// Mirror returns what copies the source of the broker's group, or has done so until the promotion. It is nil if the group was never mirrored.
func (b *Broker) Mirror() *mirror.Follower { return b.mirror }

// MirrorStatus returns the status of a broker that has a Mirror.
func (b *Broker) MirrorStatus() protocol.MirrorGroup {
	g, self := b.mirror.Status(), b.cfg.Load().Identity.Registered()
	g.Cluster, g.Addr, g.Leads = self.Cluster, self.Addr, b.role.Leads()
	return g
}

// addComparisons adds the parts of the test that belong to no single table.
func (b *Broker) addComparisons(context.Context, *Deps) error {
	b.state.Add(takeover.Queues{Store: b.store, Topics: b.topics, Retention: func() time.Duration { return b.cfg.Load().Store.Retention.Reserved }}.Component())
	b.state.Add(takeover.Waiting{Store: b.store}.Component())
	return nil
}
