// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

import (
	"cmp"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/vsync"
)

// Producer is a connected producer.
type Producer struct {
	Client
	Seen time.Time // its last heartbeat
}

// producerGroup is a producer group with members. It is removed from the table when the last one leaves.
type producerGroup struct {
	name string

	mu      vsync.Mutex
	gone    bool
	members map[Peer]*member
}

// JoinProducer adds a client to a producer group, or records its heartbeat.
func (m *Members) JoinProducer(c Client, group string, now time.Time) {
	m.addProducer(c, group, now)
	if c.Conn.Closed() { // see Join
		m.Disconnect(c.Conn)
	} else {
		m.forgetAway(groupKey{name: group, producers: true}, c.ID)
	}
}

func (m *Members) addProducer(c Client, group string, now time.Time) {
	for {
		g, _ := m.producers.GetOrPut(group, func() *producerGroup {
			return &producerGroup{name: group, members: map[Peer]*member{}}
		})
		if g.join(m, c, now) {
			return
		}
	}
}

// LeaveProducer removes the client of a connection from a producer group.
func (m *Members) LeaveProducer(conn Peer, group string) {
	if g := m.producers.Get(group); g != nil {
		g.leave(m, conn)
	}
}

// Producers returns the members of a producer group, sorted by client id, or nil.
func (m *Members) Producers(group string) []Producer {
	g := m.producers.Get(group)
	if g == nil {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	list := make([]Producer, 0, len(g.members))
	for _, p := range g.members {
		list = append(list, Producer{p.Client, p.seen})
	}
	slices.SortFunc(list, func(a, b Producer) int {
		return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(a.Conn.ID(), b.Conn.ID()))
	})
	return list
}

// AllProducers returns the members of all producer groups.
func (m *Members) AllProducers() map[string][]Producer {
	all := map[string][]Producer{}
	m.producers.Each(func(name string, _ *producerGroup) bool {
		if list := m.Producers(name); len(list) > 0 {
			all[name] = list
		}
		return true
	})
	return all
}

// FindProducer returns the connection of the producer with a client id, in any group, or nil. Replies to its requests are
// pushed there.
func (m *Members) FindProducer(clientID []byte) Peer {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.producing[string(clientID)]
}

// ProducerConns returns the open connections of the members of a producer group, in the order of their client ids. Any of them can
// check a half message, which belongs to the group.
func (m *Members) ProducerConns(group string) []Peer {
	var conns []Peer
	for _, p := range m.Producers(group) {
		if !p.Conn.Closed() && !p.Relayed { // a proxy is a member itself, and chooses among its clients
			conns = append(conns, p.Conn)
		}
	}
	return conns
}

func (g *producerGroup) join(m *Members, c Client, now time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.gone {
		return false
	}
	old := g.members[c.Conn]
	if old != nil && c.Unconfirmed && !old.Unconfirmed {
		return true // a heartbeat has overtaken the send
	}
	if old != nil {
		old.seen = now
		if old.Client == c {
			return true
		}
		m.forget(old.Client)
		m.copies.note(groupKey{name: g.name, producers: true}, old.ID)
	} else {
		m.joined("producer", g.name, c, len(g.members)+1)
	}
	next := &member{Client: c, seen: now}
	if old != nil {
		next.size = old.size
	}
	g.members[c.Conn] = next
	m.updateConnGroups(c.Conn, func(groups *connGroups) {
		groups.producers[g] = struct{}{}
		groups.confirmed = groups.confirmed || !c.Unconfirmed
		if !IsAway(c.Conn) {
			m.producing[c.ID] = c.Conn
		}
	})
	m.copies.note(groupKey{name: g.name, producers: true}, c.ID)
	m.resize(next, membershipSize+len(g.name))
	return true
}

func (g *producerGroup) leave(m *Members, conn Peer) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if old := g.members[conn]; old != nil {
		g.removeLocked(m, old)
	}
}

func (g *producerGroup) removeLocked(m *Members, old *member) {
	delete(g.members, old.Conn)
	m.copies.note(groupKey{name: g.name, producers: true}, old.ID)
	m.resize(old, 0)
	m.left("producer", g.name, old.Client, len(g.members))
	last := false
	m.updateConnGroups(old.Conn, func(groups *connGroups) {
		delete(groups.producers, g)
		last = len(groups.producers) == 0
	})
	if last {
		m.forget(old.Client)
	}
	if len(g.members) == 0 {
		g.gone = true
		m.producers.Delete(g.name)
	}
}

// forget removes the connection of a client id, unless the client has a newer one.
func (m *Members) forget(c Client) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.producing[c.ID] == c.Conn {
		delete(m.producing, c.ID)
	}
}

func (g *producerGroup) expire(m *Members, before time.Time, timedOut map[Peer]string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for conn, old := range g.members {
		if old.seen.Before(before) {
			if !old.Unconfirmed {
				timedOut[conn] = old.ID
			}
			g.removeLocked(m, old)
		}
	}
}
