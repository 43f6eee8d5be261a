// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package doctor

// This file finds the steps of the changelog that concern a server of the last release.

import (
	"context"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/node"
	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const upgradeCheck = "upgrade"

// checkUpgrade names the steps of an upgrade, if a broker of the running cluster has an older version of Goddard.
func (d *diagnosis) checkUpgrade(ctx context.Context) {
	if d.cfg.Broker == nil {
		return
	}
	a, err := d.connect(true)
	if err != nil { // Other checks report that.
		return
	}
	defer func() { _ = a.Close() }()
	nodes, _ := clusteradmin.ExtendedNodeInfos(ctx, a, admin.Target{Cluster: d.cfg.Broker.Identity.Cluster})
	older := false
	for _, n := range nodes {
		format := int(n.Number(protocol.FormatKey))
		if err := dataformat.CheckRelease(format); err != nil {
			d.add(upgradeCheck, Failure, "see docs/operate/upgrade.md#from-an-older-version", "%s: %v", n.Addr, err)
			return
		}
		older = older || (format > dataformat.Base && format < dataformat.Current)
	}
	if older {
		d.addUpgradeSteps()
	}
}

func (d *diagnosis) addUpgradeSteps() {
	given := slices.Concat(d.cfg.Pinned, d.cfg.InFile)
	if !slices.Contains(given, "fileReservedTime") && !slices.Contains(given, "unreadReservedTime") {
		d.add(upgradeCheck, Warning, "if they must be gone by a deadline, set unreadReservedTime",
			"unread messages and dead letters will stay beyond 14 days, unless 'goddard config set' has set a time")
	}
	if r := d.cfg.Broker.Replication; r.Controller && !r.AllAck {
		d.add(upgradeCheck, Warning, "see docs/operate/replication.md#wait-for-a-majority",
			"with allAckInSyncStateSet=false, if inSyncReplicas=%d is a majority, a master will refuse sends "+
				"while fewer replicas are in sync", r.Replicas)
	}
	d.addTLSSteps()
	d.add(upgradeCheck, Warning, "read the beginning of CHANGELOG.md",
		"scripts and applications cannot be checked: more changes will need --yes or --force, "+
			"and a topic's first group will get its stored messages")
}

func (d *diagnosis) addTLSSteps() {
	endpoint, _, _ := node.OpenTLS(d.cfg)
	if endpoint == nil { // checkTLS reports the error.
		return
	}
	if endpoint.Mode() == tlsconfig.Disabled && d.cfg.Access != nil {
		d.add(upgradeCheck, Warning, "set GODDARD_TLS=false for commands on other machines",
			"commands will send secret keys only with TLS, but tls.server.mode is disabled")
	}
	hasCA := d.cfg.Cluster != nil && d.cfg.ClusterKey.File != "" && !d.cfg.ClusterKey.Optional
	if hasCA && endpoint.Mode() == tlsconfig.Permissive && endpoint.PlainLogins() == tlsconfig.LoginsUnset {
		d.add(upgradeCheck, Warning, "let a reverse proxy with TLS set X-Forwarded-Proto; see docs/operate/tls.md",
			"with the cluster's CA, pages will redirect to HTTPS, and logins without TLS will be a finding")
	}
}
