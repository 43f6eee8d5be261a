// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

const (
	voterDir = "/data/controller"
	voterID  = 7
)

var voterFiles = []string{"state.json", "state.json.bak", "state.json.journal", "state.json.journal.old", "state.json.promise"}

// usedStorage returns the open storage of a voter that has data in all of its files. The last record of its journal is
// an entry that it has confirmed, but does not know to be committed.
func usedStorage(t *testing.T, voters ...uint64) (*storage, *faultfs.Disk) {
	t.Helper()
	disk := faultfs.NewDisk()
	s, err := openStorage(disk, voterDir, voterID)
	if err != nil {
		t.Fatal(err)
	}
	s.cluster = "c"
	conf := &raftpb.ConfState{Voters: voters}
	state := []byte(`{"id":"c","nodes":[{"id":1,"addr":"other:1"},{"id":7,"addr":"self:1"}]}`)
	hard := func(term, commit uint64) *raftpb.HardState {
		return &raftpb.HardState{Term: new(term), Vote: new(uint64(1)), Commit: new(commit)}
	}
	entry := func(index, term uint64) []*raftpb.Entry {
		return []*raftpb.Entry{{Index: new(index), Term: new(term), Data: []byte("event")}}
	}
	first := &raftpb.SnapshotMetadata{Index: new(uint64(1)), Term: new(uint64(1)), ConfState: conf}
	err = errors.Join(
		s.install(&raftpb.Snapshot{Data: state, Metadata: first}, hard(1, 1)),
		s.write(hard(1, 2), slices.Concat(entry(2, 1), entry(3, 1)), true),
		s.write(hard(2, 2), nil, true),
		s.write(nil, entry(3, 2), true), // A new leader replaces an entry.
		s.compact(2, conf, state),
		s.write(hard(3, 3), nil, true),
		s.write(nil, entry(4, 3), true),
	)
	if err != nil {
		t.Fatal(err)
	}
	return s, disk
}

// flipBit flips a random bit of a file of the voter.
func flipBit(t *testing.T, disk vfs.FS, name string, rng *rand.Rand) {
	t.Helper()
	b, err := vfs.ReadFile(disk, voterDir+"/"+name)
	if err != nil {
		t.Fatal(err)
	}
	b[rng.IntN(len(b))] ^= 1 << rng.IntN(8)
	if err := vfs.WriteFile(disk, voterDir+"/"+name, b); err != nil {
		t.Fatal(err)
	}
}

// remembersAll reports whether s has the id, the state, the vote and the entries of usedStorage.
func remembersAll(s *storage) bool {
	h, _, _ := s.InitialState()
	snapshot, _ := s.Snapshot()
	last, _ := s.LastIndex()
	replaced, _ := s.Term(3)
	return s.nodeID == voterID && s.cluster == "c" && h.GetTerm() == 3 && h.GetVote() == 1 && last == 4 && replaced == 2 &&
		bytes.Equal(snapshot.GetData(), []byte(`{"id":"c","nodes":[{"id":1,"addr":"other:1"},{"id":7,"addr":"self:1"}]}`))
}

// startsAnew reports whether s has another id than usedStorage, nothing of its state, and must join a cluster.
func startsAnew(s *storage) bool {
	h, _, _ := s.InitialState()
	last, _ := s.LastIndex()
	return s.nodeID != voterID && s.nodeID != 0 && s.cluster == "" && s.former != nil && h.GetTerm() == 0 && last == 0
}

func TestScrubbingRepairsFilesOfVoter(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(2, 0))
	for _, name := range voterFiles {
		for range 50 {
			s, disk := usedStorage(t, 1, 2, voterID)
			flipBit(t, disk, name, rng)
			if found := s.scrub(); found.Damage == nil || found.Err != nil {
				t.Fatalf("%s: %+v", name, found)
			}
			if found := s.verify(); found.NeedsRewrite() {
				t.Fatalf("%s, after the repair: %+v", name, found)
			}
			if after, err := openStorage(disk.AfterKill(), voterDir, 8); err != nil || !remembersAll(after) {
				t.Fatalf("%s: the state has changed: %v", name, err)
			}
		}
	}
}

// The power goes at each step of the replacement. The old id never returns.
func TestPowerCutWhileDamagedFilesAreReplaced(t *testing.T) {
	t.Parallel()
	for cut, finished := 1, false; !finished; cut++ {
		for seed := range uint64(6) {
			_, disk := usedStorage(t, 1, 2, voterID)
			flipBit(t, disk, "state.json.journal", rand.New(rand.NewPCG(seed, 0)))
			disk = disk.AfterKill()
			disk.CutPowerAt(cut)
			_, err := openOrReplaceStorage(disk, voterDir, voterID, discard)
			finished = err == nil
			s, err := openOrReplaceStorage(disk.AfterPowerCut(seed), voterDir, voterID, discard)
			if err != nil || !startsAnew(s) {
				t.Fatalf("power cut at operation %d, seed %d: the voter does not start anew: %v", cut, seed, err)
			}
		}
	}
}

func TestOnlyVoterKeepsDamagedFiles(t *testing.T) {
	t.Parallel()
	_, disk := usedStorage(t, voterID)
	flipBit(t, disk, "state.json.journal", rand.New(rand.NewPCG(3, 0)))
	disk = disk.AfterKill()
	for range 2 {
		_, err := openOrReplaceStorage(disk, voterDir, 8, discard)
		if err == nil || !strings.Contains(err.Error(), "state.json.journal") || !strings.Contains(err.Error(), "recover") {
			t.Errorf("the error names no file or no remedy: %v", err)
		}
	}
}

// withUnreadableState returns the disk of usedStorage after a kill. The next read of state.json fails.
func withUnreadableState(t *testing.T, voters ...uint64) *faultfs.Disk {
	t.Helper()
	_, disk := usedStorage(t, voters...)
	disk = disk.AfterKill()
	failed := false
	disk.FailReads(func(op faultfs.Op) error {
		if failed || op.Kind != faultfs.OpRead || op.Path != voterDir+"/state.json" {
			return nil
		}
		failed = true
		return syscall.EIO
	})
	return disk
}

func TestOnlyVoterKeepsUnreadableFiles(t *testing.T) {
	t.Parallel()
	disk := withUnreadableState(t, voterID)
	if _, err := openOrReplaceStorage(disk, voterDir, 8, discard); !errors.Is(err, syscall.EIO) {
		t.Fatalf("got %v, want the error of the disk", err)
	}
	s, err := openOrReplaceStorage(disk, voterDir, 8, discard)
	if err != nil || !remembersAll(s) {
		t.Fatalf("the disk works again, but the state is lost: %v", err)
	}
}

func TestVoterWithUnreadableStateKnowsItsCluster(t *testing.T) {
	t.Parallel()
	s, err := openOrReplaceStorage(withUnreadableState(t, 1, 2, voterID), voterDir, 8, discard)
	if err != nil {
		t.Fatal(err)
	}
	if !startsAnew(s) || s.former.ClusterID != "c" || !slices.Equal(s.former.Servers, []string{"self:1", "other:1"}) {
		t.Errorf("the voter goes on with id %d, and knows %+v", s.nodeID, s.former)
	}
}
