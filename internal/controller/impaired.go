// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

// What a controller does about impaired servers besides moving masters: it reports them, and gives up the lead if it is
// one of them.

import (
	"cmp"
	"log/slog"
	"slices"
	"strings"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/goddard-mq/goddard/internal/cluster/health"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// healthGuard renews the verdict about the health of the servers, and keeps an impaired server from leading the
// controllers. It belongs to the goroutine of consensus.
type healthGuard struct {
	log       *slog.Logger
	view      *view
	consensus *consensus
	outbox    *outbox

	trusted     time.Time       // When this controller last had the heartbeats of most servers. See checkLead.
	misled      time.Time       // When this controller noticed that the leader is impaired. See ignores.
	transferred time.Time       // When this controller last tried to pass on the lead.
	reported    map[string]bool // The servers that this leader has logged as impaired.
}

// leaderChanged gives a new leader time to hear from the other servers, and makes it log all impaired servers.
func (hg *healthGuard) leaderChanged(now time.Time) {
	hg.trusted = now
	hg.reported = map[string]bool{}
}

// judgeLocked renews the verdict of health. The leader logs what has changed, and a new leader all impaired servers.
func (hg *healthGuard) judgeLocked(now time.Time) {
	if !hg.view.live.Judge(now, hg.view.state, nodeName(hg.view.id)) || !hg.view.isLeader {
		return
	}
	for server, r := range hg.view.live.verdict {
		switch was := hg.reported[server]; {
		case r.Impaired && !was:
			hg.reported[server] = true
			hg.log.Warn("a server is impaired, and gives up its masters: see 'goddard cluster describe'", "server",
				hg.view.impairmentLocked(server).Server, "cause", r.Cause, "value", r.Value, events.Health.Attr())
		case was && !r.Impaired:
			delete(hg.reported, server)
			hg.log.Info("a server is no longer impaired", "server", hg.view.impairmentLocked(server).Server,
				events.Health.Attr())
		}
	}
}

// HasSlowLink reports whether this server is impaired because of its network. A bystander has no health reports, and
// relies on the leader.
func (c *Controller) HasSlowLink() bool {
	c.view.mu.Lock()
	defer c.view.mu.Unlock()
	if c.view.bystander {
		return c.view.live.reach.FindsLinkSlow(nodeName(c.view.leader))
	}
	return c.view.hasSlowLinkLocked(nodeName(c.view.id))
}

// hasSlowLinkLocked reports whether this controller finds a server impaired because of its network.
func (v *view) hasSlowLinkLocked(server string) bool {
	r := v.live.verdict[server]
	return r.Impaired && slices.Contains([]health.Cause{health.SlowNetwork, health.SlowMaster, health.SlowFollower},
		r.Cause)
}

// impairmentsLocked describes all impaired servers.
func (v *view) impairmentsLocked() (list []protocol.Impairment) {
	for server, r := range v.live.verdict {
		if r.Impaired {
			list = append(list, v.impairmentLocked(server))
		}
	}
	slices.SortFunc(list, func(a, b protocol.Impairment) int { return cmp.Compare(a.Server, b.Server) })
	// one has moved to the address of a lost one
	return slices.CompactFunc(list, func(a, b protocol.Impairment) bool { return a.Server == b.Server })
}

// impairmentLocked describes a server, given as by serverOf.
func (v *view) impairmentLocked(server string) protocol.Impairment {
	record := v.live.verdict[server]
	out := protocol.Impairment{
		Cause:     string(record.Cause),
		Value:     record.Value,
		Probation: record.OnProbation(),
	}
	out.Server, out.Brokers = v.addrsOfServerLocked(server)
	for peer := range strings.FieldsFuncSeq(record.Peers, func(r rune) bool { return r == ',' }) {
		if addr, _ := v.addrsOfServerLocked(peer); addr != "" {
			out.Peers = append(out.Peers, addr)
		}
	}
	slices.Sort(out.Peers)
	return out
}

// addrsOfServerLocked returns the address of a server, given as by serverOf, and the addresses of its brokers.
func (v *view) addrsOfServerLocked(server string) (addr string, brokers []string) {
	brokers = []string{}
	for _, n := range v.state.Nodes {
		if nodeName(n.ID) == server {
			addr = v.addrOfNode(n)
		}
	}
	for _, g := range v.state.Groups {
		for _, r := range g.Replicas {
			if serverOf(r) == server {
				addr = cmp.Or(addr, r.Addr)
				brokers = append(brokers, r.Addr)
			}
		}
	}
	return addr, brokers
}

// transferPause is the time between two attempts to give up the lead. Raft accepts no events during an attempt, which
// takes up to 0.5 s.
const transferPause = 3 * time.Second

// slowLinksWait is how long a leader whose own links are all slow leaves the elections to a successor. It is limited,
// because the transfer of the lead may fail.
const slowLinksWait = masterTimeout + transferPause + time.Second

// checkLead passes the lead to a healthy voter if this server is impaired, has only slow links, or misses the heartbeats
// of most others. It reports whether this controller can tell which brokers have failed.
func (hg *healthGuard) checkLead(now time.Time) (trust bool) {
	hg.view.mu.Lock()
	defer hg.view.mu.Unlock()
	if trust = !hg.view.live.MissesMajority(now, hg.view.state); trust {
		hg.trusted = now
	}
	own := hg.view.live.verdict[nodeName(hg.view.id)]
	unfit := own.Impaired || now.Sub(hg.trusted) > masterTimeout
	if own.HasSlowLinks() && hg.successorLocked(now) != 0 {
		slowFor := now.Sub(own.SlowLinksSince)
		unfit = unfit || slowFor > masterTimeout
		trust = trust && slowFor > slowLinksWait
	}
	if !unfit || now.Sub(hg.transferred) < transferPause {
		return trust
	}
	if next := hg.successorLocked(now); next != 0 {
		hg.transferred = now
		hg.log.Info("this server works worse than the others, and passes on the lead of the controllers", "to",
			hg.outbox.addrOf(next), events.Leader.Attr())
		hg.consensus.node.TransferLeader(next)
	}
	return trust
}

// successorLocked returns the id of the voter to which this leader can pass the lead, or 0 if there is none.
func (hg *healthGuard) successorLocked(now time.Time) uint64 {
	var next, longest uint64
	others := 0
	hg.consensus.node.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
		if id == hg.view.id || p.IsLearner || !p.RecentActive {
			return
		}
		if others++; p.Match > longest && hg.takesLeadLocked(now, nodeName(id)) {
			next, longest = id, p.Match
		}
	})
	if others <= len(hg.view.voters)/2 {
		return 0 // the election, and each event after it, would wait for this server anyway
	}
	return next
}

// takesLeadLocked reports whether a server is healthy, and none of its brokers is stopping or is of a release that
// ignores a transfer of the lead.
func (hg *healthGuard) takesLeadLocked(now time.Time, server string) bool {
	record := hg.view.live.verdict[server]
	return !record.Impaired && !record.Disabled() && !slices.ContainsFunc(hg.view.state.Groups, func(g *Group) bool {
		return slices.ContainsFunc(g.Replicas, func(r *Replica) bool {
			if r.Server != server || !hg.view.live.runs(now, g, r) {
				return false
			}
			contact := hg.view.live.contactOf(now, g, r)
			return contact.stopped || !contact.Health.Measured
		})
	})
}

// An impaired leader has ignoreAfter to pass on the lead. The other voters may be unable to elect one of them, so they
// ignore it only until ignoreUntil, and try again after ignorePause.
const (
	ignoreAfter = 500 * time.Millisecond
	ignoreUntil = 6 * time.Second
	ignorePause = 30 * time.Second
)

// ignores reports whether a message is from an impaired leader that the other voters can do without. They then elect
// another one. A transfer of the lead needs round trips, which a full link does not allow, while the heartbeats in its
// queue prevent an election.
func (hg *healthGuard) ignores(now time.Time, m *raftpb.Message) bool {
	if t := m.GetType(); t != raftpb.MsgHeartbeat && t != raftpb.MsgApp {
		return false
	}
	hg.view.mu.Lock()
	defer hg.view.mu.Unlock()
	if !hg.view.live.verdict[nodeName(m.GetFrom())].Impaired {
		return false
	}
	others := 0
	for _, id := range hg.view.voters {
		server := nodeName(id)
		runs := id == hg.view.id || slices.ContainsFunc(hg.view.state.Groups, func(g *Group) bool {
			return slices.ContainsFunc(g.Replicas, func(r *Replica) bool {
				return r.Server == server && hg.view.live.runs(now, g, r)
			})
		})
		if runs && hg.takesLeadLocked(now, server) {
			others++
		}
	}
	if others <= len(hg.view.voters)/2 {
		return false
	}
	if now.Sub(hg.misled) > ignorePause {
		hg.misled = now
	}
	since := now.Sub(hg.misled)
	return since > ignoreAfter && since < ignoreUntil
}
