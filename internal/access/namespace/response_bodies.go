// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package namespace

// This file has the functions that give short names to the JSON bodies of responses. They also remove the topics and
// groups of other namespaces from lists.

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// inResponse returns a function that decodes the JSON body of a response, passes it to change, and encodes it again.
func inResponse[T any](change func(*translation, *T)) func(*translation, []byte) ([]byte, error) {
	return func(t *translation, encoded []byte) ([]byte, error) {
		body := new(T)
		if err := javajson.Unmarshal(encoded, body); err != nil {
			return nil, err
		}
		change(t, body)
		return javajson.Marshal(body, javajson.Bare), nil
	}
}

// shortNames returns the short names of those names that are in the namespace.
func shortNames(t *translation, names []string) []string {
	own := []string{}
	for _, name := range names {
		if t.lists(name) {
			own = append(own, t.short(name))
		}
	}
	return own
}

// shortKeys returns the entries of a table whose keys are in the namespace, with short keys.
func shortKeys[V any](t *translation, table map[string]V) map[string]V {
	if table == nil {
		return nil
	}
	own := map[string]V{}
	for name, value := range table {
		if t.lists(name) {
			own[t.short(name)] = value
		}
	}
	return own
}

// shortQueues is like shortKeys, for a table whose keys are queues.
func shortQueues[V any](t *translation, table map[protocol.MessageQueue]V) map[protocol.MessageQueue]V {
	own := map[protocol.MessageQueue]V{}
	for queue, value := range table {
		if Contains(t.namespace, queue.Topic) || queue.Topic == protocol.AllLightQueues {
			queue.Topic = t.short(queue.Topic)
			own[queue] = value
		}
	}
	return own
}

func shortTopicList(t *translation, b *protocol.TopicList) {
	b.TopicList = shortNames(t, b.TopicList)
	b.Digest = 0 // It stands for the topics of all namespaces.
	for i := range b.Layouts {
		b.Layouts[i].Topics = shortNames(t, b.Layouts[i].Topics)
	}
	b.Layouts = slices.DeleteFunc(b.Layouts, func(l protocol.TopicLayout) bool { return len(l.Topics) == 0 })
}

func shortGroupList(t *translation, b *protocol.GroupList) {
	b.GroupList = shortNames(t, b.GroupList)
	b.Departed = nil // Only programs that write full names ask for it.
}

func shortLocks(t *translation, b *protocol.LockBatchResponse) {
	for i := range b.LockOKMQSet {
		queue := &b.LockOKMQSet[i]
		queue.Topic = t.short(queue.Topic)
	}
}

func shortAssignments(t *translation, b *protocol.QueueAssignments) {
	for i := range b.MessageQueueAssignments {
		queue := &b.MessageQueueAssignments[i].MessageQueue
		queue.Topic = t.short(queue.Topic)
	}
}

func shortTopicConfig(t *translation, b *protocol.TopicConfigAndMapping) {
	b.TopicName = t.short(b.TopicName)
}

func shortTopicTable(t *translation, b *protocol.TopicConfigWrapper) {
	b.TopicConfigTable = shortKeys(t, b.TopicConfigTable)
	b.CreatedAt = shortKeys(t, b.CreatedAt)
	for name, c := range b.TopicConfigTable {
		c.TopicName = name
	}
}

func shortGroupConfig(t *translation, c *protocol.SubscriptionGroupConfig) {
	c.GroupName = t.short(c.GroupName)
	for i := range c.SubscriptionDataSet {
		s := &c.SubscriptionDataSet[i]
		s.Topic = t.short(s.Topic)
	}
	for _, key := range namingAttributes {
		if value, ok := c.Attributes[key]; ok {
			c.Attributes[key] = mapNames(value, t.short)
		}
	}
}

func shortGroupTable(t *translation, b *protocol.SubscriptionGroupWrapper) {
	b.SubscriptionGroupTable = shortKeys(t, b.SubscriptionGroupTable)
	for _, c := range b.SubscriptionGroupTable {
		shortGroupConfig(t, c)
	}
	b.ForbiddenTable = shortKeys(t, b.ForbiddenTable)
	for group, topics := range b.ForbiddenTable {
		b.ForbiddenTable[group] = shortKeys(t, topics)
	}
}

func shortForbidden(t *translation, b *protocol.GroupForbidden) {
	b.Group = t.short(b.Group)
	b.Topic = t.short(b.Topic)
}

func shortConnections(t *translation, b *protocol.ConsumerConnection) {
	b.SubscriptionTable = shortKeys(t, b.SubscriptionTable)
	for topic, s := range b.SubscriptionTable {
		s.Topic = topic
	}
}

func shortSubscription(t *translation, b *protocol.SubscriptionOfGroup) {
	b.Group = t.short(b.Group)
	b.Topic = t.short(b.Topic)
	if s := b.SubscriptionData; s != nil {
		s.Topic = t.short(s.Topic)
	}
}

func shortTopicStats(t *translation, b *protocol.TopicStats) {
	b.OffsetTable = shortQueues(t, b.OffsetTable)
}

func shortConsumeStats(t *translation, b *protocol.ConsumeStats) {
	b.OffsetTable = shortQueues(t, b.OffsetTable)
}

func shortOffsets(t *translation, b *protocol.ResetOffsetBody) {
	b.OffsetTable = shortQueues(t, b.OffsetTable)
}

func shortTimeSpans(t *translation, b *protocol.ConsumeTimeSpans) {
	for i := range b.ConsumeTimeSpanSet {
		queue := &b.ConsumeTimeSpanSet[i].MessageQueue
		queue.Topic = t.short(queue.Topic)
	}
}
