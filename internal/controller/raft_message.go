// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Without a cluster key, anybody can send messages of raft. They can disturb elections, but must neither end a
// controller nor leave a state with which it cannot start again, and the memory that they need is limited.

const (
	maxReceived = 64 << 20 // bytes of raft messages that wait for the goroutine of consensus
	// entries of a message. The smallest one has 2 bytes, but needs more than 100 bytes of memory
	maxParts = 1 << 16
)

// inbox receives the raft messages of the other controllers. It checks each message, hands what the header says about
// the sender to the parts that need it, and passes the message to raft.
type inbox struct {
	log       *slog.Logger
	view      *view
	storage   *storage
	consensus *consensus
	outbox    *outbox
	joiner    *joiner
	health    *healthGuard
	upgrades  *upgrades
	placer    *placer

	// received is the size in bytes of the requests that wait for the goroutine of consensus. Changes of the metadata
	// count, too.
	received *atomic.Int64
	// refused limits the log lines about invalid messages. It belongs to the goroutine of consensus.
	refused faultlog.Fault
	// outdated limits the log lines about controllers whose release is too old.
	outdated faultlog.Fault
}

// raftMessage serves 900101.
func (in *inbox) raftMessage(x *remoting.Exchange) (*remoting.Command, error) {
	var q protocol.ControllerRaftHeader
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		return nil, err
	}
	if err := dataformat.CheckRelease(q.Format); err != nil {
		in.outdated.Failed(in.log, slog.LevelError, "the messages of another controller are refused", "addr", q.FromAddr, "err", err)
		return nil, protocol.Errorf(protocol.ControllerInvalidRequest, "%v", err)
	}
	if in.joiner.noteCaller(q.FromAddr) {
		return &remoting.Command{}, nil
	}
	size := int64(x.Request.Size())
	if in.received.Add(size) > maxReceived {
		in.received.Add(-size)
		return nil, errBusy
	}
	m, err := decodeMessage(x.Request.Body)
	if err != nil {
		in.received.Add(-size)
		return nil, protocol.Errorf(protocol.ControllerInvalidRequest, "body is not a raft message: %v", err)
	}
	from := x.Conn.RemoteAddr()
	accepted := in.consensus.tryCall(func() {
		defer in.received.Add(-size)
		in.receive(m, &q, from)
	})
	if !accepted {
		in.received.Add(-size)
	}
	return &remoting.Command{}, nil
}

// decodeMessage decodes a raft message. It refuses those that would need far more memory than their size.
func decodeMessage(b []byte) (*raftpb.Message, error) {
	m := new(raftpb.Message)
	responses := m.ProtoReflect().Descriptor().Fields().ByName("responses").Number()
	parts := 0
	for rest := b; len(rest) > 0; {
		number, kind, n := protowire.ConsumeField(rest)
		if n < 0 {
			return nil, protowire.ParseError(n)
		}
		if kind == protowire.BytesType {
			parts++
		}
		if number == responses || parts > maxParts {
			return nil, errors.New("it has too many parts")
		}
		rest = rest[n:]
	}
	return m, proto.Unmarshal(b, m)
}

// receive passes a message to raft. from is the address from which it came.
func (in *inbox) receive(m *raftpb.Message, q *protocol.ControllerRaftHeader, from string) {
	if q.ClusterID != in.storage.cluster || in.health.ignores(time.Now(), m) {
		return
	}
	if err := in.consensus.check(m); err != nil {
		in.refused.Failed(in.log, slog.LevelWarn, "invalid raft message refused", "addr", from, "type",
			m.GetType().String(), "err", err)
		return
	}
	in.outbox.noteSender(m.GetFrom(), q.FromAddr)
	in.upgrades.heardFormat(m.GetFrom(), q.Format)
	if t := m.GetType(); t == raftpb.MsgHeartbeat || t == raftpb.MsgApp {
		in.view.mu.Lock()
		in.view.leaderHeard = time.Now()
		in.view.mu.Unlock()
	}
	in.placer.noteReport(m.GetFrom(), &q.ServerReport)
	in.consensus.step(m)
}
