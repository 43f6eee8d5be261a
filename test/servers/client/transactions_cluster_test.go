// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package client_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/testcluster"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// A producer ends with open transactions, and the brokers are restarted. Another producer of the group, which sends
// nothing, decides them. Every committed message is received once, and no other.
func TestTransactionsOfAnEndedProducer(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{Brokers: 2, Broker: func(b *broker.Config) {
		b.Transactions.Timeout, b.Transactions.CheckInterval, b.Transactions.CheckMax = 50*time.Millisecond, 50*time.Millisecond, 1_000_000
	}})
	database := map[string]bool{} // committed local transactions, by message
	first, err := client.NewProducer(client.NameServers(c.NameServerText()), client.ProducerGroup("shop"), client.SendTimeout(patience), client.TryTimeout(0),
		client.CheckTransaction(func(context.Context, *client.Received) (bool, error) { return false, client.ErrUndecided }))
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]int{}
	for i := range 20 {
		body := fmt.Sprint(i)
		_, err := first.SendInTransaction(t.Context(), &client.Message{Topic: "Orders", Keys: []string{body}, Body: []byte(body)}, func(context.Context) error {
			switch i % 4 {
			case 0: // committed
			case 1:
				return errors.New("out of stock")
			case 2: // committed, but the process does not get to know
				database[body] = true
				return client.ErrUndecided
			case 3: // the connection to the database fails before the commit
				return client.ErrUndecided
			}
			return nil
		})
		if (err == nil) != (i%4 == 0) {
			t.Errorf("message %d: %v", i, err)
		}
		if i%2 == 0 {
			want[body] = 1
		}
	}
	_ = first.Close()
	for _, b := range c.Brokers {
		b.Stop()
		b.Start()
	}
	var mu sync.Mutex
	calls := map[string]int{}
	producer(t, c, client.ProducerGroup("shop"), client.CheckTransaction(func(_ context.Context, m *client.Received) (bool, error) {
		mu.Lock()
		defer mu.Unlock()
		if calls[string(m.Body)]++; calls[string(m.Body)] == 1 {
			panicOnPurpose() // the broker asks again
		}
		return database[m.Keys()[0]], nil
	}))
	s := newSeen()
	consumer(t, c, "Billing", "Orders", s.handler(""), client.StartAt(client.Beginning()))
	testrun.Eventually(t, "all committed messages are received once", func() bool { return maps.Equal(s.counts(), want) })
	a := newAdmin(t, c)
	testrun.Eventually(t, "no transaction is pending", func() bool {
		pending, err := messageadmin.Transactions(t.Context(), a, admin.Target{}, messageadmin.TransactionQuery{})
		return err == nil && len(pending) == 0
	})
	if got := s.counts(); !maps.Equal(got, want) {
		t.Errorf("received %v, want %v", got, want)
	}
}

// The broker restarts while the local transaction runs, and then gets the commit.
func TestBrokerRestartsDuringTransaction(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	p := producer(t, c, client.CheckTransaction(func(context.Context, *client.Received) (bool, error) { return false, client.ErrUndecided }))
	for _, body := range []string{"a", "b"} {
		_, err := p.SendInTransaction(t.Context(), &client.Message{Topic: "Orders", Body: []byte(body)}, func(context.Context) error {
			c.Brokers[0].Stop()
			c.Brokers[0].Start()
			return nil
		})
		if err != nil {
			t.Error(err)
		}
	}
	if got := readAll(t, c, "Orders"); len(got) != 2 {
		t.Errorf("%d messages, want 2", len(got))
	}
}

func TestRecallBeforeDelivery(t *testing.T) { virtual.Test(t, testRecallBeforeDelivery) }

func testRecallBeforeDelivery(t *testing.T) {
	c := testcluster.Start(t, testcluster.Config{Broker: func(b *broker.Config) { b.Timer.Recall = true }})
	p := producer(t, c)
	later := send(t, p, &client.Message{Topic: "Reminders", Body: []byte("later"), Delivery: client.At(time.Now().Add(time.Hour))})
	if err := p.Recall(t.Context(), later.RecallHandle); err != nil {
		t.Error(err)
	}
	if err := p.Recall(t.Context(), later.RecallHandle); !errors.Is(err, client.ErrRecalled) || errors.Is(err, client.ErrDelivered) {
		t.Errorf("recalled twice: %v", err)
	}
	soon := send(t, p, &client.Message{Topic: "Reminders", Body: []byte("soon"), Delivery: client.After(4 * time.Second)})
	testrun.Eventually(t, "the message is delivered", func() bool { return len(readAll(t, c, "Reminders")) == 1 })
	if err := p.Recall(t.Context(), soon.RecallHandle); !errors.Is(err, client.ErrDelivered) || client.CodeOf(err) != client.CodeIllegalOperation {
		t.Errorf("recalled after the delivery: %v", err)
	}
}

func TestTimedMessageInATransaction(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{Broker: func(b *broker.Config) { b.Timer.Recall = true }})
	p := producer(t, c, client.ProducerGroup("PG"), client.CheckTransaction(func(context.Context, *client.Received) (bool, error) {
		return false, client.ErrUndecided
	}))
	m := &client.Message{Topic: "Orders", Body: []byte("cancel if unpaid"), Delivery: client.After(time.Hour)}
	r, err := p.SendInTransaction(t.Context(), m, func(context.Context) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []error{nil, client.ErrRecalled} {
		if err := p.Recall(t.Context(), r.RecallHandle); !errors.Is(err, want) {
			t.Errorf("recall: %v, want %v", err, want)
		}
	}
}

func TestConsumerLearnsThatItIsRefused(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	send(t, producer(t, c), &client.Message{Topic: "Orders", Body: []byte("m")})
	a, err := admin.New(admin.Config{NameServers: []string{c.NameServerText()}})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = a.Close() }()
	define := func(group string, enabled bool, attributes map[string]string) {
		g := protocol.NewSubscriptionGroupConfig(group)
		g.ConsumeEnable, g.Attributes = enabled, attributes
		if _, err := groupadmin.SetGroup(t.Context(), a, admin.Target{}, g); err != nil {
			t.Fatal(err)
		}
	}
	handle := func(context.Context, *client.Received) error { return nil }

	define("disabled", false, nil)
	m := consumer(t, c, "disabled", "Orders", handle)
	testrun.Eventually(t, "the refusal", func() bool { return client.CodeOf(m.Err()) == client.CodeNoPermission })
	define("disabled", true, nil)
	testrun.Eventually(t, "its end", func() bool { return m.Err() == nil })

	define("all", true, map[string]string{"+deliver.to": "all"})
	unfit, err := client.NewConsumer("all", connectTo(t, c), client.Subscribe("Orders", client.Filter{}, handle))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := unfit.Run(ctx); !errors.Is(err, protocol.ErrDeliversToAll) {
		t.Errorf("Run: %v", err)
	}
}

func TestTraceOfTransactionsAndRecalls(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{Broker: func(b *broker.Config) { b.Timer.Recall = true }})
	p := producer(t, c, client.ProducerGroup("PG"), client.Trace(""), client.CheckTransaction(func(context.Context, *client.Received) (bool, error) {
		return false, client.ErrUndecided
	}))
	var want []string
	for _, outcome := range []error{nil, errors.New("out of stock")} {
		r, _ := p.SendInTransaction(t.Context(), &client.Message{Topic: "Orders", Body: []byte("m")}, func(context.Context) error { return outcome })
		state := "COMMIT_MESSAGE"
		if outcome != nil {
			state = "ROLLBACK_MESSAGE"
		}
		want = append(want, "Pub half "+r.ID+" ", "EndTransaction transaction "+r.ID+" "+state)
	}
	later := send(t, p, &client.Message{Topic: "Orders", Body: []byte("later"), Delivery: client.At(time.Now().Add(time.Hour))})
	if err := p.Recall(t.Context(), later.RecallHandle); err != nil {
		t.Error(err)
	}
	want = append(want, "Pub delay "+later.ID+" ", "Recall normal "+later.ID+" ")
	_ = p.Close() // sends the events
	events, _ := traced(t, c, "RMQ_SYS_TRACE_TOPIC")
	var got []string
	for _, e := range events {
		got = append(got, fmt.Sprintf("%s %s %s %s", e.Kind, e.Type, e.MessageID, e.State))
		if e.Group != "PG" || e.Topic != "Orders" || e.Time == 0 {
			t.Errorf("event %+v", e)
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("events (-want +got):\n%s", diff)
	}
}
