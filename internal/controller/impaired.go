// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

// What a controller does about impaired servers besides moving masters: it reports them, and gives up the lead if it is one of them.

import (
	"cmp"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/goddard-mq/goddard/internal/cluster/health"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// judgeLocked renews the verdict of health. The leader logs what has changed, and a new leader all impaired servers.
func (c *Controller) judgeLocked(now time.Time) {
	if !c.live.Judge(now, c.state) || !c.self {
		return
	}
	for server, r := range c.live.verdict {
		switch was := c.reported[server]; {
		case r.Impaired && !was:
			c.reported[server] = true
			c.log.Warn("a server is impaired, and gives up its masters: see 'goddard cluster describe'", "server", c.impairmentLocked(server).Server, "cause", r.Cause, "value", r.Value, events.Health.Attr())
		case was && !r.Impaired:
			delete(c.reported, server)
			c.log.Info("a server is no longer impaired", "server", c.impairmentLocked(server).Server, events.Health.Attr())
		}
	}
}

// HasSlowLink reports whether this server is impaired because of its network.
func (c *Controller) HasSlowLink() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	r := c.live.verdict[nodeName(c.storage.nodeID)]
	return r.Impaired && slices.Contains([]health.Cause{health.SlowNetwork, health.SlowMaster, health.SlowFollower}, r.Cause)
}

// impairmentsLocked describes all impaired servers.
func (c *Controller) impairmentsLocked() (list []protocol.Impairment) {
	for server, r := range c.live.verdict {
		if r.Impaired {
			list = append(list, c.impairmentLocked(server))
		}
	}
	slices.SortFunc(list, func(a, b protocol.Impairment) int { return cmp.Compare(a.Server, b.Server) })
	return slices.CompactFunc(list, func(a, b protocol.Impairment) bool { return a.Server == b.Server }) // one has moved to the address of a lost one
}

// impairmentLocked describes a server, given as by serverOf.
func (c *Controller) impairmentLocked(server string) protocol.Impairment {
	record := c.live.verdict[server]
	out := protocol.Impairment{Cause: string(record.Cause), Value: record.Value, Probation: record.OnProbation(), Brokers: []string{}}
	for _, n := range c.state.Nodes {
		if nodeName(n.ID) == server {
			out.Server = c.addrOfNode(n)
		}
	}
	for _, g := range c.state.Groups {
		for _, r := range g.Replicas {
			if serverOf(r) == server {
				out.Server, out.Brokers = cmp.Or(out.Server, r.Addr), append(out.Brokers, r.Addr)
			}
		}
	}
	return out
}

// transferPause is the time between two attempts to give up the lead. Raft accepts no events during an attempt, which takes up to 0.5 s.
const transferPause = 3 * time.Second

// checkLead passes the lead to a healthy voter if this server is impaired, or misses the heartbeats of most others. It reports whether this
// controller can tell which brokers have failed.
func (c *Controller) checkLead(now time.Time) (trust bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if trust = !c.live.MissesMajority(now, c.state); trust {
		c.trusted = now
	}
	unfit := c.live.verdict[nodeName(c.storage.nodeID)].Impaired || now.Sub(c.trusted) > masterTimeout
	if !unfit || now.Sub(c.transferred) < transferPause {
		return trust
	}
	var next, longest uint64
	others := 0
	c.consensus.node.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
		if id == c.storage.nodeID || p.IsLearner || !p.RecentActive {
			return
		}
		if others++; p.Match > longest && c.takesLeadLocked(now, nodeName(id)) {
			next, longest = id, p.Match
		}
	})
	if next != 0 && others > len(c.voters)/2 { // otherwise the election, and each event after it, would wait for this server anyway
		c.transferred = now
		c.log.Info("this server works worse than the others, and passes on the lead of the controllers", "to", c.addrOf(next), events.Leader.Attr())
		c.consensus.node.TransferLeader(next)
	}
	return trust
}

// takesLeadLocked reports whether a server is healthy, and none of its brokers is of a release that ignores a transfer of the lead.
func (c *Controller) takesLeadLocked(now time.Time, server string) bool {
	record := c.live.verdict[server]
	return !record.Impaired && !record.Disabled() && !slices.ContainsFunc(c.state.Groups, func(g *Group) bool {
		return slices.ContainsFunc(g.Replicas, func(r *Replica) bool {
			return r.Server == server && c.live.runs(now, g, r) && !c.live.contactOf(now, g, r).Health.Measured
		})
	})
}

// An impaired leader has ignoreAfter to pass on the lead. The other voters may be unable to elect one of them, so they ignore it only until
// ignoreUntil, and try again after ignorePause.
const (
	ignoreAfter = 500 * time.Millisecond
	ignoreUntil = 6 * time.Second
	ignorePause = 30 * time.Second
)

// ignores reports whether a message is from an impaired leader that the other voters can do without. They then elect another one. A
// transfer of the lead needs round trips, which a full link does not allow, while the heartbeats in its queue prevent an election.
func (c *Controller) ignores(now time.Time, m *raftpb.Message) bool {
	if t := m.GetType(); t != raftpb.MsgHeartbeat && t != raftpb.MsgApp {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.live.verdict[nodeName(m.GetFrom())].Impaired {
		return false
	}
	others := 0
	for _, id := range c.voters {
		server := nodeName(id)
		runs := id == c.storage.nodeID || slices.ContainsFunc(c.state.Groups, func(g *Group) bool {
			return slices.ContainsFunc(g.Replicas, func(r *Replica) bool { return r.Server == server && c.live.runs(now, g, r) })
		})
		if runs && c.takesLeadLocked(now, server) {
			others++
		}
	}
	if others <= len(c.voters)/2 {
		return false
	}
	if now.Sub(c.misled) > ignorePause {
		c.misled = now
	}
	since := now.Sub(c.misled)
	return since > ignoreAfter && since < ignoreUntil
}
