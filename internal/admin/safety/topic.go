// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package safety

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Configs are the settings of a topic by broker group.
type Configs = map[string]*protocol.TopicConfig

// Checker checks changes of topics. It asks the cluster only for what a rule needs, and for shared facts only once.
type Checker struct {
	a        *admin.Conn
	target   admin.Target
	order    func() (map[string]string, error)
	settings func() []admin.Settings
	// settingsErr is the error of the request that settings has sent. It is nil until a rule needs the settings.
	settingsErr error

	// Settings are broker settings that change together with the topics.
	Settings map[string]string
}

// NewChecker returns a Checker for one command, which ends with ctx.
func NewChecker(ctx context.Context, a *admin.Conn, t admin.Target) *Checker {
	c := &Checker{a: a, target: t}
	c.order = sync.OnceValues(func() (map[string]string, error) { return topicadmin.OrderEntries(ctx, a) })
	c.settings = sync.OnceValue(func() (all []admin.Settings) {
		all, c.settingsErr = a.BrokerSettings(ctx, t)
		return all
	})
	return c
}

// Topic returns the warnings about a topic whose settings are replaced at the broker groups in changed.
func (c *Checker) Topic(ctx context.Context, topic string, before, changed Configs) Warnings {
	costs := TopicCosts(ctx, c.a, c.target, map[string]Configs{topic: before}, map[string]Configs{topic: changed}, c.Settings)
	return costs.With(c.TopicWithoutCosts(ctx, topic, before, changed))
}

// TopicWithoutCosts is like Topic, for a caller that asks for the Costs of many topics at once.
func (c *Checker) TopicWithoutCosts(ctx context.Context, topic string, before, changed Configs) Warnings {
	after := Configs{}
	maps.Copy(after, before)
	maps.Copy(after, changed)
	warnings := slices.Concat(unreadable(changed), c.removedQueues(ctx, topic, before, changed),
		c.history(ctx, topic, before, changed), c.retention(before, changed),
		duplicates(topic, before, after), c.reordered(ctx, before, after), c.tier(before, changed), c.lite(before, changed),
		compacted(topic, before, after), closedKeys(topic, before, after), priorities(topic, before, after))
	return append(warnings, c.uncheckedSettings(changed)...)
}

// TopicUpdate checks topicadmin.UpdateTopic with the same arguments. Costs.With combines the two results.
func TopicUpdate(ctx context.Context, a *admin.Conn, t admin.Target, topic string, updates Configs) (*Costs, Warnings) {
	if len(updates) == 0 {
		return new(Costs), nil
	}
	before, err := topicadmin.TopicConfigsToChange(ctx, a, admin.Target{Cluster: t.Cluster}, topic)
	if err != nil && len(before) == 0 && !t.IsWhole() {
		before, err = topicadmin.TopicConfigsToChange(ctx, a, t, topic)
	}
	changed := Configs{}
	for broker, cfg := range updates {
		changed[broker] = topicadmin.WithChanges(cfg, cmp.Or(before[broker], &protocol.TopicConfig{}).Attributes)
	}
	unknown := uncheckedAt(changed, err, func(broker string) bool { return before[broker] != nil })
	costs := TopicCosts(ctx, a, t, map[string]Configs{topic: before}, map[string]Configs{topic: changed}, nil)
	return costs, append(NewChecker(ctx, a, t).TopicWithoutCosts(ctx, topic, before, changed), unknown...)
}

// TopicSet is like TopicUpdate, for topicadmin.SetTopic.
func TopicSet(ctx context.Context, a *admin.Conn, t admin.Target, cfg *protocol.TopicConfig) (*Costs, Warnings) {
	masters, _ := a.Masters(ctx, t) // without them, the change itself fails
	updates := Configs{}
	for _, b := range masters {
		updates[b.Name] = cfg
	}
	return TopicUpdate(ctx, a, t, cfg.TopicName, updates)
}

// TopicCreation returns the warnings about topicadmin.CreateTopic with the same arguments.
func TopicCreation(ctx context.Context, a *admin.Conn, t admin.Target, cfg *protocol.TopicConfig) Warnings {
	if !t.IsWhole() { // other broker groups may have the topic
		costs, known := TopicSet(ctx, a, t, cfg)
		return costs.With(known)
	}
	return NewChecker(ctx, a, t).Topic(ctx, cfg.TopicName, nil, Configs{"": topicadmin.WithChanges(cfg, nil)})
}

// QueueChanges returns the warnings about adding or removing queues in the steps that lose no message.
func QueueChanges(ctx context.Context, a *admin.Conn, t admin.Target, topic string, changes []topicadmin.QueueChange) Warnings {
	before, err := topicadmin.TopicConfigs(ctx, a, admin.Target{Cluster: t.Cluster}, topic)
	changed := Configs{}
	for _, c := range changes {
		next := c.Config.Clone()
		next.WriteQueueNums, next.ReadQueueNums = c.To, max(next.ReadQueueNums, c.To)
		changed[c.Broker.Name] = next
	}
	unknown := uncheckedAt(changed, err, func(broker string) bool { return before[broker] != nil })
	return append(NewChecker(ctx, a, t).Topic(ctx, topic, before, changed), unknown...)
}

// PartialDeletion returns the warnings about the keys of a topic that is deleted at the masters of a target.
func PartialDeletion(ctx context.Context, a *admin.Conn, t admin.Target, topic string, masters []admin.Broker) Warnings {
	before, _ := topicadmin.TopicConfigs(ctx, a, admin.Target{Cluster: t.Cluster}, topic) // The deletion reports what is wrong.
	data, err := a.TopicRoute(ctx, topic)
	if err != nil || len(before) <= len(masters) {
		return nil
	}
	writable := route.New(topic, data).Write
	after := Configs{}
	for broker, cfg := range before {
		if !slices.ContainsFunc(writable, func(q protocol.MessageQueue) bool { return q.BrokerName == broker }) {
			cfg.WriteQueueNums = 0 // A drained broker group has no keys to lose.
		}
		after[broker] = cfg.Clone()
	}
	for _, b := range masters {
		if cfg := after[b.Name]; cfg != nil {
			cfg.WriteQueueNums = 0
		}
	}
	return NewChecker(ctx, a, t).reordered(ctx, before, after)
}

func unreadable(changed Configs) Warnings {
	for _, broker := range admin.SortedKeys(changed) {
		cfg := changed[broker]
		if read, write := cfg.ReadQueueNums, cfg.WriteQueueNums; protocol.CanWrite(cfg.Perm) && read < write {
			return Warnings{{Unreadable, protocol.Say("nobody could read the messages in %d of %d queues", write-read, write)}}
		}
	}
	return nil
}

// Readable returns a warning unless the definition of a topic lets consumers read all its queues, whatever its permission becomes.
func Readable(cfg *protocol.TopicConfig) Warnings {
	if cfg.WriteQueueNums <= cfg.ReadQueueNums && cfg.ReadQueueNums != 0 {
		return nil
	}
	return Warnings{{Unreadable, protocol.Say("topic %s: nobody could read its messages with %d queues for reading and %d for writing",
		cfg.TopicName, cfg.ReadQueueNums, cfg.WriteQueueNums)}}
}

func (c *Checker) removedQueues(ctx context.Context, topic string, before, changed Configs) Warnings {
	messages, queues, err := unreadInRemoved(ctx, c.a, c.target, topic, before, changed)
	if err != nil {
		return Warnings{{Unread, protocol.Say("cannot check the removed queues for unread messages (%s)", err)}}
	}
	if messages == 0 {
		return nil
	}
	return Warnings{{Unread, protocol.Say("%s in %s of topic %s would be lost",
		UnreadMessages(messages), counted(queues, protocol.Say("1 queue"), protocol.Say("%d queues", queues)), topic)}}
}

// RemovedQueues says what becomes of the messages in the queues that an update removes. The update must be
// forced, or else have no warning of the kinds Unread and History, which means that the brokers keep such queues.
func RemovedQueues(ctx context.Context, a *admin.Conn, t admin.Target, topic string, before, changed Configs, forced bool) Warnings {
	history := NewChecker(ctx, a, t).history(ctx, topic, before, changed).First(History)
	all := unreadAfterRemoval(ctx, a, t, topic, before, changed, forced)
	switch {
	case history == nil:
		return all
	case forced:
		return append(all, *history)
	}
	return append(all, Warning{Queues, protocol.Say("topic %s: the removed queues stay readable until their messages have expired", topic)})
}

func unreadAfterRemoval(ctx context.Context, a *admin.Conn, t admin.Target, topic string, before, changed Configs, forced bool) Warnings {
	messages, _, err := unreadInRemoved(ctx, a, t, topic, before, changed)
	switch {
	case err != nil:
		return Warnings{{Queues, protocol.Say("cannot check the removed queues for unread messages (%s)", err)}}
	case messages == 0:
		return nil
	case !forced:
		return Warnings{{Queues, protocol.Say("topic %s: the removed queues have %s, and stay readable until they are consumed",
			topic, UnreadMessages(messages))}}
	}
	var readable int32
	for _, old := range before {
		readable = max(readable, old.ReadQueueNums)
	}
	return Warnings{{Queues, protocol.Say("topic %s: the change hides %s. To undo that, run 'goddard topic update %s --read-queues %d'",
		topic, UnreadMessages(messages), topic, readable)}}
}

// unreadInRemoved counts the unread messages in the readable queues that a change removes, and the queues that have some.
func unreadInRemoved(
	ctx context.Context, a *admin.Conn, t admin.Target, topic string, before, changed Configs,
) (messages, queues int64, err error) {
	removed := map[string]int32{} // by broker, the first queue that cannot be read any more
	for broker, cfg := range changed {
		if old := before[broker]; old != nil && cfg.ReadQueueNums < old.ReadQueueNums {
			removed[broker] = cfg.ReadQueueNums
		}
	}
	if len(removed) == 0 {
		return 0, 0, nil
	}
	unread, err := groupadmin.Unread(ctx, a, t, topic)
	if err != nil {
		return 0, 0, err
	}
	for q, n := range unread {
		if first, ok := removed[q.BrokerName]; ok && q.QueueID >= first && n > 0 {
			messages += n
			queues++
		}
	}
	return messages, queues, nil
}

func (c *Checker) reordered(ctx context.Context, before, after Configs) Warnings {
	if maps.Equal(keyQueues(before), keyQueues(after)) {
		return nil
	}
	var failed Warnings
	for _, cfg := range before {
		order, orderErr := c.order()
		why, err := topicadmin.KeyDependence(ctx, c.a, admin.Target{Cluster: c.target.Cluster}, cfg, order)
		if partial, ok := errors.AsType[*admin.PartialError](err); ok && len(partial.Done) > 0 {
			err = nil // a group reads at all brokers of a topic, so one answer is enough
		}
		if IsFailure(orderErr) {
			err = orderErr
		}
		failed = unchecked(err)
		if why == attr.KeysMayMove || why == attr.KeysDedup { // The function duplicates names that effect.
			continue
		}
		if verdict := c.judgeOrder(ctx, before, after); verdict.Refusal != nil {
			return Warnings{{Reordered, protocol.Say("the change could put messages out of order: %s", verdict.Refusal)}}
		} else if len(verdict.Grows) > 0 {
			return Warnings{{Growth, protocol.Say(
				"topic %s keeps its order for orderly groups: the new queues take messages after producers have learned of them",
				cfg.TopicName)}}
		}
		var text *protocol.Phrase
		switch why {
		case attr.KeysOrdered:
			text = protocol.Say("topic %s is ordered, and with other queues for writing, its keys go to other queues", cfg.TopicName)
		case attr.KeysReadInOrder:
			text = protocol.Say("topic %s is read by an orderly group, and with other queues for writing, its keys go to other queues",
				cfg.TopicName)
		default: // The function compacted names the effect.
			return failed
		}
		return Warnings{{Order, protocol.Join("", text, c.overtaking(ctx, cfg.TopicName))}}
	}
	return failed
}

// overtaking returns the sentence about what moved keys do to the order of a topic.
func (c *Checker) overtaking(ctx context.Context, topic string) *protocol.Phrase {
	unread, err := groupadmin.Unread(ctx, c.a, admin.Target{Cluster: c.target.Cluster}, topic)
	maps.DeleteFunc(unread, func(_ protocol.MessageQueue, n int64) bool { return n == 0 })
	if err == nil && len(unread) == 0 {
		return protocol.Say(". It has no unread messages, so the order is kept unless producers send during the change")
	}
	return protocol.Say(". New messages can overtake those with the same key that are not consumed yet")
}

// judgeOrder asks a master what new settings do to the keys of a topic. Without an answer, the verdict is empty.
// The brokers check the change again when they get it, except for protocol.ProposedTopic.Switched.
func (c *Checker) judgeOrder(ctx context.Context, before, after Configs) protocol.OrderVerdict {
	change := &protocol.ProposedChange{Order: true}
	was, will := keyQueues(before), keyQueues(after)
	for broker, cfg := range after {
		t := protocol.ProposeTopic(cfg, true, broker)
		t.Switched = len(was) > 0 && len(will) > 0 && (was[broker] > 0) != (will[broker] > 0)
		change.Topics = append(change.Topics, t)
	}
	body := javajson.Marshal(change, javajson.Standard)
	masters, _ := c.a.Masters(ctx, admin.Target{Cluster: c.target.Cluster, All: true})
	for _, b := range masters {
		if after[b.Name] == nil || b.Addr == "" {
			continue
		}
		if answer, err := assessAt(ctx, c.a, b, body); err == nil && answer.Order != nil {
			return *answer.Order
		}
	}
	return protocol.OrderVerdict{}
}

// keyQueues returns the number of queues among which producers divide the keys, for the broker groups that have some.
func keyQueues(configs Configs) map[string]int32 {
	queues := map[string]int32{}
	for group, cfg := range configs {
		if cfg.WriteQueueNums > 0 && (protocol.CanWrite(cfg.Perm) || attr.RouteKeepsQueues(cfg)) {
			queues[group] = cfg.WriteQueueNums
		}
	}
	return queues
}

// closedKeys returns a warning if a change closes some of the broker groups of a topic, and they keep their keys.
func closedKeys(topic string, before, after Configs) Warnings {
	var closed []string
	open := false
	for _, broker := range admin.SortedKeys(keyQueues(after)) {
		if protocol.CanWrite(after[broker].Perm) {
			open = true
		} else if old := before[broker]; old != nil && protocol.CanWrite(old.Perm) {
			closed = append(closed, broker)
		}
	}
	if !open || len(closed) == 0 {
		return nil
	}
	return Warnings{{Sends, protocol.Say("topic %s keeps its queues at %s in the route, so sends for their keys fail",
		topic, admin.FirstOf(closed))}}
}
