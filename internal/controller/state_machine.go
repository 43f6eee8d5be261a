// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

// stateMachine applies the committed entries of the raft log to the State, and notifies the parts that wait for them.
// It implements machine, and runs on the goroutine of consensus.
type stateMachine struct {
	view       *view
	storage    *storage
	consensus  *consensus
	proposer   *proposer
	outbox     *outbox
	membership *membership

	metadataWake wakeup // It is signaled when the metadata may have changed.
	changed      func() // Config.Changed, which may be nil.
}

// entry is an entry of the raft log.
type entry struct {
	ID    uint64 `json:"id"` // of the proposal
	Event Event  `json:"event"`
}

func decodeEntry(b []byte) (e entry, err error) {
	if err := json.Unmarshal(b, &e); err != nil {
		return e, fmt.Errorf("decode raft entry: %w", err)
	}
	if e.Event.Upgrade != nil {
		return e, checkUnderstood(e.Event.Upgrade.Format)
	}
	if e.Event == (Event{}) {
		return e, fmt.Errorf("raft entry %.100q is of a kind that this version does not know: "+
			"install the version of the other controllers", b)
	}
	return e, nil
}

// restore implements machine.
func (sm *stateMachine) restore(b []byte) error {
	s := new(State)
	if err := json.Unmarshal(b, s); err != nil {
		return err
	}
	if err := checkUnderstood(s.Format); err != nil {
		return err
	}
	sm.view.mu.Lock()
	sm.view.state = s
	sm.view.mu.Unlock()
	sm.nodesChanged()
	return nil
}

// check implements machine.
func (sm *stateMachine) check(kind content, b []byte) error {
	switch kind {
	case contentState:
		if err := javajson.UnmarshalUntrusted(b, new(State)); err != nil { // unlike json, it limits the memory
			return err
		}
		s := new(State)
		if err := json.Unmarshal(b, s); err != nil {
			return err
		}
		if s.ID != sm.storage.cluster {
			return errors.New("it is the state of another cluster")
		}
		return cmp.Or(checkUnderstood(s.Format), s.check())
	case contentEvent:
		e, err := decodeEntry(b)
		if err == nil && len(b) > maxEvent && e.Event.Metadata == nil {
			return errors.New("the event is too large")
		}
		return err
	case contentNodes:
		if len(b) > 0 {
			return json.Unmarshal(b, new([]Node))
		}
	}
	return nil
}

// encode implements machine.
func (sm *stateMachine) encode() ([]byte, error) { return json.Marshal(sm.view.state) }

// apply implements machine.
func (sm *stateMachine) apply(b []byte) error {
	e, err := decodeEntry(b)
	if err != nil {
		return err
	}
	sm.view.mu.Lock()
	groups, placement := sm.view.state.GroupCount, sm.view.state.Placement
	r := sm.view.state.Apply(e.Event)
	changed := sm.view.state.GroupCount > groups || sm.view.state.Placement != placement || e.Event.Mirror != nil
	sm.view.mu.Unlock()
	if changed && sm.changed != nil {
		sm.changed()
	}
	if r.Err == nil && (e.Event.Register != nil || e.Event.ApplyID != nil || e.Event.Remove != nil || changed) {
		sm.outbox.connect()
	}
	if e.Event.Upgrade != nil {
		sm.nodesChanged() // The controllers without a vote may have become bystanders.
	}
	if e.Event.Metadata != nil {
		sm.metadataWake.signal()
	}
	sm.proposer.applied(e, r)
	return nil
}

// applyNodes implements machine. The context is the list of new or changed nodes.
func (sm *stateMachine) applyNodes(changes []*raftpb.ConfChangeSingle, context []byte) error {
	var nodes []Node
	if len(context) > 0 {
		if err := json.Unmarshal(context, &nodes); err != nil {
			return fmt.Errorf("decode change of controllers: %w", err)
		}
	}
	sm.view.mu.Lock()
	for _, change := range changes {
		if change.GetType() == raftpb.ConfChangeRemoveNode {
			sm.view.state.removeNode(change.GetNodeId())
		}
	}
	for _, n := range nodes {
		if slices.ContainsFunc(changes,
			func(change *raftpb.ConfChangeSingle) bool { return change.GetNodeId() == n.ID }) {
			sm.view.state.setNode(n)
		}
	}
	sm.view.mu.Unlock()
	sm.membership.endChange()
	sm.nodesChanged()
	return nil
}

// nodesChanged updates the connections, and ends WaitJoined when this server is in the list.
func (sm *stateMachine) nodesChanged() {
	sm.view.mu.Lock()
	sm.view.forgetMovesLocked()
	sm.view.voters = slices.Clone(sm.consensus.conf.GetVoters())
	sm.view.updateBystanderLocked()
	if i := slices.IndexFunc(sm.view.state.Nodes, func(n Node) bool { return n.ID == sm.view.id }); i >= 0 {
		sm.view.addr = sm.view.addrOfNode(sm.view.state.Nodes[i])
		select {
		case <-sm.view.joined:
		default:
			sm.view.joinedAt = time.Now()
			close(sm.view.joined)
		}
	}
	sm.view.mu.Unlock()
	sm.metadataWake.signal()
	sm.outbox.connect()
	if sm.changed != nil {
		sm.changed()
	}
}
