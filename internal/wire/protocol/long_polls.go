// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// EndLongPollsHeader is the header of END_LONG_POLLS (900021, Goddard only). The broker answers the pulls, pops and
// notifications that wait for messages on the same connection, as if their time had ended.
//
// A server sends the request before it closes a connection on which it has relayed long polls. If it only closed the
// connection, a response with leased messages could be on its way. Nobody would get these messages until their
// invisible time ends.
type EndLongPollsHeader struct {
	// ClientMoves is true if the client of the connection will connect through another server. The broker then keeps
	// the client in its consumer groups for one heartbeat interval after the connection has closed.
	ClientMoves bool `header:"clientMoves"`
	// ClientLeft is true if the client's connection to the listener has ended. If the listener's connection ends without
	// this notice, the listener has failed, and the broker expects the client to move.
	ClientLeft bool `header:"clientLeft,omitempty"`
}
