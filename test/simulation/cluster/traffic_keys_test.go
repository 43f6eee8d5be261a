// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

var _ = register(feature{name: "by-key", share: 0.3, start: keyedTraffic})

// keyedTraffic has a group that orders by key, and a key whose messages fail until later ones of other keys are received. Rule: that key holds up no other.
func keyedTraffic(w *world, _ *rand.Rand) {
	const failing = "key0"
	t := w.createTopic(topic{name: "keyed", attributes: map[string]string{"message.type": "FIFO"}})
	w.produceTo(t, pace, func(ctx context.Context, p *client.Producer, rng *rand.Rand) error {
		return w.send(ctx, p, w.model.newMessage(t, fmt.Sprint("key", rng.IntN(6)), 0))
	})
	g := w.createGroup("by-key", t, orderly, func(c *protocol.SubscriptionGroupConfig) {
		c.Attributes["+"+protocol.AttrOrderBy] = protocol.OrderByKey
	})
	handle := func(m *message, attempt int) bool {
		ok := failSome(10)(m, attempt)
		if m.key == failing {
			// Only the next seconds count, because operations wait for the group while the producer continues.
			ok = ok && time.Since(m.sent) > 5*time.Second
			w.model.each(func(other *message) {
				if other.topic == t && other.key != failing && other.owed() && other.sent.Sub(m.sent) < 5*time.Second && !w.model.expiredLocked(other) &&
					other.queue == m.queue { // After a growth, a new queue waits for its parent.
					ok = ok && g.receipts[other] != nil
				}
			})
		}
		return ok
	}
	for range 3 {
		w.client(func(ctx context.Context) { w.popByKey(ctx, g, handle) })
	}
}

// popByKey consumes until ctx ends. After a failure it leaves the later messages of the same key.
func (w *world) popByKey(ctx context.Context, g *group, handle handler) {
	c, err := client.NewSimpleConsumer(g.name, g.topic.name, w.clientOptions(), client.StartAt(client.Beginning()), client.FIFO())
	w.must(err)
	defer func() { _ = c.Close() }()
	for sleep.For(ctx, pace) {
		asked := time.Now()
		batch, _ := c.Receive(ctx, 8, invisibleTime)
		failed := map[string]bool{}
		for _, r := range batch {
			if key := r.ShardingKey(); !failed[key] {
				ack := w.deliverPopped(ctx, c, g, handle, r, asked)
				failed[key] = ack == nil || !ack()
			}
		}
	}
}
