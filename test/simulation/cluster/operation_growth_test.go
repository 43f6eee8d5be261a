// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

// An ordered topic grows under traffic. Rule: orderly groups get the messages of each key in order, in all queues together.

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	growingTopic = "growing"
	// growthSettle lets the refresh of a route fail once.
	growthSettle = 2*routeRefresh + 5*time.Second
)

// Other operations would move keys, and a cut would keep the new route from the producers.
var _ = register(feature{
	name:  "growth",
	share: 0.05,
	only:  []string{"kill", "elect"},
	start: growingTraffic,
	operation: func(w *world, _ *rand.Rand) {
		if t := w.model.topics[growingTopic]; t.queues < 8 {
			w.beginGrowth(t)
			w.awaitGrowth(t, protocol.GrowthDone)
			w.model.locked(func() { t.grown = true })
		}
	},
})

// growingTraffic sends the messages of each key from two producers, which learn of a new route at different times.
func growingTraffic(w *world, _ *rand.Rand) {
	t := &topic{name: growingTopic, queues: 2, attributes: map[string]string{"message.type": "FIFO"}, grows: true}
	w.eventually("create topic "+t.name, func() error { return errOf(topicadmin.CreateTopic(w.ctx, w.admin(), everywhere, t.config())) })
	t = w.model.addTopic(*t)
	w.client(func(ctx context.Context) {
		var producers []*client.Producer
		for _, refresh := range []time.Duration{time.Second, routeRefresh} {
			p, err := client.NewProducer(w.clientOptions(), client.Dialer(w.dialAsProducer), client.RouteRefresh(refresh))
			w.must(err)
			defer func() { _ = p.Close() }()
			producers = append(producers, p)
		}
		w.keepSending(ctx, t.name, pace/2, func(rng *rand.Rand) error {
			return w.send(ctx, pick(rng, producers), w.model.newMessage(t, fmt.Sprint("key", rng.IntN(8)), 0))
		})
	})
	w.readInOrder(t, "live")
	first := len(w.programs)
	w.readInOrder(t, "late")
	for i, program := range w.programs[first:] {
		w.programs[first+i] = func(ctx context.Context) { // It starts with a backlog in parents and children.
			for grown := false; !grown && !w.awaited.Load() && sleep.For(ctx, 100*time.Millisecond); {
				w.model.locked(func() { grown = t.grown })
			}
			program(ctx)
		}
	}
}

// readInOrder adds an orderly group that pulls, one that pops, and one that pulls in order without being declared so.
func (w *world) readInOrder(t *topic, name string) {
	w.pull(w.createUndeclared(name+"-locks", t), failSome(20))
	pulling, popping := w.createGroup(name+"-pull", t, orderly), w.createGroup(name+"-pop", t, orderly)
	for range 2 {
		w.pull(pulling, failSome(20))
		w.pop(popping, failSome(50), pace)
	}
}

// createUndeclared creates a group that only its members' locks show to be orderly.
func (w *world) createUndeclared(name string, t *topic) *group {
	g := w.createGroup(name, t)
	g.ordered = true
	return g
}

// beginGrowth is 'goddard topic expand' to twice the queues.
func (w *world) beginGrowth(t *topic) {
	t.queues *= 2
	w.do("double the queues of topic "+t.name, func() error {
		changes, _, err := clusteradmin.PlanExpand(w.ctx, w.admin(), everywhere, t.name, t.queues)
		if err != nil {
			return unlessDone(err)
		}
		changes[0].Settle = growthSettle
		return errOf(clusteradmin.Expand(w.ctx, w.admin(), t.name, changes))
	})
}

// awaitGrowth waits until the latest growth of a topic has one of some phases, and returns that growth.
func (w *world) awaitGrowth(t *topic, phases ...protocol.GrowthPhase) (last protocol.GrowthStep) {
	w.eventually(fmt.Sprint("the growth is ", phases), func() error {
		configs, err := topicadmin.TopicConfigs(w.ctx, w.admin(), everywhere, t.name)
		for _, c := range configs {
			last = protocol.GrowthOf(c.Attributes).Last()
			if len(configs) == 1 && slices.Contains(phases, last.Phase) {
				return nil
			}
		}
		return errors.Join(fmt.Errorf("the topic is at %d broker groups, and its growth is %+v", len(configs), last), err)
	})
	return last
}
