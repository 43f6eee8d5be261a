// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cluster

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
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

func TestUndeclaredGroupKeepsTheOrderThroughARestart(t *testing.T) {
	for _, shape := range []string{"single", "one-group"} {
		for name, end := range map[string]func(*server){"stop": (*server).stop, "kill": (*server).kill} {
			t.Run(shape+" "+name, func(t *testing.T) {
				scenario(t, shape+",growth", func(w *world) { w.restartWithBacklogInParents(end) })
			})
		}
	}
}

// restartWithBacklogInParents ends all servers for longer than a lock lives, while a group is stuck in the parents.
func (w *world) restartWithBacklogInParents(end func(*server)) {
	t := w.model.topics[growingTopic]
	w.sleep(5 * time.Second)
	var repaired atomic.Bool
	g := w.createUndeclared("stuck", t)
	w.pull(g, func(*message, int) bool { return repaired.Load() })
	member := w.programs[len(w.programs)-1]
	var running sync.WaitGroup
	defer running.Wait()
	startMember := func() (stop func()) {
		ctx, stop := context.WithCancel(w.ctx)
		running.Go(func() { member(ctx) })
		return stop
	}
	stop := startMember()
	defer stop()
	w.beginGrowth(t)
	last := w.awaitGrowth(t, protocol.GrowthDone)
	w.model.locked(func() { t.grown = true })
	w.sleep(10 * time.Second)
	stop() // It would lock again before the pulls below.
	running.Wait()
	w.inject(func() {
		for _, s := range w.servers() {
			end(s)
		}
		w.sleep(70 * time.Second)
		for _, s := range w.servers() {
			s.start()
		}
		w.awaitHealth()
	})
	w.sleep(30 * time.Second)
	found := false
	for child := last.From; child < t.queues; child++ {
		if w.pullsUnlocked(g.name, t, child) {
			w.failf("group %s gets queue %d before it has finished the parent", g.name, child)
		}
		found = w.pullsUnlocked(protocol.GroupTools, t, child) || found
	}
	if !found {
		w.failf("the new queues have no messages")
	}
	repaired.Store(true)
	defer startMember()()
	w.awaitConsumers()
}

// pullsUnlocked reports whether a group gets the first message of a queue without a lock, as Java's client asks after an outage.
func (w *world) pullsUnlocked(group string, t *topic, queue int32) (found bool) {
	w.eventually("pull without a lock", func() error {
		masters, err := w.admin().MastersOfTopic(w.ctx, everywhere, t.name)
		if err != nil {
			return err
		}
		req := &remoting.Command{Code: protocol.PullMessage}
		for name, value := range map[string]any{
			"consumerGroup": group, "topic": t.name, "queueId": queue, "queueOffset": 0, "maxMsgNums": 1,
			"sysFlag":      protocol.PullSubscription,
			"commitOffset": 0, "suspendTimeoutMillis": 0, "subscription": "*", "subVersion": 0, "expressionType": protocol.ExpressionTag,
		} {
			req.Fields.Add(name, fmt.Sprint(value))
		}
		resp, err := w.admin().Call(w.ctx, masters[0].Addr, req)
		if err != nil {
			return err
		}
		found = resp.Code == protocol.Success
		if !found && resp.Code != protocol.PullNotFound {
			return fmt.Errorf("code %d: %s", resp.Code, resp.Remark)
		}
		return nil
	})
	return found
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
