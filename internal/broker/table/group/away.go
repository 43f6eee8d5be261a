// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// This file keeps the memberships of clients that have no connection.
//
// A member that is away passes through two stages. First it is listed in its group, so that its pulls are served and
// the other members leave its queues alone. After that it is only remembered, so that the broker can still recognize
// it. A client that has closed its connection itself begins at the second stage, because it has probably ended.

const (
	// listedTime is how long a member that is away stays in its group. RocketMQ's 4.x clients send no heartbeat on a new
	// connection, but only one every 30 s.
	listedTime = 35 * time.Second
	// promptListedTime replaces listedTime for a client with Client.Prompt.
	promptListedTime = 8 * time.Second
	// awayID is the Peer.ID of all members that are away. It is lower than that of any connection.
	awayID = 0
)

// ErrAway is the error of a request to a member that is away.
var ErrAway = errors.New("the client has not connected again since its server has changed: try again in 30 s")

// awayPeer is the Peer of a member that is away.
type awayPeer struct {
	*entry
	since time.Time
	// former is the connection that has stopped responding, or nil if it is closed.
	former Peer
	// unlist removes the member from its group. It is nil if the member was never listed.
	unlist *time.Timer
}

func (*awayPeer) ID() uint64                  { return awayID }
func (p *awayPeer) RemoteAddr() string        { return p.Addr }
func (*awayPeer) Closed() bool                { return true }
func (*awayPeer) Close() error                { return nil }
func (*awayPeer) Backlogged() bool            { return false }
func (*awayPeer) MembersChanged(string) error { return ErrAway }

func (*awayPeer) CheckTransaction(*protocol.CheckTransactionHeader, []byte) error { return ErrAway }

// IsAway reports whether a peer stands for a member that has no connection.
func IsAway(p Peer) bool {
	_, away := p.(*awayPeer)
	return away
}

// awayTable holds the members that are away.
type awayTable struct {
	// size is the memory of all entries, in bytes. While it is 0, requests do not take the lock.
	size atomic.Int64

	mu     vsync.Mutex
	groups map[groupKey]map[string]*awayPeer // the second key is the client id
}

// Detach is like Disconnect for a client that is expected to connect again. The client stays in its groups for some
// time. The connection may still be open.
func (m *Members) Detach(conn Peer, now time.Time) {
	for _, e := range m.entriesOn(conn) {
		p := &awayPeer{entry: e, since: now}
		if !conn.Closed() {
			p.former = conn
		}
		m.addAway(p, conn, true)
	}
	m.Disconnect(conn)
}

// Remember is like Disconnect, but the broker can recognize the client if it returns. Java's 4.x clients replace their
// connection after any timeout.
func (m *Members) Remember(conn Peer, now time.Time) {
	for _, e := range m.entriesOn(conn) {
		if !e.Prompt && !e.isProxy() {
			m.addAway(&awayPeer{entry: e, since: now}, conn, false)
		}
	}
	m.Disconnect(conn)
}

// Reattach undoes Detach for the selected connections, except for clients that have returned on another one.
func (m *Members) Reattach(selected func(Peer) bool, now time.Time) {
	m.away.mu.Lock()
	defer m.away.mu.Unlock()
	for _, clients := range m.away.groups {
		for _, p := range clients {
			if p.former != nil && !p.former.Closed() && selected(p.former) {
				m.connectLocked(p, p.former, now)
			}
		}
	}
}

// addAway adds a member to the table, unless it has a newer connection than former, or the table is full.
func (m *Members) addAway(p *awayPeer, former Peer, listed bool) {
	t, k := &m.away, p.key()
	t.mu.Lock()
	defer t.mu.Unlock()
	limit := m.o.MaxSize()
	if !listed { // short-lived clients must leave room for a failover
		limit /= 8
	}
	if t.size.Load() > int64(limit) {
		return
	}
	m.removeAwayLocked(t.groups[k][p.ClientID])
	if t.groups[k] == nil {
		t.groups[k] = map[string]*awayPeer{}
	}
	t.groups[k][p.ClientID] = p
	t.size.Add(int64(p.bytes()))
	// This check comes after the addition, so that either it or forgetAway notices a concurrent heartbeat.
	if m.hasArrived(p.entry, former) {
		m.removeAwayLocked(p)
		return
	}
	if !listed {
		return
	}
	m.addEntry(p.entry, p, p.since)
	wait := listedTime
	if p.Prompt {
		wait = promptListedTime
	}
	p.unlist = time.AfterFunc(wait, func() { m.Disconnect(p) })
}

// hasArrived reports whether the client of an entry is in its group on a newer connection than former, which may be nil.
func (m *Members) hasArrived(e *entry, former Peer) (arrived bool) {
	var newest Peer
	if e.Producer {
		newest = m.FindProducer([]byte(e.ClientID))
	} else if consumers := m.Consumers(e.Group); consumers != nil {
		c, _ := consumers.Find(e.ClientID)
		newest = c.Conn
	}
	if newest == nil || newest == former || newest.Closed() {
		return false
	}
	m.withGroup(e.key(), func(members map[Peer]*member, _ bool) {
		c := members[newest]
		arrived = c != nil && (e.Producer || c.subs != nil)
	})
	return arrived
}

// addEntry makes conn a member with the data of an entry.
func (m *Members) addEntry(e *entry, conn Peer, now time.Time) {
	if e.Producer {
		m.addProducer(e.client(conn), e.Group, now)
	} else {
		m.addConsumer(e.client(conn), e.membership(), now)
	}
}

// connectLocked moves a member that is away to a connection.
func (m *Members) connectLocked(p *awayPeer, conn Peer, now time.Time) {
	m.addEntry(p.entry, conn, now)
	if conn.Closed() { // see Join
		m.Disconnect(conn)
		return
	}
	m.removeAwayLocked(p)
}

// removeAwayLocked removes a member from the table and from its group. p may be nil.
func (m *Members) removeAwayLocked(p *awayPeer) {
	if p == nil {
		return
	}
	t, k := &m.away, p.key()
	delete(t.groups[k], p.ClientID)
	if len(t.groups[k]) == 0 {
		delete(t.groups, k)
	}
	t.size.Add(-int64(p.bytes()))
	if p.unlist != nil {
		p.unlist.Stop()
		m.Disconnect(p)
	}
}

// withAway calls use with those members of a group that are away, by client id, while the table is locked. It does
// nothing if there are none.
func (m *Members) withAway(k groupKey, use func(map[string]*awayPeer)) {
	if !m.AnyAway() {
		return
	}
	m.away.mu.Lock()
	defer m.away.mu.Unlock()
	if clients := m.away.groups[k]; clients != nil {
		use(clients)
	}
}

// AnyAway reports whether a member of any group is away. It takes no lock.
func (m *Members) AnyAway() bool { return m.away.size.Load() > 0 }

func (m *Members) forgetAway(k groupKey, clientID string) {
	m.withAway(k, func(clients map[string]*awayPeer) { m.removeAwayLocked(clients[clientID]) })
}

// Unregister removes a client from the groups that it names, whether it is a member on conn or away.
func (m *Members) Unregister(conn Peer, user string, h *protocol.UnregisterClientHeader) {
	if h.ConsumerGroup != "" {
		m.Leave(conn, h.ConsumerGroup)
		m.forgetAway(groupKey{name: h.ConsumerGroup}, h.ClientID)
	}
	if h.ProducerGroup == "" {
		return
	}
	m.LeaveProducer(conn, h.ProducerGroup)
	m.withAway(groupKey{name: h.ProducerGroup, producers: true}, func(clients map[string]*awayPeer) {
		// No right protects a producer group, so only the same user may remove the member.
		if p := clients[h.ClientID]; p != nil && p.User == user {
			m.removeAwayLocked(p)
		}
	})
}

// RemoveGroup removes those members of a deleted consumer group that are away.
func (m *Members) RemoveGroup(name string, _ bool) {
	m.withAway(groupKey{name: name}, func(clients map[string]*awayPeer) {
		for _, p := range clients {
			m.removeAwayLocked(p)
		}
	})
}

// expireAway forgets the members that have been away for longer than MembersOptions.Expiry.
func (m *Members) expireAway(now time.Time) {
	before := now.Add(-m.o.Expiry())
	m.away.mu.Lock()
	defer m.away.mu.Unlock()
	for _, clients := range m.away.groups {
		for _, p := range clients {
			if p.since.Before(before) {
				m.removeAwayLocked(p)
			}
		}
	}
}

// ProducerAway returns the client version of a producer that is listed in some group, but has no connection.
func (m *Members) ProducerAway(clientID []byte) (version int32, away bool) {
	if !m.AnyAway() || m.FindProducer(clientID) != nil {
		return 0, false
	}
	m.away.mu.Lock()
	defer m.away.mu.Unlock()
	for k, clients := range m.away.groups {
		if p := clients[string(clientID)]; k.producers && p != nil && m.known(p) {
			return p.Version, true
		}
	}
	return 0, false
}
