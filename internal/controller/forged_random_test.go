// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// forger creates random raft messages. Most of their fields match the log of the controller under test, which refuses others at once.
type forger struct {
	*rand.Rand
	c *Controller
}

func (f *forger) one(values ...uint64) *uint64 { return new(values[f.IntN(len(values))]) }

func (f *forger) id() *uint64 { return f.one(victimID, 8, 9, strangerID, 78) }

func (f *forger) entry() (raftpb.EntryType, []byte) {
	group := fmt.Sprint(f.IntN(3))
	events := []Event{
		{Register: &Register{Group: group, Addr: "127.0.0.1:1", Instance: fmt.Sprint(f.IntN(9)), Epoch: int32(f.IntN(2) * maxEpoch), Groups: f.IntN(99)}},
		{ApplyID: &ApplyID{Group: group, ID: f.Int64N(4), CheckCode: "127.0.0.1:2;x"}},
		{Alter: &Alter{Group: group, Master: f.Int64N(3), Epoch: int32(f.IntN(3)), InSync: []int64{f.Int64N(4), f.Int64N(4)}, SetEpoch: int32(f.IntN(3))}},
		{Elect: &Elect{Group: group, Epoch: int32(f.IntN(2)), Master: f.Int64N(4), InSync: []int64{f.Int64N(4)}, Lossy: f.IntN(2) == 0}},
		{Remove: &Remove{Group: group, IDs: []int64{f.Int64N(4)}}},
		{Remove: &Remove{Group: group}},
	}
	b, _ := json.Marshal(entry{ID: f.Uint64N(5), Event: events[f.IntN(len(events))]})
	switch f.IntN(10) {
	case 0:
		return raftpb.EntryType(f.IntN(4)), b[:f.IntN(len(b))]
	case 1, 2, 3:
		return raftpb.EntryNormal, b
	}
	change := &raftpb.ConfChangeV2{Transition: raftpb.ConfChangeTransition(f.IntN(3)).Enum()}
	for range f.IntN(4) {
		change.Changes = append(change.Changes, &raftpb.ConfChangeSingle{Type: raftpb.ConfChangeType(f.IntN(4)).Enum(), NodeId: f.id()})
	}
	if f.IntN(2) == 0 {
		change.Context, _ = json.Marshal([]Node{{ID: *f.id(), Addr: "127.0.0.1:3"}})
	}
	b, _ = proto.Marshal(change)
	return raftpb.EntryConfChangeV2, b
}

func (f *forger) message() *raftpb.Message {
	last, _ := f.c.storage.LastIndex()
	status := f.c.consensus.node.BasicStatus()
	index := *f.one(last, last, last, last, status.GetCommit(), status.GetCommit()+1, last+1, 1, 0, last+maxIndexStep, 1<<63)
	logTerm, _ := f.c.storage.Term(min(index, last))
	term := max(*f.one(status.GetTerm(), status.GetTerm(), status.GetTerm(), status.GetTerm()+1, status.GetTerm()-1, status.GetTerm()+maxTermStep), 1)
	types := []raftpb.MessageType{raftpb.MsgApp, raftpb.MsgApp, raftpb.MsgApp, raftpb.MsgApp, raftpb.MsgAppResp, raftpb.MsgVote, raftpb.MsgVoteResp, raftpb.MsgVoteResp,
		raftpb.MsgPreVote, raftpb.MsgPreVoteResp, raftpb.MsgPreVoteResp, raftpb.MsgHeartbeat, raftpb.MsgHeartbeatResp, raftpb.MsgSnap, raftpb.MsgTimeoutNow}
	m := &raftpb.Message{
		Type: types[f.IntN(len(types))].Enum(), From: f.id(), To: new(uint64(victimID)), Term: new(term), Index: new(index), LogTerm: f.one(logTerm, logTerm, logTerm, 0, term),
		Commit: f.one(last, last+1, last+2, index, 0, 1<<63), RejectHint: f.one(last, 0, 1<<63), Reject: new(f.IntN(4) == 0),
	}
	if f.IntN(9) == 0 {
		m.Context = []byte("CampaignTransfer")
	} else if f.IntN(9) == 0 {
		m.Context = []byte{0, 0, 0, 0, 0, 0, 0, byte(f.IntN(5))}
	}
	switch m.GetType() {
	case raftpb.MsgApp:
		for i := range f.Uint64N(4) {
			kind, data := f.entry()
			m.Entries = append(m.Entries, &raftpb.Entry{Type: kind.Enum(), Index: new(index + 1 + i), Term: f.one(term, term, term, max(logTerm, 1)), Data: data})
		}
	case raftpb.MsgSnap:
		s := *f.c.view.state
		if f.IntN(2) == 0 {
			s = *stateOfVictim()
		}
		b, _ := json.Marshal(&s)
		conf := &raftpb.ConfState{Voters: []uint64{*f.id(), *f.id()}, AutoLeave: new(f.IntN(2) == 0)}
		for _, list := range []*[]uint64{&conf.Learners, &conf.VotersOutgoing, &conf.LearnersNext} {
			if f.IntN(3) == 0 {
				*list = append(*list, *f.id())
			}
		}
		m.Snapshot = &raftpb.Snapshot{Data: b, Metadata: &raftpb.SnapshotMetadata{Index: f.one(index, last+1, last+5), Term: f.one(term, max(logTerm, 1)), ConfState: conf}}
	}
	return m
}

// Whatever strangers send, the controller continues, and can start again.
func FuzzForgedMessages(f *testing.F) {
	for seed := range uint64(20) {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, seed uint64) {
		disk := faultfs.NewDisk()
		c := openVictim(t, disk)
		forger := &forger{rand.New(rand.NewPCG(seed, 0)), c}
		step := func(m *raftpb.Message) {
			if m != nil {
				b, _ := proto.Marshal(m)
				if m, err := decodeMessage(b); err == nil {
					c.inbox.receive(m, &protocol.ControllerRaftHeader{ClusterID: "C", FromAddr: "127.0.0.1:1"}, "stranger")
				}
			}
			if forger.IntN(3) == 0 {
				c.consensus.node.Tick()
			}
			if forger.IntN(3) > 0 {
				if err := c.consensus.handleReady(t.Context()); err != nil {
					t.Fatalf("the controller stops: %v", err)
				}
				c.consensus.observer.tick(time.Now())
			}
		}
		for range 300 {
			step(forger.message())
			if forger.IntN(50) == 0 {
				closeVictim(t, c)
				c = openVictim(t, disk)
				forger.c = c
			}
		}
		closeVictim(t, c)
	})
}
