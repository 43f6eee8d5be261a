// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// applications are the producers and consumers of a run.
type applications struct {
	programs []func(context.Context)
	process  *virtual.Process
	quit     func()
	running  sync.WaitGroup

	finishing atomic.Bool // each producer stops after its next successful send
	awaited   atomic.Bool // the run has waited for the consumers to catch up
	measuring atomic.Bool // the run waits until all reserved memory is back
	producing sync.Map    // has a *string with the name of each producer that has not stopped as key, and its last error
}

// client adds a program that runs until its context ends. After a disaster it is started again. Call it from feature.start.
func (w *world) client(program func(context.Context)) { w.programs = append(w.programs, program) }

func (w *world) startClients() {
	ctx, quit := context.WithCancel(w.ctx)
	w.process, w.quit = w.network.Process(applicationHost), quit
	w.model.note(&w.model.restarts)
	for _, program := range w.programs {
		w.running.Go(func() { program(ctx) })
	}
}

func (w *world) stopClients() {
	if w.quit != nil {
		w.quit()
		w.process.Kill()
		w.running.Wait()
	}
}

func (w *world) clientOptions() client.Option { return w.clientOptionsFor(w.clientAddrs()) }

func (w *world) clientOptionsFor(nameServers []string) client.Option {
	return client.Options(client.NameServers(nameServers...), client.Dialer(w.process.Dial), client.ClientIP(applicationHost),
		client.Logger(w.history.logger(w.process)), client.RouteRefresh(routeRefresh))
}

const routeRefresh = 10 * time.Second

func (t *topic) config() *protocol.TopicConfig {
	c := protocol.NewTopicConfig(t.name)
	c.ReadQueueNums, c.WriteQueueNums, c.Attributes = max(t.queues, 1), max(t.queues, 1), protocol.AttributeChanges(nil, t.attributes)
	return c
}

// createTopic creates a topic in the cluster and in the model. An ordered topic gets all broker groups, as with mqadmin.
func (w *world) createTopic(t topic) *topic {
	w.eventually("create topic "+t.name, func() error {
		if topicadmin.IsOrdered(t.config()) {
			return errOf(topicadmin.SetTopic(w.ctx, w.admin(), everywhere, t.config()))
		}
		return errOf(topicadmin.CreateTopic(w.ctx, w.admin(), everywhere, t.config()))
	})
	return w.model.addTopic(t)
}

// createGroup creates a consumer group, which must get all messages of a topic.
func (w *world) createGroup(name string, t *topic, changes ...func(*protocol.SubscriptionGroupConfig)) *group {
	c := protocol.NewSubscriptionGroupConfig(name)
	c.RetryMaxTimes = 1000
	for _, change := range changes {
		change(c)
	}
	w.eventually("create group "+name, func() error { return errOf(groupadmin.SetGroup(w.ctx, w.admin(), everywhere, c)) })
	g := t.addGroup(name)
	g.ordered = c.ConsumeMessageOrderly
	return g
}

func orderly(c *protocol.SubscriptionGroupConfig) { c.ConsumeMessageOrderly = true }

// keepSending calls send at random intervals with a mean, until the run finishes. Rule: after healing, each producer succeeds again.
func (w *world) keepSending(ctx context.Context, name string, interval time.Duration, send func(*rand.Rand) error) {
	w.producing.Store(&name, nil)
	defer w.producing.Delete(&name)
	for rng := w.random("producer " + name); sleep.For(ctx, latency+upTo(rng, 2*interval)); {
		last := w.finishing.Load()
		err := send(rng)
		if last && err == nil {
			return
		}
		w.producing.Store(&name, err)
	}
}

func (w *world) finishProducers() {
	w.sleep(time.Second)
	w.finishing.Store(true)
	w.eventually("all producers succeed", func() (err error) {
		for name, last := range w.producing.Range {
			err = errors.Join(err, fmt.Errorf("%s: %v", *name.(*string), last))
		}
		return err
	})
}

// sendFunc sends one message, and tells the model.
type sendFunc func(context.Context, *client.Producer, *rand.Rand) error

// produce adds a producer.
func (w *world) produce(name string, interval time.Duration, send sendFunc, options ...client.ProducerOption) {
	w.client(func(ctx context.Context) {
		p, err := client.NewProducer(append([]client.ProducerOption{w.clientOptions(), client.Dialer(w.dialAsProducer)}, options...)...)
		w.must(err)
		defer func() { _ = p.Close() }()
		w.keepSending(ctx, name, interval, func(rng *rand.Rand) error { return send(ctx, p, rng) })
		<-ctx.Done() // brokers may still ask about transactions
	})
}

// produceTo adds a producer that sends nothing while its topic is paused.
func (w *world) produceTo(t *topic, interval time.Duration, send sendFunc, options ...client.ProducerOption) {
	w.produce(fmt.Sprint(t.name, " ", len(w.programs)), interval, func(ctx context.Context, p *client.Producer, rng *rand.Rand) error {
		if w.paused(t) {
			return nil
		}
		return send(ctx, p, rng)
	}, options...)
}

// producerConn counts the requests with each message, because a client does not report its retries.
type producerConn struct {
	net.Conn
	model *model
}

func (w *world) dialAsProducer(ctx context.Context, addr string) (net.Conn, error) {
	c, err := w.process.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	return producerConn{c, w.model}, nil
}

// NetConn returns the socket, whose options the client sets.
func (c producerConn) NetConn() net.Conn { return c.Conn }

func (c producerConn) Write(data []byte) (int, error) {
	c.model.locked(func() {
		if isMergedRequest(data) {
			c.model.mergedRequests++
		}
		for _, m := range c.model.findLocked(data) {
			m.requests, m.lastRequest = m.requests+1, time.Now()
		}
	})
	return c.Conn.Write(data)
}

func (m *message) forSDK() *client.Message {
	return &client.Message{Topic: m.topic.name, Body: m.body(), Tag: m.topic.tag, ShardingKey: m.key,
		Keys: []string{strconv.Itoa(m.id)}}
}

// send sends a message that is due at once.
func (w *world) send(ctx context.Context, p *client.Producer, m *message) error {
	return w.sendAs(ctx, p, m, m.forSDK())
}

func (w *world) sendAs(ctx context.Context, p *client.Producer, m *message, out *client.Message) error {
	r, err := p.Send(ctx, out)
	if err == nil {
		w.model.stored(m, r.Queue, r.Offset)
	}
	return err
}

// plain returns a sendFunc for normal messages.
func (w *world) plain(t *topic) sendFunc {
	return func(ctx context.Context, p *client.Producer, _ *rand.Rand) error {
		return w.send(ctx, p, w.model.newMessage(t, "", 0))
	}
}

// handler reports whether the application succeeds in processing a message. attempt is 1 at first.
type handler func(m *message, attempt int) bool

func succeed(*message, int) bool { return true }

// failSome fails the first attempt of one message in n.
func failSome(n int) handler {
	return func(m *message, attempt int) bool { return attempt > 1 || m.id%n != 0 }
}

// deliver passes a message to the model and to a handler, and reports whether the consumer shall acknowledge it. A tombstone has no body, so
// the model does not follow it, and m is nil.
func (w *world) deliver(g *group, handle handler, body []byte, d delivery) (m *message, ok bool) {
	if len(body) == 0 && g.topic.compacted() {
		return nil, true
	}
	if m = w.model.seen(g, g.topic, body); m != nil {
		ok = handle(m, d.attempt)
		w.model.delivered(g, m, d, ok)
	}
	return m, ok
}

// deliverPopped is deliver for a simple consumer. It returns nil, or a function that acknowledges the message and reports success.
func (w *world) deliverPopped(ctx context.Context, c *client.SimpleConsumer, g *group, handle handler, r *client.Received, asked time.Time) (ack func() bool) {
	m, ok := w.deliver(g, handle, r.Body, delivery{queue: r.Queue.String(), attempt: r.Attempt, asked: asked})
	if !ok {
		return nil
	}
	return func() bool {
		err := c.Ack(ctx, r)
		if m != nil {
			w.model.acked(g, m, err, ctx.Err() != nil)
		}
		return err == nil
	}
}

// pull adds a member to a group that pulls.
func (w *world) pull(g *group, handle handler, more ...client.Option) {
	g.pulls, g.members = true, g.members+1
	w.client(func(ctx context.Context) {
		options := []client.ConsumerOption{
			w.clientOptions(), client.Options(more...), client.Dialer(w.dialAsMemberOf(g)), client.StartAt(client.Beginning()), client.Concurrency(2),
			client.Subscribe(g.topic.name, client.Tags(cmp.Or(g.topic.tag, "*")), func(_ context.Context, r *client.Received) error {
				d := delivery{queue: r.Queue.String(), offset: r.Offset, attempt: r.Attempt}
				if _, ok := w.deliver(g, handle, r.Body, d); !ok {
					return errors.New("the simulated handler has failed")
				}
				return nil
			}),
		}
		if g.ordered {
			options = append(options, client.Orderly(0))
		}
		for ; ctx.Err() == nil; sleep.For(ctx, time.Second) {
			c, err := client.NewConsumer(g.name, options...)
			w.must(err)
			_ = c.Run(ctx) // it cannot start during some faults
			_ = c.Close()
		}
	})
}

const invisibleTime = 3 * time.Second

// pop adds a member to a group that pops. It makes a pause from time to time.
func (w *world) pop(g *group, handle handler, pause time.Duration, more ...client.Option) {
	w.client(func(ctx context.Context) {
		options := []client.SimpleConsumerOption{w.clientOptions(), client.Options(more...), client.StartAt(client.Beginning())}
		if g.ordered {
			options = append(options, client.FIFO())
		}
		c, err := client.NewSimpleConsumer(g.name, g.topic.name, options...)
		w.must(err)
		defer func() { _ = c.Close() }()
		for i := 1; sleep.For(ctx, pace/2); i++ {
			if i%6 == 0 {
				sleep.For(ctx, pause)
			}
			asked := time.Now()
			batch, _ := c.Receive(ctx, 32, invisibleTime)
			var acks []func() bool
			for _, r := range batch {
				if ack := w.deliverPopped(ctx, c, g, handle, r, asked); ack != nil {
					acks = append(acks, ack)
				} else if g.ordered {
					break
				}
			}
			for _, ack := range acks {
				// After the end of the session, all further acks fail too, and so tell the model that they are abandoned.
				if !ack() && ctx.Err() == nil {
					break // the rest is delivered again
				}
			}
		}
	})
}

// pace is the usual time between two calls of a client.
const pace = 400 * time.Millisecond
