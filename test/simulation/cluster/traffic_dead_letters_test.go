// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

var _ = register(feature{name: "dead-letters", share: 0.25, start: func(w *world, rng *rand.Rand) {
	few := func(c *protocol.SubscriptionGroupConfig) { c.RetryMaxTimes = 1 }
	pulled, popped := w.createTopic(topic{name: "poison"}), w.createTopic(topic{name: "popped-poison"})
	w.produceTo(pulled, 2*pace, w.plain(pulled))
	w.produceTo(popped, 2*pace, w.plain(popped))
	pulling, popping := w.createGroup("poisoned", pulled, few), w.createGroup("poisoned-poppers", popped, few)
	w.pull(pulling, w.failUntilResent(pulling, false))
	w.pop(popping, w.failUntilResent(popping, rng.IntN(3) == 0), pace)
}})

// failUntilResent returns a handler that fails some messages until they are dead letters, and adds a program that resends each dead letter
// once. So the group gets all messages only if retries, dead letters and resending all work.
func (w *world) failUntilResent(g *group, toTopic bool) handler {
	var cured sync.Map
	w.client(func(ctx context.Context) {
		var rollBacks int32
		for resent := (map[topicadmin.Place]bool{}); sleep.For(ctx, 3*time.Second); {
			dead, _ := groupadmin.ReadDeadLetters(ctx, w.admin(), everywhere, g.name) // the next round repeats what fails
			if dead == nil {
				continue
			}
			if n := w.model.rollBacks.Load(); n != rollBacks { // resent copies are lost like other new messages, and places are used again
				rollBacks = n
				clear(resent)
			}
			job := &messageadmin.ResendJob{Group: g.name, Spans: dead.Spans, ToTopic: toTopic, Again: true} // A copy that is not durable is repeated.
			job.Choice.Skip = func(p topicadmin.Place) bool { return resent[p] }
			_, _ = messageadmin.Resend(ctx, w.admin(), job, func(r messageadmin.Resent) error {
				w.model.locked(func() {
					for _, m := range w.model.findLocked(r.Body) { // faults make dead letters of other messages, too
						m.resent = true
					}
				})
				cured.Store(w.model.seen(nil, g.topic, r.Body), true)
				resent[r.Place()] = r.Err == nil && r.Code == protocol.Success
				return nil
			})
		}
	})
	return func(m *message, _ int) bool {
		_, isCured := cured.Load(m)
		w.model.locked(func() { m.resent = m.resent || m.id%5 == 0 })
		return m.id%5 != 0 || isCured
	}
}
