// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package router

import (
	"net/netip"
	"slices"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// OriginOf returns what an accepted connection proves about its client.
func (g Gate) OriginOf(conn *remoting.Conn) remoting.Origin {
	o := remoting.Origin{Addr: conn.RemoteAddrPort(), Local: conn.IsLocal()}
	if o.HasKey = g.Key != nil && g.Key.In(conn.PeerCertificates()); !o.HasKey {
		o.CertUser, _ = g.certUser(conn)
	}
	return o
}

// certUser returns the user that the client's certificate stands for. ok is false if certificates do not identify the client.
func (g *Gate) certUser(conn *remoting.Conn) (user string, ok bool) {
	if o := conn.Origin(); o != nil { // the certificate of the connection may be that of a relaying server
		return o.CertUser, o.CertUser != ""
	}
	if certs := conn.PeerCertificates(); len(certs) > 0 && g.CertUser != nil {
		return g.CertUser(certs), true
	}
	return "", false
}

// maxRelayID is the maximum length of protocol.OriginHeader.Relay, in bytes.
const maxRelayID = 64

// OriginRoute returns the route of DECLARE_ORIGIN. After that request, a connection of a server has only the rights of the client that it
// names. A caller can name no client with more rights than it has itself.
func (g Gate) OriginRoute() Route {
	declare := func(x *remoting.Exchange) (*remoting.Command, error) {
		var h protocol.OriginHeader
		if err := header.Decode(x.Request.Fields, &h); err != nil {
			return nil, err
		}
		addr, err := netip.ParseAddrPort(h.Addr)
		if err != nil {
			return nil, protocol.Errorf(protocol.InvalidParameter, "addr is %.64q: want IP:PORT", h.Addr)
		}
		if len(h.Relay) > maxRelayID {
			return nil, protocol.Errorf(protocol.InvalidParameter, "relay must have at most %d bytes", maxRelayID)
		}
		relay := g.Caller(x)
		o := remoting.Origin{
			Addr: netip.AddrPortFrom(addr.Addr().WithZone(""), addr.Port()), Local: h.Local && x.Conn.IsLocal(), HasKey: h.HasKey && relay.HasKey,
			Unproven: !g.Guard.Unrestricted(auth.Caller(relay)),
			Relay:    h.Relay,
		}
		if !o.Unproven {
			o.CertUser = h.CertUser
		}
		x.Conn.SetOrigin(o)
		resp := &remoting.Command{}
		if g.Enforces() {
			resp.Fields.Add(protocol.EnforcesField, "true")
		}
		return resp, nil
	}
	return Route{Code: protocol.DeclareOrigin, Name: "DECLARE_ORIGIN", Access: Internal.On(Cluster), Handle: declare}
}

// Enforces reports whether access control is on, and does more than log.
func (g Gate) Enforces() bool { return g.Guard != nil && !g.Guard.LogOnly() }

// ofCommands are the Internal requests that commands send, and not only servers.
var ofCommands = []int32{
	protocol.BeginBackup, protocol.ReadBackup, protocol.ActAsMaster, protocol.LeadMirror, protocol.SetFence, protocol.SetRedirect,
	protocol.ControllerElectMaster, protocol.CleanBrokerData, protocol.ControllerRemoveServer, protocol.ControllerChangePlacement,
	protocol.ControllerAnnounceStop, protocol.ChangeCA,
}

// checkOrigin returns an error for a request between servers that has come through a listener.
func (g *Gate) checkOrigin(x *remoting.Exchange, c Caller, r *route) error {
	if x.Conn.Origin() == nil {
		return nil
	}
	if r.Access.Action == Internal && !slices.Contains(ofCommands, r.Code) || r.Code == protocol.RelayConsumers || IsForwarded(&x.Request) {
		return g.reportRefusal(c, r.codeName, protocol.Errorf(protocol.NoPermission,
			"%s is a request between servers, which a listener does not serve: give servers the address of the name server's own port", r.codeName))
	}
	return nil
}

// needsNoUser reports whether a request is admitted without a user, although its route asks for one. A listener sends
// END_LONG_POLLS on the connection of a client, whose secret key it does not have. Listeners refuse that request from
// their clients, so on such a connection it always comes from the listener.
func (r *route) needsNoUser(x *remoting.Exchange) bool {
	return r.anonymous || (r.Code == protocol.EndLongPolls && x.Conn.Origin() != nil)
}
