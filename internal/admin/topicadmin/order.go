// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topicadmin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// OrderConf is the entry of a topic in ORDER_TOPIC_CONFIG. With orderMessageEnable, producers use exactly its queues, so it has to follow
// changes of the topic. A nil *OrderConf stands for a topic without an entry.
type OrderConf struct {
	admin  *admin.Conn
	topic  string
	listed map[string]int32 // queues by broker name
	before map[string]int32 // write queues of the topic before the change
	// readErr is the reason why the entry could not be read, or nil.
	readErr error
}

// OrderConfOf reads the entry of a topic before the topic's queues change. It returns nil if the topic has no entry.
//
// A failure to read the entry must not stop the change, which needs no name server. So OrderConfOf returns no error.
// Instead, Follow warns the user after the change.
func OrderConfOf(ctx context.Context, a *admin.Conn, topic string) *OrderConf {
	text, _, err := a.KeyValue(ctx, protocol.NamespaceOrderTopics, topic)
	old := new(protocol.TopicRouteData)
	if text != "" {
		if old, err = a.TopicRoute(ctx, topic); errors.Is(err, admin.ErrNoTopic) {
			old, err = new(protocol.TopicRouteData), nil
		}
	}
	if err != nil {
		return &OrderConf{admin: a, topic: topic, readErr: err}
	}
	if text == "" {
		return nil
	}
	return &OrderConf{
		admin:  a,
		topic:  topic,
		listed: WriteQueues(protocol.ParseOrderConf(text)),
		before: WriteQueues(old.QueueDatas),
	}
}

// WriteQueues returns the numbers of queues for writing by broker group.
func WriteQueues(all []protocol.QueueData) map[string]int32 {
	queues := map[string]int32{}
	for _, q := range all {
		queues[q.BrokerName] = q.WriteQueueNums
	}
	return queues
}

// Follow changes the entry for brokers that get a number of write queues. An entry that leaves out brokers or queues may be intended, so it gets
// more only where the topic has got more. With expand, it also gets the brokers that did not have the topic.
func (o *OrderConf) Follow(ctx context.Context, done []admin.Broker, queues func(admin.Broker) int32, expand bool) error {
	if o == nil || len(done) == 0 {
		return nil
	}
	if o.readErr != nil {
		o.admin.Notice("cannot check whether ORDER_TOPIC_CONFIG lists the queues of topic %s, so that list is not updated. "+
			"This matters only with orderMessageEnable=true. Cause: %v", o.topic, o.readErr)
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
	o.listed = next // A later call for other brokers must keep this change.
	return nil
}

// QueuesAfter returns a function for Follow.
func QueuesAfter(changes []QueueChange) func(admin.Broker) int32 {
	return func(b admin.Broker) int32 {
		return changes[slices.IndexFunc(changes, func(c QueueChange) bool { return c.Broker.Name == b.Name })].To
	}
}

// OrderEntries returns the entries of ORDER_TOPIC_CONFIG by topic.
func OrderEntries(ctx context.Context, a *admin.Conn) (map[string]string, error) {
	resp, err := a.AskNameServer(ctx, &remoting.Command{
		Code: protocol.GetKVListByNamespace, Header: header.Of(&protocol.KVListRequest{Namespace: protocol.NamespaceOrderTopics}),
	})
	if admin.IsCode(err, protocol.QueryNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("ask for %s: %w", protocol.NamespaceOrderTopics, err)
	}
	entries, err := admin.Read[protocol.KVTable](resp, protocol.NamespaceOrderTopics)
	if err != nil {
		return nil, err
	}
	return entries.Table, nil
}

// KeyDependence is attr.DependsOnKeyPlaces with what the cluster knows about a topic. order has the entries of ORDER_TOPIC_CONFIG. After an
// error, the topic may have orderly groups that the result does not show.
func KeyDependence(ctx context.Context, a *admin.Conn, t admin.Target, cfg *protocol.TopicConfig, order map[string]string) (attr.KeyDependence, error) {
	var use attr.KeyUse
	_, use.Listed = order[cfg.TopicName]
	if why := attr.DependsOnKeyPlaces(cfg, use); why != attr.KeysMayMove {
		return why, nil
	}
	lists, err := groupLists(ctx, a, t, protocol.TopicGroupsHeader{Topic: cfg.TopicName})
	if errors.Is(err, admin.ErrNoTopic) { // without a route, the topic has no consumers
		err = nil
	}
	use.ReadInOrder = slices.ContainsFunc(lists, func(l *protocol.GroupList) bool { return l != nil && l.ReadInOrder })
	return attr.DependsOnKeyPlaces(cfg, use), err
}
