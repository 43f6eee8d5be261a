// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && linux

package kubernetes

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/client"
)

const (
	topic = "orders"
	// sendTimeout is long, so that a busy machine fails no send. A cluster without a quorum still does.
	sendTimeout = 30 * time.Second
)

// load is a producer and a consumer that use a release through its Service.
type load struct {
	r    *release
	stop func()

	mu           sync.Mutex
	acknowledged []string
	received     map[string]bool
	failures     []error
}

// startLoad sends messages to the topic, and consumes the topic from its beginning as a group.
func (r *release) startLoad(group string) *load {
	r.t.Helper()
	l := &load{r: r, received: map[string]bool{}}
	producerOptions := []client.ProducerOption{client.SendTimeout(sendTimeout)}
	consumerOptions := []client.ConsumerOption{
		client.StartAt(client.Beginning()),
		client.Subscribe(topic, client.Tags("*"), l.receive),
	}
	for _, option := range r.options {
		producerOptions = append(producerOptions, option)
		consumerOptions = append(consumerOptions, option)
	}
	producer, err := client.NewProducer(producerOptions...)
	r.must(err)
	consumer, err := client.NewConsumer(group, consumerOptions...)
	r.must(err)

	ctx, cancel := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	clients.Go(func() {
		for sleep(ctx, 50*time.Millisecond) {
			l.send(producer)
		}
		_ = producer.Close()
	})
	clients.Go(func() {
		if err := consumer.Run(ctx); err != nil && ctx.Err() == nil {
			r.t.Errorf("the consumer has ended: %v", err)
		}
	})
	l.stop = func() {
		cancel()
		clients.Wait()
	}
	r.t.Cleanup(l.stop)
	l.check()
	return l
}

func (l *load) send(producer *client.Producer) {
	body := rand.Text()
	_, err := producer.Send(context.Background(), &client.Message{Topic: topic, Body: []byte(body)})
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		l.failures = append(l.failures, fmt.Errorf("%s: %w", time.Now().Format(time.TimeOnly), err))
		return
	}
	l.acknowledged = append(l.acknowledged, body)
}

func (l *load) receive(_ context.Context, m *client.Received) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.received[string(m.Body)] = true
	return nil
}

// sent returns the bodies of the messages that have been acknowledged so far.
func (l *load) sent() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.acknowledged)
}

// takeFailures returns the errors of the sends since its last call.
func (l *load) takeFailures() []error {
	l.mu.Lock()
	defer l.mu.Unlock()
	failures := l.failures
	l.failures = nil
	return failures
}

// check waits for progress, and fails the test if a send has failed since the last check.
func (l *load) check() {
	l.r.t.Helper()
	l.awaitProgress()
	if failures := l.takeFailures(); len(failures) > 0 {
		l.r.t.Errorf("%d sends have failed, the first at %v", len(failures), failures[0])
	}
}

// awaitProgress waits until further messages are acknowledged, and until all acknowledged messages have arrived.
func (l *load) awaitProgress() {
	l.r.t.Helper()
	want := len(l.sent()) + 20
	l.r.await(func() error {
		if len(l.sent()) >= want {
			return nil
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		return fmt.Errorf("no messages are acknowledged: %v", l.failures[max(len(l.failures)-1, 0):])
	})
	l.awaitReceived(l.sent())
}

func (l *load) awaitReceived(bodies []string) {
	l.r.t.Helper()
	l.r.await(func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		missing := slices.DeleteFunc(slices.Clone(bodies), func(body string) bool { return l.received[body] })
		if len(missing) > 0 {
			return fmt.Errorf("%d of %d acknowledged messages have not arrived", len(missing), len(bodies))
		}
		return nil
	})
}
