// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/goddard-mq/goddard/internal/sleep"
)

var _ = register(feature{
	name: "kafka-steady", share: 0.06, usesFranz: true, start: startSteadyMembers, check: checkSteadyMembers,
	needs: []string{"kafka"},
	only:  []string{"normal", "kill", "restart", "elect"},
})

// steadyGroups is the number of groups, so that most broker groups coordinate one.
const steadyGroups = 3

// steadyMember is the only member of a Kafka group. It has the client's default settings, and runs all the time.
type steadyMember struct {
	group    string
	assigned atomic.Bool
	got      map[*message]bool // model.mu guards it
}

// startSteadyMembers adds the members. Rule: restarts and failovers make no member join again, and none skips or repeats a record.
func startSteadyMembers(w *world, _ *rand.Rand) {
	w.headStart = max(w.headStart, 10*time.Second) // A member that is still joining may have to join again.
	for i := range steadyGroups {
		m := &steadyMember{group: fmt.Sprint("kafka-steady-", i), got: map[*message]bool{}}
		w.steady = append(w.steady, m)
		w.client(func(ctx context.Context) { m.run(ctx, w) })
	}
}

func (m *steadyMember) run(ctx context.Context, w *world) {
	dial := func(_ context.Context, addr string) (net.Conn, error) { return w.dialAnyKafka(ctx, addr) }
	c := w.newKafkaClient(ctx, m.group, dial, kgo.ConsumerGroup(m.group), kgo.ConsumeTopics(kafkaTopic),
		kgo.OnPartitionsAssigned(func(context.Context, *kgo.Client, map[string][]int32) {
			if m.assigned.Swap(true) && ctx.Err() == nil {
				w.failf("the member of %s has joined again", m.group)
			}
		}))
	defer c.Close()
	next := map[int32]int64{}
	for ctx.Err() == nil {
		for _, r := range w.pollRecords(ctx, c, kafkaTopic) {
			if r.Offset != next[r.Partition] {
				w.failf("the member of %s reads offset %d of partition %d, and not %d", m.group, r.Offset, r.Partition, next[r.Partition])
			}
			next[r.Partition] = r.Offset + 1
			w.model.locked(func() {
				for _, found := range w.model.findLocked(r.Value) {
					m.got[found] = true
				}
			})
		}
	}
}

// dialAnyKafka connects to an endpoint, or else to any other one, and waits until one runs. After two refused connections in
// a row, franz-go gives up its partitions by itself. Java's client and librdkafka keep trying.
func (w *world) dialAnyKafka(ctx context.Context, preferred string) (net.Conn, error) {
	for {
		for _, addr := range append([]string{preferred}, withPort(w.servers(), kafkaPort)...) {
			if conn, err := w.process.Dial(ctx, addr); err == nil {
				return conn, nil
			}
		}
		if !sleep.For(ctx, time.Second) {
			return nil, ctx.Err()
		}
	}
}

func checkSteadyMembers(w *world) {
	w.eventually("the steady members have all records", func() error {
		var missing []string
		w.model.each(func(sent *message) {
			for _, m := range w.steady {
				if sent.topic.name == kafkaTopic && sent.owed() && !m.got[sent] {
					missing = append(missing, fmt.Sprintf("%s lacks %s", m.group, sent))
				}
			}
		})
		return listed(missing)
	})
}
