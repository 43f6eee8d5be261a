// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

// Heartbeats tell the controllers how many copies a group has, and where. This file stores the conclusions that
// must outlast a restart of the controllers: Group.TwoCopies, Group.Size, Group.Shrinks and Replica.Keeps.

import (
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// NoteCopies is the event that stores what the leader has concluded about the copies of a group.
type NoteCopies struct {
	Group string
	// SetEpoch is the version of the in-sync set that the leader has seen. If the group has another version by now, the
	// event is refused.
	SetEpoch  int32
	TwoCopies bool
	Size      int  `json:",omitempty"`
	Shrinks   bool `json:",omitempty"`
	// Keeps maps the id of a broker to its Replica.Keeps. The field is cleared for all other brokers.
	Keeps map[int64]int64 `json:",omitempty"`
}

var errGroupChanged = &protocol.Error{Code: protocol.SystemBusy, Remark: "the broker group has changed meanwhile"}

// noteCopies applies a NoteCopies event.
func (s *State) noteCopies(e *NoteCopies) (*Group, error) {
	g := s.Group(e.Group)
	if g == nil || g.SetEpoch != e.SetEpoch || e.Size < 0 {
		return g, errGroupChanged
	}
	if g.TwoCopies != e.TwoCopies || g.Size != e.Size || g.Shrinks != e.Shrinks {
		g.TwoCopies, g.Size, g.Shrinks = e.TwoCopies, e.Size, e.Shrinks
		g.SetEpoch++ // Brokers accept only a decision with a higher version, because some controllers may lag.
	}
	for _, r := range g.Replicas {
		r.Keeps = nil
		if from, keeps := e.Keeps[r.ID]; keeps {
			r.Keeps = &from
		}
	}
	return g, nil
}

// NextNote returns the event that brings the stored conclusions about a group up to date. It returns nil if they are up
// to date.
func (l *Liveness) NextNote(now time.Time, s *State, g *Group) *NoteCopies {
	placed := s.Placement.Group(g.Name)
	twoCopies := l.affordsTwoCopies(now, g, placed)
	size, shrinks := s.sizeForMajority(g, g.size(placed)), l.shrinks(now, g, placed)
	stored, wanted := map[int64]int64{}, map[int64]int64{}
	for _, r := range g.Replicas {
		if r.Keeps != nil {
			stored[r.ID] = *r.Keeps
		}
		if from, keeps := l.keptFrom(now, g, r); keeps {
			wanted[r.ID] = from
		}
	}
	if twoCopies == g.TwoCopies && size == g.Size && shrinks == g.Shrinks && maps.Equal(stored, wanted) {
		return nil
	}
	return &NoteCopies{Group: g.Name, SetEpoch: g.SetEpoch, TwoCopies: twoCopies, Size: size, Shrinks: shrinks, Keeps: wanted}
}

// settled returns the replicas that count as copies of a group. placed may be nil.
func (g *Group) settled(placed *PlacedGroup) []*Replica {
	return slices.DeleteFunc(slices.Clone(g.Replicas), func(r *Replica) bool {
		// Java brokers are never in sync. A broker whose disk was replaced does not return.
		return r.Registration == 0 || g.successorOf(r) != nil || moveOn(placed, r.Server) == protocol.MoveCopying
	})
}

// size returns the number of copies that a group is meant to have now. placed may be nil.
func (g *Group) size(placed *PlacedGroup) int {
	size := len(g.settled(placed))
	if placed != nil {
		size = min(size, len(placed.Target)) // A group has an additional replica during a move.
	}
	return size
}

// affordsTwoCopies returns the value that Group.TwoCopies should have. placed may be nil.
//
// The group needs three replicas, so that one stopped server does not stop sends. And two of them must have run in sync
// since the group got that size, or since a recovery or a lossy election. Otherwise sends would stop for as long as the
// first copy takes.
func (l *Liveness) affordsTwoCopies(now time.Time, g *Group, placed *PlacedGroup) bool {
	inSync := 0
	for _, r := range g.settled(placed) {
		if g.IsInSync(r.ID) && r.Suspect == "" && l.runs(now, g, r) {
			inSync++
		}
	}
	return g.size(placed) >= 3 && (g.TwoCopies || inSync >= 2)
}

// copyNotes proposes the events NoteCopies. It belongs to the goroutine of consensus.
type copyNotes struct {
	log      *slog.Logger
	view     *view
	proposer *proposer

	pending map[string]bool // The names of the groups whose event is proposed, but not applied yet.
	checked time.Time
}

// check proposes an event for each group that needs one. The leader calls it at each tick.
func (cn *copyNotes) check(now time.Time) {
	if now.Sub(cn.checked) < HeartbeatInterval {
		return
	}
	cn.checked = now
	for _, g := range cn.view.state.Groups {
		cn.view.mu.Lock()
		e := cn.view.live.NextNote(now, cn.view.state, g)
		cn.view.mu.Unlock()
		if e == nil || cn.pending[g.Name] {
			continue
		}
		changes := e.TwoCopies != g.TwoCopies
		cn.pending[g.Name] = true
		cn.proposer.propose(Event{Copies: e}, func(r Result) {
			delete(cn.pending, e.Group)
			if r.Err == nil && changes {
				cn.log.Info("the number of in-sync replicas that minInSyncReplicas=0 stands for has changed",
					"group", e.Group, "two_copies", e.TwoCopies)
			}
		})
	}
}
