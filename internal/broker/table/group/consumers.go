// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Consumers is a snapshot of a consumer group with members. It must not be modified.
type Consumers struct {
	Group string
	// Of the member that joined last, or changed them last.
	Type  protocol.ConsumeType
	Model protocol.MessageModel
	From  protocol.ConsumeFromWhere
	// By topic: all that a member subscribes to, each with the latest expression that a member has now.
	Subscriptions map[string]*protocol.SubscriptionData
	Members       []Client // by client id, of equal ones the newest first

	own map[uint64][]*protocol.SubscriptionData // by connection id; nil while all members have the same subscriptions
	// variants has the different sets of subscriptions of the clustering members. It is nil if own is.
	variants []variant
}

// Subscription returns the subscription of the group to a topic, or nil.
func (c *Consumers) Subscription(topic []byte) *protocol.SubscriptionData {
	return c.Subscriptions[string(topic)]
}

// SameSubscriptions reports whether all members have the same subscriptions.
func (c *Consumers) SameSubscriptions() bool { return c.own == nil }

// ClientIDs returns the client ids of the members without duplicates. A client with an old and a new connection must not
// count twice in a rebalance.
func (c *Consumers) ClientIDs() []string {
	ids := make([]string, 0, len(c.Members))
	for _, m := range c.Members {
		if n := len(ids); n == 0 || ids[n-1] != m.ID {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// Find returns the member with a client id, on its newest connection.
func (c *Consumers) Find(clientID string) (Client, bool) {
	i := c.indexOf(clientID)
	if i == len(c.Members) || c.Members[i].ID != clientID {
		return Client{}, false
	}
	return c.Members[i], true
}

// indexOf returns the index of the first member whose client id is not smaller than clientID.
func (c *Consumers) indexOf(clientID string) int {
	i, _ := slices.BinarySearchFunc(c.Members, clientID, func(m Client, id string) int { return cmp.Compare(m.ID, id) })
	return i
}

// consumerGroup is a group with members. It is removed from the table when the last one leaves.
type consumerGroup struct {
	name string
	view vsync.Pointer[Consumers] // nil before the first member and after the last

	mu      vsync.Mutex
	gone    bool // not in the table any more
	members map[Peer]*member
	subs    map[string]*protocol.SubscriptionData // by topic, see subscribeLocked
	typical *member                               // the last one that joined or changed its settings: they are shown as the group's
	notify  bool
}

type member struct {
	Client
	joined, seen time.Time // the first and the last heartbeat
	size         int       // see Members.resize
	settings     consumeSettings
	// From the last heartbeat that contained them; nil: unknown. Immutable.
	subs     []*protocol.SubscriptionData
	hash     uint64 // of subs without their versions, whatever their order
	versions uint64 // the same with their versions

	fingerprint     int32 // of the last heartbeat
	subsFingerprint int32 // of the heartbeat that brought subs
}

// consumeSettings is how a member consumes, which should be the same for all members of a group.
type consumeSettings struct {
	Type  protocol.ConsumeType
	Model protocol.MessageModel
	From  protocol.ConsumeFromWhere
}

func newConsumerGroup(name string) *consumerGroup {
	return &consumerGroup{name: name, members: map[Peer]*member{}, subs: map[string]*protocol.SubscriptionData{}}
}

// join adds or updates a member. ok is false if the group was removed from the table.
func (g *consumerGroup) join(m *Members, c Client, ms *Membership, now time.Time) (known, ok bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.gone {
		return false, false
	}
	if g.typical != nil && g.typical.Coordinated != c.Coordinated {
		return false, true
	}
	old := g.members[c.Conn]
	if old != nil && !old.Unconfirmed && (now.Before(old.seen) || c.Unconfirmed) {
		return true, true // a newer heartbeat of this connection was handled before this one
	}
	settings := consumeSettings{ms.Type, ms.Model, ms.From}
	before, changed := g.settingsLocked(), false
	var list []Client // nil: as published
	notify := false   // the members have to share the queues anew
	switch {
	case old == nil:
		old = &member{Client: c, joined: now, settings: settings, fingerprint: ms.Fingerprint}
		g.members[c.Conn], g.typical = old, old
		m.updateConnGroups(c.Conn, func(groups *connGroups) {
			groups.consumers[g] = struct{}{}
			groups.confirmed = groups.confirmed || !c.Unconfirmed
		})
		m.joined("consumer", g.name, c, len(g.members))
		list = insertClient(g.listLocked(), c)
		notify = true
	case old.Client != c:
		if old.ID != c.ID {
			m.o.Logger.Warn("a connection changed its client id", "group", g.name, "client", c.ID, "before", old.ID, "addr", c.Conn.RemoteAddr())
		}
		list = insertClient(removeClient(g.listLocked(), old.Client), c)
		m.copies.note(groupKey{name: g.name}, old.ID)
		m.updateConnGroups(c.Conn, func(groups *connGroups) { groups.confirmed = groups.confirmed || !c.Unconfirmed })
		old.Client = c
	}
	old.seen = now
	if !ms.Unchanged {
		m.resize(old, membershipSize+ms.Size)
	}
	if old.settings != settings {
		old.settings, g.typical = settings, old
	}
	g.notify = ms.Notify
	known, subs := g.sentLocked(old, ms)
	old.fingerprint = ms.Fingerprint
	versions := old.versions
	if subs != nil {
		var topics bool
		topics, changed = g.subscribeLocked(old, subs)
		notify = notify || topics
	}
	if list != nil || changed || versions != old.versions || before != g.settingsLocked() {
		g.publishLocked(list, changed)
		m.copies.note(groupKey{name: g.name}, c.ID)
	}
	if notify {
		m.notify.add(g.name) // once, and after the change is visible
	}
	return known, true
}

// sentLocked returns the subscriptions that a heartbeat stands for. One of the second form may leave them out: they are
// those that this or another member sent under the same fingerprint, which is computed from them. known is false, and the
// client sends them with its next heartbeat, if there are none.
func (g *consumerGroup) sentLocked(c *member, ms *Membership) (known bool, subs []*protocol.SubscriptionData) {
	if !ms.Unchanged {
		c.subsFingerprint = ms.Fingerprint
		if subs = ms.Subscriptions; subs == nil {
			subs = []*protocol.SubscriptionData{} // known to be none
		}
		return c.fingerprint == ms.Fingerprint, subs
	}
	if len(c.subs) > 0 && c.subsFingerprint == ms.Fingerprint {
		return true, nil
	}
	for _, other := range g.members {
		if len(other.subs) > 0 && other.subsFingerprint == ms.Fingerprint {
			c.subsFingerprint = ms.Fingerprint
			return true, other.subs
		}
	}
	return false, nil
}

// firstTime is the smallest subscription version that is taken for a time: 2001, in ms.
const firstTime = 1_000_000_000_000

// subscribeLocked replaces the subscriptions of a member, and with them those of the group: every topic that a member
// subscribes to, each with the expression of the largest version that a member has now.
//
// A member may go back to a smaller version. Versions are times of the client, whose clock may have been set back, so the
// newer heartbeat counts. Only versions that are no times are compared as in RocketMQ (ConsumerGroupInfo.updateSubscription),
// where an equal or smaller one changes nothing. A relayed member, such as a gRPC consumer, has no versions, so its newer
// report always counts.
//
// topics reports whether the group's topics changed, changed whether anything of the group's subscriptions did.
func (g *consumerGroup) subscribeLocked(c *member, subs []*protocol.SubscriptionData) (topics, changed bool) {
	hash, versions := hashSubscriptions(subs)
	if c.subs != nil && c.versions == versions {
		return false, false // nearly always
	}
	before := c.subs
	for i, s := range subs {
		for _, b := range before {
			if !c.Relayed && b.Topic == s.Topic && b.SubVersion < firstTime && s.SubVersion <= b.SubVersion {
				subs = slices.Clone(subs)
				subs[i] = b
			}
		}
	}
	c.subs, c.hash, c.versions = subs, hash, versions
	for _, s := range subs {
		old := g.subs[s.Topic]
		if old == nil || s.SubVersion > old.SubVersion {
			g.subs[s.Topic] = s
			topics, changed = topics || old == nil, true
		}
	}
	gone, replaced := g.dropLocked(before)
	return topics || gone, changed || replaced
}

// dropLocked replaces those of the group's subscriptions that are among before and that no member has any more.
func (g *consumerGroup) dropLocked(before []*protocol.SubscriptionData) (topics, changed bool) {
	for _, s := range before {
		if g.subs[s.Topic] != s {
			continue
		}
		switch next := g.latestLocked(s.Topic); next {
		case s:
		case nil:
			delete(g.subs, s.Topic)
			topics, changed = true, true
		default:
			g.subs[s.Topic] = next
			changed = true
		}
	}
	return topics, changed
}

// latestLocked returns the subscription to a topic with the largest version, of equal ones that of the newest connection.
func (g *consumerGroup) latestLocked(topic string) (latest *protocol.SubscriptionData) {
	var from uint64
	for conn, c := range g.members {
		for _, s := range c.subs {
			if s.Topic == topic && (latest == nil || cmp.Or(cmp.Compare(s.SubVersion, latest.SubVersion), cmp.Compare(conn.ID(), from)) > 0) {
				latest, from = s, conn.ID()
			}
		}
	}
	return latest
}

func (g *consumerGroup) settingsLocked() consumeSettings {
	if g.typical == nil {
		return consumeSettings{}
	}
	return g.typical.settings
}

// leave removes a connection's client and reports whether it was a member and others are left.
func (g *consumerGroup) leave(m *Members, conn Peer) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	old := g.members[conn]
	if old == nil {
		return false
	}
	g.removeLocked(m, old)
	return !g.gone
}

func (g *consumerGroup) removeLocked(m *Members, old *member) {
	delete(g.members, old.Conn)
	m.copies.note(groupKey{name: g.name}, old.ID)
	m.resize(old, 0)
	m.updateConnGroups(old.Conn, func(groups *connGroups) { delete(groups.consumers, g) })
	m.left("consumer", g.name, old.Client, len(g.members))
	if len(g.members) == 0 {
		g.gone = true
		m.consumers.Delete(g.name)
		g.view.Store(nil)
		return
	}
	if g.typical == old {
		g.typical = nil
		for _, c := range g.members {
			if g.typical == nil || c.Conn.ID() > g.typical.Conn.ID() {
				g.typical = c
			}
		}
	}
	_, changed := g.dropLocked(old.subs)
	g.publishLocked(removeClient(g.listLocked(), old.Client), changed)
}

func (g *consumerGroup) expire(m *Members, before time.Time, timedOut map[Peer]string) {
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

// listLocked returns the published list of members, which is immutable.
func (g *consumerGroup) listLocked() []Client {
	if v := g.view.Load(); v != nil {
		return v.Members
	}
	return nil
}

// publishLocked creates the snapshot for readers. A nil list means that the members did not change. Lists are copied and
// not sorted again: with thousands of members, sorting would take longer than the rest of a join.
func (g *consumerGroup) publishLocked(list []Client, subscriptions bool) {
	settings := g.settingsLocked()
	v := &Consumers{Group: g.name, Type: settings.Type, Model: settings.Model, From: settings.From, Members: list, own: g.ownSubscriptionsLocked()}
	if v.own != nil {
		v.variants = g.variantsLocked()
	}
	old := g.view.Load()
	if list == nil {
		v.Members = old.Members
	}
	if old == nil || subscriptions {
		v.Subscriptions = maps.Clone(g.subs)
	} else {
		v.Subscriptions = old.Subscriptions
	}
	g.view.Store(v)
}

// compareClients is the order of Consumers.Members.
func compareClients(a, b Client) int {
	return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(b.Conn.ID(), a.Conn.ID()))
}

// insertClient returns a copy of a sorted list with c.
func insertClient(list []Client, c Client) []Client {
	i, _ := slices.BinarySearchFunc(list, c, compareClients)
	return slices.Concat(list[:i], []Client{c}, list[i:])
}

// removeClient returns a copy of a sorted list without c.
func removeClient(list []Client, c Client) []Client {
	i, ok := slices.BinarySearchFunc(list, c, compareClients)
	if !ok {
		return slices.Clone(list)
	}
	return slices.Concat(list[:i], list[i+1:])
}

// connsToNotify returns the connections to notify of a change: none if the group does not want notifications. All members of a
// broadcasting group read all queues anyway.
func (g *consumerGroup) connsToNotify() []Peer {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.notify || g.settingsLocked().Model == protocol.Broadcasting {
		return nil
	}
	return slices.Collect(maps.Keys(g.members))
}
