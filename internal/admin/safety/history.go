// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package safety

import (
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

// A tiered topic keeps its messages so that they can be read again. Waiting for its consumers therefore does not make a removal harmless.

// History is the Kind of a warning that unexpired messages of a tiered topic become unreadable.
const History Kind = "history"

// isTiered reports whether new messages of a topic go to the tiered store.
func isTiered(cfg *protocol.TopicConfig) bool {
	hours, err := strconv.ParseInt(cfg.Attributes[attr.LocalTime], 10, 64)
	return err == nil && hours >= 0
}

// history returns a warning if removed queues have messages, and the topic is tiered or still has objects from the time when it was.
func (c *Checker) history(ctx context.Context, topic string, before, changed Configs) Warnings {
	removed, tiered := map[string]int32{}, false // by broker, the first queue that cannot be read any more
	for broker, cfg := range changed {
		if old := before[broker]; old != nil && cfg.ReadQueueNums < old.ReadQueueNums {
			removed[broker], tiered = cfg.ReadQueueNums, tiered || isTiered(old)
		}
	}
	if len(removed) == 0 {
		return nil
	}
	if !tiered {
		if size, err := topicadmin.Size(ctx, c.a, c.target, topic); err != nil || size.TieredBytes == 0 { // Java brokers report no size
			return unchecked(err)
		}
	}
	stats, err := topicadmin.TopicStats(ctx, c.a, c.target, topic)
	lost := err != nil
	for q, s := range stats {
		first, ok := removed[q.BrokerName]
		lost = lost || ok && q.QueueID >= first && s.MinOffset < s.MaxOffset
	}
	if !lost {
		return nil
	}
	return Warnings{{History, Say("topic %s has tiered history that has not expired, and becomes unreadable in the queues that are removed: save it first with 'goddard topic export'", topic)}}
}

// QueueRemoval is QueueChanges for changes that also remove the queues for readers, when they are consumed.
func QueueRemoval(ctx context.Context, a *admin.Conn, t admin.Target, topic string, changes []topicadmin.QueueChange) Warnings {
	before, changed := Configs{}, Configs{}
	for _, c := range changes {
		before[c.Broker.Name], changed[c.Broker.Name] = c.Config, &protocol.TopicConfig{ReadQueueNums: c.To}
	}
	return append(NewChecker(ctx, a, t).history(ctx, topic, before, changed), QueueChanges(ctx, a, t, topic, changes)...)
}

// BrokerRemoval returns the warnings about the tiered history that leaves the cluster with the group of a master.
func BrokerRemoval(ctx context.Context, a *admin.Conn, master admin.Broker) (Warnings, error) {
	t := admin.Target{Cluster: master.Cluster, Broker: master.Name}
	c := NewChecker(ctx, a, t)
	if known := c.settings(); len(known) > 0 && !slices.ContainsFunc(known, func(s admin.Settings) bool { return s.Values["tieredStoreURL"] != "" }) {
		return nil, nil
	}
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
		names = append(names, groupadmin.TopicName(name))
	}
	all, err := admin.Each("look for tiered history", names, func(name groupadmin.TopicName) (Warnings, error) {
		return c.history(ctx, string(name), Configs{master.Name: topics.TopicConfigTable[string(name)]}, Configs{master.Name: {}}), nil
	})
	return slices.Concat(all...), err
}
