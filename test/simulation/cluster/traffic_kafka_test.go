// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin/numbering"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/node"
	"github.com/goddard-mq/goddard/internal/sleep"
)

var _ = register(feature{
	name: "kafka", share: 0.25, usesFranz: true, start: kafkaTraffic,
	configure: func(s *server, c *node.Config) { c.Kafka = &node.KafkaConfig{Listen: s.Host + kafkaPort} },
	check:     func(w *world) { w.must(w.model.misplacedRecords()) },
})

const (
	kafkaPort = ":9092"
	// kafkaTopic is the topic of Kafka's producer. It has no deduplication window.
	kafkaTopic = "from-kafka"
)

// kafkaTraffic has a topic for the producer of each protocol. Kafka's consumers read both, and RocketMQ's read that of Kafka's producer.
func kafkaTraffic(w *world, rng *rand.Rand) {
	from := w.createTopic(topic{name: kafkaTopic, queues: 2, kafka: true})
	w.produceKafka(from)
	w.consumeKafka(w.createGroup("kafka-members", from), 2, pick(rng, []kgo.GroupBalancer{kgo.RangeBalancer(), kgo.CooperativeStickyBalancer()}))
	w.pull(w.createGroup("kafka-pullers", from, orderly), failSome(20))

	to := w.createTopic(topic{name: "to-kafka", kafka: true, unordered: true})
	w.produceTo(to, 2*pace, func(ctx context.Context, p *client.Producer, rng *rand.Rand) error {
		if !w.servesKafka() { // An operation that waits for the consumers could come before the end of the upgrade.
			return nil
		}
		return w.send(ctx, p, w.model.newMessage(to, fmt.Sprint("key", rng.IntN(4)), 0))
	})
	w.consumeKafka(w.createGroup("kafka-readers", to), 1, kgo.RangeBalancer())
}

// servesKafka reports whether the run has no unfinished upgrade.
func (w *world) servesKafka() (serves bool) {
	w.model.locked(func() {
		serves = !w.has("upgrade") || w.model.facts[finishedFormat].want == strconv.Itoa(dataformat.Current)
	})
	return serves
}

// newKafkaClient returns a client whose requests end with ctx.
func (w *world) newKafkaClient(ctx context.Context, name string, dial func(context.Context, string) (net.Conn, error), more ...kgo.Opt) *kgo.Client {
	log := slog.NewLogLogger(w.history.logger(w.process).With("client", name).Handler(), slog.LevelInfo)
	c, err := kgo.NewClient(append(more,
		kgo.WithContext(ctx),
		kgo.ClientID(name),
		kgo.SeedBrokers(withPort(w.servers(), kafkaPort)...),
		kgo.Dialer(func(ctx context.Context, _, addr string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
			defer cancel()
			return dial(ctx, addr)
		}),
		kgo.AlwaysRetryEOF(), // A server can die before its first response on a connection.
		kgo.MetadataMinAge(time.Second),
		kgo.MetadataMaxAge(routeRefresh),
		kgo.WithLogger(kgo.BasicLogger(log.Writer(), kgo.LogLevelInfo, nil)),
	)...)
	w.must(err)
	return c
}

// queueOf returns the queue of a partition, or false if ctx ends first. The model never changes a queue that it has
// learned, so the audit finds the records in the wrong place if a partition gets another queue.
func (w *world) queueOf(ctx context.Context, t *topic, partition int32) (client.Queue, bool) {
	for {
		var known []numbering.Queue
		if w.model.locked(func() { known = t.partitions }); int(partition) < len(known) {
			return client.Queue{Topic: t.name, Broker: known[partition].Broker, ID: int(known[partition].ID)}, true
		}
		queues, err := numbering.Ensure(ctx, w.admin(), t.name)
		if err == nil && int(partition) < len(queues) {
			w.model.locked(func() {
				t.partitions = append(slices.Clip(t.partitions), queues[min(len(t.partitions), len(queues)):]...)
			})
		} else if !sleep.For(ctx, pace) {
			return client.Queue{}, false
		}
	}
}

// produceKafka adds an idempotent producer. It sends several records before it waits for them, so that several batches
// of a partition are under way at once. Rule: no fault makes the producer give up a record.
func (w *world) produceKafka(t *topic) {
	w.client(func(ctx context.Context) {
		var opts []kgo.Opt
		if !w.has("kafka-steady") { // Those runs have only restarts and failovers, for which the default settings must do.
			opts = []kgo.Opt{
				kgo.ProducerLinger(0), kgo.UnknownTopicRetries(-1), kgo.ProduceRequestTimeout(3 * time.Second),
				kgo.ProducerBatchCompression(kgo.NoCompression()), // producerConn looks for the bodies
			}
		}
		c := w.newKafkaClient(ctx, "producer", w.dialAsProducer, opts...)
		defer c.Close()
		w.keepSending(ctx, t.name, 2*pace, func(rng *rand.Rand) (err error) {
			type result struct {
				m      *message
				record *kgo.Record
				err    error
			}
			results := make(chan result, 1+rng.IntN(6))
			for range cap(results) {
				m := w.model.newMessage(t, fmt.Sprint("key", rng.IntN(4)), 0)
				record := &kgo.Record{Topic: t.name, Key: []byte(m.key), Value: m.body()}
				c.Produce(ctx, record, func(r *kgo.Record, err error) { results <- result{m, r, err} })
				sleep.For(ctx, time.Duration(rng.IntN(3))*latency)
			}
			for range cap(results) {
				select {
				case r := <-results:
					err = errors.Join(err, w.produced(ctx, r.m, r.record, r.err))
				case <-ctx.Done():
					return ctx.Err()
				}
			}
			return err
		})
	})
}

// produced tells the model the result for a record, and returns its error.
func (w *world) produced(ctx context.Context, m *message, r *kgo.Record, err error) error {
	switch {
	case err == nil:
		if q, ok := w.queueOf(ctx, m.topic, r.Partition); ok {
			w.model.stored(m, q, r.Offset)
		}
	case ctx.Err() == nil && !errors.Is(err, kerr.PolicyViolation): // A mirror refuses producers with that code.
		w.failf("Kafka's producer has given up %s: %v", m, err)
	}
	return err
}

// consumeKafka adds members to a group. From time to time, a member leaves, and a new one takes its place.
func (w *world) consumeKafka(g *group, members int, balancer kgo.GroupBalancer) {
	g.kafka, g.ordered, g.members = true, true, members
	for i := range members {
		name := fmt.Sprint(g.name, "-", i)
		w.client(func(ctx context.Context) {
			for rng := w.random(name); sleep.For(ctx, upTo(rng, 3*time.Second)); {
				c := w.newKafkaMember(ctx, g, name, balancer)
				for end := time.Now().Add(15*time.Second + upTo(rng, time.Minute)); !passed(end) && sleep.For(ctx, pace/2); {
					w.pollKafka(ctx, c, g)
				}
				c.CloseAllowingRebalance()
			}
		})
	}
}

func (w *world) newKafkaMember(ctx context.Context, g *group, name string, balancer kgo.GroupBalancer) *kgo.Client {
	return w.newKafkaClient(ctx, name, w.process.Dial,
		kgo.ConsumerGroup(g.name), kgo.ConsumeTopics(g.topic.name), kgo.Balancers(balancer), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.SessionTimeout(10*time.Second), kgo.RebalanceTimeout(10*time.Second), kgo.HeartbeatInterval(2*time.Second), kgo.FetchMaxWait(2*time.Second),
		kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(),
		kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, assigned map[string][]int32) {
			for _, partition := range assigned[g.topic.name] {
				if q, ok := w.queueOf(ctx, g.topic, partition); ok {
					w.model.starting(g, q.String())
				}
			}
		}))
}

// pollRecords returns the records that arrive within a second.
func (w *world) pollRecords(ctx context.Context, c *kgo.Client, topic string) []*kgo.Record {
	if w.measuring.Load() { // A fetch that waits has memory for its request.
		c.PauseFetchTopics(topic)
	} else {
		c.ResumeFetchTopics(topic)
	}
	poll, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	return c.PollFetches(poll).Records()
}

// pollKafka handles the records of one poll, and commits them before the group may divide its partitions again.
func (w *world) pollKafka(ctx context.Context, c *kgo.Client, g *group) {
	defer c.AllowRebalance()
	for _, r := range w.pollRecords(ctx, c, g.topic.name) {
		q, ok := w.queueOf(ctx, g.topic, r.Partition)
		if !ok {
			return
		}
		w.model.reaching(g, q, r.Offset)
		m, _ := w.deliver(g, succeed, r.Value, delivery{queue: q.String(), offset: r.Offset, attempt: 1})
		if m != nil && g.topic.name == kafkaTopic && string(r.Key) != m.key {
			w.failf("group %s got %s with the key %q", g.name, m, r.Key)
		}
	}
	var confirms []func()
	for partition, next := range c.UncommittedOffsets()[g.topic.name] {
		if q, ok := w.queueOf(ctx, g.topic, partition); ok {
			confirms = append(confirms, w.model.committing(g, q.String(), next.Offset))
		}
	}
	if c.CommitUncommittedOffsets(ctx) == nil {
		for _, confirm := range confirms {
			confirm()
		}
	}
}
