// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

// Paused members. See protocol.AttrPausedMembers.

import (
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Pause pauses or resumes a member of a group. Its errors are those of Update.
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
	return t.settle(n, "paused members")
}

// PreviewPause returns the settings that Pause would give to a group. before is nil if the group does not exist.
func PreviewPause(before *Config, h *protocol.PauseMemberHeader) (*Config, error) {
	if before == nil {
		return nil, protocol.Errorf(protocol.SubscriptionGroupNotExist, "group %.255s does not exist", h.Group)
	}
	return before.WithPause(h)
}

// Notify makes the members of a group divide their queues anew. It does not block.
func (m *Members) Notify(group string) { m.notify.add(group) }

// Active returns the snapshot without the members that the settings g pause. c and g may be nil. The result is nil only
// if c is nil, so it can have no members.
func (c *Consumers) Active(g *Config) *Consumers {
	if c == nil || !g.HasPausedMembers() {
		return c
	}
	active := *c
	active.Members = slices.DeleteFunc(slices.Clone(c.Members), func(m Client) bool { return c.Paused(g, m.ID) })
	return &active
}

// Paused reports whether the settings g pause the client with an id, by that id or by the address of its newest
// connection. c and g may be nil.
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

// OnConn returns the client id of the member that has sent heartbeats on a connection, or "". It ignores the clients of
// a proxy, because they share their connection. c may be nil.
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

// MayRead reports whether a client is a member of a group, and its heartbeats either subscribe to a topic or name no
// topic at all.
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

// Joined returns when a client has joined a group on its newest connection, and the message model of its heartbeats. ok
// is false if the client is not a member.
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
