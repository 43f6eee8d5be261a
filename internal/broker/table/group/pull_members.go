// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

import "github.com/goddard-mq/goddard/internal/wire/protocol"

// OwnSubscription returns the subscription to a topic of the member on a connection, if the members differ. own is nil if they do not, or
// if the connection has no such subscription.
func (c *Consumers) OwnSubscription(conn uint64, topic string) (own *protocol.SubscriptionData, differ bool) {
	for _, s := range c.own[conn] {
		if s.Topic == topic {
			return s, true
		}
	}
	return nil, c.own != nil
}

// AwaySubscription returns the subscription that a pull means if the members differ, and the pull's connection belongs
// to none of them. The result is nil unless the version identifies one expression among the members that are away.
// anyAway reports whether such a member subscribes to the topic.
func (c *Consumers) AwaySubscription(topic string, version int64) (found *protocol.SubscriptionData, anyAway bool) {
	for _, s := range c.own[awayID] {
		if s.Topic != topic {
			continue
		}
		anyAway = true
		if s.SubVersion != version {
			continue
		}
		if found != nil && (found.SubString != s.SubString || found.ExpressionType != s.ExpressionType) {
			return nil, true
		}
		found = s
	}
	return found, anyAway
}

// ownSubscriptionsLocked returns the value of Consumers.own.
func (g *consumerGroup) ownSubscriptionsLocked() map[uint64][]*protocol.SubscriptionData {
	differ := false
	for _, c := range g.members {
		differ = differ || c.hash != g.typical.hash
	}
	if !differ {
		return nil
	}
	own := make(map[uint64][]*protocol.SubscriptionData, len(g.members))
	for conn, c := range g.members {
		switch {
		case c.Relayed: // these share a connection, and send their filter with each request
		case IsAway(conn):
			own[awayID] = append(own[awayID], c.subs...)
		default:
			own[conn.ID()] = c.subs
		}
	}
	return own
}

// PullMembers returns the client ids of the members that divide the queues among themselves, in no order.
func (m *Members) PullMembers(group string) (ids []string) {
	g := m.consumers.Get(group)
	if g == nil {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, c := range g.members {
		if c.settings.Type != protocol.ConsumePop && c.settings.Model != protocol.Broadcasting {
			ids = append(ids, c.ID)
		}
	}
	return ids
}
