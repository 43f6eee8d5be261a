// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// promised is what a voter must remember: it has told it to others.
type promised struct {
	term, vote, last uint64
}

// voterSteps does what raft may ask for, in a random order. It returns at the first error of the disk.
func voterSteps(s *storage, rng *rand.Rand, p *promised) error {
	conf := &raftpb.ConfState{Voters: []uint64{1}}
	for range 12 {
		last, _ := s.LastIndex()
		h := &raftpb.HardState{Term: new(max(p.term, 1)), Vote: new(p.vote), Commit: new(last)}
		var entries []*raftpb.Entry
		switch rng.IntN(6) {
		case 0: // a vote in a new term
			h.Term, h.Vote = new(p.term+1), new(rng.Uint64N(3)+1)
		case 1:
			stored, _, _ := s.InitialState()
			if err := s.compact(stored.GetCommit(), conf, []byte("{}")); err != nil { // up to what is applied
				return err
			}
			continue
		case 2: // a snapshot of the leader
			last += 5
			h.Commit = new(last)
			err := s.install(&raftpb.Snapshot{Data: []byte("{}"), Metadata: &raftpb.SnapshotMetadata{Index: new(last), Term: h.Term, ConfState: conf}}, h)
			if err != nil {
				return err
			}
		default:
			entries = []*raftpb.Entry{{Index: new(last + 1), Term: h.Term, Data: []byte("x")}}
		}
		if err := s.write(h, entries, true); err != nil {
			return err
		}
		last, _ = s.LastIndex()
		*p = promised{h.GetTerm(), h.GetVote(), last}
	}
	return s.close()
}

// The power goes at each operation of the disk in turn. A voter never forgets its vote or a stored entry, and raft can start.
func TestVoterRemembersAfterPowerCut(t *testing.T) {
	t.Parallel()
	for cut := 1; ; cut++ {
		finished := 0
		for seed := range uint64(4) {
			disk := faultfs.NewDisk()
			disk.CutPowerAt(cut)
			var p promised
			s, err := openStorage(disk, "/data/controller", 7)
			if err == nil {
				s.cluster = "c"
				if err = s.install(&raftpb.Snapshot{Data: []byte("{}"), Metadata: &raftpb.SnapshotMetadata{
					Index: new(uint64(1)), Term: new(uint64(1)), ConfState: &raftpb.ConfState{Voters: []uint64{1}},
				}}, &raftpb.HardState{Term: new(uint64(1)), Commit: new(uint64(1))}); err == nil {
					p = promised{term: 1, last: 1}
					err = voterSteps(s, rand.New(rand.NewPCG(seed, 0)), &p)
				}
			}
			if err == nil {
				finished++
			}
			after, err := openStorage(disk.AfterPowerCut(seed), "/data/controller", 8)
			if err != nil {
				t.Fatalf("power cut at operation %d, seed %d: %v", cut, seed, err)
			}
			h, _, _ := after.InitialState()
			last, _ := after.LastIndex()
			if h.GetTerm() < p.term || h.GetTerm() == p.term && p.vote != 0 && h.GetVote() != p.vote || last < p.last || p.last > 0 && after.nodeID != 7 {
				t.Fatalf("power cut at operation %d, seed %d: node %d has term %d, vote %d and %d entries, promised were %+v",
					cut, seed, after.nodeID, h.GetTerm(), h.GetVote(), last, p)
			}
			c := newConsensus(after, discard)
			c.attach(nothing{}, nothing{}, nothing{})
			if err := c.open(); err != nil {
				t.Fatalf("power cut at operation %d, seed %d: raft does not start: %v", cut, seed, err)
			}
		}
		if finished == 4 {
			return
		}
	}
}

// A damaged, truncated or old journal may lack a vote, so the server must not continue with it.
func TestDamagedJournalStopsVoter(t *testing.T) {
	t.Parallel()
	const path = "/data/controller/state.json.journal"
	for _, test := range []struct {
		situation string
		damage    func(old, b []byte) []byte // old is the journal before the last vote
		stops     bool
	}{
		{"no damage", func(_, b []byte) []byte { return b }, false},
		{"a record was being written", func(_, b []byte) []byte { return append(b, 0, 0, 0, 9, 1) }, false},
		{"a changed byte", func(_, b []byte) []byte { b[9] = 0xff; return b }, true},
		{"the last byte is missing", func(_, b []byte) []byte { return b[:len(b)-1] }, true},
		{"it is empty", func(_, b []byte) []byte { return nil }, true},
		{"an old copy", func(old, _ []byte) []byte { return old }, true},
	} {
		disk := faultfs.NewDisk()
		s, err := openStorage(disk, "/data/controller", 7)
		if err != nil {
			t.Fatal(err)
		}
		var old, b []byte
		for term := uint64(1); term < 4; term++ {
			old = b
			if err := s.write(&raftpb.HardState{Term: new(term), Vote: new(term)}, nil, true); err != nil {
				t.Fatal(err)
			}
			if b, err = vfs.ReadFile(disk, path); err != nil {
				t.Fatal(err)
			}
		}
		if err := s.close(); err != nil {
			t.Fatal(err)
		}
		if err := vfs.WriteFile(disk, path, test.damage(old, b)); err != nil {
			t.Fatal(err)
		}
		s, err = openStorage(disk, "/data/controller", 8)
		if (err != nil) != test.stops || err != nil && !strings.Contains(err.Error(), "remove /data/controller") {
			t.Errorf("%s: %v", test.situation, err)
		}
		if err == nil {
			_ = s.close()
		}
	}
}

// A server that has lost committed entries, but no vote, must not vote either.
func TestMissingEntriesStopVoter(t *testing.T) {
	t.Parallel()
	disk := faultfs.NewDisk()
	s, err := openStorage(disk, "/data/controller", 7)
	if err != nil {
		t.Fatal(err)
	}
	vote := &raftpb.HardState{Term: new(uint64(1)), Vote: new(uint64(7)), Commit: new(uint64(0))}
	err = errors.Join(s.write(vote, nil, true))
	old, readErr := vfs.ReadFile(disk, "/data/controller/state.json.journal")
	committed := &raftpb.HardState{Term: vote.Term, Vote: vote.Vote, Commit: new(uint64(1))}
	err = errors.Join(err, readErr, s.write(nil, []*raftpb.Entry{{Index: new(uint64(1)), Term: vote.Term}}, true), s.write(committed, nil, false), s.close(),
		vfs.WriteFile(disk, "/data/controller/state.json.journal", old))
	if err != nil {
		t.Fatal(err)
	}
	if s, err := openStorage(disk, "/data/controller", 8); err == nil {
		t.Error("the missing entry was not noticed", s.close())
	}
}

// The disk of a controller is full for a while. It does not answer, and continues when there is space.
func TestControllerWithFullDisk(t *testing.T) {
	t.Parallel()
	disk := faultfs.NewDisk()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	c, err := New(Config{Dir: "/controller", Addr: l.Addr().String(), Cluster: "C", Group: "g", FS: disk})
	if err != nil {
		t.Fatal(err)
	}
	s := NewServer(c)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = s.Serve(l) })
	running.Go(func() {
		if err := s.Run(ctx); err != nil {
			t.Error(err)
		}
	})
	defer func() {
		cancel()
		_ = s.Shutdown(ctx)
		running.Wait()
	}()
	if _, err := c.WaitJoined(ctx); err != nil {
		t.Fatal(err)
	}
	apply := func(ctx context.Context, id int64) error {
		resp, err := c.client.Call(ctx, c.cfg.Addr, &remoting.Command{Code: protocol.ControllerApplyBrokerID, Header: header.Of(&protocol.ApplyBrokerIDRequest{
			ClusterName: "C", BrokerName: "g", BrokerID: id, CheckCode: strconv.FormatInt(id, 10),
		})})
		if err == nil && resp.Code != protocol.Success {
			err = &protocol.Error{Code: resp.Code, Remark: resp.Remark}
		}
		return err
	}
	limit, end := context.WithTimeout(ctx, time.Minute)
	defer end()
	id := int64(1)
	for err := errors.New("not yet"); err != nil; err = apply(limit, id) { // until it is the leader
		if limit.Err() != nil {
			t.Fatal(err)
		}
	}
	disk.SetCapacity(disk.UsedBytes())
	for err := error(nil); err == nil; { // the last page of a file has some space
		short, end := context.WithTimeout(ctx, time.Second)
		id++
		err = apply(short, id)
		end()
		if id > 10_000 {
			t.Fatal("the controller stores everything on a full disk")
		}
	}
	disk.SetCapacity(-1)
	for err := errors.New("not yet"); err != nil; err = apply(limit, id+1) {
		if limit.Err() != nil {
			t.Fatalf("with space: %v", err)
		}
	}
}
