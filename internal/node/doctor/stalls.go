// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package doctor

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strconv"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/broker/replica/datasettings"
	"github.com/goddard-mq/goddard/internal/broker/state/inventory"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/node"
)

const withAccessKey = "run this command while the old server runs, with GODDARD_ACCESS_KEY and GODDARD_SECRET_KEY if it needs a key"

// hasOwnDefaults reports whether the data has last run with Goddard's defaults.
func (d *diagnosis) hasOwnDefaults() bool {
	root := d.cfg.Broker.Store.Root
	return datasettings.HasMark(inventory.View(vfs.OS, root), root)
}

// checkStalls names the consumer groups that could stop sends or deliveries, if the data has so far run without Goddard's
// defaults. It asks the servers that run now.
func (d *diagnosis) checkStalls(ctx context.Context, running bool) {
	const check, page = "defaults", "see docs/rocketmq/defaults.md"
	if !d.cfg.HasUsedStore() || d.hasOwnDefaults() {
		return
	}
	warnings, err := d.askForStalls(ctx, running)
	var lines []string
	for _, w := range warnings {
		lines = append(lines, w.String())
	}
	if len(lines) > 0 {
		d.add(check, Warning, page, "from its next start, the broker keeps unread messages:\n%s", strings.Join(lines, "\n"))
	}
	if err != nil {
		d.add(check, Warning, withAccessKey+"; "+page,
			"from its next start, the broker keeps unread messages, but not all consumer groups could be checked: %v", err)
	} else if len(lines) == 0 {
		d.add(check, OK, "", "no consumer group would stop sends or deliveries")
	}
}

func (d *diagnosis) askForStalls(ctx context.Context, running bool) (safety.Warnings, error) {
	a, err := d.connect(running)
	if err != nil {
		return nil, err
	}
	defer func() { _ = a.Close() }()
	return safety.StallsWithDefaults(ctx, a, admin.Target{Cluster: d.cfg.Broker.Identity.Cluster})
}

// connect returns a connection to the cluster that runs now.
func (d *diagnosis) connect(running bool) (*admin.Conn, error) {
	nameServers := d.cfg.Broker.Names.Addrs
	if own := d.cfg.NameServer; own != nil && running {
		host := own.Listen.Bind
		if ip, _ := netip.ParseAddr(host); host == "" || ip.IsUnspecified() {
			host = "127.0.0.1"
		}
		nameServers = []string{net.JoinHostPort(host, strconv.Itoa(int(own.Listen.Port)))}
	}
	if len(nameServers) == 0 {
		return nil, errors.New("no server is running")
	}
	_, key, err := node.OpenTLS(d.cfg)
	if err != nil {
		return nil, err
	}
	return admin.New(admin.Config{NameServers: nameServers, Dial: key.Dial, Credentials: d.cfg.Remote.Credentials})
}
