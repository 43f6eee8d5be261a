// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package listener

import (
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// session is the connection of a client.
type session struct {
	*port
	conn      *remoting.Conn
	localIP   netip.Addr           // the address at which the connection has arrived
	tunnel    atomic.Pointer[peer] // nil: the session is no tunnel
	presence  presence
	needs     needs
	lostPulls *lostPulls // nil unless the client may wait for the pulls of a former connection

	mu    sync.Mutex
	links map[string]*link // by group
}

// serve passes a request to whoever answers it. It runs on the reader of the connection, and does not block.
func (s *session) serve(x *remoting.Exchange) {
	switch code, tunnel := x.Request.Code, s.tunnel.Load(); {
	case tunnel != nil:
		tunnel.serve(x)
	case s.server.nameCodes[code]:
		s.askNameServer(x)
	case code == protocol.GetListeners, code == protocol.SetListener: // the process has no name server
		s.server.own.ServeCommand(x)
	case s.lostPulls != nil && s.lostPulls.intercept(x):
	default:
		x = s.server.refusals.Wrap(x, s.server.d.Logger)
		if err := s.askBrokers(x); err != nil {
			x.ReplyTo().Queue(router.RefusalOf(err))
		}
	}
}

// askBrokers passes a request to the broker group that its header names, or else to the groups of the port.
//
// The main port can lead to several broker groups. If a request at that port has no broker name in its header, the
// request code decides what happens:
//   - Heartbeats and other requests about members go to the broker groups that the client needs (membership.go).
//   - Changes of topics and similar requests go to all broker groups (all_groups.go).
//   - For a few other requests, the listener finds the broker name elsewhere, for example in the body.
//   - The rest are refused.
func (s *session) askBrokers(x *remoting.Exchange) error {
	req, now := &x.Request, s.server.directory.now.Load()
	if name := brokerInHeader(req); len(name) > 0 && req.Code != protocol.HeartBeat && req.Code != protocol.UnregisterClient {
		return s.askGroup(x, now, name)
	}
	groups := s.groupsOfPort(now)
	merge, forMembers := memberRequests[req.Code]
	switch {
	case len(groups) == 0:
		return s.server.unavailable("no broker group is registered for this port of listener %s", s.listener.cfg.Name)
	case forMembers:
		s.askMembersGroups(x, now, merge)
	case len(groups) == 1:
		s.link(groups[0].name).serve(x)
	case req.Code == protocol.ViewMessageByID:
		s.viewInGroups(x, s.groupsOfSlot(now))
	case req.Code == protocol.SetMessageRequestMode:
		if ofTopic := s.server.groupsOfTopicIn(req, now, groups); ofTopic != nil {
			groups = ofTopic
		}
		s.askAll(x, groups, 0, allSucceed)
	case slices.Contains(definitionRequests, req.Code):
		s.askAll(x, groups, 0, allSucceed)
	default:
		name, err := s.server.impliedBroker(req)
		if err != nil {
			return err
		}
		if name != "" {
			return s.askGroup(x, now, []byte(name))
		}
		s.server.metrics.unnamed.Inc()
		return protocol.Errorf(protocol.SystemError, "%s names no broker, and this port of listener %s leads to %d broker groups: add group-ports=%[3]d "+
			"to --listener, or use the goddard command, or for messaging a Java client from 4.9.5 or 5.1", protocol.CodeName(req.Code), s.listener.cfg.Name, len(groups))
	}
	return nil
}

func (s *session) askGroup(x *remoting.Exchange, now *snapshot, name []byte) error {
	g := now.byName[string(name)]
	if g == nil {
		return s.server.unavailable("no broker group with the name %.127q is registered", name)
	}
	if s.server.choosesGroups(now) {
		s.noteSend(&x.Request)
	}
	s.use(g.name, x).serve(x)
	return nil
}

// groupsOfPort returns the groups to which the port of the session leads.
func (s *session) groupsOfPort(now *snapshot) []*group {
	if s.slot == mainSlot {
		return now.groups
	}
	return s.groupsOfSlot(now)
}

// groupsOfSlot returns the groups for which routes name the port of the session. The client has other connections for the other ports.
func (s *session) groupsOfSlot(now *snapshot) []*group {
	if s.listener.cfg.GroupPorts == 0 {
		return now.groups
	}
	own := slices.DeleteFunc(slices.Clone(now.groups), func(g *group) bool { return s.listener.slotOf(g) != s.slot })
	if len(own) == 0 && s.slot == mainSlot { // its routes are from before the group ports
		return now.groups
	}
	return own
}

// link returns the link to a group, or to the name server.
func (s *session) link(name string) *link {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.links[name]
	if l == nil {
		l = &link{session: s, name: name}
		s.links[name] = l
	}
	return l
}

func (s *session) allLinks() []*link {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.links))
}

// close is called when the connection has ended.
func (s *session) close() {
	if ns := s.server.nameServer; ns != nil {
		ns.Disconnect(s.conn)
	}
	s.tunnel.Load().close()
	for _, l := range s.allLinks() {
		l.peer.Load().close()
	}
}

// maxUnanswered limits the requests of one session that wait for other servers.
const maxUnanswered = 100_000

// reserveCopy reserves the memory for a copy of a request in the account of the connection, or refuses the request.
func (s *session) reserveCopy(x *remoting.Exchange) (memory budget.Reservation, ok bool) {
	if s.conn.Unanswered() > maxUnanswered {
		x.ReplyTo().Queue(router.RefusalOf(s.server.unavailable("more than %d requests of this connection wait for a response: send fewer at a time", maxUnanswered)))
		return memory, false
	}
	memory, ok = x.ReserveCopy()
	if !ok {
		x.ReplyTo().Queue(router.RefusalOf(router.ErrNoMemory))
	}
	return memory, ok
}

// unavailable returns the error for a request that no broker has executed. Producers repeat such a send at another group.
func (s *Server) unavailable(format string, args ...any) error {
	s.metrics.unavailable.Inc()
	return protocol.Errorf(protocol.ServiceNotAvailable, format, args...)
}
