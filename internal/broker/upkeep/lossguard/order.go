// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lossguard

// The changes that move the keys of a topic to other queues, if that is ordered, compacted, or read in order.

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// idleAfter is for how long an ordered topic must have had no message before its keys may move.
	idleAfter = 10 * time.Second
	// routePause is for how long new topics are not looked up after a route has taken too long.
	routePause = 10 * time.Second
	// permissionSetting closes a broker group for sends.
	permissionSetting = "brokerPermission"
)

// keyedTopic is a topic whose keys must stay in their queues.
type keyedTopic struct {
	is      *protocol.Phrase // says why
	instead *protocol.Phrase // is the way to move the keys safely
	ordered bool             // is true if its settings ask for order
}

// keyed returns nil if the keys of a topic may move. places has its settings by broker group.
func keyed(name string, places map[string]*protocol.TopicConfig, readInOrder bool) *keyedTopic {
	found := map[attr.KeyDependence]bool{}
	compacted := false // An ordered topic can be compacted too.
	for _, c := range places {
		found[attr.DependsOnKeyPlaces(c, attr.KeyUse{ReadInOrder: readInOrder})] = true
		compacted = compacted || protocol.IsCompacted(c.Attributes)
	}
	k := &keyedTopic{
		instead: protocol.Say("stop the producers, wait until the groups have consumed the topic, and repeat the change"),
		ordered: found[attr.KeysOrdered],
	}
	if compacted {
		k.instead = protocol.Say("copy it to a new topic with 'goddard topic export --latest' and 'goddard topic import'")
	}
	switch {
	case k.ordered:
		k.is = protocol.Say("topic %s is ordered", name)
	case found[attr.KeysCompacted]:
		k.is = protocol.Say("topic %s is compacted", name)
	case found[attr.KeysReadInOrder]:
		k.is = protocol.Say("topic %s is read by an orderly group", name)
	default:
		return nil
	}
	return k
}

// CheckOrder checks what a request does to ordered topics, and notes in r which of them grow. The request is for some
// broker groups, for all of them, or without either for this one. A refusal has the cause protocol.ErrWouldReorder.
func (g *Guard) CheckOrder(ctx context.Context, r *Request, groups []string, all bool) error {
	verdict := g.JudgeOrder(ctx, &r.ProposedChange, groups, all)
	r.growing = verdict.Grows
	if verdict.Refusal == nil || r.Consent.Covers(protocol.ConsentDisorder) {
		return nil
	}
	return protocol.Errorf(protocol.SystemError, "%s: %s. Otherwise the change must be forced",
		protocol.ErrWouldReorder, verdict.Refusal)
}

// Changes returns the changes of a topic's attributes, with the growth that CheckOrder has found.
func (r *Request) Changes(name string, requested topic.Changes) topic.Changes {
	if slices.Contains(r.growing, name) {
		return requested.Growing(cmp.Or(r.Settle, protocol.DefaultSettle))
	}
	return requested.Growing(0)
}

// JudgeOrder is like CheckOrder, but changes nothing. It may ask other brokers.
func (g *Guard) JudgeOrder(ctx context.Context, change *protocol.ProposedChange, groups []string, all bool) *protocol.OrderVerdict {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	if all {
		groups = slices.Collect(maps.Keys(g.d.Peers.Metadata.BrokerGroups()))
	} else if len(groups) == 0 {
		groups = []string{g.d.Broker}
	}
	verdict := new(protocol.OrderVerdict)
	byName := map[string]map[string]*protocol.ProposedTopic{} // and by broker group
	for i := range change.Topics {
		t := &change.Topics[i]
		at := t.Brokers
		if len(at) == 0 {
			at = groups
		}
		if byName[t.Name] == nil {
			byName[t.Name] = map[string]*protocol.ProposedTopic{}
		}
		for _, group := range at {
			byName[t.Name][group] = t
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		grows, refusal := g.judgeTopic(ctx, name, byName[name])
		if grows {
			verdict.Grows = append(verdict.Grows, name)
		}
		verdict.Refusal = cmp.Or(verdict.Refusal, refusal)
	}
	if !all && slices.Contains(groups, g.d.Broker) {
		verdict.Refusal = cmp.Or(verdict.Refusal, g.judgeDrain(ctx, change.Settings[permissionSetting]))
	}
	if !g.d.Refuses() {
		verdict.Refusal = nil
	}
	return verdict
}

func isOrdered(c *protocol.TopicConfig) bool {
	return attr.DependsOnKeyPlaces(c, attr.KeyUse{}) == attr.KeysOrdered
}

// movesKeys reports whether a change gives producers other queues at a broker group. before is nil if that lacks the topic.
// A queue of a numbered topic counts as soon as it is readable, because it can never be removed again.
func movesKeys(before *protocol.TopicConfig, t *protocol.ProposedTopic) bool {
	return before == nil || t.Switched || t.WriteQueues != before.WriteQueueNums ||
		(protocol.IsNumbered(before.Attributes) && t.ReadQueues > before.ReadQueueNums)
}

// judgeTopic reports whether the changes of a topic, by broker group, are a growth, and why they are refused.
func (g *Guard) judgeTopic(ctx context.Context, name string, changes map[string]*protocol.ProposedTopic) (bool, *protocol.Phrase) {
	places := g.knownPlaces(name)
	staysPut := func(group string, t *protocol.ProposedTopic) bool { return !movesKeys(places[group], t) }
	maps.DeleteFunc(changes, staysPut)
	if len(changes) == 0 {
		return false, nil
	}
	readInOrder := g.d.ReadInOrder(name)
	// A group reads a topic at all its broker groups, so only a broker without the topic has to ask others. Without
	// controllers, only the route shows whether it exists elsewhere.
	mayBeElsewhere := places[g.d.Broker] == nil && (len(places) > 0 || !g.d.Peers.Metadata.Shared()) && !g.routesAreSlow()
	if keyed(name, places, readInOrder) == nil && !mayBeElsewhere {
		return false, nil
	}
	began := time.Now()
	unknown := g.d.Peers.addRouted(ctx, name, g.d.Broker, places)
	maps.DeleteFunc(changes, staysPut)
	k := keyed(name, places, readInOrder)
	if k == nil && len(changes) > 0 && time.Since(began) < routeTimeout {
		k = keyed(name, places, g.d.Peers.readInOrder(ctx, name, slices.Collect(maps.Keys(places))))
	}
	if time.Since(began) >= routeTimeout {
		g.routeTimedOut.Store(new(time.Now()))
	}
	if len(changes) == 0 || k == nil {
		return false, nil
	}
	var never *protocol.Phrase
	for _, group := range slices.Sorted(maps.Keys(places)) {
		never = cmp.Or(never, neverGrows(places[group]))
	}
	obstacle := protocol.Say("it is on several broker groups")
	for _, group := range slices.Sorted(maps.Keys(changes)) {
		before, t := places[group], changes[group]
		after := changed(before, t)
		after.Order = t.Order
		switch {
		case before == nil && k.ordered && !isOrdered(after): // An application creates its topic on all brokers at each start.
			return false, protocol.Say(
				"topic %s is ordered, and %s would get it without order. To give it more queues, run 'goddard topic expand %s --queues NUMBER'",
				name, group, name)
		case before == nil:
			obstacle = protocol.Say("%s does not have it yet", group)
		case len(places) > 1 || len(changes) > 1:
		case protocol.GrowthOf(before.Attributes).Unfinished() && protocol.Multiplies(before.WriteQueueNums, t.WriteQueues):
			return false, protocol.Say(
				"topic %s is still growing to %s queues. Repeat the change when 'goddard topic describe %s' shows that it has grown",
				name, before.WriteQueueNums, name)
		case never == nil:
			obstacle = g.obstacle(before, t)
		}
	}
	obstacle = cmp.Or(never, obstacle) // Removing another obstacle would not help.
	if unknown != nil {
		return obstacle == nil, protocol.Say("%s, and its other broker groups cannot be checked now (%s)", k.is, unknown)
	}
	if obstacle == nil {
		return true, nil
	}
	if use := g.useAt(ctx, name, places); use != nil {
		return false, protocol.Say(
			"%s, its keys would go to other queues, and %s. The brokers cannot keep the order, because %s. Instead, %s",
			k.is, use, obstacle, k.instead)
	}
	return false, nil
}

// routesAreSlow reports whether a route has recently taken too long. New topics do not wait for another one then, because
// a silent name server would hold up all administration.
func (g *Guard) routesAreSlow() bool {
	last := g.routeTimedOut.Load()
	return last != nil && time.Since(*last) < routePause
}

// neverGrows returns why no change of a topic can be a growth, or nil.
func neverGrows(c *protocol.TopicConfig) *protocol.Phrase {
	kind := topic.MessageType(strings.ToUpper(c.Attributes["message.type"]))
	switch {
	case protocol.IsNumbered(c.Attributes):
		return protocol.Say("Kafka's clients use it")
	case protocol.IsCompacted(c.Attributes):
		return protocol.Say("it is compacted")
	case kind == topic.Lite || kind == topic.Priority:
		return protocol.Say("it has the type %s", string(kind))
	}
	return nil
}

// obstacle returns why a change of a topic that can grow, and is on one broker group, is no growth, or nil.
func (g *Guard) obstacle(before *protocol.TopicConfig, t *protocol.ProposedTopic) *protocol.Phrase {
	from := before.WriteQueueNums
	switch {
	case !protocol.Multiplies(from, t.WriteQueues):
		return protocol.Say("its %s queues can only be multiplied, for example to %s", from, 2*from)
	case t.WriteQueues > protocol.MaxGrownQueues:
		return protocol.Say("it would have more than %s queues", protocol.MaxGrownQueues)
	case g.d.AllowGrowth(t.Name) != nil:
		return protocol.Say("the upgrade is not finished")
	}
	return nil
}

// judgeDrain returns why this broker group must not get a value of permissionSetting, or nil.
func (g *Guard) judgeDrain(ctx context.Context, value string) *protocol.Phrase {
	perm, err := strconv.ParseInt(strings.TrimSpace(value), 10, 32)
	if err != nil || protocol.CanWrite(int32(perm)) || !g.d.Writable() {
		return nil
	}
	if masters, err := g.d.Peers.Masters(ctx); err != nil || len(masters) < 2 { // The keys have nowhere to go.
		return nil
	}
	_, all := g.d.Topics.All()
	for _, t := range all {
		if !protocol.CanWrite(t.Perm) && !attr.RouteKeepsQueues(&t.TopicConfig) { // It has no keys here.
			continue
		}
		k := keyed(t.TopicName, map[string]*protocol.TopicConfig{g.d.Broker: &t.TopicConfig}, g.d.ReadInOrder(t.TopicName))
		if k == nil {
			continue
		}
		places := g.knownPlaces(t.TopicName)
		_ = g.d.Peers.addRouted(ctx, t.TopicName, g.d.Broker, places) // The use at the known places decides then.
		if use := g.useAt(ctx, t.TopicName, places); use != nil {
			return protocol.Say("%s, its keys would lose their queues at %s, and %s. Instead, %s", k.is, g.d.Broker, use, k.instead)
		}
	}
	return nil
}

// knownPlaces returns the settings of a topic by broker group, as far as this broker and the cluster's metadata have them.
func (g *Guard) knownPlaces(name string) map[string]*protocol.TopicConfig {
	places := map[string]*protocol.TopicConfig{}
	for group := range g.d.Peers.Metadata.BrokerGroups() {
		if c := g.d.Peers.topicsOf(group)(name); c != nil {
			places[group] = c
		}
	}
	if c := g.localTopic(name); c != nil {
		places[g.d.Broker] = c
	}
	return places
}

// useAt returns why a topic is not idle and consumed at some broker groups, or nil.
func (g *Guard) useAt(ctx context.Context, name string, places map[string]*protocol.TopicConfig) *protocol.Phrase {
	if use := g.use(name); use != nil {
		return use
	}
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(places)), func(group string) bool { return group == g.d.Broker })
	answers, errs := g.d.Peers.ofTopic(name).askAll(ctx, others, &protocol.ProposedChange{UseOf: name})
	for i, group := range others {
		if errs[i] != nil {
			return protocol.Say("%s cannot tell whether it is in use (%s)", group, errs[i])
		}
		if answers[i].Use != nil {
			return answers[i].Use
		}
	}
	return nil
}

// use returns why a topic is not idle and consumed at this broker, or nil. It may read the disk.
func (g *Guard) use(name string) *protocol.Phrase {
	t, s := g.d.Topics.Get(name), g.d.Store
	if t == nil {
		return nil
	}
	var most int64
	for _, spans := range g.d.Unread(t) {
		most = max(most, spans.Messages())
	}
	if most > 0 {
		return protocol.Say("a group has unread messages (%s at %s)", most, g.d.Broker)
	}
	for _, id := range s.QueueIDs(name) {
		first, end := s.QueueRange(name, id)
		if first < end && t.CleanupPolicy == topic.Compaction {
			return protocol.Say("the values that it has at %s would never be replaced", g.d.Broker)
		}
		recent := first < end && s.TimeOfDay().Sub(time.UnixMilli(s.TimeOf(name, id, end-1))).Abs() < idleAfter
		if recent || s.NextOffset(name, id) > max(end, 0) {
			return protocol.Say("it got a message at %s in the last %s", g.d.Broker, idleAfter)
		}
	}
	return nil
}
