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
	if d.cfg.Access != nil {
		d.add(upgradeCheck, Warning, "let a reverse proxy with TLS set X-Forwarded-Proto; see docs/operate/tls.md",
			"with the cluster's CA, pages will redirect to HTTPS, and logins without TLS will be a finding")
	}
	d.add(upgradeCheck, Warning, "read the beginning of CHANGELOG.md",
		"scripts and applications cannot be checked: more changes will need --yes or --force, "+
			"and a topic's first group will get its stored messages")
}
