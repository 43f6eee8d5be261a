// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/goddard-mq/goddard/client"
)

// Send waits until the message is stored.
func ExampleProducer_Send() {
	p, err := client.NewProducer(client.NameServers(nameServer))
	if err != nil {
		log.Fatal(err)
	}
	defer p.Close()
	result, err := p.Send(context.Background(), &client.Message{
		Topic: "orders", Tag: "created", Keys: []string{"4711"}, Body: []byte(`{"id":4711}`),
	})
	var failure *client.Error
	switch {
	case err == nil:
		fmt.Println("stored in topic", result.Queue.Topic)
	case errors.As(err, &failure) && failure.MaybeStored:
		fmt.Println("consumers may receive the message, do not send it again unless they can handle duplicates:", err)
	default:
		fmt.Println("not sent:", err)
	}
	// Output: stored in topic orders
}

// SendAsync reports the result later, to a function.
func ExampleProducer_SendAsync() {
	ctx := context.Background()
	p, err := client.NewProducer(client.NameServers(nameServer))
	if err != nil {
		log.Fatal(err)
	}
	defer p.Close()
	for i := range 3 {
		m := &client.Message{Topic: "clicks", Body: fmt.Append(nil, "click ", i)}
		p.SendAsync(ctx, m, func(_ client.SendResult, err error) {
			if err != nil {
				log.Print(err)
				return
			}
			fmt.Println("stored")
		})
	}
	if err := p.Flush(ctx); err != nil { // waits for the results
		log.Fatal(err)
	}
	// Output:
	// stored
	// stored
	// stored
}

// SendOneway does not wait for an answer, so a message may be lost. It suits metrics and logs.
func ExampleProducer_SendOneway() {
	p, err := client.NewProducer(client.NameServers(nameServer))
	if err != nil {
		log.Fatal(err)
	}
	defer p.Close()
	if err := p.SendOneway(context.Background(), &client.Message{Topic: "metrics", Body: []byte("cpu 0.7")}); err != nil {
		log.Fatal(err)
	}
	fmt.Println("sent")
	// Output: sent
}

// SendBatch needs one request for many messages.
func ExampleProducer_SendBatch() {
	p, err := client.NewProducer(client.NameServers(nameServer))
	if err != nil {
		log.Fatal(err)
	}
	defer p.Close()
	var batch []*client.Message
	for i := range 100 {
		batch = append(batch, &client.Message{Topic: "readings", Body: fmt.Append(nil, i)})
	}
	results, err := p.SendBatch(context.Background(), batch)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(len(results), "messages stored")
	// Output: 100 messages stored
}

// A delayed message is stored at once, and delivered later.
func ExampleAfter() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	p, err := client.NewProducer(client.NameServers(nameServer))
	if err != nil {
		log.Fatal(err)
	}
	defer p.Close()
	const delay = 200 * time.Millisecond
	sent := time.Now()
	if _, err := p.Send(ctx, &client.Message{Topic: "reminders", Body: []byte("pay order 4711"), Delivery: client.After(delay)}); err != nil {
		log.Fatal(err)
	}
	remind := func(_ context.Context, m *client.Received) error {
		fmt.Println(string(m.Body), time.Since(sent) >= delay)
		cancel()
		return nil
	}
	c, err := client.NewConsumer("mailer", client.NameServers(nameServer), client.StartAt(client.Beginning()),
		client.Subscribe("reminders", client.Tags("*"), remind))
	if err != nil {
		log.Fatal(err)
	}
	if err := c.Run(ctx); err != nil {
		log.Fatal(err)
	}
	// Output: pay order 4711 true
}

// Recall cancels a delayed message.
func ExampleProducer_Recall() {
	ctx := context.Background()
	p, err := client.NewProducer(client.NameServers(nameServer))
	if err != nil {
		log.Fatal(err)
	}
	defer p.Close()
	reminder, err := p.Send(ctx, &client.Message{Topic: "reminders", Body: []byte("pay order 4712"), Delivery: client.After(24 * time.Hour)})
	if err != nil {
		log.Fatal(err)
	}
	switch err := p.Recall(ctx, reminder.RecallHandle); {
	case err == nil, errors.Is(err, client.ErrRecalled):
		fmt.Println("cancelled")
	case errors.Is(err, client.ErrDelivered):
		fmt.Println("too late, the message is delivered already")
	default:
		log.Fatal(err)
	}
	// Output: cancelled
}

// Consumers receive the message only if the local transaction, for example of a database, succeeds.
func ExampleProducer_SendInTransaction() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	accounts := map[string]int{"alice": 10} // stands for a database
	p, err := client.NewProducer(client.NameServers(nameServer), client.ProducerGroup("bank"),
		// If this process fails before the result of a transaction is stored, another producer of the group decides.
		client.CheckTransaction(func(_ context.Context, m *client.Received) (committed bool, err error) {
			return accounts[m.Keys()[0]] < 10, nil
		}))
	if err != nil {
		log.Fatal(err)
	}
	defer p.Close()
	for _, amount := range []int{50, 7} {
		m := &client.Message{Topic: "payments", Keys: []string{"alice"}, Body: fmt.Append(nil, "alice pays ", amount)}
		_, err := p.SendInTransaction(ctx, m, func(context.Context) error {
			if accounts["alice"] < amount {
				return errors.New("not enough money")
			}
			accounts["alice"] -= amount
			return nil
		})
		fmt.Println(amount, "committed:", err == nil)
	}
	c, err := client.NewConsumer("shop", client.NameServers(nameServer), client.StartAt(client.Beginning()),
		client.Subscribe("payments", client.Tags("*"), func(_ context.Context, m *client.Received) error {
			fmt.Println(string(m.Body))
			cancel()
			return nil
		}))
	if err != nil {
		log.Fatal(err)
	}
	if err := c.Run(ctx); err != nil {
		log.Fatal(err)
	}
	// Output:
	// 50 committed: false
	// 7 committed: true
	// alice pays 7
}

// Request sends a message and waits for the reply of a consumer.
func ExampleProducer_Request() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	p, err := client.NewProducer(client.NameServers(nameServer))
	if err != nil {
		log.Fatal(err)
	}
	defer p.Close()
	c, err := client.NewConsumer("calculator", client.NameServers(nameServer), client.StartAt(client.Beginning()),
		client.Subscribe("questions", client.Tags("*"), func(ctx context.Context, m *client.Received) error {
			return p.Reply(ctx, m, []byte("42"))
		}))
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	if err := c.Start(ctx); err != nil {
		log.Fatal(err)
	}
	reply, err := p.Request(ctx, &client.Message{Topic: "questions", Body: []byte("6 * 7")})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(string(reply.Body))
	// Output: 42
}
