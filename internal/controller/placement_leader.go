// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

// What the leader does for the placement: it follows the servers that join and leave, makes the moves, and serves
// CONTROLLER_GET_PLACEMENT (900150) and CONTROLLER_CHANGE_PLACEMENT (900151).

import (
	"errors"
	"log/slog"
	"reflect"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	placeInterval = 200 * time.Millisecond // between two looks at a placement in which nothing has changed
	reportTimeout = 2 * time.Second        // without a raft message, until a server does not respond
	// for a server that has taken part in the creation of the cluster, but does not join it
	foundingWait = 30 * time.Second
)

// placer decides on which servers the broker groups run, and moves their replicas step by step.
type placer struct {
	log       *slog.Logger
	view      *view
	consensus *consensus
	proposer  *proposer
	holders   *holders

	// view.mu guards the next two fields, because queries read them together with the view.
	reports     map[uint64]serverReport // What each server last said about itself, by id.
	leaderSince time.Time               // When the leader last changed.

	// The remaining fields belong to the goroutine of consensus.
	looked   time.Time // When checkPlacement last looked for work.
	proposed bool      // A change of the placement is proposed, but not applied yet.

	evacuation evacuation
}

// leaderChangedLocked begins the time in which a new leader waits for the reports of the other servers.
func (pl *placer) leaderChangedLocked(now time.Time) { pl.leaderSince = now }

type serverReport struct {
	protocol.ServerReport
	at time.Time
}

// newPlacement returns the placement of the cluster that this server creates with others, or nil if none of them has
// asked for one.
//
// The flag --replicas takes effect only here, when a cluster is created. A changed flag or an upgraded Helm chart must
// not delete replicas later, and servers with different flags must not work against each other.
func newPlacement(replicas, groups int, others []protocol.ControllerJoinResponse) *Placement {
	p := &Placement{Replicas: replicas, Rate: DefaultRate, Founding: &Founding{Groups: groups}}
	for _, h := range others {
		p.Replicas, p.Founding.Servers = max(p.Replicas, int(h.Replicas)),
			append(p.Founding.Servers, nodeName(uint64(h.NodeID)))
	}
	if p.Replicas <= 0 {
		return nil
	}
	p.Replicas = min(p.Replicas, MaxPlacedReplicas)
	p.Founding.Groups = min(p.Founding.Groups, MostPlacedGroups(p.Replicas))
	return p
}

// noteReport stores what a server has said about itself in a raft message.
func (pl *placer) noteReport(id uint64, r *protocol.ServerReport) {
	if !slices.ContainsFunc(pl.view.state.Nodes, func(n Node) bool { return n.ID == id }) || len(r.Rack) > MaxRack ||
		len(r.Group) > maxText || len(r.Stores) > maxRequest ||
		r.Group == undecidedGroup {
		return
	}
	pl.view.mu.Lock()
	defer pl.view.mu.Unlock()
	if len(pl.reports) > 2*maxNodes {
		pl.reports = map[uint64]serverReport{}
	}
	pl.reports[id] = serverReport{*r, time.Now()}
}

// MaxRack is the length of the longest name of a rack, in bytes. It can be a host name.
const MaxRack = 253

// reportsLocked returns the reports of the servers that respond, by id. complete is false while a new leader may still
// hear from others.
func (pl *placer) reportsLocked(now time.Time) (reports map[string]protocol.ServerReport, complete bool) {
	reports = map[string]protocol.ServerReport{}
	for _, n := range pl.view.state.Nodes {
		if r, ok := pl.reports[n.ID]; ok && now.Sub(r.at) < reportTimeout {
			reports[nodeName(n.ID)] = r.ServerReport
		} else if n.ID == pl.view.id {
			reports[nodeName(n.ID)] = pl.view.report()
		}
	}
	return reports, len(reports) == len(pl.view.state.Nodes) ||
		now.Sub(pl.leaderSince) >= reportTimeout && now.Sub(pl.view.live.began) >= reportTimeout
}

// checkPlacement proposes the next change of the placement, if there is one.
func (pl *placer) checkPlacement(now time.Time) {
	if pl.view.state.Placement == nil || pl.proposed || now.Sub(pl.looked) < placeInterval {
		return
	}
	pl.looked = now
	pl.view.mu.Lock()
	e, ok := pl.nextPlacementLocked(now)
	pl.view.mu.Unlock()
	if ok {
		pl.proposePlacement(e, func(error) {})
	}
}

func (pl *placer) nextPlacementLocked(now time.Time) (e Event, ok bool) {
	reports, complete := pl.reportsLocked(now)
	if !complete {
		return e, false
	}
	p := newPlanning(pl.view.state, reports)
	if f := p.Placement.Founding; f != nil {
		missing := slices.ContainsFunc(f.Servers, func(id string) bool { return !p.responds(id) })
		if len(p.staying()) == 0 || missing && now.Sub(pl.leaderSince) < foundingWait {
			return e, false
		}
		p.found()
	}
	for id, h := range pl.holders.byID {
		p.addHolder(nodeName(id), h.groups)
	}
	p.repair()
	for _, id := range pl.evacuation.plan(now, p, pl.view.live) {
		pl.log.Warn("a server stays impaired, so its replicas are moved: after the repair, run 'goddard cluster rebalance'",
			"server", p.Placement.server(id).Addr, events.Health.Attr())
	}
	if !reflect.DeepEqual(p.Placement, pl.view.state.Placement) {
		return Event{Layout: &p.Layout}, true
	}
	return pl.view.live.NextMove(now, pl.view.state, p.responds)
}

// proposePlacement proposes a Layout or a Release, and logs what it has changed.
func (pl *placer) proposePlacement(e Event, done func(error)) {
	before := pl.view.state.Placement
	pl.proposed = true
	pl.proposer.propose(e, func(r Result) {
		pl.proposed = false
		if r.Err == nil {
			pl.looked = time.Time{}
			pl.logPlacement(before, pl.view.state.Placement)
		}
		done(r.Err)
	})
}

func (pl *placer) logPlacement(before, after *Placement) {
	addrs := func(ids []string) (addrs []string) {
		for _, id := range ids {
			addrs = append(addrs, after.server(id).Addr)
		}
		return addrs
	}
	for _, g := range after.Groups {
		if old := before.Group(g.Name); old == nil || !slices.Equal(old.Hosts, g.Hosts) ||
			!slices.Equal(old.Target, g.Target) {
			pl.log.Info("placement of a group changed", "group", g.Name, "servers", addrs(g.Hosts), "target",
				addrs(g.Target), events.Cluster.Attr())
		}
	}
}

// getPlacement serves 900150.
func (pl *placer) getPlacement(*remoting.Exchange) (*remoting.Command, error) {
	pl.view.mu.Lock()
	defer pl.view.mu.Unlock()
	return pl.placementResponseLocked(pl.view.state.Placement), nil
}

func (pl *placer) placementResponseLocked(p *Placement) *remoting.Command {
	return &remoting.Command{Body: javajson.Marshal(pl.describeLocked(time.Now(), p), javajson.Standard)}
}

// changePlacement serves 900151.
func (pl *placer) changePlacement(x *remoting.Exchange, done func(*remoting.Command, error)) {
	var q protocol.ChangePlacementRequest
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		done(nil, err)
		return
	}
	again := func() { time.AfterFunc(tick, func() { pl.consensus.call(func() { pl.changePlacement(x, done) }) }) }
	respond := func(p *Placement) {
		pl.view.mu.Lock()
		resp := pl.placementResponseLocked(p)
		pl.view.mu.Unlock()
		done(resp, nil)
	}
	pl.view.mu.Lock()
	reports, complete := pl.reportsLocked(time.Now())
	pl.view.mu.Unlock()
	switch {
	case !pl.consensus.self:
		done(nil, errNotLeader)
		return
	case time.Since(x.Arrived) > forwardTimeout:
		done(nil, errBusy)
		return
	case pl.proposed || !complete:
		again()
		return
	}
	p := newPlanning(pl.view.state, reports)
	err := p.change(&q)
	switch {
	case err != nil:
		done(nil, err)
	case q.DryRun:
		respond(p.Placement)
	default:
		pl.log.Info("changing the placement", "action", q.Action, "replicas", p.Placement.Replicas, "server", q.Server,
			"group", q.Group, "by", x.Conn.RemoteAddr())
		pl.proposePlacement(Event{Layout: &p.Layout}, func(err error) {
			switch {
			case errors.Is(err, errPlacementChanged):
				again()
			case err != nil:
				done(nil, err)
			default:
				respond(pl.view.state.Placement)
			}
		})
	}
}
