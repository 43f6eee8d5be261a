// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

// This file tells who can reach a process, and what protects it.

import (
	"cmp"
	"net"
	"net/netip"
	"slices"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// NetworkHost returns a host beyond loopback on which the process listens, and whether there is one. The HTTP port does
// not count, because the console has its own login.
func (c *Config) NetworkHost() (host string, found bool) {
	var hosts []string
	add := func(addr string) {
		if host, _, err := net.SplitHostPort(addr); err == nil {
			hosts = append(hosts, host)
		}
	}
	if s := c.NameServer; s != nil {
		hosts = append(hosts, s.Listen.Bind)
	}
	if b := c.Broker; b != nil {
		hosts = append(hosts, b.Identity.Bind, cmp.Or(b.Identity.HABind, b.Identity.Bind))
	}
	if c.Cluster != nil {
		add(c.Cluster.Listen)
	}
	if c.Proxy != nil {
		add(c.Proxy.Listen)
	}
	if c.Kafka != nil {
		add(c.Kafka.Listen)
	}
	for _, l := range c.Listeners {
		add(l.Bind)
	}
	i := slices.IndexFunc(hosts, beyondLoopback)
	if i < 0 {
		return "", false
	}
	return cmp.Or(hosts[i], "all addresses"), true
}

// isOpen reports whether the process serves everybody in the network.
func (n *node) isOpen() bool {
	_, reachable := n.cfg.NetworkHost()
	return reachable && n.users.Guard().Mode() != protocol.AccessOn
}

func beyondLoopback(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host != "localhost" && (err != nil || !ip.Unmap().IsLoopback())
}

// HasUsersWithKeys reports whether the data directory has users with secret keys. It changes nothing, and counts only
// what it can read.
func (c *Config) HasUsersWithKeys() bool {
	stored, _ := metadata.ReadCopy(c.Env.PrivateFS(), c.MetadataDir) // The start reports files that it cannot read.
	users := auth.NewDirectory(auth.DirectoryConfig{Store: stored}).List()
	return slices.ContainsFunc(users, func(u auth.User) bool { return len(u.Keys) > 0 })
}

// AccessNotices returns what an operator should know about the protection of a process: Notices, and the gaps in its
// access control.
func (c *Config) AccessNotices() []string {
	notices := slices.Clone(c.Notices)
	keyed := c.ClusterKey.File != "" && !c.ClusterKey.Optional
	switch a, b := c.Access, c.Broker; {
	case a == nil:
	case a.Guard.LogOnly:
		notices = append(notices, "access control is in log-only mode: everybody is served, and 'goddard acl refusals' lists who would be refused")
	case b != nil && !keyed && !c.closesReplication() && beyondLoopback(cmp.Or(b.Identity.HABind, b.Identity.Bind)):
		notices = append(notices, "the replication port is open to the network: "+
			"whoever reaches it can copy all messages; --cluster-key-file protects it")
	}
	return notices
}
