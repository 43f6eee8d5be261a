// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package console_test

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/messagestory"
	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/console/ops/accessops"
	"github.com/goddard-mq/goddard/internal/console/ops/messageops"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// find returns the only message that a search finds.
func (r *rig) find(query string) messageops.MessageRow {
	r.t.Helper()
	var list messageops.MessageList
	if r.must("GET", "/messages?"+query, nil, &list); len(list.Messages) != 1 {
		r.t.Fatalf("%s found %+v, want one message", query, list.Messages)
	}
	return list.Messages[0]
}

func TestTimedMessages(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.must("POST", "/topics", map[string]any{"name": "reminders", "queues": 1}, nil)
	r.must("POST", "/topics/reminders/messages", map[string]any{"body": "Your cart is waiting", "keys": "cart-1", "tag": "cart", "delaySeconds": 3600}, nil)
	var list messageops.TimerList
	testrun.Eventually(t, "the message waits", func() bool {
		r.must("GET", "/timers", nil, &list)
		return len(list.Timers) == 1
	})
	var page messageops.MessagePage
	r.must("GET", list.Timers[0].Path(), nil, &page)
	if page.Text != "Your cart is waiting" || page.Tag != "cart" || page.Wait == nil || page.Wait.For != "time" || !page.Wait.Due.Equal(list.Timers[0].Due) {
		t.Fatalf("the page of the message: %+v %+v", page, page.Wait)
	}
	for _, query := range []string{"key=cart-1", "key=cart-1&topic=reminders", "key=" + page.ID} {
		if m := r.find(query); m.For != "reminders" || m.Path() != page.Path() {
			t.Errorf("%s found %+v", query, m)
		}
	}
	if _, body := r.call("GET", page.Path()+"/body", nil, nil); body != "Your cart is waiting" {
		t.Errorf("the downloaded body is %q", body)
	}
	if status, text := r.call("POST", page.Path()+"/resend", map[string]any{}, nil); status != http.StatusBadRequest {
		t.Errorf("sending a waiting message again: %d %s", status, text)
	}
	r.must("POST", "/timers/cancel", map[string]any{"handle": page.Wait.Handle, "confirm": "yes"}, nil)
	if r.must("GET", page.Path(), nil, &page); page.Wait.For != messagestory.WasCancelled {
		t.Errorf("after the cancellation: %+v", page.Wait)
	}
	for _, query := range []string{"key=cart-1", "key=" + page.ID} {
		if m := r.find(query); m.Delivery != messagestory.WasCancelled || m.Path() != page.Path() {
			t.Errorf("after the cancellation, %s found %+v", query, m)
		}
	}
	var log accessops.AuditPage
	r.must("GET", "/audit?q=cancel", nil, &log)
	if len(log.Entries) != 1 || !strings.Contains(string(log.Entries[0].Details), `"topic":"reminders"`) || !strings.Contains(string(log.Entries[0].Details), `"keys":"cart-1"`) ||
		!strings.Contains(string(log.Entries[0].Details), list.Timers[0].Due.UTC().Format("2006-01-02T15:")) {
		t.Errorf("the audit log has %+v", log.Entries)
	}

	var sent struct{ Handle string }
	r.must("POST", "/topics/reminders/messages", map[string]any{"body": "The order has expired", "deliverAt": "30m"}, &sent)
	r.must("GET", "/timers", nil, &list)
	r.must("POST", "/timers/deliver", map[string]any{"handle": sent.Handle}, nil)
	if r.must("GET", list.Timers[0].Path(), nil, &page); page.Wait.For != messagestory.WasDelivered {
		t.Errorf("after the early delivery: %+v", page.Wait)
	}
	if m := r.find("key=" + list.Timers[0].ID); m.Topic != "reminders" {
		t.Errorf("after the early delivery, the id finds %+v", m)
	}
	if status, text := r.call("POST", "/timers/deliver", map[string]any{"handle": sent.Handle}, nil); status != http.StatusConflict || !strings.Contains(text, "already delivered") {
		t.Errorf("a second delivery: %d %s", status, text)
	}
}

func TestTransactions(t *testing.T) {
	t.Parallel()
	r := startWith(t, options{broker: func(c *broker.Config) {
		c.Transactions.CheckMax, c.Transactions.CheckInterval, c.Transactions.Timeout = 1_000_000, 100*time.Millisecond, time.Second
		c.Loss.Refuse = false
	}})
	r.must("POST", "/topics", map[string]any{"name": "payments", "queues": 1}, nil)
	answer := make(chan struct{})
	p, err := client.NewProducer(client.NameServers(r.cluster.NameServerText()), client.SendTimeout(deadline), client.ProducerGroup("checkout"), client.CheckTransaction(
		func(ctx context.Context, _ *client.Received) (bool, error) {
			select {
			case <-answer:
			case <-ctx.Done():
			}
			return false, client.ErrUndecided
		}))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = p.Close() }()
	_, _ = p.SendInTransaction(t.Context(), &client.Message{Topic: "payments", Keys: []string{"tx-1"}, Body: []byte("49.90")}, func(context.Context) error { return client.ErrUndecided })
	m := r.find("key=tx-1")
	if m.For != "payments" || m.Preview != "49.90" || m.Delivery != messagestory.WaitsForCommit {
		t.Errorf("the search found %+v", m)
	}
	var pending messageops.TransactionList
	if r.must("GET", "/transactions", nil, &pending); len(pending.Transactions) != 1 || !slices.Equal(pending.Transactions[0].Keys, []string{"tx-1"}) {
		t.Errorf("the pending transactions are %+v, want one with the key tx-1", pending.Transactions)
	} else if text := r.page("/transactions/" + pending.Transactions[0].ID); !strings.Contains(text, `<span class="tag">tx-1</span>`) {
		t.Errorf("the page of the transaction does not show its key:\n%s", text)
	}
	if _, err := clusteradmin.SetBrokerSettings(t.Context(), r.console.Admin, admin.Target{}, false, map[string]string{"transactionCheckMax": "1"}); err != nil {
		t.Fatal(err)
	}
	close(answer)
	// The broker gives up. The page of the transactions names the message, which can be sent again.
	var list messageops.TransactionList
	testrun.Eventually(t, "the transaction is given up", func() bool {
		r.must("GET", "/transactions", nil, &list)
		return list.GivenUp == 1 && len(list.Transactions) == 0
	})
	if m := r.find("key=tx-1&topic=payments"); m.Delivery != messagestory.WasGivenUp {
		t.Errorf("after the checks, the search found %+v", m)
	}
	_, _ = p.SendInTransaction(t.Context(), &client.Message{Topic: "payments", Keys: []string{"tx-2"}, Body: []byte("5")}, func(context.Context) error { return errors.New("no money") })
	testrun.Eventually(t, "the transaction is rolled back", func() bool { return r.find("key=tx-2").Delivery == messagestory.WasRolledBack })
	lost := r.find("topic=" + url.QueryEscape(protocol.TopicTransCheckMax))
	if lost.Delivery != messagestory.WasGivenUp || lost.For != "payments" {
		t.Errorf("the message whose transaction was given up: %+v", lost)
	}
	r.must("POST", lost.Path()+"/resend", map[string]any{}, nil)
	testrun.Eventually(t, "the message arrives in its topic", func() bool {
		var found messageops.MessageList
		r.must("GET", "/messages?topic=payments", nil, &found)
		return len(found.Messages) == 1 && found.Messages[0].Preview == "49.90"
	})
	// It must not be sent twice.
	if r.must("GET", "/transactions", nil, &list); list.GivenUp != 1 || list.Resent != 1 {
		t.Errorf("%d given up, %d sent again, want 1 and 1", list.GivenUp, list.Resent)
	}
	testrun.Eventually(t, "its page says that it was sent again", func() bool {
		return strings.Contains(r.page(lost.Path()), "already sent again to topic payments")
	})
	if page := r.page(lost.Path()); !strings.Contains(page, `name="again"`) {
		t.Errorf("the dialog cannot send it once more:\n%s", page)
	}
	if again := r.find("topic=" + url.QueryEscape(protocol.TopicTransCheckMax)); again.Delivery != messagestory.WasDelivered {
		t.Errorf("after it was sent again: %+v", again)
	}
}
