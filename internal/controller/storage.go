// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// storage is the durable part of raft: the last snapshot, later entries and the vote. raft reads them from memory. The
// file state.json has everything at some moment, its journal the later changes. A record of the journal is a kind and a
// protobuf message:
//
//	1  HardState  term, vote and commit index
//	2  Entry      replaces all entries from its index on
type storage struct {
	*raft.MemoryStorage
	journal *statefile.Journal
	nodeID  uint64
	cluster string // id of the cluster; "": this server belongs to none yet

	lock     io.Closer // so that no other process votes with the same id
	promises vfs.File
	promised promise // content of promises
}

const stateFile = "state.json"

const (
	recordHardState = 1
	recordEntry     = 2
)

// savedState is the content of state.json. A server that belongs to no cluster yet has only a NodeID.
type savedState struct {
	NodeID    uint64          `json:"nodeId"`
	ClusterID string          `json:"clusterId,omitempty"` // of the cluster that has accepted this server
	State     json.RawMessage `json:"state,omitempty"`     // as of the snapshot
	Snapshot  []byte          `json:"snapshot,omitempty"`  // raftpb.SnapshotMetadata
	HardState []byte          `json:"hardState,omitempty"` // raftpb.HardState
	Entries   [][]byte        `json:"entries,omitempty"`   // raftpb.Entry, those after the snapshot
}

// openStorage reads the files in dir. If there are none, it creates them with newID, which must be durable before other
// servers learn of it.
func openStorage(fsys vfs.FS, dir string, newID uint64) (*storage, error) {
	if err := vfs.CreateDir(fsys, dir); err != nil {
		return nil, fmt.Errorf("create the controller's directory: %w", err)
	}
	lock, err := fsys.Lock(filepath.Join(dir, "lock"))
	if errors.Is(err, vfs.ErrLocked) {
		return nil, fmt.Errorf("%s is in use by another server: stop it, or set --data to another directory", dir)
	}
	if err != nil {
		return nil, fmt.Errorf("lock the controller's directory: %w", err)
	}
	s := &storage{MemoryStorage: raft.NewMemoryStorage(), lock: lock}
	path := filepath.Join(dir, stateFile)
	_, err = statefile.Load(fsys, path, func(b []byte) error { return s.load(b) })
	missing := errors.Is(err, fs.ErrNotExist)
	if err != nil && !missing {
		return nil, errors.Join(err, lock.Close())
	}
	if err := s.openPromise(fsys, path+promiseSuffix); err != nil {
		return nil, errors.Join(fmt.Errorf("open the controller's files: %w", err), lock.Close())
	}
	if s.journal, err = statefile.OpenJournal(fsys, path, s.replay); err != nil { // it also syncs the directory
		return nil, errors.Join(err, s.promises.Close(), lock.Close())
	}
	err = s.journal.Damaged()
	switch {
	case err != nil: // the missing record may be a vote
	case missing: // a new server
		s.nodeID = newID
		err = s.save()
		if err == nil {
			return s, nil
		}
		return nil, errors.Join(err, s.close())
	case s.broken():
		err = fmt.Errorf("%s and its journal are older than the last vote of this server: they were truncated, or replaced by an old copy", path)
	default:
		return s, nil
	}
	// A second vote in the same term could elect two leaders.
	return nil, errors.Join(fmt.Errorf("%w: remove %s, then this server joins the cluster again as a new one", err, dir), s.close())
}

// close closes the files.
func (s *storage) close() error {
	return errors.Join(s.journal.Close(), s.promises.Close(), s.lock.Close())
}

// load reads the content of state.json.
func (s *storage) load(b []byte) error {
	var f savedState
	if err := json.Unmarshal(b, &f); err != nil {
		return err
	}
	if f.NodeID == 0 {
		return errors.New("the node id is missing")
	}
	memory := raft.NewMemoryStorage()
	if len(f.Snapshot) > 0 {
		meta := new(raftpb.SnapshotMetadata)
		if err := proto.Unmarshal(f.Snapshot, meta); err != nil {
			return fmt.Errorf("snapshot: %w", err)
		}
		if err := memory.ApplySnapshot(&raftpb.Snapshot{Metadata: meta, Data: f.State}); err != nil {
			return fmt.Errorf("snapshot: %w", err)
		}
	}
	s.MemoryStorage, s.nodeID, s.cluster = memory, f.NodeID, f.ClusterID
	if len(f.HardState) > 0 {
		if err := s.replay(append([]byte{recordHardState}, f.HardState...)); err != nil {
			return err
		}
	}
	for _, e := range f.Entries {
		if err := s.replay(append([]byte{recordEntry}, e...)); err != nil {
			return err
		}
	}
	return nil
}

// replay adds a record of the journal. The old journal has records that state.json contains already. Repeating them in
// order leads to the same result.
func (s *storage) replay(record []byte) error {
	switch record[0] {
	case recordHardState:
		h := new(raftpb.HardState)
		if err := proto.Unmarshal(record[1:], h); err != nil {
			return fmt.Errorf("vote: %w", err)
		}
		return s.SetHardState(s.newest(h))
	case recordEntry:
		e := new(raftpb.Entry)
		if err := proto.Unmarshal(record[1:], e); err != nil {
			return fmt.Errorf("entry: %w", err)
		}
		if last, _ := s.LastIndex(); e.GetIndex() > last+1 {
			return fmt.Errorf("entry %d follows entry %d", e.GetIndex(), last)
		}
		if term, err := s.Term(e.GetIndex()); err == nil && term == e.GetTerm() {
			return nil // Append would remove the later entries, which the journal lacks if the disk was full
		}
		return s.Append([]*raftpb.Entry{e})
	}
	return fmt.Errorf("record of unknown kind %d: it was written by a newer version", record[0])
}

// newest returns the newer one of h and the present HardState. The old journal may have older ones than state.json.
func (s *storage) newest(h *raftpb.HardState) *raftpb.HardState {
	old, _, _ := s.InitialState()
	switch {
	case old.GetTerm() > h.GetTerm():
		return old
	case old.GetTerm() == h.GetTerm():
		return &raftpb.HardState{Term: h.Term, Vote: new(cmp.Or(old.GetVote(), h.GetVote())), Commit: new(max(old.GetCommit(), h.GetCommit()))}
	}
	return h
}

// install replaces everything by a snapshot of the leader.
func (s *storage) install(snapshot *raftpb.Snapshot, h *raftpb.HardState) error {
	if err := s.ApplySnapshot(snapshot); err != nil {
		return err
	}
	if !raft.IsEmptyHardState(h) {
		if err := s.SetHardState(h); err != nil {
			return err
		}
	}
	return s.save()
}

// write stores the changes of a raft.Ready. If sync is set, they are durable when it returns.
func (s *storage) write(h *raftpb.HardState, entries []*raftpb.Entry, sync bool) error {
	var last uint64
	add := func(kind byte, m proto.Message) error {
		b, err := proto.MarshalOptions{}.MarshalAppend([]byte{kind}, m)
		if err != nil {
			return fmt.Errorf("encode raft state: %w", err)
		}
		last = s.journal.Append(b)
		return nil
	}
	for _, e := range entries {
		if err := add(recordEntry, e); err != nil {
			return err
		}
	}
	if err := s.Append(entries); err != nil {
		return fmt.Errorf("append raft entries: %w", err)
	}
	if !raft.IsEmptyHardState(h) {
		if err := add(recordHardState, h); err != nil {
			return err
		}
		if err := s.SetHardState(h); err != nil {
			return err
		}
	}
	if sync && last > 0 {
		if err := s.journal.WaitDurable(last); err != nil {
			return err
		}
	}
	return s.promise()
}

// keptEntries is the number of entries before a snapshot that stay in memory, so that a follower that is a little behind
// needs no snapshot.
const keptEntries = 200

// compact makes a snapshot of the state after entry index, and writes state.json.
func (s *storage) compact(index uint64, conf *raftpb.ConfState, state []byte) error {
	if _, err := s.CreateSnapshot(index, conf, state); err != nil && !errors.Is(err, raft.ErrSnapOutOfDate) {
		return fmt.Errorf("create raft snapshot: %w", err)
	}
	if first, _ := s.FirstIndex(); index > first+keptEntries {
		if err := s.Compact(index - keptEntries); err != nil {
			return fmt.Errorf("remove old raft entries: %w", err)
		}
	}
	return s.save()
}

// save writes state.json. The goroutine that calls write must call it, too.
func (s *storage) save() error {
	b, err := s.encode()
	if err != nil {
		return err
	}
	if err := s.journal.Rewrite(func() []byte { return b }); err != nil {
		return err
	}
	return s.promise()
}

// saveAfterFailure is save after a write has failed. The journal then lacks entries, and may have the ones that they replace. The first save
// makes it the old journal, which a start still replays, and the second one removes it.
func (s *storage) saveAfterFailure() error {
	if err := s.save(); err != nil {
		return err
	}
	return s.save()
}

func (s *storage) encode() ([]byte, error) {
	f := savedState{NodeID: s.nodeID, ClusterID: s.cluster}
	snapshot, err := s.Snapshot()
	if err != nil {
		return nil, err
	}
	index := snapshot.GetMetadata().GetIndex()
	if index > 0 {
		f.State = snapshot.GetData()
		if f.Snapshot, err = proto.Marshal(snapshot.GetMetadata()); err != nil {
			return nil, err
		}
	}
	h, _, err := s.InitialState()
	if err != nil {
		return nil, err
	}
	if !raft.IsEmptyHardState(h) {
		if f.HardState, err = proto.Marshal(h); err != nil {
			return nil, err
		}
	}
	if last, _ := s.LastIndex(); last > index {
		entries, err := s.Entries(index+1, last+1, ^uint64(0))
		if err != nil {
			return nil, fmt.Errorf("read raft entries: %w", err)
		}
		for _, e := range entries {
			b, err := proto.Marshal(e)
			if err != nil {
				return nil, err
			}
			f.Entries = append(f.Entries, b)
		}
	}
	return json.Marshal(f)
}

// IsMember reports whether the controller with this directory belongs to a cluster.
func IsMember(fsys vfs.FS, dir string) bool {
	var f savedState
	_, err := statefile.Peek(fsys, filepath.Join(dir, stateFile), func(b []byte) error { return json.Unmarshal(b, &f) })
	return err == nil && f.ClusterID != ""
}
