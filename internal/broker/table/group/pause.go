// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

// This file lets an operator pause single members of a consumer group. A paused member stays connected, but gets no
// messages. The group's attribute protocol.AttrPausedMembers lists the paused members.

import (
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Pause pauses or resumes a member of a consumer group, and blocks until the change is on disk and the slaves have it.
//
// If the request is invalid, Pause returns an error and changes nothing. If saving or replicating fails, it also
// returns an error, but the change is in effect.
func (t *Table) Pause(h *protocol.PauseMemberHeader) error {
	t.mu.Lock()
	next, err := PreviewPause(t.names.Get(h.Group), h)
	if err != nil {
		t.mu.Unlock()
		return err
	}
	n := t.putLocked(next)
	t.mu.Unlock()
	t.changed(next)
	return t.waitCommitted(n, "paused members")
}

// PreviewPause returns the settings that a consumer group would have after Table.Pause, without storing them. It takes
// the group's current settings. If these are nil, it returns an error because the group does not exist.
func PreviewPause(before *Config, h *protocol.PauseMemberHeader) (*Config, error) {
	if before == nil {
		return nil, protocol.Errorf(protocol.SubscriptionGroupNotExist, "group %.255s does not exist", h.Group)
	}
	return before.WithPause(h)
}

// Notify asks the members of a consumer group to rebalance their queues. It does not block.
func (m *Members) Notify(group string) { m.notify.add(group) }

// Active returns the consumer group c without the members that its settings g list as paused. It does not modify c.
//
// Both c and g may be nil. The result is nil only if c is nil. If all members are paused, the result has an empty list
// of members.
func (c *Consumers) Active(g *Config) *Consumers {
	if c == nil || !g.HasPausedMembers() {
		return c
	}
	active := *c
	active.Members = slices.DeleteFunc(slices.Clone(c.Members), func(m Client) bool { return c.Paused(g, m.ID) })
	return &active
}

// Paused reports whether the client is listed as paused in g, the settings of its consumer group. The list may name the
// client by its id, by the host in that id, or by the IP address of its newest connection.
//
// The receiver and g may be nil.
func (c *Consumers) Paused(g *Config, clientID string) bool {
	if !g.HasPausedMembers() {
		return false
	}
	addr := ""
	if c != nil {
		if m, found := c.Find(clientID); found {
			addr = m.Conn.RemoteAddr()
		}
	}
	return g.Pauses(clientID, addr)
}

// OnConn returns the client id of the member that has sent heartbeats on the connection with the id conn. It returns ""
// if there is no such member, or if the receiver is nil.
//
// OnConn ignores clients behind a proxy. A proxy uses one connection for many clients, so that connection does not
// identify a client.
func (c *Consumers) OnConn(conn uint64) string {
	if c == nil {
		return ""
	}
	for i := range c.Members {
		if m := &c.Members[i]; !m.Relayed && m.Conn.ID() == conn {
			return m.ID
		}
	}
	return ""
}

// MayRead reports whether a member of a consumer group might be subscribed to a topic. It returns false if the client
// is not a member.
//
// The broker learns a member's topics from its heartbeats. If it knows no topic of this member, it cannot rule any out,
// so MayRead returns true for every topic.
func (m *Members) MayRead(group, clientID, topic string) bool {
	g := m.consumers.Get(group)
	if g == nil {
		return false
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	view := g.view.Load()
	if view == nil {
		return false
	}
	client, found := view.Find(clientID)
	if !found {
		return false
	}
	subs := g.members[client.Conn].subs
	named := func(s *protocol.SubscriptionData) bool { return s.Topic == topic }
	return len(subs) == 0 || slices.ContainsFunc(subs, named)
}

// Joined returns the time at which a client joined the consumer group, and the client's message model (clustering or
// broadcasting). If the client has several connections, the newest one counts. ok is false if the client is not a
// member.
func (m *Members) Joined(group, clientID string) (at time.Time, model protocol.MessageModel, ok bool) {
	g := m.consumers.Get(group)
	if g == nil {
		return at, model, false
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	view := g.view.Load()
	if view == nil {
		return at, model, false
	}
	client, found := view.Find(clientID)
	if !found {
		return at, model, false
	}
	joined := g.members[client.Conn]
	return joined.joined, joined.settings.Model, true
}
