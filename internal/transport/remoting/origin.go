// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"net/netip"
)

// Origin describes a client that has connected to a listener. The server that has accepted the client sets the Origin on the client's
// connection, and other servers set it on the connections that relay the client's requests.
type Origin struct {
	Addr     netip.AddrPort
	Local    bool   // the client is on this machine
	HasKey   bool   // the client has presented the cluster key
	CertUser string // the user that the client's certificate stands for, or ""
	Unproven bool   // the relaying server is not authenticated, so Addr must not give rights
	Relay    string // identifies the relaying process; "" if it has sent no id, or if nobody relays
}

// SetOrigin makes c stand for the client o: RemoteAddr and IsLocal describe the client from now on.
func (c *Conn) SetOrigin(o Origin) {
	c.remote.Store(&remoteAddr{text: o.Addr.String(), port: o.Addr, origin: &o})
}

// Origin returns the argument of SetOrigin, or nil for a connection that has not come through a listener.
func (c *Conn) Origin() *Origin { return c.remote.Load().origin }
