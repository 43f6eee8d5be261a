// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package listener

import (
	"context"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// presence holds a client's last heartbeat, and its UNREGISTER_CLIENT requests since then. The listener repeats them on
// each new connection to a broker. They are signed, and so cannot be combined into one.
//
// A new master inherits the members, but not their logins. Only a signed request lets it send transaction checks to a
// producer that is idle. The repetition also serves brokers that inherit nothing: a restarted broker without replicas, and
// a broker group that the client has not needed before.
type presence struct {
	mu       sync.Mutex
	requests []*remoting.Command
	at       time.Time // of the heartbeat
	bytes    int
}

const (
	// presenceTime is how long a heartbeat is repeated. Clients send one every 30 s, and a client that has stopped must not become a member again.
	presenceTime = time.Minute
	maxPresence  = 64 // requests
	// freeBytes of a presence, and of a list of topics, are not counted in the memory budget. They belong to the cost of a connection.
	freeBytes = 4 << 10
)

// notePresence keeps a copy of a request if it belongs to the presence.
func (s *session) notePresence(req *remoting.Command) {
	p := &s.presence
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case req.Code == protocol.HeartBeat:
		p.at = time.Now()
		s.setPresenceLocked([]*remoting.Command{req.Clone()}, req.Size())
	case req.Code != protocol.UnregisterClient || len(p.requests) == 0:
	case len(p.requests) == maxPresence || req.Size() > freeBytes:
		s.setPresenceLocked(nil, 0)
	default:
		s.setPresenceLocked(append(p.requests, req.Clone()), p.bytes+req.Size())
	}
}

func (s *session) forgetPresence() {
	s.presence.mu.Lock()
	defer s.presence.mu.Unlock()
	s.setPresenceLocked(nil, 0)
}

func (s *session) setPresenceLocked(requests []*remoting.Command, bytes int) {
	p := &s.presence
	s.conn.Account().Release(max(p.bytes-freeBytes, 0))
	s.conn.Account().Charge(max(bytes-freeBytes, 0))
	p.requests, p.bytes = requests, bytes
}

// currentPresence returns the requests to repeat.
func (s *session) currentPresence() []*remoting.Command {
	p := &s.presence
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.requests != nil && (time.Since(p.at) > presenceTime || s.conn.Closed()) {
		s.setPresenceLocked(nil, 0)
	}
	return p.requests
}

// rejoin connects to the groups at which the client should be a member and has no peer.
func (s *session) rejoin() {
	if len(s.currentPresence()) == 0 {
		return
	}
	now := s.server.directory.now.Load()
	for _, g := range s.groupsOfMember(now, s.neededGroups(now)) {
		if l := s.link(g.name); g.to.addr != "" && !l.peer.Load().usable() {
			l.connectFor(waitingRequest{})
		}
	}
}

// repeatPresence sends the presence to a new peer, and waits for the responses until ctx ends. If the broker refuses a heartbeat, the client learns
// that from its next one.
func (s *session) repeatPresence(ctx context.Context, p *peer) {
	for _, req := range s.currentPresence() {
		answered, done := context.WithCancel(ctx)
		x := &remoting.Exchange{Conn: s.conn, Request: *req, Arrived: time.Now(), Divert: func(*remoting.Command) { done() }}
		x.Request.Flag = 0 // not oneway
		p.serve(x)
		s.server.batch.flush()
		<-answered.Done()
	}
}
