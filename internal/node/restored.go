// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"cmp"
	"net"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/controller"
)

// GroupsWith returns the names of the broker groups that a server of a cluster can run if first is its first one.
func GroupsWith(first string) []string {
	return (&controller.State{DefaultGroup: first, GroupCount: MaxGroups}).ServerGroups()
}

// joinOnlyItself makes a server that has neither a cluster nor servers to join create a cluster alone. A server with the broker groups of a
// restored cluster does so.
func (n *node) joinOnlyItself() {
	c, s := n.cfg.Cluster, n.cfg.NameServer
	if len(c.Join) > 0 || controller.IsMember(n.cfg.Env.FS(), c.Dir) || s == nil || n.cfg.Broker == nil {
		return
	}
	host := cmp.Or(c.Advertise, s.Listen.Bind)
	if isUnspecified(host) { // servers that join later get this address
		addr, _, _ := broker.Advertised(n.cfg.Broker.Identity)
		host, _, _ = net.SplitHostPort(addr)
	}
	c.Join = []string{hostPort(cmp.Or(host, "127.0.0.1"), s.Listen.Port)}
}
