// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"context"
	"log/slog"
	"slices"
	"strconv"

	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/node/diagnostics"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// openDiagnostics prepares the requests for events and debug bundles, before any port is served.
func (n *node) openDiagnostics() {
	wire := n.signedWire()
	wire.Logger = slog.New(slog.DiscardHandler) // responses name the servers that fail
	gate := n.gate()
	gate.Key = n.key
	n.diagnostics = diagnostics.New(diagnostics.Deps{
		Events: n.history.Log, Metrics: n.gatherer, Gate: gate, HasBrokers: n.cfg.Broker != nil, RemotePprof: n.cfg.RemotePprof,
		Metadata: n.metadata,
		Now:      n.now, Describe: n.describe, Settings: n.currentSettings, Unready: n.health.reasons, Findings: n.reportFindings,
		Call: func(ctx context.Context, addr string, req *remoting.Command) (*remoting.Command, error) {
			client := remoting.NewClient(nil, n.key.Dial, wire) // requests are rare, and an old connection may lead to a lost machine
			defer func() { _ = client.Close() }()
			return client.Call(ctx, addr, req)
		},
	})
}

func (n *node) describe() diagnostics.Process {
	p := diagnostics.Process{ID: strconv.FormatUint(n.process, 36), Version: n.cfg.Version, Revision: n.cfg.Revision, NameServers: n.local.nameServers()}
	if c := n.self.controller.Load(); c != nil {
		addr, _ := c.OwnAddr()
		p.Addrs, p.Controllers = []string{addr}, c.Peers()
		peers := map[string]bool{}
		for _, m := range c.Members() { // the controllers come first
			if slices.Contains(p.Controllers, m.Addr) {
				peers[m.ID] = true
			} else if peers[m.ID] {
				p.Hosted = append(p.Hosted, m.Addr)
			}
		}
	}
	for _, b := range n.local.all() {
		c := b.Config()
		p.Addrs, p.Controllers = append(p.Addrs, hostPort(c.Identity.IP, c.Identity.Port)), append(p.Controllers, c.Replication.Controllers...)
	}
	slices.Sort(p.Controllers)
	p.Controllers = slices.Compact(p.Controllers)
	return p
}

// currentSettings returns the settings of each role. The name server is created before any port is served.
func (n *node) currentSettings() map[string][]config.KV {
	all := map[string][]config.KV{"TLS": config.List(&n.cfg.TLS.Settings)}
	if n.nameServer != nil {
		all[RoleNameServer] = config.List(n.nameServer.Config().Load())
	}
	for _, b := range n.local.all() {
		all[RoleBroker+" "+b.Config().Identity.Name] = config.List(b.Config())
	}
	return all
}
