// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package verify

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/goddard-mq/goddard/client"
)

const (
	// checkEvery is the number of transactions for each one that only the broker's check decides.
	checkEvery = 100
	// readTimeout limits each wait while a queue is read again.
	readTimeout = 20 * time.Second
)

var (
	errRollback = errors.New("rolled back on purpose")
	errExpired  = errors.New("its oldest messages have expired or were purged: keep --duration below the retention")
)

// clients is the transport to a real topic. It uses package client with its default timeouts and intervals.
type clients struct {
	option   client.Option
	kind     string
	name     string // is the name of the topic, the producer group and the consumer group
	delivery client.Delivery

	queues   []client.Queue // has the queue of each stream
	ledger   *ledger
	producer *client.Producer
	consumer *client.Consumer
}

// start creates the ledger, and starts the producer and the consumer. The caller must call close, also after an error.
func (c *clients) start(ctx context.Context) (err error) {
	var names []string
	for _, q := range c.queues {
		names = append(names, fmt.Sprintf("%s:%d", q.Broker, q.ID))
	}
	c.ledger = newLedger(c.kind, names)
	c.producer, err = client.NewProducer(c.option, client.ProducerGroup(c.name), client.TopicTemplate(""),
		client.SelectQueue(func(m *client.Message, _ []client.Queue) client.Queue {
			own, _ := decodeStamp(m.Body)
			return c.queues[own.stream]
		}),
		client.CheckTransaction(func(_ context.Context, m *client.Received) (bool, error) {
			return c.ledger.committed(m.Body)
		}))
	if err != nil {
		return err
	}
	options := []client.ConsumerOption{
		c.option,
		client.StartAt(client.Beginning()),
		client.Subscribe(c.name, client.Filter{}, func(_ context.Context, m *client.Received) error {
			c.ledger.deliver(m.Body)
			return nil
		}),
	}
	if c.kind == ordered {
		options = append(options, client.Orderly(0))
	}
	if c.consumer, err = client.NewConsumer(c.name, options...); err != nil {
		return err
	}
	return c.consumer.Start(ctx)
}

func (c *clients) close() {
	if c.consumer != nil {
		_ = c.consumer.Close() // nobody needs the last offsets
	}
	if c.producer != nil {
		_ = c.producer.Close()
	}
}

func (c *clients) send(ctx context.Context, m stamp) error {
	message := &client.Message{Topic: c.name, Body: m.encode(), Delivery: c.delivery}
	if c.kind != transactional {
		_, err := c.producer.Send(ctx, message)
		c.ledger.end(m, err)
		return err
	}
	decided := false
	_, err := c.producer.SendInTransaction(ctx, message, func(context.Context) error {
		decided = true
		c.ledger.end(m, nil)
		switch {
		case m.purpose == rolledBack:
			return errRollback
		case m.purpose == numbered && m.number%checkEvery == 0:
			return client.ErrUndecided
		}
		return nil
	})
	if decided {
		return nil // a broker that has missed the decision must ask for it
	}
	c.ledger.end(m, err)
	return err
}

func (c *clients) reread(ctx context.Context, stream int) error {
	queue := c.queues[stream]
	r, err := client.NewReader(c.name, c.option, client.ReadGroup(c.name), client.ReadQueues(queue), client.UntilEnd())
	if err != nil {
		return err
	}
	defer func() { _ = r.Close() }()
	for err == nil {
		err = c.readSome(ctx, r)
	}
	if !errors.Is(err, io.EOF) || errors.As(err, new(*client.Error)) { // a closed connection can wrap io.EOF
		return err
	}
	first, _, err := r.Range(ctx, queue)
	if err == nil && first > 0 {
		return errExpired
	}
	return err
}

func (c *clients) readSome(ctx context.Context, r *client.Reader) error {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	messages, err := r.Poll(ctx)
	for _, m := range messages {
		c.ledger.found(m.Body)
	}
	if err == nil && len(messages) == 0 {
		return ctx.Err()
	}
	return err
}
