// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// orderConf is the entry of a topic in ORDER_TOPIC_CONFIG. With orderMessageEnable, producers use exactly its queues, so it has to follow
// changes of the topic. A nil *orderConf stands for a topic without an entry.
type orderConf struct {
	admin  *Admin
	topic  string
	listed map[string]int32 // queues by broker name
	before map[string]int32 // write queues of the topic before the change
}

// orderConfOf is called before the queues of a topic change. It returns nil if the topic has no entry, or if that cannot be read: the change
// itself needs no name server.
func (a *Admin) orderConfOf(ctx context.Context, topic string) *orderConf {
	text, _, err := a.KeyValue(ctx, protocol.NamespaceOrderTopics, topic)
	old := new(protocol.TopicRouteData)
	if text != "" {
		if old, err = a.TopicRoute(ctx, topic); errors.Is(err, ErrNoTopic) {
			old, err = new(protocol.TopicRouteData), nil
		}
	}
	if err != nil && a.notice != nil && ctx.Err() == nil {
		a.notice(fmt.Sprintf("if topic %s has an entry in ORDER_TOPIC_CONFIG, that stays as it is: %v", topic, err))
	}
	if text == "" || err != nil {
		return nil
	}
	return &orderConf{a, topic, writeQueues(protocol.ParseOrderConf(text)), writeQueues(old.QueueDatas)}
}

func writeQueues(all []protocol.QueueData) map[string]int32 {
	queues := map[string]int32{}
	for _, q := range all {
		queues[q.BrokerName] = q.WriteQueueNums
	}
	return queues
}

// follow changes the entry for brokers that get a number of write queues. An entry that leaves out brokers or queues may be intended, so it gets
// more only where the topic has got more. With expand, it also gets the brokers that did not have the topic.
func (o *orderConf) follow(ctx context.Context, done []Broker, queues func(Broker) int32, expand bool) error {
	if o == nil {
		return nil
	}
	next := maps.Clone(o.listed)
	for _, b := range done {
		listed, isListed := o.listed[b.Name]
		before, had := o.before[b.Name]
		if now := queues(b); isListed && (now < listed || had && now > before) || expand && !had {
			next[b.Name] = now
		}
	}
	if maps.Equal(next, o.listed) {
		return nil
	}
	text := protocol.FormatOrderConf(next)
	if err := o.admin.SetKeyValue(ctx, protocol.NamespaceOrderTopics, o.topic, text); err != nil {
		return fmt.Errorf("ORDER_TOPIC_CONFIG does not have the new queues of topic %s: run 'goddard mqadmin updateOrderConf -m put -t %[1]s -v \"%s\"': %w", o.topic, text, err)
	}
	return nil
}

// queuesAfter returns a function for follow.
func queuesAfter(changes []QueueChange) func(Broker) int32 {
	return func(b Broker) int32 {
		return changes[slices.IndexFunc(changes, func(c QueueChange) bool { return c.Broker.Name == b.Name })].To
	}
}
