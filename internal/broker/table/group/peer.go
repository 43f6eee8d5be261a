// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

import (
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Peer is the connection or stream on which the broker reaches a client. Peers are used as map keys, so the type must
// be comparable, and the values for one connection must be equal. The methods are called concurrently, and must not
// block.
type Peer interface {
	// ID returns a number that is unique in the process. Newer peers have higher numbers.
	ID() uint64
	// RemoteAddr returns the address of the client as "ip:port".
	RemoteAddr() string
	// Closed reports whether the peer is closed. The owner of a closed peer must call Members.Disconnect.
	Closed() bool
	// Close closes the connection or stream.
	Close() error
	// Backlogged reports whether the client reads so slowly that nothing more should be sent now.
	Backlogged() bool

	// MembersChanged notifies a consumer that the members of its group have changed. It does not wait for an answer.
	MembersChanged(group string) error
	// CheckTransaction asks a producer for the outcome of a transaction, and does not wait for the answer. record is
	// the encoded half message, and is valid only during the call.
	CheckTransaction(h *protocol.CheckTransactionHeader, record []byte) error
}

// Asker is the client whose request causes the lookup of a consumer group.
type Asker interface {
	// PeerClosed reports whether the client has gone, so that nobody waits for the answer.
	PeerClosed() bool
}
