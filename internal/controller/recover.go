// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	crand "crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// Recover makes the controller with the files in dir the only one of its cluster, and returns what it knows about the broker groups. It is
// for a cluster whose other controllers are lost, so that there is no majority any more. The cluster gets a new id: earlier members that
// return stop, see findConflict. No server may use the directory. It is an error if runs returns true for the address of another controller.
func Recover(fsys vfs.FS, dir string, runs func(addr, self string) bool) (*State, error) {
	s, err := openMember(fsys, dir)
	if err != nil {
		return nil, err
	}
	state, err := s.recover(runs)
	return state, errors.Join(err, s.close())
}

// LastKnown returns the state from which Recover would start. No server may use the directory.
func LastKnown(fsys vfs.FS, dir string) (*State, error) {
	s, err := openMember(fsys, dir)
	if err != nil {
		return nil, err
	}
	state, _, err := s.lastKnown()
	return state, errors.Join(err, s.close())
}

// InSyncMayLack reports whether a member of the in-sync set may lack the newest acknowledged messages. An ordinary
// election compares the logs of the members, but one after a recovery does not wait for them.
func (g *Group) InSyncMayLack() bool {
	return g.laggards() > 0 || (g.usesLeases() && len(g.InSync) > 1)
}

// openMember opens the files of a controller that belongs to a cluster.
func openMember(fsys vfs.FS, dir string) (*storage, error) {
	if !IsMember(fsys, dir) {
		return nil, fmt.Errorf("%s contains no controller of a cluster", dir)
	}
	return openStorage(fsys, dir, 0)
}

// state returns the state in the last snapshot.
func (s *storage) state() (*State, error) {
	snapshot, err := s.Snapshot()
	if err != nil {
		return nil, err
	}
	state := new(State)
	if len(snapshot.GetData()) == 0 { // accepted by a cluster, but nothing copied yet
		return state, nil
	}
	if err := json.Unmarshal(snapshot.GetData(), state); err != nil {
		return nil, fmt.Errorf("read the controller's state: %w", err)
	}
	return state, nil
}

// lastKnown returns the state after the last entry of the log, and the index of that entry.
func (s *storage) lastKnown() (*State, uint64, error) {
	state, err := s.state()
	if err != nil {
		return nil, 0, err
	}
	snapshot, err := s.Snapshot()
	if err != nil {
		return nil, 0, err
	}
	index := snapshot.GetMetadata().GetIndex()
	last, err := s.LastIndex()
	if err != nil {
		return nil, 0, err
	}
	if last > index {
		// Also those that are not known to be committed: the others may have committed them.
		entries, err := s.Entries(index+1, last+1, math.MaxUint64)
		if err != nil {
			return nil, 0, fmt.Errorf("read raft entries: %w", err)
		}
		for _, e := range entries {
			if e.GetType() != raftpb.EntryNormal || len(e.GetData()) == 0 {
				continue
			}
			decoded, err := decodeEntry(e.GetData())
			if err != nil {
				return nil, 0, err
			}
			state.Apply(decoded.Event)
		}
	}
	return state, last, nil
}

// Limits of the epochs that a recovery skips. The number is random, because another server may be recovered, too.
const minEpochGap, maxEpochGap = 1000, 1 << 20

func (s *storage) recover(runs func(addr, self string) bool) (*State, error) {
	state, last, err := s.lastKnown()
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(state.Nodes, func(n Node) bool { return n.ID == s.nodeID })
	if i < 0 {
		return nil, errors.New("this controller had not joined its cluster completely")
	}
	self, former := state.Nodes[i], Former{ID: state.ID}
	for _, n := range slices.Delete(state.Nodes, i, i+1) {
		if runs(n.Addr, self.Addr) {
			return nil, fmt.Errorf("the server %s of this cluster runs: if it is to continue, nothing needs to be recovered here. Otherwise stop it first", n.Addr)
		}
		former.Servers = append(former.Servers, n.Addr)
	}
	if state.Metadata != nil { // the other servers may have newer copies. If there were none, this may be the second recovery in a row
		state.Metadata.Table.SetOrigin(former.ID, len(former.Servers) == 0)
	}
	state.Nodes, state.ID, state.Former = []Node{self}, crand.Text(), append(state.Former, former)
	// The others may have elected masters that this controller does not know. The next epoch must not be one of theirs: brokers could not
	// find out where their logs differ.
	for _, g := range state.Groups {
		g.MaxEpoch = max(g.MaxEpoch, g.Epoch) + minEpochGap + rand.Int32N(maxEpochGap-minEpochGap)
		g.TwoCopies = false        // The other replicas may be lost for good.
		g.Quorum, g.Fence = 0, nil // So an election must not wait for them either.
	}
	data, err := json.Marshal(state)
	if err != nil {
		return nil, err
	}
	old, _, err := s.InitialState()
	if err != nil {
		return nil, err
	}
	s.cluster = state.ID
	term := old.GetTerm() + 1
	return state, s.install(&raftpb.Snapshot{Data: data, Metadata: &raftpb.SnapshotMetadata{
		Index: new(last + 1), Term: new(term), ConfState: &raftpb.ConfState{Voters: []uint64{s.nodeID}},
	}}, &raftpb.HardState{Term: new(term), Commit: new(last + 1)})
}
