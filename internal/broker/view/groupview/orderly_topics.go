// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupview

import (
	"maps"

	"github.com/goddard-mq/goddard/internal/broker/state/learnt"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// OrderlyTopics returns the topics of this broker for which HasOrderlyGroup is true, without retry topics and light
// queues. It starts from the orderly groups, because a broker may have very many other topics.
func (v *View) OrderlyTopics() map[string]bool {
	var declared []string
	v.Groups.Each(func(name string, c *group.Config) bool {
		if c.ConsumeMessageOrderly {
			declared = append(declared, name)
		}
		return true
	})
	topics := map[string]bool{}
	for _, name := range declared {
		for _, topic := range v.TopicsOf(name, true) {
			topics[topic] = true
		}
	}
	for key := range v.Learnt.Of(learnt.ReadsInOrder) {
		topics[key.Topic] = true
	}
	maps.DeleteFunc(topics, func(topic string, _ bool) bool {
		return protocol.IsRetryTopic(topic) || protocol.IsLMQ(topic) || !v.Topics.Exists(topic) || !v.HasOrderlyGroup(topic)
	})
	return topics
}
