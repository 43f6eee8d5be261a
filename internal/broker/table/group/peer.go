// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

import (
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Peer is the connection or stream on which the broker reaches a client. Values are compared and used as keys of maps. No method blocks.
type Peer interface {
	// ID returns a number that is unique in the process. Newer peers have higher numbers.
	ID() uint64
	// RemoteAddr returns the address of the client as "ip:port".
	RemoteAddr() string
	// Closed reports whether the peer is closed. Its owner then calls Members.Disconnect.
	Closed() bool
	Close() error
	// Backlogged reports whether the client reads so slowly that nothing more should be sent now.
	Backlogged() bool

	// MembersChanged tells a consumer that the members of its group have changed.
	MembersChanged(group string) error
	// CheckTransaction asks a producer for the outcome of a transaction. record is the encoded half message, and valid during the call.
	CheckTransaction(h *protocol.CheckTransactionHeader, record []byte) error
}

// Asker is the client for which a group is looked up.
type Asker interface {
	// PeerClosed reports whether the client has gone, so that nobody waits for the answer.
	PeerClosed() bool
}
