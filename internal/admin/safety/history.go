// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package safety

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// A tiered topic, and one with a retention time of its own, keeps its messages so that they can be read again. Waiting for
// its consumers therefore does not make a removal harmless.

// History is the Kind of a warning that messages within attr.History become unreadable.
const History Kind = "history"

// LostHistory returns the sentence about messages within attr.History that a change removes.
func LostHistory(topic string, count int64) *protocol.Phrase {
	return protocol.Say("messages that topic %s loses before its own retention time ends: %d", topic, count)
}

// isTiered reports whether new messages of a topic go to the tiered store.
func isTiered(cfg *protocol.TopicConfig) bool {
	hours, err := strconv.ParseInt(cfg.Attributes[attr.LocalTime], 10, 64)
	return err == nil && hours >= 0
}

// history returns a warning if removed queues have messages within attr.History, or if the topic still has objects from
// the time when it was tiered.
func (c *Checker) history(ctx context.Context, topic string, before, changed Configs) Warnings {
	removed := map[string]int32{} // has the first queue that cannot be read any more, by broker
	var keeps, tiered bool
	for broker, cfg := range changed {
		if old := before[broker]; old != nil && cfg.ReadQueueNums < old.ReadQueueNums {
			removed[broker] = cfg.ReadQueueNums
			keeps = keeps || (attr.History(old.Attributes) > 0 && !protocol.IsCompacted(old.Attributes))
			tiered = tiered || isTiered(old)
		}
	}
	if len(removed) == 0 {
		return nil
	}
	if !keeps && !tiered {
		if size, err := topicadmin.Size(ctx, c.a, c.target, topic); err != nil || size.TieredBytes == 0 { // Java brokers report no size.
			return unchecked(err)
		}
	}
	spans, err := topicadmin.Spans(ctx, c.a, c.target, topic)
	spans = slices.DeleteFunc(spans, func(s topicadmin.QueueSpan) bool {
		first, found := removed[s.Broker.Name]
		return !found || s.QueueID < first || s.Count() == 0
	})
	if len(spans) == 0 && err == nil {
		return nil
	}
	inTier := protocol.Say(
		"topic %s has tiered history that has not expired, and becomes unreadable in the queues that are removed: save it first with 'goddard topic export'", topic)
	switch {
	case tiered:
		return Warnings{{History, inTier}}
	case !keeps:
		return Warnings{{Loss, inTier}} // Brokers keep no queue for such objects.
	}
	count, countErr := topicadmin.CountHistory(ctx, c.a, spans, before)
	if err = cmp.Or(err, countErr); err != nil {
		return Warnings{CannotCheck(err)}
	}
	if count == 0 {
		return nil
	}
	return Warnings{{History, LostHistory(topic, count)}}
}

// QueueRemoval is QueueChanges for changes that also remove the queues for readers, when they are consumed.
func QueueRemoval(ctx context.Context, a *admin.Conn, t admin.Target, topic string, changes []topicadmin.QueueChange) Warnings {
	before, changed := Configs{}, Configs{}
	for _, c := range changes {
		before[c.Broker.Name], changed[c.Broker.Name] = c.Config, &protocol.TopicConfig{ReadQueueNums: c.To}
	}
	return append(NewChecker(ctx, a, t).history(ctx, topic, before, changed), QueueChanges(ctx, a, t, topic, changes)...)
}

// BrokerRemoval returns the warnings about the history that leaves the cluster with the group of a master.
func BrokerRemoval(ctx context.Context, a *admin.Conn, master admin.Broker) (Warnings, error) {
	t := admin.Target{Cluster: master.Cluster, Broker: master.Name}
	c := NewChecker(ctx, a, t)
	known := c.settings()
	mayTier := len(known) == 0 || slices.ContainsFunc(known, func(s admin.Settings) bool { return s.Values["tieredStoreURL"] != "" })
	resp, err := a.Ask(ctx, master.Addr, &remoting.Command{Code: protocol.GetAllTopicConfig})
	if err != nil {
		return nil, err
	}
	topics, err := admin.Read[protocol.TopicConfigWrapper](resp, "the topics")
	if err != nil {
		return nil, err
	}
	var names []groupadmin.TopicName
	for _, name := range admin.SortedKeys(topics.TopicConfigTable) {
		if cfg := topics.TopicConfigTable[name]; cfg != nil && (mayTier || attr.History(cfg.Attributes) > 0) {
			names = append(names, groupadmin.TopicName(name))
		}
	}
	all, err := admin.Each("look for history", names, func(name groupadmin.TopicName) (Warnings, error) {
		return c.history(ctx, string(name), Configs{master.Name: topics.TopicConfigTable[string(name)]}, Configs{master.Name: {}}), nil
	})
	return slices.Concat(all...), err
}
