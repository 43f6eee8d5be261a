// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package router

import (
	"net/netip"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// A gRPC endpoint names its client in this field when it sends the client's message to a master in another process.
// The flag saves all other sends the search for the field. Java brokers ignore both.
const (
	bornHostField = "goddardBornHost"
	flagBornHost  = 1 << 18
)

// SetBornHost adds to a send request the address of the client whose message it carries.
func SetBornHost(req *remoting.Command, client netip.AddrPort) {
	req.Flag |= flagBornHost
	req.Fields.Add(bornHostField, client.String())
}

// BornHost returns the address to store with the message of a send request that the gate has admitted. That is the
// address from SetBornHost if the caller has the rights of a server, and otherwise the address of the connection.
// A client of a listener is never taken for a server. The result gives no rights.
func (g *Gate) BornHost(x *remoting.Exchange) netip.AddrPort {
	own := x.Conn.RemoteAddrPort()
	if x.Request.Flag&flagBornHost == 0 || x.Conn.Origin() != nil {
		return own
	}
	client, err := netip.ParseAddrPort(x.Request.Fields.Text(bornHostField))
	if err != nil || !g.Guard.Unrestricted(auth.Caller(g.Caller(x))) {
		return own
	}
	return netip.AddrPortFrom(client.Addr().WithZone(""), client.Port())
}
