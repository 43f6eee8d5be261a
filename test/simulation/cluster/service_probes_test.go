// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

import (
	"context"
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	probePuller, probePopper = "probe-puller", "probe-popper"

	loadBytes = 10_000 // of each message in loadTopic
)

// probes measures the service of a cluster with clients that have the default options. Operations do not touch its topics.
type probes struct {
	w        *world
	ctx      context.Context
	cancel   func()
	running  sync.WaitGroup
	options  client.Option
	producer *client.Producer
	groups   int      // broker groups
	readers  []string // the consumer groups that must get each probe

	topic, loadTopic string

	mu       sync.Mutex
	sent     []*probe // by the number in the body
	failures []failure
}

// failure is an error that a consumer has got.
type failure struct {
	at   time.Time
	call string
	err  error
}

// failed records the error of a consumer's call, unless it is nil.
func (p *probes) failed(call string, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err != nil {
		p.failures = append(p.failures, failure{time.Now(), call, err})
	}
}

type probe struct {
	sent, acked time.Time
	err         error
	broker      string
	delivered   map[string]time.Time // when first, by consumer group
}

// startProbes fills some log files, and then sends and consumes probes until stop is called.
func (w *world) startProbes(nameServers []string) *probes {
	w.probeRuns++ // a seed may have several disasters, and each needs empty topics
	p := &probes{w: w, topic: fmt.Sprint("probes-", w.probeRuns), loadTopic: fmt.Sprint("probe-load-", w.probeRuns)}
	allGroups := everywhere
	allGroups.TopicGroups = math.MaxInt
	for _, t := range []topic{{name: p.topic}, {name: p.loadTopic}} {
		w.eventually("create topic "+t.name, func() error { return errOf(topicadmin.CreateTopic(w.ctx, w.admin(), allGroups, t.config())) })
	}
	masters, err := w.admin().Masters(w.ctx, everywhere)
	w.must(err)
	p.groups = len(masters)
	p.ctx, p.cancel = context.WithCancel(w.ctx)
	p.options = client.Options(w.clientOptionsFor(nameServers), client.RouteRefresh(30*time.Second))
	p.producer, err = client.NewProducer(p.options)
	w.must(err)
	context.AfterFunc(p.ctx, func() { _ = p.producer.Close() })
	p.send()
	for range 40 * p.groups {
		p.sendLoad()
	}
	p.addReader(probePuller, func() { p.pull(probePuller) })
	p.addReader(probePopper, p.pop)
	p.every(pace/2, p.send)
	return p
}

// addReader creates a consumer group that must get each probe, and runs its member.
func (p *probes) addReader(name string, member func()) {
	w := p.w
	w.eventually("create group "+name, func() error {
		return errOf(groupadmin.SetGroup(w.ctx, w.admin(), everywhere, protocol.NewSubscriptionGroupConfig(name)))
	})
	p.readers = append(p.readers, name)
	p.running.Go(member)
}

func (p *probes) stop() {
	p.cancel()
	p.running.Wait()
}

// every calls f at an interval, also if earlier calls have not returned.
func (p *probes) every(interval time.Duration, f func()) {
	p.running.Go(func() {
		for sleep.For(p.ctx, interval) {
			p.running.Go(f)
		}
	})
}

// addLoad sends a number of bytes per second to each broker group from now on.
func (p *probes) addLoad(rate int) {
	p.every(loadBytes*time.Second/time.Duration(rate*p.groups), p.sendLoad)
}

func (p *probes) sendLoad() {
	padding := map[string]string{"padding": strings.Repeat("x", loadBytes)} // a body would be compressed
	_, _ = p.producer.Send(p.ctx, &client.Message{Topic: p.loadTopic, Body: []byte("load"), Properties: padding})
}

func (p *probes) send() { p.sendWithKey("") }

// sendWithKey sends a probe with a sharding key, so that the client cannot choose another queue. "" is no key.
func (p *probes) sendWithKey(key string) {
	p.measure(func(body []byte) (string, error) {
		r, err := p.producer.Send(p.ctx, &client.Message{Topic: p.topic, Body: body, ShardingKey: key})
		return r.Queue.Broker, err
	})
}

// measure records the sending of a new probe. send returns the broker group that has stored the probe, if it is known.
func (p *probes) measure(send func(body []byte) (broker string, err error)) {
	p.mu.Lock()
	m, body := &probe{sent: time.Now(), delivered: map[string]time.Time{}}, fmt.Append(nil, len(p.sent))
	p.sent = append(p.sent, m)
	p.mu.Unlock()
	broker, err := send(body)
	p.mu.Lock()
	defer p.mu.Unlock()
	if m.err = err; err == nil {
		m.acked, m.broker = time.Now(), broker
	}
}

func (p *probes) received(group string, body []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n, err := strconv.Atoi(string(body)); err != nil || n >= len(p.sent) {
		p.w.failf("%s got a probe that nobody has sent: %.40q", group, body)
	} else if p.sent[n].delivered[group].IsZero() {
		p.sent[n].delivered[group] = time.Now()
	}
}

func (p *probes) pull(group string, options ...client.ConsumerOption) {
	handle := func(_ context.Context, r *client.Received) error {
		p.received(group, r.Body)
		return nil
	}
	options = append(options, p.options, client.StartAt(client.Beginning()))
	options = append(options, client.Subscribe(p.topic, client.Tags("*"), handle))
	c, err := client.NewConsumer(group, options...)
	p.w.must(err)
	defer func() { _ = c.Close() }()
	if err := c.Run(p.ctx); p.ctx.Err() == nil {
		p.w.failf("%s has ended: %v", group, err)
	}
}

func (p *probes) pop() {
	c, err := client.NewSimpleConsumer(probePopper, p.topic, p.options, client.StartAt(client.Beginning()))
	p.w.must(err)
	defer func() { _ = c.Close() }()
	for sleep.For(p.ctx, 10*latency) {
		batch, _ := c.Receive(p.ctx, 32, 10*invisibleTime)
		for _, r := range batch {
			p.received(probePopper, r.Body)
			p.running.Go(func() { _ = c.Ack(p.ctx, r) })
		}
	}
}

// serviceLevel holds the longest times from the start of a send to its acknowledgement, and to its delivery.
type serviceLevel struct{ send, delivery time.Duration }

// meet returns an error unless all probes of a period were acknowledged and delivered in time, each broker group has
// some, and no failure was recorded in that period.
func (p *probes) meet(level serviceLevel, from, to time.Time) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	var problems []string
	brokers := map[string]bool{}
	for _, m := range p.sent {
		if m.sent.Before(from) || m.sent.After(to) {
			continue
		}
		if m.broker != "" {
			brokers[m.broker] = true
		}
		if problem := m.problem(level, p.readers); problem != "" {
			problems = append(problems, fmt.Sprintf("the probe of %s %s", clock(m.sent), problem))
		}
	}
	for _, f := range p.failures {
		if !f.at.Before(from) && !f.at.After(to) {
			problems = append(problems, fmt.Sprintf("%s has failed at %s: %v", f.call, clock(f.at), f.err))
		}
	}
	if len(problems) == 0 && len(brokers) < p.groups {
		return fmt.Errorf("only %d of %d broker groups have accepted probes", len(brokers), p.groups)
	}
	return listed(problems)
}

func (m *probe) problem(level serviceLevel, readers []string) string {
	if m.acked.IsZero() {
		return fmt.Sprintf("was not acknowledged (error: %v)", m.err)
	}
	if took := m.acked.Sub(m.sent); took > level.send {
		return fmt.Sprintf("was acknowledged by %s after %s", m.broker, took)
	}
	for _, group := range readers {
		if at, found := m.delivered[group]; !found {
			return fmt.Sprintf("in %s has not reached %s", m.broker, group)
		} else if took := at.Sub(m.sent); took > level.delivery {
			return fmt.Sprintf("in %s has reached %s after %s", m.broker, group, took)
		}
	}
	return ""
}

// stored returns an error unless the topic has all acknowledged probes. Call it after stop.
func (p *probes) stored() error {
	const reader = "the audit"
	p.w.eventually("read the probes", func() error {
		all, err := p.w.readTopic(p.w.ctx, p.topic)
		for _, m := range all {
			p.received(reader, m.Body)
		}
		return err
	})
	var lost []string
	for _, m := range p.sent {
		if !m.acked.IsZero() && m.delivered[reader].IsZero() {
			lost = append(lost, fmt.Sprintf("the probe of %s is lost", clock(m.sent)))
		}
	}
	return listed(lost)
}
