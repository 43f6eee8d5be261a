// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package router

import (
	"crypto/x509"
	"net/netip"
	"slices"

	"github.com/goddard-mq/goddard/internal/access/activity"
	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Caller identifies the sender of a request. For a forwarded request, the caller is the client, not the server that
// forwarded the request.
type Caller auth.Caller

// ClusterKey is the secret that the servers of a cluster share, to authenticate each other. *clusterkey.Key
// implements it.
type ClusterKey interface {
	// In reports whether a peer's TLS certificates prove that it knows the cluster key. Servers and the command-line
	// tool derive their TLS key pair from the cluster key, so In looks for that pair's public key in certs.
	In(certs []*x509.Certificate) bool
	// Retired reports whether a peer's TLS certificates belong to a cluster key that has been replaced since the TLS
	// handshake. The Gate closes such a connection, so that the peer connects again with the new key.
	Retired(certs []*x509.Certificate) bool
	// Missing returns the error with which to refuse a caller that lacks the cluster key. It returns nil if the key is
	// not required. The arguments are the caller's address and, for the error text, the name of the request.
	Missing(addr netip.AddrPort, what string) error
}

// Gate decides whether a caller may make a request. The zero Gate has no cluster key and no access control.
//
// A Router asks its Gate before it calls a handler. Code that calls a broker directly in the same process, without a
// Router, must ask the Gate itself.
type Gate struct {
	Key   ClusterKey  // nil if the cluster has no key
	Guard *auth.Guard // nil if access control is off
	// CertUser returns the user that a client's verified TLS certificates identify, or "" if they identify none.
	// The function may be nil.
	CertUser func([]*x509.Certificate) string
	// Decorate wraps the handler of a Route, for example to apply quotas or to write the audit log. New calls it for
	// every Route of a router. It may be nil.
	//
	// The code that Decorate adds runs only for requests that the Gate has authorized. If a request is forwarded to
	// another broker, the code runs only at the broker that finally serves the request.
	Decorate func(Gate, Route) Route
	// Namespaces adds a client's namespace to the topic and group names in its requests, and removes it from the
	// responses. If it is nil, namespaces are ignored.
	Namespaces *namespace.Edge
	// OpenQueries lets anybody make requests whose Access.Action is Get, List or Known, even if access control is on.
	// These requests only read.
	//
	// Set it in a process without a broker, such as a separate name server. Such a process may not know the users that
	// are defined at the brokers. Without OpenQueries, it would refuse the queries of these users.
	OpenQueries bool
	// BrokerUsers, which may be nil, ends OpenQueries once it is complete. Its users may then make queries, too.
	BrokerUsers *auth.BrokerUsers
	// AllowLocalAdmin is true if clients on this machine may read and change secret keys while access control is off.
	AllowLocalAdmin bool
	// OnRefusal is called when the Gate refuses a request for one of these reasons:
	//   - The caller lacks the cluster key.
	//   - A request that only servers may send has arrived at a port that is meant for clients (see package listener).
	//
	// It is not called if a user is unknown or lacks a right, because Guard reports those refusals. OnRefusal may be
	// nil, and must not block.
	OnRefusal func(auth.Refusal)
}

// Check returns an error if the caller c, who is already authenticated, lacks the permission a. The string what names
// the attempted operation in the error text.
//
// Check takes no topic or group name. A permission such as "send to a topic" therefore passes only if c has it for all
// topics. To check the permission for particular topics or groups, use Route.Rights.
//
// Check does not block. It allocates memory only if it returns an error.
func (g Gate) Check(c Caller, a Access, what string) error {
	if err := g.checkKey(c, a, what); err != nil || !g.needsGuard(a) {
		return err
	}
	k := g.Guard.Begin(auth.Caller(c), what)
	Rights{}.require(k, a, nil)
	return k.End()
}

func (g Gate) checkKey(c Caller, a Access, what string) error {
	switch {
	case !a.declared():
		return errUndeclared
	case a.Action == Internal && !c.HasKey && g.Key != nil:
		return g.reportRefusal(c, what, g.Key.Missing(c.Addr, what))
	}
	return nil
}

// reportRefusal passes the refusal err to g.OnRefusal, and returns err unchanged. A nil err is not reported.
func (g Gate) reportRefusal(c Caller, what string, err error) error {
	if err != nil && g.OnRefusal != nil {
		g.OnRefusal(auth.Refusal{User: c.User, Addr: c.Addr, Request: what, Reason: answerOf(err).Remark})
	}
	return err
}

// CheckSecretKeys checks that the caller c may read or change the secret keys of users, and returns an error otherwise.
// fromServerMachine is true if c is on a machine that runs a server of the cluster.
//
// The keys are protected even while access control is not enforced. Otherwise anybody could read or set a key during
// that time, and use it after an operator has turned access control on.
func (g Gate) CheckSecretKeys(c Caller, fromServerMachine bool, what string) error {
	switch {
	case g.Guard != nil:
		// Access control is on, or only logs violations. In both modes, c needs the cluster key, the role admin or a
		// trusted address.
		return g.Check(c, Manage.On(Cluster), what)
	case c.HasKey, fromServerMachine && g.AllowLocalAdmin:
		// Access control is off, so there are no roles or trusted addresses to check.
		return nil
	}
	return g.reportRefusal(c, what, protocol.Errorf(protocol.NoPermission,
		"cannot %s while access control is off: "+
			"start the servers with --auth, or give servers and commands a cluster key", what))
}

// needsGuard reports whether g.Guard, which checks users and their rights, must check a request with the given Access.
func (g Gate) needsGuard(a Access) bool {
	return g.Guard != nil && a.Action != Open && !(g.OpenQueries && a.isQuery())
}

// isQuery reports whether a request only reads, and needs a user.
func (a Access) isQuery() bool { return a.Action == Known || a.Action == Get || a.Action == List }

// admit authenticates the caller of a request, stores the name of the user in x.User, and checks the user's rights. If
// the client uses a namespace, admit also adds it to the topic and group names in the request. It returns an error if
// the request must be refused.
func (g *Gate) admit(x *remoting.Exchange, r *route) error {
	x.User, x.KeyID = "", ""
	c, identityInHeader := g.caller(x)
	if certs := x.Conn.PeerCertificates(); len(certs) > 0 && g.Key != nil && g.Key.Retired(certs) {
		_ = x.Conn.Close() // the other server then reconnects with the new cluster key
		return protocol.Errorf(protocol.ServiceNotAvailable, "the cluster key has changed: connect again")
	}
	if err := g.checkOrigin(x, c, r); err != nil {
		return err
	}
	if err := g.checkKey(c, r.Access, r.codeName); err != nil {
		return err
	}
	forBrokerUsers := g.BrokerUsers.Complete() && r.Access.isQuery()
	if (!forBrokerUsers && !g.needsGuard(r.Access)) || r.needsNoUser(x) {
		return g.translate(x, r)
	}
	req := &x.Request
	forwarded := IsForwarded(req)
	fields := req.Fields
	if identityInHeader || forwarded {
		fields = withoutCaller(fields)
	}
	guard := g.Guard
	if forBrokerUsers {
		guard = g.BrokerUsers.GuardOf(g.Guard, fields, req.Body)
	}
	k := guard.Begin(auth.Caller(c), r.codeName)
	k.Signed(fields, req.Body)
	// If the request names no user, take the user from the connection's TLS certificate. There are two exceptions:
	//   - The caller has the cluster key. Its certificate names no user.
	//   - Another server has forwarded the request. The certificate belongs to that server, not to the client.
	if !c.HasKey && !identityInHeader && !forwarded && k.User() == "" {
		if user, ok := g.certUser(x.Conn); ok {
			k.Certified(user)
		}
	}
	if guard == g.Guard { // A broker's user must not be taken for a user of this process with the same name.
		x.User, x.KeyID = k.User(), k.KeyID()
	}
	// Add the namespace to the names in the request. This must come after the signature check, because the client has
	// signed the original names. It must come before the rights check, because rights refer to names that include the
	// namespace. Skip this work for an unknown caller, whose request is refused below anyway.
	if !k.Anonymous() {
		if err := g.translate(x, r); err != nil {
			// k holds the state of this request's permission check, and End frees it for reuse. End also returns the
			// result of that check, which does not matter here, because the request fails with err anyway.
			_ = k.End()
			return err
		}
	} else if r.Rights.Lasts == LongPoll || req.Code == protocol.GetConsumerListByGroup {
		k.OfMember(g.claimedGroup(req))
	}
	// Have the connection closed if the user loses a permission while the request is still in effect, for example while
	// a long poll waits for messages. Make an exception for a request that a replica has forwarded, because the replica
	// uses the same connection for its other clients.
	//
	// A client might pretend to be a replica, to keep receiving messages after it has lost the permission:
	//   - It cannot fake identityInHeader, which requires the cluster key.
	//   - It can put ForwardedMark into its request, so that mark is trusted only in a long poll. A poll with the mark
	//     stops waiting after at most one second, and the client's next poll is checked again.
	fromReplica := identityInHeader || (forwarded && r.Rights.Lasts == LongPoll)
	if r.Rights.Lasts != Brief && !fromReplica {
		k.Lasts(x.Conn)
	}
	if r.unchecked {
		k.Known()
	} else if !g.requireInNamespace(k, x, r.Access) {
		r.Rights.require(k, r.Access, req)
	}
	if r.Rights.Joins != nil && !fromReplica && r.Rights.Joins(x) {
		k.Lasts(x.Conn)
	}
	return k.End()
}

// claimedGroup returns the full name of the consumer group in a request that has not been translated, or "".
func (g *Gate) claimedGroup(req *remoting.Command) string {
	group, name := req.Fields.Text("consumerGroup"), req.Fields.Text(namespace.Field)
	if group == "" || name == "" || g.Namespaces == nil || g.Namespaces.Mode() != namespace.On {
		return group
	}
	return namespace.Full(name, group)
}

// ForwardedMark is the remark of a request that a replica has forwarded to its master. A request with this remark
// is never forwarded again.
const ForwardedMark = string(protocol.MarkForwarded)

// IsForwarded reports whether a request has the ForwardedMark. Any client can set it, so it proves nothing about the sender.
func IsForwarded(req *remoting.Command) bool { return protocol.MarkForwarded.Matches(req.Remark) }

// These are the header fields in which a forwarded request carries the identity of its original caller.
const (
	callerAddrField    = "goddardCallerAddr"
	callerKeyField     = "goddardCallerKey"
	callerUserField    = "goddardCallerUser"
	callerKeyIDField   = "goddardCallerKeyID"
	callerRelayedField = "goddardCallerRelayed"
)

// flagCarried is a bit in the flags of a forwarded request. It tells the master that the header fields with the
// caller's identity were written by the forwarding replica, and not by the client.
//
// The flag protects against a forged identity at a replica that does not call CarryIn, because its master may be Java:
//  1. A client adds the identity fields to its own request.
//  2. The replica forwards all fields. But it never forwards a client's flags.
//  3. The master sees that flagCarried is missing, and ignores the identity fields.
const flagCarried = 1 << 16

// Caller returns who has sent the request x, which must already have passed the Gate's access check.
//
// For a forwarded request, Caller returns the original client, which the forwarding server names in header fields.
// Anybody could forge these fields, so they are trusted only on a connection that has the cluster key.
func (g Gate) Caller(x *remoting.Exchange) Caller {
	c, _ := g.caller(x)
	if x.User != "" {
		c.User, c.KeyID = x.User, x.KeyID
	}
	return c
}

// Actor returns what records the activity of the caller of x, which must already have passed the Gate's access check.
func (g *Gate) Actor(x *remoting.Exchange) activity.Actor {
	if x.User == "" {
		return activity.Actor{}
	}
	return g.Guard.Actor(auth.Caller(g.Caller(x)))
}

// caller returns who has sent the request x, without checking its signature. Normally the identity comes from the
// connection. identityInHeader is true if it comes from header fields that a forwarding server has added.
func (g *Gate) caller(x *remoting.Exchange) (c Caller, identityInHeader bool) {
	if o := x.Conn.Origin(); o != nil {
		return Caller{Addr: o.Addr, HasKey: o.HasKey, Relayed: o.Unproven}, false
	}
	req := &x.Request
	c = Caller{Addr: x.Conn.RemoteAddrPort(), Relayed: IsForwarded(req)}
	if certs := x.Conn.PeerCertificates(); len(certs) == 0 || g.Key == nil || !g.Key.In(certs) {
		return c, false
	}
	addr, named := req.Fields.Get(callerAddrField)
	switch {
	case c.Relayed && (!named || req.Flag&flagCarried == 0):
		return c, false
	case !named:
		c.HasKey = true
		return c, false
	}
	// Ignore a parse error. It means that the forwarding server did not know the client's address, and c.Addr is then
	// the zero value.
	c.Addr, _ = netip.ParseAddrPort(string(addr))
	_, c.HasKey = req.Fields.Get(callerKeyField)
	_, c.Relayed = req.Fields.Get(callerRelayedField)
	c.User = req.Fields.Text(callerUserField)
	c.KeyID = req.Fields.Text(callerKeyIDField)
	return c, true
}

// withoutCaller copies the given header fields, and leaves out those that carry the identity of a caller.
func withoutCaller(fields header.Fields) header.Fields {
	return slices.DeleteFunc(slices.Clone(fields), func(f header.Field) bool {
		switch string(f.Key) {
		case callerAddrField, callerKeyField, callerUserField, callerKeyIDField, callerRelayedField:
			return true
		}
		return false
	})
}

// Carry returns the header fields for a request that a server forwards on behalf of the caller c. It copies the given
// fields, removes any caller identity from the copy, and adds the identity of c.
//
// Never send the result to a Java broker. A Java broker would include the added identity fields when it verifies the
// client's signature. The client has not signed those fields, so the verification would fail.
func (c Caller) Carry(fields header.Fields) header.Fields {
	fields = withoutCaller(fields)
	fields.Add(callerAddrField, c.Addr.String())
	if c.HasKey {
		fields.Add(callerKeyField, "true")
	}
	if c.User != "" {
		fields.Add(callerUserField, c.User)
	}
	if c.Relayed {
		fields.Add(callerRelayedField, "true")
	}
	return fields
}

// CarryIn prepares a request that a replica forwards to its master on behalf of the caller c. It adds the identity of c
// to the header fields. It also sets flagCarried, which tells the master that the replica has written this identity.
func (c Caller) CarryIn(req *remoting.Command) {
	req.Fields = c.Carry(req.Fields)
	req.Flag |= flagCarried
}

// CarryKeyID adds Caller.KeyID to a request after CarryIn. Call it only if the master trusts this server. Otherwise the master
// verifies the client's signature, which finds the key too, and a master of release 1.5 would count the field as signed.
func CarryKeyID(req *remoting.Command, id string) { req.Fields.Add(callerKeyIDField, id) }

// WithoutSignature returns a copy of a request's fields without the access key, the signature and the security token.
// The copy is safe to pass on to others. The original is not, because anybody who has the signature can replay the
// request.
func WithoutSignature(fields header.Fields) header.Fields {
	return slices.DeleteFunc(slices.Clone(fields), func(f header.Field) bool {
		key := string(f.Key)
		return key == protocol.FieldAccessKey || key == protocol.FieldSignature || key == protocol.FieldSecurityToken
	})
}

// Signer returns the function with which a server signs its own requests, for use as remoting.Config.Sign. It returns
// nil if the credentials c are empty.
//
// The returned function does not sign a request with the remark ForwardedMark. Such a request comes from a client, and
// the server only forwards it. With the server's signature, the request would run with the rights of the server.
func Signer(c signing.Credentials) func(*remoting.Command) *remoting.Command {
	if c.AccessKey == "" {
		return nil
	}
	return func(req *remoting.Command) *remoting.Command {
		if IsForwarded(req) {
			return req
		}
		own := *req
		own.Fields = WithoutSignature(req.Fields)
		return c.Sign(&own)
	}
}
