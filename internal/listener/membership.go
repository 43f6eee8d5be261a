// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package listener

// This file chooses the links for the requests about members, and closes the links that a client no longer needs.

import (
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// keepTime is how long a client stays a member at a group after it has last needed or used that group. The time is
// longer than a long poll, and than the 30 s for which a client keeps a route.
const keepTime = time.Minute

// use returns the link to a group, and keeps the client a member there for keepTime from the arrival of a request.
func (s *session) use(name string, x *remoting.Exchange) *link {
	l := s.link(name)
	l.keptUntil.Store(int64(x.Arrived.Sub(s.conn.Opened()) + keepTime))
	return l
}

// kept reports whether keepTime has not passed since the last call of session.use.
func (l *link) kept() bool {
	return time.Since(l.session.conn.Opened()) < time.Duration(l.keptUntil.Load())
}

// groupsOfMember returns the groups at which the client is a member: those in needed, and those whose link is kept or
// open. The result is empty only if groupsOfSlot is.
func (s *session) groupsOfMember(now *snapshot, needed groupSet) []*group {
	all := s.groupsOfSlot(now)
	if needed == nil {
		return all
	}
	s.mu.Lock()
	links := make([]*link, len(all))
	for i, g := range all {
		links[i] = s.links[g.name]
	}
	s.mu.Unlock()
	var groups []*group
	for i, l := range links {
		if needed[all[i].name] || (l != nil && (l.kept() || l.peer.Load().usable())) {
			groups = append(groups, all[i])
		}
	}
	if len(groups) == 0 {
		return all
	}
	return groups
}

// groupsAfterHeartbeat ends the memberships that the client no longer needs, and returns the groups that get its
// heartbeat. It runs on the reader of the connection, so no request of the client meets a link while it closes.
func (s *session) groupsAfterHeartbeat(x *remoting.Exchange, now *snapshot) []*group {
	s.noteHeartbeat(&x.Request, now)
	needed, all := s.neededGroups(now), s.groupsOfSlot(now)
	if !slices.ContainsFunc(all, func(g *group) bool { return needed.has(g.name) }) {
		needed = nil // the client's groups have other ports, and some broker has to answer
	}
	for _, g := range all {
		if needed.has(g.name) {
			s.use(g.name, x)
		}
	}
	for _, l := range s.allLinks() {
		if l.name != nameServerLink && !needed.has(l.name) && !l.kept() {
			l.peer.Load().leave()
		}
	}
	return s.groupsOfMember(now, needed)
}

// groupsToAsk returns the groups that get one of the memberRequests.
func (s *session) groupsToAsk(x *remoting.Exchange, now *snapshot) []*group {
	req := &x.Request
	if req.Code == protocol.HeartBeat {
		return s.groupsAfterHeartbeat(x, now)
	}
	needed := s.neededGroups(now)
	switch {
	case req.Code == protocol.QueryAssignment:
		if groups := s.server.groupsOfTopicIn(req, now, s.groupsOfSlot(now)); groups != nil {
			return groups
		}
	case req.Code == protocol.GetConsumerListByGroup && needed != nil: // the client need not be in that group yet
		s.server.addGroupsOf(needed, s.server.storedName(req, protocol.RetryTopic(req.Fields.Text("consumerGroup"))))
	}
	return s.groupsOfMember(now, needed)
}

// groupsOfTopicIn returns those candidates that have the topic in the body of a request, or nil if none is known to have
// it. Only these know whether a consumer group pulls or pops the topic. A group without a registered broker may have any
// topic.
func (s *Server) groupsOfTopicIn(req *remoting.Command, now *snapshot, candidates []*group) []*group {
	var body struct {
		Topic string `json:"topic"`
	}
	if s.nameServer == nil || javajson.UnmarshalUntrusted(req.Body, &body) != nil {
		return nil
	}
	set := groupSet{}
	s.addGroupsOf(set, s.storedName(req, body.Topic))
	if !slices.ContainsFunc(candidates, func(g *group) bool { return set[g.name] }) {
		return nil
	}
	lacksTopic := func(g *group) bool { return !set[g.name] && len(now.Brokers[g.name]) > 0 }
	return slices.DeleteFunc(slices.Clone(candidates), lacksTopic)
}
