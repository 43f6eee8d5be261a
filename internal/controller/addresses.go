// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"context"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/goddard-mq/goddard/internal/transport/identity"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// A server is its id. Its address is only where it was found last:
//
//  1. At its start, a server asks its stored address for the id. If it does not find itself there, it tries the addresses in its flags.
//  2. While it has no leader, it greets all servers that it knows of, also those of --join. Greetings, their responses and raft messages
//     contain the address of their sender: a hint.
//  3. A controller follows a hint if the server answers there with its id, and does not answer at its old address. So a copy of a data
//     directory cannot displace a server that runs. This needs no leader, because all servers may have moved.
//  4. The leader stores the address in the raft log, by a change of controllers that all releases understand.
//
// Safety does not depend on any of this: raft messages name their receiver by its id.

const (
	locateInterval = 500 * time.Millisecond
	// ownAddrWait is the time after which a server must have found itself.
	ownAddrWait = 10 * time.Second
	// ownNameWait is how long a server relies on a host name in its --join list that does not lead to it. After a start at another IP
	// address, DNS servers need some time.
	ownNameWait = time.Minute
)

// addressBook holds what a controller knows of addresses apart from the State. Controller.mu guards it. Only the goroutine of consensus
// changes own and moved.
type addressBook struct {
	own       string            // at which this server has found itself; "": not yet
	confirmed bool              // another server reaches this one at own
	moved     map[uint64]move   // other servers, by id
	hints     map[uint64]string // not checked yet, by id
	located   chan struct{}     // closed after the first search for own
}

// move is a new address of a server. It applies as long as the State has the old one.
type move struct{ from, to string }

// addrOfNode returns the address at which a server is reached. The caller holds c.mu, or is the goroutine of consensus.
func (c *Controller) addrOfNode(n Node) string {
	if c.book.own != "" && n.ID == c.storage.nodeID {
		return c.book.own
	}
	if m := c.book.moved[n.ID]; m.from == n.Addr {
		return m.to
	}
	return n.Addr
}

// nodesLocked returns the servers with the addresses at which they are reached.
func (c *Controller) nodesLocked() []Node {
	nodes := slices.Clone(c.state.Nodes)
	for i, n := range nodes {
		nodes[i].Addr = c.addrOfNode(n)
	}
	return nodes
}

// forgetMovesLocked removes the moves that no longer apply.
func (c *Controller) forgetMovesLocked() {
	maps.DeleteFunc(c.book.moved, func(id uint64, m move) bool {
		return !slices.ContainsFunc(c.state.Nodes, func(n Node) bool { return n.ID == id && n.Addr == m.from })
	})
}

// hintLocked stores that a server has named an address as its own. It returns the address that is used for the server now, "" if it
// is no member.
func (c *Controller) hintLocked(id uint64, addr string) string {
	i := slices.IndexFunc(c.state.Nodes, func(n Node) bool { return n.ID == id })
	if i < 0 || id == c.storage.nodeID {
		return ""
	}
	used := c.addrOfNode(c.state.Nodes[i])
	if addr != used && isHostPort(addr) {
		c.book.hints[id] = addr
	}
	return used
}

// locate finds this server and the others until ctx ends.
func (c *Controller) locate(ctx context.Context) {
	select {
	case <-ctx.Done():
		return
	case <-c.joined:
	}
	began := time.Now()
	found, greeted, foreign := c.findSelf(ctx, 0), false, false
	close(c.book.located)
	var named []string // by other servers, in the last round
	for ctx.Err() == nil {
		if !greeted || c.needsGreeting() {
			var other bool
			if named, other = c.greet(ctx, named); other && !foreign {
				c.log.Warn("--join is ignored, because this server belongs to another cluster: to leave it, start with an empty data directory",
					"join", c.cfg.Join, "cluster", c.Info().Controllers)
			}
			greeted, foreign = true, foreign || other
		}
		c.followHints(ctx)
		select {
		case <-ctx.Done():
		case <-time.After(locateInterval):
			found = found || c.findSelf(ctx, time.Since(began))
		}
	}
}

// answering reports for each address whether the server with an id answers there.
func (c *Controller) answering(ctx context.Context, id uint64, addrs ...string) []bool {
	answers := make([]bool, len(addrs))
	var asking sync.WaitGroup
	for i, addr := range addrs {
		asking.Go(func() {
			h, err := c.inquire(ctx, addr, "")
			answers[i] = err == nil && h.NodeID == int64(id)
		})
	}
	asking.Wait()
	return answers
}

// findSelf looks for an address that leads to this server, and reports whether there is one. It has looked for the time waited.
func (c *Controller) findSelf(ctx context.Context, waited time.Duration) bool {
	stored := c.Info().Addr
	own := stored
	if !c.answering(ctx, c.storage.nodeID, stored)[0] {
		candidates := c.ownCandidates(ctx, stored, waited)
		i := slices.Index(c.answering(ctx, c.storage.nodeID, candidates...), true)
		if i < 0 {
			if waited > ownAddrWait && ctx.Err() == nil && !c.lost.Swap(true) {
				c.log.Warn("this server does not answer at the address that the cluster has for it, and keeps trying. If it has a new one, start it with that in --join or --advertise",
					"addr", stored, "tried", candidates)
			}
			return false
		}
		own = candidates[i]
		c.log.Info("this server has a new address", "addr", own, "before", stored)
	}
	c.lost.Store(false)
	c.changeBook(own != stored, func() { c.book.own = own })
	return true
}

// ownCandidates returns the addresses that this server may have instead of the stored one, in the order of a server that joins.
func (c *Controller) ownCandidates(ctx context.Context, stored string, waited time.Duration) []string {
	_, notIP := netip.ParseAddr(hostOf(stored))
	if stored == c.cfg.Addr || notIP != nil && slices.Contains(c.cfg.Join, stored) && waited < ownNameWait {
		return nil
	}
	host, port, _ := net.SplitHostPort(c.cfg.Addr)
	if host != "" {
		return append(slices.Clone(c.cfg.Join), c.cfg.Addr)
	}
	candidates := append(slices.Clone(c.cfg.Join), net.JoinHostPort(hostOf(stored), port))
	if notIP != nil && strings.HasSuffix(stored, ":"+port) && waited < ownNameWait {
		return candidates
	}
	for _, addr := range slices.Concat(c.cfg.Join, c.Info().Controllers) { // the address from which it connects to others
		conn := c.client.Current(addr)
		if conn == nil && identity.HasName(addr) && !slices.Contains(c.Info().Controllers, addr) { // neither inquire nor a link keeps a connection
			conn, _ = c.client.Conn(ctx, addr)
		}
		if conn != nil && ctx.Err() == nil {
			return append(candidates, net.JoinHostPort(hostOf(conn.LocalAddr()), port))
		}
	}
	return candidates
}

// changeBook calls change on the goroutine of consensus, and waits for it. With changed, connections and brokers follow.
func (c *Controller) changeBook(changed bool, change func()) {
	done := make(chan struct{})
	c.consensus.call(func() {
		defer close(done)
		c.mu.Lock()
		change()
		c.mu.Unlock()
		if changed {
			c.nodesChanged()
		}
	})
	select {
	case <-done:
	case <-c.consensus.done:
	}
}

// needsGreeting reports whether this server may be cut off by old addresses, or is a leader that cannot store its new one yet.
func (c *Controller) needsGreeting() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.self {
		return !c.book.confirmed && slices.ContainsFunc(c.state.Nodes, func(n Node) bool { return n.ID == c.storage.nodeID && n.Addr != c.addr })
	}
	return !c.hasLeaderLocked()
}

// greet tells the address of this server to the members, to the servers of --join, and to those at further addresses. It returns the
// addresses that they use, and whether --join leads to another cluster only.
func (c *Controller) greet(ctx context.Context, further []string) (named []string, foreign bool) {
	info := c.Info()
	addrs := slices.Concat(info.Controllers, c.cfg.Join, further)
	slices.Sort(addrs)
	joinsThis := false
	var asking sync.WaitGroup
	for _, addr := range slices.Compact(addrs) {
		asking.Go(func() {
			h, err := c.inquire(ctx, addr, info.Addr)
			if err != nil || h.ClusterID == "" {
				return
			}
			listed := slices.Contains(c.cfg.Join, addr)
			c.mu.Lock() // also for the results
			defer c.mu.Unlock()
			if h.ClusterID != c.state.ID {
				foreign = foreign || listed
				return
			}
			joinsThis = joinsThis || listed
			c.hintLocked(uint64(h.NodeID), h.OwnAddr)
			c.book.confirmed = c.book.confirmed || h.Addr != "" && h.Addr == c.book.own
			for peer := range strings.SplitSeq(h.Peers, ";") {
				if len(named) < 2*maxNodes && isHostPort(peer) && !slices.Contains(named, peer) {
					named = append(named, peer)
				}
			}
		})
	}
	asking.Wait()
	return named, foreign && !joinsThis
}

// answerGreetingLocked adds the addresses to the response to a check.
func (c *Controller) answerGreetingLocked(q *protocol.ControllerJoinRequest, h *protocol.ControllerJoinResponse) {
	if q.Addr == "" {
		return
	}
	if h.Addr = c.hintLocked(uint64(q.NodeID), q.Addr); h.Addr == "" {
		return
	}
	h.OwnAddr = c.addr
	for _, n := range c.nodesLocked() {
		h.Peers += n.Addr + ";"
	}
}

// followHints checks the hints, and uses those that are right.
func (c *Controller) followHints(ctx context.Context) {
	var asking sync.WaitGroup
	defer asking.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, n := range c.state.Nodes {
		hint, used := c.book.hints[n.ID], c.addrOfNode(n)
		if hint == "" || hint == used {
			continue
		}
		asking.Go(func() {
			if answers := c.answering(ctx, n.ID, hint, used); answers[0] && !answers[1] {
				c.log.Info("another server has a new address", "addr", hint, "before", used)
				c.changeBook(true, func() { c.book.moved[n.ID] = move{n.Addr, hint} })
			}
		})
	}
	clear(c.book.hints)
}

// storeAddress is a task of the leader: it proposes the new address of a server, if there is one.
func (c *Controller) storeAddress(now time.Time) {
	conf := c.consensus.conf
	if len(conf.GetVotersOutgoing()) > 0 || now.Sub(c.changing) < changeTimeout {
		return
	}
	c.mu.Lock()
	reached := c.book.confirmed || len(c.state.Nodes) == 1
	c.mu.Unlock()
	for _, n := range c.state.Nodes {
		addr := c.addrOfNode(n)
		if addr == n.Addr || n.ID == c.storage.nodeID && !reached {
			continue
		}
		kind := raftpb.ConfChangeAddLearnerNode // it keeps its role
		if slices.Contains(conf.GetVoters(), n.ID) {
			kind = raftpb.ConfChangeAddNode
		}
		n.Addr = addr
		c.changeNodes(now, []*raftpb.ConfChangeSingle{{Type: kind.Enum(), NodeId: new(n.ID)}}, n)
		return
	}
}

// indexOfAddr returns the index of the server with an address, or -1. If a server has moved to the address of one that is gone, it is the
// one that has been silent for longer. Only the leader calls it.
func (c *Controller) indexOfAddr(addr string) int {
	found := -1
	for i, n := range c.state.Nodes {
		if c.addrOfNode(n) == addr && (found < 0 || c.heard[n.ID].Before(c.heard[c.state.Nodes[found].ID])) {
			found = i
		}
	}
	return found
}
