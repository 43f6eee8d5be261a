// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

// This file lets a push consumer keep its messages when its server restarts, or when it connects to another server.
//
// A broker keeps a lease for each message that a consumer is processing. The lease hides the message from other
// consumers, and expires unless the consumer's server renews it. Each renewal stores the client id in that lease. Each
// server regularly sends the ids of its push consumers to the brokers. The broker then finds the leases of these
// clients, and renews those that are close to expiry. So a client's new server can keep its leases alive without
// knowing the receipt handles.

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// handOverTime is how long a stopping server tries to tell the brokers which client holds which message.
const handOverTime = 2 * time.Second

// noteRenewing records that a client reads a topic as a push consumer, so that its leases are renewed. The client's
// telemetry settings have the same information, but some clients take minutes to send their settings to a new
// server.
func (all *sessions) noteRenewing(id string, k groupKey) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if s := all.byID[id]; s != nil && len(s.renewing) < maxEntries && !slices.Contains(s.renewing, k) {
		s.renewing = append(s.renewing, k)
	}
}

// noteSubscription adds the subscription of a receive to a consumer that has not sent its settings to this server.
// Brokers list a consumer as a member of its group only if it has a subscription to one of their topics. The result is
// true if the subscription was added.
func (all *sessions) noteSubscription(id, group string, subscription *protocol.SubscriptionData) bool {
	old, _ := all.consumer(id)
	if old == nil || !old.withoutSettings || old.group != group {
		return false
	}
	size := len(subscription.Topic) + len(subscription.SubString)
	for _, known := range old.subscriptions {
		if known.Topic == subscription.Topic {
			return false
		}
		size += len(known.Topic) + len(known.SubString)
	}
	if len(old.subscriptions) >= maxEntries || size > maxSettingsBytes { // the limits of settings
		return false
	}
	next := *old
	next.subscriptions = append(slices.Clone(old.subscriptions), subscription)

	all.mu.Lock()
	defer all.mu.Unlock()
	s := all.byID[id]
	if s == nil || s.consumer != old { // another call has changed the consumer; the next receive tries again
		return false
	}
	s.consumer = &next
	return true
}

// pushConsumers returns, for each consumer group and topic, the ids of the push consumers that have made a call after
// the given time.
func (all *sessions) pushConsumers(since time.Time) map[groupKey][]string {
	all.mu.RLock()
	defer all.mu.RUnlock()
	ids := map[groupKey][]string{}
	for _, s := range all.byID {
		if s.seen.After(since) && !s.detached {
			for _, k := range s.renewing {
				ids[k] = append(ids[k], s.id)
			}
		}
	}
	return ids
}

// renewInherited asks the brokers to renew the message leases that this server's clients got through another
// server, or before a restart.
//
// The brokers renew only the leases that no server is renewing. They recognize these by the remaining time. A
// running server renews a lease when half of its time is left, so a lease with only a third left has no such
// server. Errors are ignored, because the next round tries again.
func (s *service) renewInherited(ctx context.Context) {
	renewal := s.cfg.Timings.Renewal
	ctx, cancel := context.WithTimeout(ctx, renewal/12)
	defer cancel()
	clients := s.sessions.pushConsumers(time.Now().Add(-s.cfg.Timings.Expiry))
	keys := slices.Collect(maps.Keys(clients))
	parallel.For(maxParallel, len(keys), func(i int) {
		k := keys[i]
		route, err := s.cluster.routes.get(ctx, k.topic, recent)
		if err != nil {
			return
		}
		parallel.For(maxParallel, len(route.groups), func(j int) {
			master := route.groups[j].master
			if master == nil {
				return
			}
			profile, err := s.cluster.profiles.get(ctx, master.addr, unusedAfter)
			if err != nil || !profile.checksLeases {
				return // a Java broker does not store which client holds a message
			}
			for ids := range slices.Chunk(clients[k], maxEntries) {
				_ = master.tell(ctx, protocol.RenewHeldMessages, &protocol.RenewHeldBody{
					Group:         k.group,
					Clients:       ids,
					Within:        (renewal / 3).Milliseconds(),
					InvisibleTime: renewal.Milliseconds(),
					MaxAge:        maxRenewal.Milliseconds(),
				})
			}
		})
	})
}

// handOver renews all messages of push consumers one last time before the server stops. Their clients then have a full
// invisible time to connect to another server.
func (s *service) handOver(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, handOverTime)
	defer cancel()
	alive, _ := s.sessions.expire(time.Now().Add(-s.cfg.Timings.Expiry))
	s.renewDelivered(ctx, alive, time.Now(), s.cfg.Timings.Renewal)
}
