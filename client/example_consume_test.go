// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"os"
	"time"

	"github.com/goddard-mq/goddard/client"
)

// sendAll sends messages with the given bodies, one after another.
func sendAll(ctx context.Context, topic string, messages ...client.Message) {
	p, err := client.NewProducer(client.NameServers(nameServer))
	if err != nil {
		log.Fatal(err)
	}
	defer p.Close()
	for _, m := range messages {
		m.Topic = topic
		if _, err := p.Send(ctx, &m); err != nil {
			log.Fatal(err)
		}
	}
}

// The members of a group share the messages. A message whose handler returns an error is delivered again later.
func ExampleConsumer() {
	ctx, stop := context.WithTimeout(context.Background(), time.Minute) // in a service: signal.NotifyContext
	defer stop()
	sendAll(ctx, "invoices", client.Message{Body: []byte("invoice 1")})
	handler := func(_ context.Context, m *client.Received) error {
		if m.Attempt == 1 {
			fmt.Println("printer is busy")
			return errors.New("printer is busy") // or RetryAfter, or DeadLetter
		}
		fmt.Println("printed", string(m.Body))
		stop()
		return nil
	}
	c, err := client.NewConsumer("printers", client.NameServers(nameServer), client.StartAt(client.Beginning()),
		client.Subscribe("invoices", client.Tags("*"), handler))
	if err != nil {
		log.Fatal(err)
	}
	if err := c.Run(ctx); err != nil {
		log.Fatal(err)
	}
	// Output:
	// printer is busy
	// printed invoice 1
}

// A message that cannot be handled becomes a dead letter in the topic %DLQ%GROUP, where another group can receive it.
func ExampleDeadLetter() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	sendAll(ctx, "parcels", client.Message{Body: []byte("parcel 1")})
	common := client.Options(client.NameServers(nameServer), client.Logger(slog.New(slog.DiscardHandler))) // in a service: slog.Default()
	c, err := client.NewConsumer("drivers", common, client.StartAt(client.Beginning()),
		client.Subscribe("parcels", client.Tags("*"), func(context.Context, *client.Received) error {
			return client.DeadLetter(errors.New("no address"))
		}))
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	if err := c.Start(ctx); err != nil {
		log.Fatal(err)
	}
	dead, err := client.NewConsumer("office", common, client.StartAt(client.Beginning()),
		client.Subscribe("%DLQ%drivers", client.Tags("*"), func(_ context.Context, m *client.Received) error {
			again := m.Message() // to send it to its topic again, when it has been corrected
			fmt.Printf("%s of topic %s: %s\n", again.Body, again.Topic, m.FailureReason())
			cancel()
			return nil
		}))
	if err != nil {
		log.Fatal(err)
	}
	if err := dead.Run(ctx); err != nil {
		log.Fatal(err)
	}
	// Output: parcel 1 of topic parcels: no address
}

// Messages with the same sharding key are handled one after another, in the order in which they were sent.
func ExampleOrderly() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	sendAll(ctx, "steps",
		client.Message{ShardingKey: "order 4711", Body: []byte("created")},
		client.Message{ShardingKey: "order 4711", Body: []byte("paid")},
		client.Message{ShardingKey: "order 4711", Body: []byte("shipped")})
	c, err := client.NewConsumer("warehouse", client.NameServers(nameServer), client.StartAt(client.Beginning()), client.Orderly(time.Second),
		client.Subscribe("steps", client.Tags("*"), func(_ context.Context, m *client.Received) error {
			fmt.Println(m.ShardingKey(), string(m.Body))
			if string(m.Body) == "shipped" {
				cancel()
			}
			return nil
		}))
	if err != nil {
		log.Fatal(err)
	}
	if err := c.Run(ctx); err != nil {
		log.Fatal(err)
	}
	// Output:
	// order 4711 created
	// order 4711 paid
	// order 4711 shipped
}

// A consumer can select messages by their tags.
func ExampleTags() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	sendAll(ctx, "events",
		client.Message{Tag: "created", Body: []byte("order 1")},
		client.Message{Tag: "cancelled", Body: []byte("order 1")},
		client.Message{Tag: "paid", Body: []byte("order 2")})
	c, err := client.NewConsumer("refunds", client.NameServers(nameServer), client.StartAt(client.Beginning()),
		client.Subscribe("events", client.Tags("cancelled || returned"), func(_ context.Context, m *client.Received) error {
			fmt.Println(m.Tag, string(m.Body))
			cancel()
			return nil
		}))
	if err != nil {
		log.Fatal(err)
	}
	if err := c.Run(ctx); err != nil {
		log.Fatal(err)
	}
	// Output: cancelled order 1
}

// A consumer can select messages by their properties, with the syntax of SQL92.
func ExampleSQL() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	sendAll(ctx, "offers",
		client.Message{Properties: map[string]string{"price": "80", "region": "north"}, Body: []byte("chair")},
		client.Message{Properties: map[string]string{"price": "900", "region": "north"}, Body: []byte("sofa")})
	c, err := client.NewConsumer("bargains", client.NameServers(nameServer), client.StartAt(client.Beginning()),
		client.Subscribe("offers", client.SQL("price < 100 AND region = 'north'"), func(_ context.Context, m *client.Received) error {
			fmt.Println(string(m.Body), m.Property("price"))
			cancel()
			return nil
		}))
	if err != nil {
		log.Fatal(err)
	}
	if err := c.Run(ctx); err != nil {
		log.Fatal(err)
	}
	// Output: chair 80
}

// Every broadcasting consumer receives all messages.
func ExampleBroadcast() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	dir, err := os.MkdirTemp("", "offsets") // a service keeps the default directory, so that it continues after a restart
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	sendAll(ctx, "settings", client.Message{Body: []byte("log level: debug")})
	received := make(chan string)
	for _, name := range []string{"one", "two"} {
		c, err := client.NewConsumer("servers", client.NameServers(nameServer), client.StartAt(client.Beginning()),
			client.Broadcast(), client.Instance(name), client.OffsetDir(dir),
			client.Subscribe("settings", client.Tags("*"), func(_ context.Context, m *client.Received) error {
				received <- name + " has " + string(m.Body)
				return nil
			}))
		if err != nil {
			log.Fatal(err)
		}
		defer c.Close()
		if err := c.Start(ctx); err != nil {
			log.Fatal(err)
		}
	}
	fmt.Println(<-received)
	fmt.Println(<-received)
	// Unordered output:
	// one has log level: debug
	// two has log level: debug
}

// A Reader reads a topic from any position, without a consumer group.
func ExampleReader_Messages() {
	ctx := context.Background()
	sendAll(ctx, "audit", client.Message{Body: []byte("login")}, client.Message{Body: []byte("logout")})
	r, err := client.NewReader("audit", client.NameServers(nameServer),
		client.StartAt(client.AtTime(time.Now().Add(-time.Hour))), client.UntilEnd())
	if err != nil {
		log.Fatal(err)
	}
	defer r.Close()
	for m, err := range r.Messages(ctx) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(string(m.Body))
	}
	// Unordered output:
	// login
	// logout
}
