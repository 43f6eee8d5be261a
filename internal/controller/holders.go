// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// New controllers know nothing of the messages that servers bring along: those of a single server, of a backup, or of a
// cluster whose controllers are lost. Opening a large store takes minutes, so an empty broker would register first and
// become the master. Therefore servers name their groups with messages when they look for a cluster, and the first
// election of such a group waits for their brokers.

// holder is a server that has named groups with messages.
type holder struct {
	groups []string
	heard  time.Time
}

// holderTimeout is how long a server that is no member counts as present after its last request to join.
const holderTimeout = 10 * time.Second

// holders remembers which servers have named groups with messages in their requests to join.
type holders struct {
	view *view
	byID map[uint64]holder // view.mu guards it, because it is read together with the State.
}

func newHolders(v *view) *holders { return &holders{view: v, byID: map[uint64]holder{}} }

// noteHolderLocked stores the groups of ControllerJoinRequest.Groups or ControllerJoinResponse.Groups.
func (hs *holders) noteHolderLocked(now time.Time, id uint64, groups string) {
	maps.DeleteFunc(hs.byID, func(other uint64, h holder) bool { return !hs.isPresentLocked(now, other, h) })
	if _, known := hs.byID[id]; groups != "" && len(groups) <= maxRequest && (known || len(hs.byID) < 2*maxNodes) {
		hs.byID[id] = holder{strings.Split(groups, ";"), now}
	}
}

func (hs *holders) isPresentLocked(now time.Time, id uint64, h holder) bool {
	return now.Sub(h.heard) < holderTimeout || slices.ContainsFunc(hs.view.state.Nodes, func(n Node) bool {
		return n.ID == id
	})
}

// addHolders stores in the state of a new cluster which of its first servers have messages, and gives it enough groups
// for them.
func (s *State) addHolders(servers []protocol.ControllerJoinResponse) {
	possible := s.possibleGroups()
	for _, h := range servers {
		for name := range strings.SplitSeq(h.Groups, ";") {
			i := slices.Index(possible, name)
			if i < 0 && (s.Placement == nil || !isPlacedName(name)) {
				continue // a group of that server alone, see waitsForHolderLocked
			}
			if i > 0 {
				s.GroupCount = max(s.GroupCount, min(i+1, MaxGroups))
			}
			if g, server := s.addGroup(s.Cluster, name),
				nodeName(uint64(h.NodeID)); !slices.Contains(g.Holders, server) {
				g.Holders = append(g.Holders, server)
			}
		}
	}
}

// hasBrokerOf reports whether a broker of a server has registered.
func (g *Group) hasBrokerOf(server string) bool {
	return slices.ContainsFunc(g.Replicas, func(r *Replica) bool { return r.Server == server })
}

// waitsForHolderLocked returns an *ElectionError if a group has had no master yet, and a server has messages of it
// whose broker has not registered. Those of Group.Holders outlast a change of the leader. The others have asked to join
// since.
func (hs *holders) waitsForHolderLocked(now time.Time, g *Group) error {
	if g.Epoch > 0 || hs.view.state.Mirror.Group(g.Name) != nil {
		return nil
	}
	for id, h := range hs.byID {
		if slices.Contains(h.groups, g.Name) && !g.hasBrokerOf(nodeName(id)) && hs.isPresentLocked(now, id, h) {
			return errHolderMissing(g)
		}
	}
	return nil
}

func errHolderMissing(g *Group) error {
	return &ElectionError{Group: g.Name,
		Why: "a server has messages of this group, and its broker has not started yet. " +
			"The election follows when it has. " +
			"If the server does not come back, 'goddard cluster elect " + g.Name +
			" --id ID' makes another broker the master"}
}

// checkFirstMaster returns an error if an operator has chosen an empty broker as the first master of a group, although
// one with messages runs.
func (l *Liveness) checkFirstMaster(now time.Time, g *Group, chosen *Replica) error {
	for _, r := range g.Replicas {
		if chosen.LogEnd == 0 && r.LogEnd > 0 && l.Alive(now, g, r) {
			return protocol.Errorf(protocol.ControllerElectMasterFailed,
				"broker %d of group %s has no messages, and broker %d (%s) has some: elect that one", chosen.ID, g.Name,
				r.ID, r.Addr)
		}
	}
	return nil
}

// idFor returns the id with which a broker registers, 0 for a new one. The id on its disk may be from earlier
// controllers, and belong to the broker of another server here. It gets a new one if nothing depends on the old one:
// the group has had no master, or the broker is empty.
func (s *State) idFor(q *protocol.RegisterReplicaRequest, previous []string) int64 {
	g := s.Group(q.BrokerName)
	if g == nil || q.Instance == "" {
		return q.BrokerID
	}
	r := g.Replica(q.BrokerID)
	switch {
	case r == nil, r.Instance == q.Instance, r.Server == q.Server, slices.Contains(previous, r.Instance):
		return q.BrokerID
	// the last: a repeated request
	case g.Epoch == 0, q.LogEnd == 0 && !g.IsInSync(r.ID), g.withInstance(q.Instance) != nil:
		return 0
	}
	return q.BrokerID
}
