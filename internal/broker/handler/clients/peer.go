// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clients

import (
	"errors"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ConnPeer is the group.Peer of a client of the remoting protocol. Converting it to the interface does not allocate.
type ConnPeer struct{ *remoting.Conn }

var _ group.Peer = ConnPeer{}

// MembersChanged sends NOTIFY_CONSUMER_IDS_CHANGED.
func (p ConnPeer) MembersChanged(group string) error {
	return p.Oneway(&remoting.Command{
		Code: protocol.NotifyConsumerIDsChanged, Header: header.Of(protocol.NotifyConsumerIDsChangedHeader{ConsumerGroup: group}),
	})
}

// CheckTransaction sends CHECK_TRANSACTION_STATE.
func (p ConnPeer) CheckTransaction(h *protocol.CheckTransactionHeader, record []byte) error {
	memory := p.Account().Reservation()
	defer memory.Release()
	if !memory.GrowUrgent(len(record)) {
		return budget.ErrNoMemory // the next round repeats the check
	}
	return p.Oneway(&remoting.Command{Code: protocol.CheckTransactionState, Header: header.Of(h), Body: record})
}

// call is remoting.Conn.Go if the memory has room for the body. Otherwise done gets budget.ErrNoMemory.
func (p ConnPeer) call(req *remoting.Command, timeout time.Duration, done func(*remoting.Command, error)) {
	memory := p.Account().Reservation()
	defer memory.Release()
	if !memory.GrowUrgent(len(req.Body)) {
		done(nil, budget.ErrNoMemory)
		return
	}
	p.Go(req, timeout, done)
}

// ErrOtherProtocol is the error for a request to a client that has no classic connection.
var ErrOtherProtocol = errors.New("the client does not use the remoting protocol")

// CallClient is remoting.Conn.Go for a member of a group. For a client of another protocol, done gets an error.
func CallClient(p group.Peer, req *remoting.Command, timeout time.Duration, done func(*remoting.Command, error)) {
	switch c := p.(type) {
	case ConnPeer:
		c.call(req, timeout, done)
	case *relayedPeer: // the request names the client
		c.call(req, timeout, done)
	default:
		done(nil, unreachable(p))
	}
}

// TellClient is remoting.Conn.Oneway for a member of a group.
func TellClient(p group.Peer, req *remoting.Command) error {
	if c, ok := p.(ConnPeer); ok {
		return c.Oneway(req)
	}
	return unreachable(p)
}

// unreachable returns why a peer without a classic connection gets no requests.
func unreachable(p group.Peer) error {
	if group.IsAway(p) {
		return group.ErrAway
	}
	return ErrOtherProtocol
}
