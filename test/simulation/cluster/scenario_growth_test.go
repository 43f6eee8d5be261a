// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cluster

import (
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestOrderedTopicGrowsThroughFailovers(t *testing.T) {
	// The master ends the phase settling within a second after growthSettle.
	steps := map[string]time.Duration{
		"after the command": 0,
		"while it settles":  growthSettle / 2,
		"before it opens":   growthSettle - 100*time.Millisecond,
		"while it opens":    growthSettle + 250*time.Millisecond,
		"after it opens":    growthSettle + 2*time.Second,
	}
	for step, after := range steps {
		for _, shape := range []string{"single", "one-group"} {
			t.Run(shape+" "+step, func(t *testing.T) {
				scenario(t, shape+",growth", func(w *world) { w.growWithFailover(after) })
			})
		}
	}
}

// growWithFailover kills the master some time after a growth has begun, and again while groups wait for the parents.
func (w *world) growWithFailover(after time.Duration) {
	t := w.model.topics[growingTopic]
	failover := func() {
		_, servers := w.mastersAndServers()
		w.inject(func() {
			servers[0].kill()
			w.sleep(faultTime)
			servers[0].start()
			w.awaitHealth()
		})
	}
	w.sleep(5 * time.Second)
	w.beginGrowth(t)
	w.sleep(after)
	failed := time.Now()
	failover()
	last := w.awaitGrowth(t, protocol.GrowthDone)
	if after < growthSettle/2+time.Second && time.Since(failed) < growthSettle {
		w.failf("the next master has not begun the time to settle again")
	}
	w.sleep(5 * time.Second)
	queues, err := topicadmin.TopicStats(w.ctx, w.admin(), everywhere, t.name)
	w.must(err)
	var inChildren int64
	for q, offsets := range queues {
		if q.QueueID >= last.From {
			inChildren += offsets.MaxOffset
		}
	}
	if inChildren == 0 {
		w.failf("the new queues have no messages: %v", queues)
	}
	w.model.locked(func() { t.grown = true })
	w.sleep(500 * time.Millisecond)
	failover()
	w.awaitConsumers()
}
