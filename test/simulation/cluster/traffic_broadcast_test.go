// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Rules: in a group with deliver.to=all, each member gets every message that is sent after its first receive. A host
// that returns continues where it was. Members that have departed cause no lag.
var _ = register(feature{
	name: "broadcast", share: 0.2, anywhere: true, configure: serveGRPC, start: startBroadcast, check: checkBroadcast,
})

var (
	ruleDeparted = newFeatureRule("departed member", "develop/broadcasting.md",
		"Retention, `goddard topic shrink` or `goddard broker drain` removes the messages of an expired member.")
	ruleEarlyRestart = newFeatureRule("restart of a present member", "develop/broadcasting.md",
		"A client that restarts before its old member has departed begins as a new member.")
)

const (
	broadcastGroup = "caches"
	returningHost  = "127.77.2.1"
	// departureTime is how long a broker may need to notice that a client is gone.
	departureTime = 2 * time.Minute
)

// returningMember is what the clients on returningHost have done. The model's lock guards it.
type returningMember struct {
	// known has, by broker group, the first receive of the first client that got a message there. From that time on,
	// the broker group has promised all messages to the host.
	known   map[string]time.Time
	handled map[*message]bool
}

func startBroadcast(w *world, _ *rand.Rand) {
	settings := topic{name: "broadcast", queues: 2}
	if w.has("tiered") { // On a small disk, only tiered topics keep their messages.
		settings.attributes = tieredAttributes
	}
	t := w.createTopic(settings)
	toAll := func(c *protocol.SubscriptionGroupConfig) {
		c.Attributes["+"+protocol.AttrDeliverTo] = protocol.DeliverToAll
		c.Attributes["+"+protocol.AttrMemberExpiry] = "1m" // A drain and a shrink wait so long for the members that never return.
	}

	classic, grpc := failSome(7), failSome(5)
	if w.has("small-disk") { // A small disk is cleaned by force, and retry topics are not tiered.
		classic, grpc = succeed, succeed
	}

	// For the model, each of two steady members is a group of its own. They begin before the first message and fault.
	w.pop(w.createGroup(broadcastGroup, t, toAll), classic, pace)
	w.receiveGRPC(t.addGroup(broadcastGroup), grpc)
	w.headStart = max(w.headStart, 4*time.Second)
	begin := time.Now().Add(3 * time.Second)
	w.produceTo(t, pace, func(ctx context.Context, p *client.Producer, rng *rand.Rand) error {
		sleep.For(ctx, time.Until(begin))
		return w.plain(t)(ctx, p, rng)
	})

	r := &returningMember{known: map[string]time.Time{}, handled: map[*message]bool{}}
	w.returning = r
	w.client(func(ctx context.Context) {
		for rng := w.random("returning member"); sleep.For(ctx, upTo(rng, 5*time.Second)); {
			end := time.Now().Add(3*time.Second + upTo(rng, 10*time.Second))
			began := time.Now()
			leave := func() bool { return passed(end) && !w.finishing.Load() }
			w.visit(ctx, t, returningHost, leave, func(m *message, broker string) {
				r.handled[m] = true
				if r.known[broker].IsZero() {
					r.known[broker] = began
				}
			})
		}
	})
	visitors := 0                        // It goes on counting after a restart of the applications.
	w.client(func(ctx context.Context) { // members that never return
		for rng := w.random("visitors"); sleep.For(ctx, upTo(rng, 10*time.Second)) && !w.finishing.Load(); {
			visitors++
			began := time.Now()
			host := fmt.Sprintf("127.77.%d.%d", 3+visitors/256, visitors%256)
			w.visit(ctx, t, host, func() bool { return time.Since(began) > 4*time.Second },
				func(m *message, _ string) {
					old := !m.acked.IsZero() && m.acked.Before(began.Add(-time.Millisecond)) && m.requests == 1
					if old && !t.groups[0].resets.overlap(began, time.Now()) {
						w.failf("a member that began at %s got %s", clock(began), m)
					}
				})
		}
	})
}

// namesakes returns g, and the other steady members if g is one of the broadcasting group.
func (g *group) namesakes() []*group {
	return slices.DeleteFunc(slices.Clone(g.topic.groups), func(other *group) bool { return other.name != g.name })
}

// earlyRestartsLocked returns how often a steady member may get a message again because its client has restarted
// shortly before it first got the message. The gRPC client keeps its id, so the broker sees no restart of it.
func (o *model) earlyRestartsLocked(g *group, r *receipt) int {
	if g.name != broadcastGroup || g != g.topic.groups[0] {
		return 0
	}
	return o.restarts[1:].count(r.first.Add(-departureTime), r.last)
}

// departedLocked reports whether a steady member may have been departed since a message was sent. The gRPC client
// leaves between its sessions, and the other one only in a fault.
func (o *model) departedLocked(g *group, m *message) bool {
	if g.name != broadcastGroup {
		return false
	}
	leaves := g != g.topic.groups[0] || o.faults.overlap(m.sent.Add(-aftermath), time.Now())
	return leaves && o.allowsLocked(ruleDeparted, m)
}

// visit runs a new client of the broadcasting group on a host, until leave reports true. handle is called with the lock
// of the model.
func (w *world) visit(
	ctx context.Context, t *topic, host string, leave func() bool, handle func(m *message, broker string),
) {
	c, err := client.NewSimpleConsumer(broadcastGroup, t.name, w.clientOptions(), client.ClientIP(host))
	w.must(err)
	defer func() { _ = c.Close() }()
	for ; ctx.Err() == nil && !leave(); sleep.For(ctx, pace/2) {
		call, cancel := context.WithTimeout(ctx, 2*time.Second)
		batch, _ := c.Receive(call, 32, invisibleTime)
		cancel()
		for _, r := range batch {
			if m := w.model.seen(nil, t, r.Body); m != nil {
				w.model.locked(func() { handle(m, r.Queue.Broker) })
			}
			_ = c.Ack(ctx, r) // after a failure, the message is delivered again
		}
	}
}

func checkBroadcast(w *world) {
	t := w.model.topics["broadcast"]
	w.eventually("the returning host has all messages", func() error {
		var missing []string
		w.model.each(func(m *message) {
			if m.topic != t || !m.owed() || w.returning.handled[m] {
				return
			}
			if w.model.expiredLocked(m) || (m.removed && w.model.allowsLocked(ruleDeparted, m)) {
				return
			}
			if known := w.returning.known[m.queue.Broker]; !known.IsZero() && m.sent.After(known) {
				missing = append(missing, m.String())
			}
		})
		return listed(missing)
	})
	w.model.locked(func() {
		if len(w.returning.handled) == 0 {
			w.failf("the returning host got no message")
		}
	})
	w.awaitLag(t, nil)
	groups, err := groupadmin.Groups(w.ctx, w.admin(), everywhere)
	w.must(err)
	for name := range groups {
		if strings.HasPrefix(name, broadcastGroup) && name != broadcastGroup {
			w.failf("the list of groups has the member %s", name)
		}
	}
}
