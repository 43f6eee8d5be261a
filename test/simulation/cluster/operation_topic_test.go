// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

var _ = register(
	feature{name: "resize", share: 0.3, needs: []string{"normal"}, operation: func(w *world, rng *rand.Rand) { w.resize(w.anyTopic(rng), rng.IntN(2) == 0) }},
	feature{name: "reset", share: 0.3, needs: []string{"pop"}, operation: func(w *world, rng *rand.Rand) { w.reset(w.anyGroup(rng)) }},
)

// settleTime is how long a queue must get no messages before it is removed.
const settleTime = 3 * time.Second

func (t *topic) queuesFact() string { return "the number of queues of topic " + t.name }

// resize is 'goddard topic expand' or 'goddard topic shrink'. A topic with one queue is expanded first.
func (w *world) resize(t *topic, shrink bool) {
	w.verify(t.queuesFact())
	var least, most int32 // creation by use and late deletions let the broker groups differ
	w.eventually("read topic "+t.name, func() error {
		configs, err := topicadmin.TopicConfigs(w.ctx, w.admin(), everywhere, t.name)
		least, most = protocol.MaxQueues, 0
		for _, c := range configs {
			least, most = min(least, c.WriteQueueNums), max(most, c.ReadQueueNums)
		}
		return errors.Join(err, w.admin().NeedAllQueues(w.ctx, everywhere, t.name))
	})
	queues := least
	if least == 1 || !shrink {
		queues = most + 1
		w.expand(t, queues)
	}
	if t.kafka && !w.servesKafka() {
		return // The topic has no numbers yet.
	}
	if shrink && (t.compacted() || t.kafka) {
		w.do("try to shrink topic "+t.name, func() error {
			if _, _, err := clusteradmin.PlanShrink(w.ctx, w.admin(), everywhere, t.name, queues-1); !errors.Is(err, admin.ErrInvalid) {
				return errors.Join(errors.New("the command is not refused"), err)
			}
			return nil
		})
	} else if shrink {
		w.shrink(t, queues-1)
	}
}

// changeQueues runs a command that gives a topic a number of queues, and establishes that number.
func (w *world) changeQueues(t *topic, queues int32, command func() error) {
	defer w.model.begin(&t.changes)()
	w.set(t.queuesFact(), fmt.Sprint(queues, queues), command,
		w.topicValues(t.name, func(c *protocol.TopicConfig) string { return fmt.Sprint(c.ReadQueueNums, c.WriteQueueNums) }))
}

// movingKeys returns the context of a change of a topic's queues under traffic, which may put its messages out of order.
func (w *world) movingKeys() context.Context {
	return admin.Consenting(w.ctx, protocol.ConsentDisorder)
}

func (w *world) expand(t *topic, queues int32) {
	w.changeQueues(t, queues, func() error {
		changes, _, err := clusteradmin.PlanExpand(w.ctx, w.admin(), everywhere, t.name, queues)
		if err != nil {
			return unlessDone(err)
		}
		changes[0].Settle = time.Second // in case that this is a growth
		return errOf(clusteradmin.Expand(w.movingKeys(), w.admin(), t.name, changes))
	})
}

func (w *world) shrink(t *topic, queues int32) {
	w.awaitOffsets()
	leaving := map[*message]bool{} // not all producers learn the queue of their message
	w.changeQueues(t, queues, func() error {
		changes, _, err := clusteradmin.PlanShrink(w.ctx, w.admin(), everywhere, t.name, queues)
		if err == nil {
			err = clusteradmin.StopWrites(w.movingKeys(), w.admin(), t.name, changes)
		}
		if err != nil {
			return unlessDone(err)
		}
		w.sleep(settleTime)
		all, err := w.readTopic(w.ctx, t.name)
		if err != nil {
			return err
		}
		for _, stored := range all {
			if stored.Place().QueueID >= queues {
				leaving[w.model.seen(nil, t, stored.Body)] = true
			}
		}
		return clusteradmin.RemoveQueues(w.ctx, w.admin(), t.name, changes, settleTime)
	})
	w.leaveWithQueues(func(m *message) bool { return leaving[m] || m.topic == t && m.queue.ID >= int(queues) })
}

// awaitOffsets waits until all groups have offsets. Removals of queues and drains wait only for such groups.
func (w *world) awaitOffsets() {
	w.awaitConsumers()
	w.sleep(6 * time.Second) // they commit every 5 s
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
func (w *world) reset(g *group) {
	began := time.Now()
	w.resetLaneOf(g)
	w.resetOffsets(g, g.name)
	w.model.locked(func() {
		for _, member := range g.namesakes() {
			maps.DeleteFunc(member.handled, func(m *message, at time.Time) bool { return at.Before(began) && !m.removed })
		}
	})
}

// resetOffsets resets the consumer group with a name, which is g or its lane.
func (w *world) resetOffsets(g *group, name string) {
	do := w.do
	if w.has("created-by-use") || g.topic.name == "recreated" {
		do = w.doEverywhere // A broker may stop before it tells the controllers that it has auto-created the topic.
	}
	do("reset group "+name, func() error {
		plan, err := groupadmin.PlanReset(w.ctx, w.admin(), everywhere, name, g.topic.name, nil, groupadmin.Position{})
		if err != nil {
			return err
		}
		for _, member := range g.namesakes() {
			defer w.model.begin(&member.resets)()
		}
		return errOf(groupadmin.SetOffsets(w.ctx, w.admin(), plan))
	})
}
