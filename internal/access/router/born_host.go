// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package router

import (
	"net/netip"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/transport/bornhost"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// BornHost returns the address to store with the message of a send request that the gate has admitted. That is the
// address from bornhost.Set if the caller has the rights of a server, and otherwise the address of the connection.
// A client of a listener is never taken for a server. The result gives no rights.
func (g *Gate) BornHost(x *remoting.Exchange) netip.AddrPort {
	client, named := bornhost.Of(&x.Request)
	if !named || x.Conn.Origin() != nil || !g.Guard.Unrestricted(auth.Caller(g.Caller(x))) {
		return x.Conn.RemoteAddrPort()
	}
	return client
}
