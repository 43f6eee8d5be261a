// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"encoding/json"
	"log/slog"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/goddard-mq/goddard/internal/observe/events"
)

// membership changes raft's configuration. As the leader, it adds and removes servers, stores their new addresses, and
// chooses which of them vote. It belongs to the goroutine of consensus.
type membership struct {
	log       *slog.Logger
	view      *view
	consensus *consensus
	proposer  *proposer
	outbox    *outbox

	heard    map[uint64]time.Time // When each controller last responded to this leader, by id.
	changing time.Time            // When the pending change was proposed. It is zero if no change is pending.
}

// leaderChanged forgets when the other controllers have responded, because they respond only to the leader.
func (ms *membership) leaderChanged() { ms.heard = map[uint64]time.Time{} }

// responds reports whether a controller has responded to this leader within runningTimeout.
func (ms *membership) responds(now time.Time, id uint64) bool {
	return now.Sub(ms.heard[id]) <= runningTimeout
}

// changeTimeout is the time after which a change of controllers is proposed again.
const changeTimeout = time.Second

// isChanging reports whether a change is pending. No other change of the controllers may be proposed meanwhile.
func (ms *membership) isChanging(now time.Time) bool { return now.Sub(ms.changing) < changeTimeout }

// beginChange holds back changes of the controllers until endChange is called, or changeTimeout has passed.
func (ms *membership) beginChange(now time.Time) { ms.changing = now }

// endChange is called when the pending change is applied.
func (ms *membership) endChange() { ms.changing = time.Time{} }

// voters returns how many of n controllers should vote. In a cluster of two servers, only one votes. With two voters,
// raft would need both votes, so the failure of either server would stop it.
func voters(n int) int {
	switch {
	case n < 3:
		return 1
	case n < 5:
		return 3
	}
	return 5
}

// voterTimeout is the time without a response after which a voter is replaced, if there is another controller that can
// vote. Otherwise a machine that never returns would count as a failed one for ever, and the next failure would be one
// too many.
const voterTimeout = 10 * time.Second

// checkVoters makes other controllers voters if some are missing, do not respond, or are too many.
func (ms *membership) checkVoters(now time.Time) {
	conf := ms.consensus.conf
	var alive, dead, learners []uint64
	ms.consensus.node.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
		if _, known := ms.heard[id]; !known || p.RecentActive || id == ms.view.id {
			ms.heard[id] = now
		}
		switch {
		case !slices.Contains(conf.GetVoters(), id):
			if p.RecentActive && p.Match > 0 {
				learners = append(learners, id)
			}
		case now.Sub(ms.heard[id]) > voterTimeout:
			dead = append(dead, id)
		case id == ms.view.id:
			alive = slices.Insert(alive, 0, id)
		default:
			alive = append(alive, id)
		}
	})
	if len(conf.GetVotersOutgoing()) > 0 || ms.isChanging(now) {
		return
	}
	add, remove := changeVoters(len(ms.view.state.Nodes), alive, dead, learners)
	if len(add)+len(remove)+len(dead) == 0 && ms.allResponded(now, alive) {
		add, remove = ms.view.state.Placement.spreadVotes(alive, learners)
	}
	var changes []*raftpb.ConfChangeSingle
	for _, id := range add {
		changes = append(changes, &raftpb.ConfChangeSingle{Type: raftpb.ConfChangeAddNode.Enum(), NodeId: new(id)})
	}
	for _, id := range remove {
		ms.log.Info("a controller no longer votes", "addr", ms.outbox.addrOf(id), "responds",
			!slices.Contains(dead, id))
		changes = append(changes, &raftpb.ConfChangeSingle{
			Type:   raftpb.ConfChangeAddLearnerNode.Enum(),
			NodeId: new(id),
		})
	}
	if len(changes) > 0 {
		ms.changeNodes(now, changes)
	}
}

// changeVoters returns which controllers of n should begin and which ones should cease to vote. alive and dead are the
// present voters. The first one of alive stays. learners could vote.
func changeVoters(n int, alive, dead, learners []uint64) (add, remove []uint64) {
	missing := voters(n) - len(alive) - len(dead)
	switch replaced := min(len(dead), len(learners)); {
	case missing < 0:
		extra := slices.Concat(alive[1:], dead) // those that do not respond first
		return nil, extra[len(extra)+missing:]
	case missing > 0 && len(learners) >= missing: // all of them in one step
		return learners[:missing], nil
	case replaced > 0:
		return learners[:replaced], dead[:replaced]
	case len(alive) == 3: // of five: without the others, one more can fail
		return nil, dead
	}
	return nil, nil
}

// changeNodes proposes a change of the controllers and of their addresses.
func (ms *membership) changeNodes(now time.Time, changes []*raftpb.ConfChangeSingle, nodes ...Node) {
	change := &raftpb.ConfChangeV2{Changes: changes}
	if len(nodes) > 0 {
		b, err := json.Marshal(nodes)
		if err != nil {
			ms.log.Error("cannot encode a change of controllers", "err", err)
			return
		}
		change.Context = b
	}
	ms.beginChange(now)
	if err := ms.consensus.node.ProposeConfChange(change); err != nil {
		ms.log.Debug("change of controllers was not accepted", "err", err)
	}
}

// maxNodes limits the servers of a cluster: each one connects to all others.
const maxNodes = 200

// admit adds a server to the cluster. It reports whether the server belongs to it already.
func (ms *membership) admit(now time.Time, n Node) bool {
	if i := slices.IndexFunc(ms.view.state.Nodes, func(old Node) bool { return old.ID == n.ID }); i >= 0 &&
		ms.view.state.Nodes[i] == n {
		return true
	}
	if ms.isChanging(now) {
		return false
	}
	if len(ms.view.state.Nodes) >= maxNodes {
		ms.log.Warn("a server cannot join: the cluster has too many", "addr", n.Addr, "limit", maxNodes)
		return false
	}
	changes := []*raftpb.ConfChangeSingle{{Type: raftpb.ConfChangeAddLearnerNode.Enum(), NodeId: new(n.ID)}}
	if slices.Contains(ms.consensus.conf.GetVoters(), n.ID) { // only its address has changed
		changes[0].Type = raftpb.ConfChangeAddNode.Enum()
	}
	// If the cluster lists another id at the same address, the server has lost its disk, and has returned with a new
	// id. Remove the old id. The server must not use it again: it has forgotten how it voted under that id, and could
	// vote twice in the same election.
	if i := slices.IndexFunc(ms.view.state.Nodes,
		func(old Node) bool { return ms.view.addrOfNode(old) == n.Addr && old.ID != n.ID }); i >= 0 {
		old := ms.view.state.Nodes[i].ID
		if slices.Contains(ms.consensus.conf.GetVoters(), old) {
			changes[0].Type = raftpb.ConfChangeAddNode.Enum()
		}
		changes = append(changes, &raftpb.ConfChangeSingle{Type: raftpb.ConfChangeRemoveNode.Enum(), NodeId: new(old)})
		ms.log.Warn("a server has returned with an empty disk and replaces its earlier entry", "addr", n.Addr,
			events.Cluster.Attr())
	}
	ms.changeNodes(now, changes, n)
	return false
}

// storeAddress is a task of the leader: it proposes the new address of a server, if there is one.
func (ms *membership) storeAddress(now time.Time) {
	conf := ms.consensus.conf
	if len(conf.GetVotersOutgoing()) > 0 || ms.isChanging(now) {
		return
	}
	ms.view.mu.Lock()
	reached := ms.view.book.confirmed || len(ms.view.state.Nodes) == 1
	ms.view.mu.Unlock()
	for _, n := range ms.view.state.Nodes {
		addr := ms.view.addrOfNode(n)
		if addr == n.Addr || n.ID == ms.view.id && !reached {
			continue
		}
		kind := raftpb.ConfChangeAddLearnerNode // it keeps its role
		if slices.Contains(conf.GetVoters(), n.ID) {
			kind = raftpb.ConfChangeAddNode
		}
		n.Addr = addr
		ms.changeNodes(now, []*raftpb.ConfChangeSingle{{Type: kind.Enum(), NodeId: new(n.ID)}}, n)
		return
	}
}

// indexOfAddr returns the index of the server with an address, or -1. If a server has moved to the address of one that
// is gone, it is the one that has been silent for longer. Only the leader calls it.
func (ms *membership) indexOfAddr(addr string) int {
	found := -1
	for i, n := range ms.view.state.Nodes {
		if ms.view.addrOfNode(n) == addr &&
			(found < 0 || ms.heard[n.ID].Before(ms.heard[ms.view.state.Nodes[found].ID])) {
			found = i
		}
	}
	return found
}
