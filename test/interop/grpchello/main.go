// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Command grpchello does what the programs in examples do, with Apache's gRPC client for Go: it sends a message to the topic orders and
// receives it. Usage: grpchello ENDPOINT
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	rmq "github.com/apache/rocketmq-clients/golang/v5"
	"github.com/apache/rocketmq-clients/golang/v5/credentials"
	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: grpchello ENDPOINT")
		os.Exit(2)
	}
	config := &rmq.Config{Endpoint: os.Args[1], ConsumerGroup: "hello-go", Credentials: &credentials.SessionCredentials{
		AccessKey: os.Getenv("GODDARD_ACCESS_KEY"), AccessSecret: os.Getenv("GODDARD_SECRET_KEY"),
	}}
	for _, step := range []func(context.Context, *rmq.Config) error{send, receive} {
		if err := step(context.Background(), config); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	}
}

func send(ctx context.Context, config *rmq.Config) error {
	producer, err := rmq.NewProducer(config, rmq.WithTopics("orders"))
	if err != nil {
		return err
	}
	producer.SetRequestTimeout(10 * time.Second)
	if err := producer.Start(); err != nil {
		return err
	}
	receipts, err := producer.Send(ctx, &rmq.Message{Topic: "orders", Tag: new("go"), Body: []byte("hello from Go")})
	if err == nil {
		fmt.Println("sent", receipts[0].MessageID)
	}
	return errors.Join(err, producer.GracefulStop())
}

func receive(ctx context.Context, config *rmq.Config) error {
	consumer, err := rmq.NewSimpleConsumer(config, rmq.WithSimpleAwaitDuration(5*time.Second),
		rmq.WithSimpleSubscriptionExpressions(map[string]*rmq.FilterExpression{"orders": rmq.NewFilterExpression("go")}))
	if err != nil {
		return err
	}
	consumer.SetRequestTimeout(10 * time.Second)
	if err := consumer.Start(); err != nil {
		return err
	}
	var messages []*rmq.MessageView
	for len(messages) == 0 && err == nil {
		messages, err = consumer.Receive(ctx, 16, 30*time.Second)
		if status, ok := rmq.AsErrRpcStatus(err); ok && pb.Code(status.Code) == pb.Code_MESSAGE_NOT_FOUND {
			err = nil
		}
	}
	for _, m := range messages {
		fmt.Println("received", m.GetMessageId(), string(m.GetBody()))
		err = errors.Join(err, consumer.Ack(ctx, m))
	}
	return errors.Join(err, consumer.GracefulStop())
}
