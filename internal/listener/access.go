// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package listener

import (
	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// The server that executes a request checks its rights. This file has the two cases in which the relaying server needs to know the user.

// caller authenticates a request. Access control must be on.
func (s *session) caller(req *remoting.Command) auth.Caller {
	origin := s.conn.Origin()
	c := auth.Caller{Addr: origin.Addr, HasKey: origin.HasKey}
	k := s.server.d.Gate.Guard.Begin(c, protocol.CodeName(req.Code))
	k.Signed(req.Fields, req.Body)
	k.Certified(origin.CertUser) // This has no effect if the request names a user, or if CertUser is empty.
	c.User = k.User()
	_ = k.End() // no right was asked for
	return c
}

// identify counts the memory of the connection for the user of a request.
func (s *session) identify(req *remoting.Command) {
	if s.server.d.Gate.Guard == nil {
		return
	}
	if user := s.caller(req).User; user != "" {
		s.conn.SetUser(user)
	}
}

// checkUnguarded checks a request for a server without access control, in a process that enforces it. RocketMQ's proxy can be the only guard of
// its cluster, and the listener of such a configuration must not open the cluster to everybody.
func (s *session) checkUnguarded(req *remoting.Command, addr string) error {
	if req.Code == protocol.GetRouteInfoByTopic || req.Code == protocol.GetBrokerClusterInfo || s.server.d.Gate.Guard.Unrestricted(s.caller(req)) {
		return nil
	}
	return protocol.Errorf(protocol.NoPermission, "the server at %s does not enforce access control, so listener %s relays %s only for administrators: "+
		"start that server with --auth", addr, s.listener.cfg.Name, protocol.CodeName(req.Code))
}
