// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cluster

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

var _ = register(
	feature{name: "resize", share: 0.25, operation: resize, start: func(w *world, _ *rand.Rand) {
		t := w.createTopic(topic{name: "resized", queues: 2})
		w.produce(t.name, pace, w.plain(t))
		w.pull(w.createGroup("resized-pullers", t), succeed)
		w.pop(w.createGroup("resized-poppers", t), failSome(10), pace)
		for _, g := range t.groups { // a removal waits only for groups that brokers know as consumers
			w.startAtFirst(g)
		}
	}},
	feature{name: "reset", share: 0.25, operation: reset, start: func(w *world, _ *rand.Rand) {
		t := w.createTopic(topic{name: "replayed"})
		w.produce(t.name, 2*pace, w.plain(t))
		w.pull(w.createGroup("replaying-pullers", t), succeed)
		w.pop(w.createGroup("replaying-poppers", t), succeed, pace)
	}},
)

// settleTime is how long a queue must get no messages before it is removed.
const settleTime = 3 * time.Second

// resize is 'goddard topic expand' or 'goddard topic shrink'.
func resize(w *world, rng *rand.Rand) {
	t, a := w.model.topics["resized"], w.admin()
	const name = "the number of queues of topic resized"
	w.verify(name)
	if t.queues == 1 || rng.IntN(2) == 0 {
		t.queues++
		w.do(fmt.Sprint("expand to ", t.queues, " queues"), func() error {
			changes, _, err := clusteradmin.PlanExpand(w.ctx, a, everywhere, t.name, t.queues)
			if err != nil {
				return unlessDone(err)
			}
			return errOf(clusteradmin.Expand(w.ctx, a, t.name, changes))
		})
	} else {
		t.queues--
		w.do(fmt.Sprint("shrink to ", t.queues, " queues"), func() error { return w.shrink(t) })
		w.leaveWithQueues(func(m *message) bool { return m.topic == t && m.queue.ID >= int(t.queues) })
	}
	w.establish(name, fmt.Sprint(t.queues, t.queues), w.topicValues(t.name, func(c *protocol.TopicConfig) string { return fmt.Sprint(c.ReadQueueNums, c.WriteQueueNums) }))
}

func (w *world) shrink(t *topic) error {
	changes, _, err := clusteradmin.PlanShrink(w.ctx, w.admin(), everywhere, t.name, t.queues)
	if err == nil {
		err = clusteradmin.StopWrites(w.ctx, w.admin(), t.name, changes)
	}
	if err != nil {
		return unlessDone(err)
	}
	w.sleep(settleTime)
	return clusteradmin.RemoveQueues(w.ctx, w.admin(), t.name, changes, settleTime)
}

// unlessDone drops the error that says that an earlier attempt has changed the number of queues.
func unlessDone(err error) error {
	if strings.Contains(err.Error(), "already has") {
		return nil
	}
	return err
}

// topicValues returns a function that reads a setting of a topic at all masters.
func (w *world) topicValues(name string, value func(*protocol.TopicConfig) string) func() ([]string, error) {
	return func() (values []string, err error) {
		configs, err := topicadmin.TopicConfigs(w.ctx, w.admin(), everywhere, name)
		for _, c := range configs {
			values = append(values, value(c))
		}
		return values, err
	}
}

// reset moves a running group back to the first messages, which it then has to get again.
func reset(w *world, rng *rand.Rand) {
	groups := w.model.topics["replayed"].groups
	if rng.IntN(2) == 0 {
		w.replay(groups[1])
		return
	}
	// As in RocketMQ, a member that pulls is told of a reset once. If that response is lost, the member continues where it was.
	w.inject(func() {
		w.awaitHealth()
		w.sleep(2 * time.Second)
		w.awaitConsumers()
		w.replay(groups[0])
		w.awaitConsumers()
	})
}

func (w *world) replay(g *group) {
	began := time.Now()
	w.resetOffsets(g)
	w.model.locked(func() { maps.DeleteFunc(g.handled, func(_ *message, at time.Time) bool { return at.Before(began) }) })
}

func (w *world) resetOffsets(g *group) {
	w.doEverywhere("reset group "+g.name, func() error {
		plan, err := groupadmin.PlanReset(w.ctx, w.admin(), everywhere, g.name, g.topic.name, nil, groupadmin.Position{})
		if err != nil {
			return err
		}
		return errOf(groupadmin.SetOffsets(w.ctx, w.admin(), plan))
	})
}
