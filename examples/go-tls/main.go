// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This program sends a message to a server that requires TLS and credentials, and receives the message again.
// See docs/develop/client.md for the steps that run it.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"flag"
	"fmt"
	"os"
	"os/signal"

	"github.com/goddard-mq/goddard/client"
)

func main() {
	address := flag.String("n", "127.0.0.1:9876", "address of a name server or listener")
	caFile := flag.String("ca", "ca.pem", "PEM file of the authority that signed the server's certificate")
	flag.Parse()
	if err := run(*address, *caFile); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(address, caFile string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()

	pem, err := os.ReadFile(caFile)
	if err != nil {
		return err
	}
	authorities := x509.NewCertPool()
	if !authorities.AppendCertsFromPEM(pem) {
		return fmt.Errorf("%s contains no certificate in PEM format", caFile)
	}

	// The producer and the consumer take the same three options.
	servers := client.NameServers(address)
	encrypted := client.TLS(&tls.Config{RootCAs: authorities})
	signed := client.SignWith(client.Credentials{
		AccessKey: os.Getenv("GODDARD_ACCESS_KEY"),
		SecretKey: os.Getenv("GODDARD_SECRET_KEY"),
	})

	producer, err := client.NewProducer(servers, encrypted, signed)
	if err != nil {
		return err
	}
	defer func() { _ = producer.Close() }()
	result, err := producer.Send(ctx, &client.Message{Topic: "orders", Body: []byte("Hello over TLS")})
	if err != nil {
		return err
	}
	fmt.Println("sent", result.ID)

	handle := func(_ context.Context, m *client.Received) error {
		fmt.Println("received", string(m.Body))
		return nil
	}
	consumer, err := client.NewConsumer("billing", servers, encrypted, signed,
		client.StartAt(client.Beginning()),
		client.Subscribe("orders", client.Tags("*"), handle))
	if err != nil {
		return err
	}
	return consumer.Run(ctx) // runs until Ctrl-C
}
