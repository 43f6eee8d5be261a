// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

// This file connects the controller with package cluster/reach, which finds the broken links between servers. verdict.go
// moves the masters away from them.

import (
	"cmp"
	"log/slog"
	"slices"
	"strings"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"

	"github.com/goddard-mq/goddard/internal/cluster/reach"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// NoteProbe stores the result of a request for the identity of the server at an address. id is that of the server that
// has answered.
func (c *Controller) NoteProbe(addr, id string, probe reach.Probe) {
	v := c.view
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, n := range v.state.Nodes {
		if n.ID != v.id && v.addrOfNode(n) == addr {
			server, result := nodeName(n.ID), probe
			result.Answered = probe.Answered && id == server // Another server may have the address by now.
			v.live.reach.Note(server, result)
		}
	}
}

// LinkReport returns what this server tells the others about its links. serves is false if it has another reason than a
// broken link to send clients away.
func (c *Controller) LinkReport(serves bool) protocol.LinkReport {
	v := c.view
	v.mu.Lock()
	defer v.mu.Unlock()
	report := v.live.reach.Report(time.Now())
	report.ServesAll = serves && len(v.missedMastersLocked()) == 0
	if v.isLeader {
		var slow []string
		for server := range v.live.verdict {
			if v.hasSlowLinkLocked(server) {
				slow = append(slow, server)
			}
		}
		report.SlowLinks = strings.Join(slow, ";")
	}
	return report
}

// MissedMasters returns the groups whose master works, but cannot be reached from this server. The result is empty
// unless another server serves all groups, because the clients of this server would then be no better off elsewhere.
func (c *Controller) MissedMasters() []string {
	v := c.view
	v.mu.Lock()
	defer v.mu.Unlock()
	if !v.live.reach.AnotherServesAll(time.Now()) {
		return nil
	}
	return v.missedMastersLocked()
}

// missedMastersLocked returns the groups to whose master a broken link leads from this server.
func (v *view) missedMastersLocked() (groups []string) {
	self := nodeName(v.id)
	for _, link := range v.live.reach.Broken() {
		if link.From != self {
			continue
		}
		for _, g := range v.state.Groups {
			if master := g.Replica(g.Master); master != nil && master.Server == link.To {
				groups = append(groups, g.Name)
			}
		}
	}
	slices.Sort(groups)
	return groups
}

// brokenLinksLocked describes the broken links by the addresses of their servers.
func (v *view) brokenLinksLocked() (list []protocol.BrokenLink) {
	broken := v.live.reach.Broken()
	if len(broken) == 0 {
		return nil
	}
	addrs := map[string]string{}
	for _, n := range v.nodesLocked() {
		addrs[nodeName(n.ID)] = n.Addr
	}
	for _, link := range broken {
		if from, to := addrs[link.From], addrs[link.To]; from != "" && to != "" {
			list = append(list, protocol.BrokenLink{From: from, To: to})
		}
	}
	slices.SortFunc(list, func(a, b protocol.BrokenLink) int {
		return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To))
	})
	return slices.Compact(list) // Two servers have the same address if one has moved to that of a lost one.
}

// linkGuard renews the map of the links, and keeps a server that others cannot reach from leading the controllers. It
// belongs to the goroutine of consensus.
type linkGuard struct {
	log       *slog.Logger
	view      *view
	consensus *consensus
	outbox    *outbox
	health    *healthGuard

	updated     time.Time
	transferred time.Time                    // When this controller last tried to pass on the lead.
	reported    map[protocol.BrokenLink]bool // The links that this controller has logged as broken.
}

// updateLocked renews the map of the links, at most once per HeartbeatInterval.
func (lg *linkGuard) updateLocked(now time.Time) {
	if now.Sub(lg.updated) < HeartbeatInterval {
		return
	}
	lg.updated = now
	var servers []string
	for _, n := range lg.view.state.Nodes {
		servers = append(servers, nodeName(n.ID))
	}
	lg.view.live.reach.Update(now, servers, lg.view.live.verdict.StallingSeveral())
	lg.reportLocked()
}

// reportLocked logs what has changed. Only the leader does so, and a new leader logs all broken links.
func (lg *linkGuard) reportLocked() {
	if !lg.view.isLeader {
		lg.reported = nil
		return
	}
	broken := map[protocol.BrokenLink]bool{}
	for _, link := range lg.view.brokenLinksLocked() {
		broken[link] = true
		if !lg.reported[link] {
			lg.log.Warn("a server cannot reach another one that runs: check the network between them",
				"from", link.From, "to", link.To, events.Health.Attr())
		}
	}
	for link := range lg.reported {
		if !broken[link] {
			lg.log.Info("a link between two servers no longer counts as broken",
				"from", link.From, "to", link.To, events.Health.Attr())
		}
	}
	lg.reported = broken
}

// checkLead passes the lead to a healthy voter that all servers reach, if a broken link leads to this server. The server
// at the other end would otherwise have no leader, and its brokers would count as failed.
func (lg *linkGuard) checkLead(now time.Time) {
	v := lg.view
	v.mu.Lock()
	defer v.mu.Unlock()
	if !v.live.reach.Unreached(nodeName(v.id)) || now.Sub(lg.transferred) < transferPause {
		return
	}
	var next, longest uint64
	lg.consensus.node.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
		server := nodeName(id)
		if !p.IsLearner && p.RecentActive && p.Match > longest && !v.live.reach.Unreached(server) &&
			lg.health.takesLeadLocked(now, server) {
			next, longest = id, p.Match
		}
	})
	if next != 0 {
		lg.transferred = now
		lg.log.Info("another server cannot reach this one, which passes on the lead of the controllers",
			"to", lg.outbox.addrOf(next), events.Leader.Attr())
		lg.consensus.node.TransferLeader(next)
	}
}
