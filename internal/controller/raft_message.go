// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"errors"
	"log/slog"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Without a cluster key, anybody can send messages of raft. They can disturb elections, but must neither end a controller nor leave a state
// with which it cannot start again, and the memory that they need is limited.

const (
	maxReceived = 64 << 20 // bytes of raft messages that wait for the goroutine of consensus
	maxParts    = 1 << 16  // entries of a message. The smallest one has 2 bytes, but needs more than 100 bytes of memory
)

// raftMessage serves 900101.
func (c *Controller) raftMessage(x *remoting.Exchange) (*remoting.Command, error) {
	var q protocol.ControllerRaftHeader
	if err := header.Decode(x.Request.Fields, &q); err != nil {
		return nil, err
	}
	if c.looking.Load() {
		c.caller.Store(&q.FromAddr)
		return &remoting.Command{}, nil
	}
	size := int64(x.Request.Size())
	if c.received.Add(size) > maxReceived {
		c.received.Add(-size)
		return nil, errBusy
	}
	m, err := decodeMessage(x.Request.Body)
	if err != nil {
		c.received.Add(-size)
		return nil, protocol.Errorf(protocol.ControllerInvalidRequest, "body is not a raft message: %v", err)
	}
	from := x.Conn.RemoteAddr()
	accepted := c.consensus.tryCall(func() {
		defer c.received.Add(-size)
		c.receive(m, &q, from)
	})
	if !accepted {
		c.received.Add(-size)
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
func (c *Controller) receive(m *raftpb.Message, q *protocol.ControllerRaftHeader, from string) {
	if q.ClusterID != c.storage.cluster || c.ignores(time.Now(), m) {
		return
	}
	if err := c.consensus.check(m); err != nil {
		c.refused.Failed(c.log, slog.LevelWarn, "invalid raft message refused", "addr", from, "type", m.GetType().String(), "err", err)
		return
	}
	if c.addrOf(m.GetFrom()) != q.FromAddr {
		if c.newSenders++; c.newSenders >= maxSenders || c.senders == nil {
			c.senders, c.newSenders = map[uint64]string{}, 0
			c.connect() // closes the connections to them
		}
		c.senders[m.GetFrom()] = q.FromAddr
		c.mu.Lock()
		c.hintLocked(m.GetFrom(), q.FromAddr)
		c.mu.Unlock()
	}
	c.heardFormat(m.GetFrom(), q.Format)
	if t := m.GetType(); t == raftpb.MsgHeartbeat || t == raftpb.MsgApp {
		c.mu.Lock()
		c.led = time.Now()
		c.mu.Unlock()
	}
	c.noteReport(m.GetFrom(), &q.ServerReport)
	c.consensus.step(m)
}

// maxSenders limits the number of addresses of controllers outside the state to which there are connections.
const maxSenders = 100
