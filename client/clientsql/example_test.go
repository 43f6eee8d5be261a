// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clientsql_test

import (
	"context"
	"database/sql"
	"log"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/client/clientsql"
)

func Example() {
	ctx := context.Background()
	db, err := sql.Open("postgres", "postgres://localhost/shop") // with a driver that the program imports
	if err != nil {
		log.Fatal(err)
	}
	inbox, err := clientsql.New(clientsql.Config{DB: db, Dialect: clientsql.PostgreSQL, Consumer: "billing", Key: clientsql.ByID})
	if err != nil {
		log.Fatal(err)
	}
	if err := inbox.CreateTable(ctx); err != nil {
		log.Fatal(err)
	}
	handler := inbox.Handler(func(ctx context.Context, tx *sql.Tx, m *client.Received) error {
		_, err := tx.ExecContext(ctx, "INSERT INTO invoices (body) VALUES ($1)", m.Body)
		return err
	})
	consumer, err := client.NewConsumer("billing", client.NameServers("127.0.0.1:9876"), client.Subscribe("payments", client.Filter{}, handler))
	if err != nil {
		log.Fatal(err)
	}
	log.Print(consumer.Run(ctx))
}
