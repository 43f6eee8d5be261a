// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"context"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/identity"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// formingTime is how long the servers in Config.Join of a new cluster count as peers without having joined.
const formingTime = time.Minute

// OwnAddr returns the address of this server, "" if it is not known yet, and whether the server is looking for a cluster.
func (c *Controller) OwnAddr() (addr string, joining bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.addr, c.looking.Load()
}

// Members returns which server is expected at the address of each controller and broker.
func (c *Controller) Members() (members []identity.Member) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, n := range c.nodesLocked() {
		members = append(members, identity.Member{ID: nodeName(n.ID), Addr: n.Addr})
	}
	for _, g := range c.state.Groups {
		for _, r := range g.Replicas {
			if r.Server != "" {
				members = append(members, identity.Member{ID: r.Server, Addr: r.Addr})
			}
		}
	}
	return members
}

// Peers returns the addresses of the other controllers, including those that are about to join a new cluster.
func (c *Controller) Peers() (addrs []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	byID := map[uint64]string{}
	if time.Since(c.joinedAt) < formingTime {
		for addr, id := range c.listed {
			byID[uint64(id)] = addr
		}
	}
	for _, n := range c.nodesLocked() {
		byID[n.ID] = n.Addr
	}
	for id, addr := range byID {
		if id != c.storage.nodeID && !slices.Contains(c.state.Removed, id) && !slices.Contains(addrs, addr) {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

// inquire asks whichever server an address leads to now. ownAddr, if not "", is the greeting of this server.
//
// A host name gets a connection of its own. Those of c.client refuse an unexpected server, which may be a member that has moved.
func (c *Controller) inquire(ctx context.Context, addr, ownAddr string) (protocol.ControllerJoinResponse, error) {
	client := c.client
	if identity.HasName(addr) {
		client = remoting.NewClient(nil, c.cfg.Key.DialUnchecked, c.wire)
		defer func() { _ = client.Close() }()
	}
	return check(ctx, client, addr, &protocol.ControllerJoinRequest{NodeID: int64(c.storage.nodeID), Addr: ownAddr})
}
