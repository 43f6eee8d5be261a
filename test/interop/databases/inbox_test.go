// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build unix

package databases

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/client/clientsql"
	"github.com/goddard-mq/goddard/client/clienttest"
)

// books is a database with a table in which handlers book their messages.
type books struct {
	*testing.T
	db      *sql.DB
	dialect clientsql.Dialect
}

func (b books) inbox(consumer string, key func(*client.Received) string) *clientsql.Inbox {
	inbox, err := clientsql.New(clientsql.Config{DB: b.db, Dialect: b.dialect, Consumer: consumer, Key: key})
	must(b.T, err)
	must(b.T, inbox.CreateTable(b.Context()))
	return inbox
}

func book(ctx context.Context, tx *sql.Tx, _ *client.Received) error {
	_, err := tx.ExecContext(ctx, "INSERT INTO bookings (n) VALUES (1)")
	return err
}

func (b books) count() (n int) {
	must(b.T, b.db.QueryRow("SELECT COUNT(*) FROM bookings").Scan(&n))
	return n
}

func (b books) has(want int, when string) {
	b.Helper()
	if got := b.count(); got != want {
		b.Fatalf("%s: %d bookings, want %d", when, got, want)
	}
}

func TestInbox(t *testing.T) {
	eachDatabase(t, func(t *testing.T, db *sql.DB, dialect clientsql.Dialect) {
		_, err := db.Exec("CREATE TABLE bookings (n INT)")
		must(t, err)
		for name, test := range map[string]func(books){
			"keys": testKeys, "failures": testFailures, "at the same time": testConcurrent,
			"consumer by keys": func(b books) { testConsumer(b, "billing", clientsql.ByKeys, orders) },
			"consumer by id":   func(b books) { testConsumer(b, "audit", clientsql.ByID, orders*copies) },
		} {
			t.Run(name, func(t *testing.T) {
				_, err := db.Exec("DELETE FROM bookings")
				must(t, err)
				test(books{t, db, dialect})
			})
		}
	})
}

func byBody(m *client.Received) string { return string(m.Body) }

func testKeys(b books) {
	inbox, other := b.inbox("keys", byBody), b.inbox("KEYS", byBody)
	handle := func(inbox *clientsql.Inbox, topic, key string) error {
		return inbox.Handler(book)(b.Context(), &client.Received{Topic: topic, Body: []byte(key)})
	}
	long := strings.Repeat("k", 100_000)
	keys := []string{"a", "A", "a ", "\xff\x00", "'); DROP TABLE bookings; --", long + "1", long + "2"}
	for range 2 {
		for _, key := range keys {
			must(b.T, handle(inbox, "T", key))
		}
		must(b.T, handle(inbox, "U", "a"))
		must(b.T, handle(other, "T", "a"))
		b.has(len(keys)+2, "each key, topic and consumer")
	}
	if err := handle(inbox, "T", ""); err == nil || inbox.Skipped() != int64(len(keys)+1) {
		b.Errorf("empty key: %v; skipped: %d", err, inbox.Skipped())
	}
	for before, want := range []int64{0, int64(len(keys) + 1)} {
		if n, err := inbox.Forget(b.Context(), time.Now().Add(time.Duration(2*before-1)*time.Hour)); n != want || err != nil {
			b.Errorf("forgot %d keys, want %d: %v", n, want, err)
		}
	}
	must(b.T, handle(inbox, "T", "a"))
	must(b.T, handle(other, "T", "a"))
	b.has(len(keys)+3, "after one consumer has forgotten its keys")
}

func testFailures(b books) {
	inbox, m, failure := b.inbox("failures", byBody), &client.Received{Body: []byte("k")}, errors.New("no")
	after := func(then func() error) error {
		return inbox.Handler(func(ctx context.Context, tx *sql.Tx, m *client.Received) error {
			return errors.Join(book(ctx, tx, m), then())
		})(b.Context(), m)
	}
	if err := after(func() error { return failure }); !errors.Is(err, failure) {
		b.Errorf("got %v", err)
	}
	func() {
		defer func() { _ = recover() }()
		b.Errorf("no panic: %v", after(func() error { panic("no") }))
	}()
	b.has(0, "after failures")
	must(b.T, after(func() error { return nil }))
	b.has(1, "after a success")
}

// The first handler that gets the key fails, while the others wait for it. A database may abort some of them, which are then delivered again.
func testConcurrent(b books) {
	var failed atomic.Bool
	handler := b.inbox("concurrent", byBody).Handler(func(ctx context.Context, tx *sql.Tx, m *client.Received) error {
		if err := book(ctx, tx, m); err != nil || failed.Swap(true) {
			return err
		}
		return errors.New("no")
	})
	for round := range 10 {
		failed.Store(false)
		var members sync.WaitGroup
		for range 8 {
			members.Go(func() {
				var err error
				for range 100 {
					if err = handler(b.Context(), &client.Received{Body: fmt.Append(nil, round)}); err == nil {
						return
					}
				}
				b.Error(err)
			})
		}
		members.Wait()
		b.has(round+1, "eight members")
	}
}

const orders, copies = 10, 3

// Each order has three messages with one key, and the first delivery of each message fails after its transaction was committed, like a consumer that crashes.
func testConsumer(b books, name string, key func(*client.Received) string, bookings int) {
	cluster := clienttest.Start(b.T, 1)
	cluster.CreateTopic("orders", 4)
	producer, err := client.NewProducer(cluster.Option())
	must(b.T, err)
	defer func() { _ = producer.Close() }()
	for i := range orders * copies {
		_, err := producer.Send(b.Context(), &client.Message{Topic: "orders", Keys: []string{fmt.Sprint("order-", i%orders)}, Body: []byte("x")})
		must(b.T, err)
	}
	var done atomic.Int64
	once := b.inbox(name, key).Handler(book)
	consumer, err := client.NewConsumer("billing", cluster.Option(), client.StartAt(client.Beginning()), client.Subscribe("orders", client.Filter{}, func(ctx context.Context, m *client.Received) error {
		if err := once(ctx, m); err != nil || m.Attempt == 1 {
			return errors.Join(err, errors.New("crashed"))
		}
		done.Add(1)
		return nil
	}))
	must(b.T, err)
	must(b.T, consumer.Start(b.Context()))
	defer func() { _ = consumer.Close() }()
	eventually(b.T, "all messages are handled", func() bool { return done.Load() >= orders*copies })
	b.has(bookings, "after all deliveries")
}
