// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/identity"
)

// formingTime is how long the servers in Config.Join of a new cluster count as peers without having joined.
const formingTime = time.Minute

// OwnAddr returns the address of this server, "" if it is not known yet, and whether the server is looking for a
// cluster.
func (c *Controller) OwnAddr() (addr string, joining bool) {
	c.view.mu.Lock()
	defer c.view.mu.Unlock()
	return c.view.addr, c.joiner.looking.Load()
}

// Members returns which server is expected at the address of each controller and broker.
func (c *Controller) Members() (members []identity.Member) {
	c.view.mu.Lock()
	defer c.view.mu.Unlock()
	for _, n := range c.view.nodesLocked() {
		members = append(members, identity.Member{ID: nodeName(n.ID), Addr: n.Addr})
	}
	for _, g := range c.view.state.Groups {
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
	c.view.mu.Lock()
	defer c.view.mu.Unlock()
	byID := map[uint64]string{}
	if time.Since(c.view.joinedAt) < formingTime {
		for addr, id := range c.view.listed {
			byID[uint64(id)] = addr
		}
	}
	for _, n := range c.view.nodesLocked() {
		byID[n.ID] = n.Addr
	}
	for id, addr := range byID {
		if id != c.view.id && !slices.Contains(c.view.state.Removed, id) && !slices.Contains(addrs, addr) {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}
