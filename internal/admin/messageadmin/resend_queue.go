// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// topicKeys is what a resend knows about the keys of a topic.
type topicKeys struct {
	places *KeyPlaces // nil: the topic is not compacted
	fixed  bool       // the topic depends on the places of its keys
}

func (r *resending) keysOf(ctx context.Context, topic string) (topicKeys, error) {
	if keys, known := r.keys[topic]; known {
		return keys, nil
	}
	places, err := placesIfPermitted(ctx, r.a, topic)
	if err != nil {
		return topicKeys{}, err
	}
	keys := topicKeys{places: places}
	configs, _ := topicadmin.TopicConfigs(ctx, r.a, admin.Target{}, topic) // the user may lack the rights for these requests
	order, _ := topicadmin.OrderEntries(ctx, r.a)
	for _, c := range configs {
		why, _ := topicadmin.KeyDependence(ctx, r.a, admin.Target{}, c, order)
		keys.fixed = keys.fixed || why != attr.KeysMayMove
	}
	r.keys[topic] = keys
	return keys, nil
}

// placesIfPermitted is NewKeyPlaces, but treats a topic as not compacted if its brokers refuse to show it. RocketMQ 4 shows the settings of
// topics only to administrators, and has no compacted topics.
func placesIfPermitted(ctx context.Context, a *admin.Conn, topic string) (*KeyPlaces, error) {
	places, err := NewKeyPlaces(ctx, a, topic)
	if _, refused := errors.AsType[*protocol.Error](err); refused {
		return nil, nil
	}
	return places, err
}

// queuesFor selects the queues of the original topic for a copy. Only a tombstone can get several. The first rule that applies decides:
//
//  1. where a compacted topic has the key;
//  2. the queue of the original message, if the message has a sharding key, or the topic depends on the places of its keys;
//  3. the queue that the producer would choose for the key or the lite topic;
//  4. any queue of the broker with the dead letter, or else of another broker.
func (r *resending) queuesFor(ctx context.Context, rt *route.Route, from admin.Broker, m *Stored) ([]protocol.MessageQueue, error) {
	if len(rt.Write) == 0 {
		return nil, fmt.Errorf("topic %s: %w", rt.Topic, ErrNotWritable)
	}
	keys, err := r.keysOf(ctx, rt.Topic)
	if err != nil {
		return nil, err
	}
	if queues, err := keys.places.Queues(ctx, m.Property(message.PropKeys), m.IsTombstone()); err != nil || len(queues) > 0 {
		return queues, err
	}
	if m.Property(message.PropLiteTopic) == "" && (keys.fixed || m.Property(message.PropShardingKey) != "") {
		if queues := r.originalQueues(ctx, rt, m); len(queues) == 1 {
			return queues, nil
		}
	}
	q, keyed := producerQueue(rt, m.Property, keys.places != nil)
	if !keyed {
		q = rt.Write[int(m.QueueOffset%int64(len(rt.Write)))]
		if slices.ContainsFunc(rt.Write, func(q protocol.MessageQueue) bool { return q.BrokerName == from.Name }) {
			q.BrokerName = from.Name
		}
		q.QueueID = -1
	}
	return []protocol.MessageQueue{q}, nil
}

// originalQueues returns the writable queues in which the original of a message may be. A record from a file does not name its broker group.
func (r *resending) originalQueues(ctx context.Context, rt *route.Route, m *Stored) []protocol.MessageQueue {
	if string(m.Topic) != rt.Topic {
		found, _ := ByKey(ctx, r.a, admin.Target{}, KeyQuery{Topic: rt.Topic, Key: m.ID(), Unique: true, Max: 1})
		if len(found) == 0 { // the original has expired, or the user may not read it
			return nil
		}
		m = found[0]
	}
	return slices.DeleteFunc(slices.Clone(rt.Write), func(q protocol.MessageQueue) bool {
		return q.QueueID != m.QueueID || m.Broker != "" && q.BrokerName != m.Broker
	})
}
