// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

import (
	"cmp"
	"encoding/binary"
	"hash/fnv"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// SubscriptionMismatch describes differences between the members of a group. The zero value means that there are none.
type SubscriptionMismatch struct {
	// Topics to which the members subscribe differently: client ids by topic and expression. The expression is "" for members
	// that do not subscribe to the topic.
	Topics map[string]map[string][]string
	// Shared holds client ids that are used by more than one client, with their addresses. A client that has reconnected does not
	// count: its old connection sends no heartbeats.
	Shared map[string][]string
}

// SubscriptionMismatch compares the members of a group.
func (m *Members) SubscriptionMismatch(group string) SubscriptionMismatch {
	g := m.consumers.Get(group)
	if g == nil {
		return SubscriptionMismatch{}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.members) < 2 {
		return SubscriptionMismatch{}
	}
	byID := map[string][]*member{}
	for _, c := range g.members {
		if !c.Conn.Closed() {
			byID[c.ID] = append(byID[c.ID], c)
		}
	}
	d := SubscriptionMismatch{Shared: sharedIDs(byID)}
	var known []*member // one of each id
	for _, same := range byID {
		newest := slices.MaxFunc(same, func(a, b *member) int { return cmp.Compare(a.Conn.ID(), b.Conn.ID()) })
		if newest.subs != nil {
			known = append(known, newest)
		}
	}
	d.Topics = differences(known)
	return d
}

// sharedIDs returns client ids with more than one active connection: an older connection has sent a heartbeat after a newer
// one joined. That says nothing about a relayed client. A load balancer may spread its calls over several servers, each of
// which reports it, and may give it another address at each.
func sharedIDs(byID map[string][]*member) map[string][]string {
	var shared map[string][]string
	for id, same := range byID {
		if len(same) < 2 {
			continue
		}
		slices.SortFunc(same, func(a, b *member) int { return cmp.Compare(a.Conn.ID(), b.Conn.ID()) })
		newest := same[len(same)-1]
		if newest.Relayed {
			continue
		}
		var addrs []string
		for _, c := range same[:len(same)-1] {
			if c.seen.After(newest.joined) {
				addrs = append(addrs, c.Conn.RemoteAddr())
			}
		}
		if addrs == nil {
			continue
		}
		if shared == nil {
			shared = map[string][]string{}
		}
		shared[id] = append(addrs, newest.Conn.RemoteAddr())
	}
	return shared
}

// differences returns the topics to which the members subscribe differently, with the clients by expression.
func differences(members []*member) map[string]map[string][]string {
	equal := true
	for _, c := range members {
		equal = equal && c.hash == members[0].hash
	}
	if equal {
		return nil
	}
	wants := map[string]map[string]string{} // topic, client
	for _, c := range members {
		for _, s := range c.subs {
			if wants[s.Topic] == nil {
				wants[s.Topic] = map[string]string{}
			}
			wants[s.Topic][c.ID] = expression(s)
		}
	}
	topics := map[string]map[string][]string{}
	for topic, of := range wants {
		clients := map[string][]string{}
		for _, c := range members {
			clients[of[c.ID]] = append(clients[of[c.ID]], c.ID)
		}
		if len(clients) < 2 {
			continue
		}
		for _, ids := range clients {
			slices.Sort(ids)
		}
		topics[topic] = clients
	}
	return topics
}

// hashSubscriptions returns hashes of subscriptions in any order, without and with their versions.
func hashSubscriptions(subs []*protocol.SubscriptionData) (content, versions uint64) {
	for _, s := range subs {
		h := fnv.New64a()
		for _, part := range [...]string{s.Topic, expression(s)} {
			_, _ = h.Write([]byte(part))
			_, _ = h.Write([]byte{0})
		}
		content += h.Sum64()
		var version [8]byte
		binary.BigEndian.PutUint64(version[:], uint64(s.SubVersion))
		_, _ = h.Write(version[:])
		versions += h.Sum64()
	}
	return content, versions
}

// expression returns a normalized text of a subscription: it does not depend on the order of the tags. It is never empty.
func expression(s *protocol.SubscriptionData) string {
	if !protocol.IsTagExpression(s.ExpressionType) {
		return s.ExpressionType + ": " + s.SubString
	}
	if s.SubString == "" || s.SubString == protocol.SubscribeAll {
		return protocol.SubscribeAll
	}
	if len(s.TagsSet) == 0 {
		return s.SubString
	}
	return strings.Join(slices.Sorted(slices.Values(s.TagsSet)), " || ")
}

// EachConsumers calls f for each group with members, in no order.
func (m *Members) EachConsumers(f func(*Consumers)) {
	m.consumers.Each(func(_ string, g *consumerGroup) bool {
		if v := g.view.Load(); v != nil {
			f(v)
		}
		return true
	})
}
