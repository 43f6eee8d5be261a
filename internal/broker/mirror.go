// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"context"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/replica/mirror"
	"github.com/goddard-mq/goddard/internal/broker/replica/mirror/javasource"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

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
	g, self := b.mirror.Status(), b.cfg.Load().Identity.registered()
	g.Cluster, g.Addr, g.Leads = self.Cluster, self.Addr, b.role.Leads()
	return g
}

// withMirror adds the route for mirrors of this broker, and restricts all routes if the broker is a mirror itself.
func (b *Broker) withMirror(d *Deps, routes []router.Route) []router.Route {
	provider := &mirror.Provider{
		Store: b.store, Format: b.format, Tier: b.tier.Tier, Metadata: d.Metadata, Gate: b.gate, Unshared: b.sharing.settings.Unshared, KeyValues: d.KeyValues,
		Leads: func() bool { return b.role.Leads() && !b.role.Settling() && b.role.Isolation() == nil },
	}
	routes = append(routes, router.Route{
		Code: protocol.ReadForMirror, Name: "read for mirror", Access: router.Internal.On(router.Cluster), Pool: b.pools.mirror,
		Handle: func(x *remoting.Exchange) (*remoting.Command, error) {
			ctx, cancel := whileConnected(x.Conn)
			defer cancel()
			return provider.Serve(ctx, x)
		},
	})
	if b.mirror != nil {
		for i := range routes {
			routes[i] = b.mirror.Restrict(routes[i])
		}
	}
	return routes
}
