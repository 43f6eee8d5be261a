// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package console_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/console/ops/groupops"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

// consume starts a member of the group billing.
func (r *rig) consume(options ...client.ConsumerOption) {
	r.t.Helper()
	r.must("POST", "/groups", map[string]any{"name": "billing"}, nil)
	c, err := client.NewConsumer("billing", append(options,
		client.NameServers(r.cluster.NameServerText()), client.StartAt(client.Beginning()), client.CommitInterval(20*time.Millisecond))...)
	if err == nil {
		err = c.Start(r.t.Context())
	}
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { _ = c.Close() })
}

// numbered returns messages whose bodies are "order 0", "order 1" and so on.
func numbered(n int) []*client.Message {
	messages := make([]*client.Message, n)
	for i := range messages {
		messages[i] = &client.Message{Body: fmt.Appendf(nil, "order %d", i)}
	}
	return messages
}

func TestSkipOfAMessageThatBlocksItsQueue(t *testing.T) {
	t.Parallel()
	const total = 1200 // more than the member keeps in memory, so that it has stopped pulling
	r := start(t)
	r.must("POST", "/topics", map[string]any{"name": "orders", "queues": 1}, nil)
	r.produce("orders", numbered(total))
	var consumed atomic.Int64
	r.consume(client.Orderly(10*time.Millisecond), client.Subscribe("orders", client.Filter{}, func(_ context.Context, m *client.Received) error {
		if string(m.Body) == "order 2" {
			return errors.New("no such customer")
		}
		consumed.Add(1)
		return nil
	}))
	var p groupops.GroupPage
	testrun.Eventually(t, "the queue is blocked, and the cache of the member is full", func() bool {
		p = groupops.GroupPage{}
		r.must("GET", "/groups/billing", nil, &p)
		return len(p.Blocked) == 1 && p.Blocked[0].Message.Preview == "order 2" && p.Consumers[0].Waiting > 1000
	})
	if b := p.Blocked[0]; b.Message.Place != "broker-a:0@2" || b.Waiting != total-3 || len(p.Reasons) != 1 {
		t.Errorf("blocked: %+v, reasons: %+v", b, p.Reasons)
	}
	if page := r.page("/groups/billing"); !strings.Contains(page, "order 2") || !strings.Contains(page, `api/v1/groups/billing/skip"`) {
		t.Errorf("the page does not offer to skip the message:\n%s", page)
	}
	for _, step := range []struct {
		place  string
		status int
	}{{"broker-a:0@3", http.StatusConflict}, {"broker-a:0@2", http.StatusOK}, {"broker-a:0@2", http.StatusConflict}} {
		if status, text := r.call("POST", "/groups/billing/skip", map[string]any{"topic": "orders", "place": step.place, "confirm": "yes"}, nil); status != step.status {
			t.Fatalf("skip %s: %d %s, want %d", step.place, status, text, step.status)
		}
	}
	testrun.Eventually(t, "the group has consumed the rest", func() bool {
		p = groupops.GroupPage{}
		r.must("GET", "/groups/billing", nil, &p)
		return p.Lag == 0
	})
	if n := consumed.Load(); n != total-1 || len(p.Blocked) > 0 || p.Resets[0].Skipped != 1 {
		t.Errorf("%d consumed, want %d; blocked: %+v; reset: %+v", n, total-1, p.Blocked, p.Resets[0])
	}
}

func TestDeadLetterOfAMessageThatBlocksItsKey(t *testing.T) {
	t.Parallel()
	r := startWith(t, options{broker: func(c *broker.Config) {
		c.Groups.Check.Every, c.Groups.Check.Stuck = 10*time.Millisecond, 10*time.Millisecond
	}})
	r.must("POST", "/topics", map[string]any{"name": "orders", "queues": 1}, nil)
	r.must("POST", "/groups", map[string]any{"name": "billing", "orderByKey": true}, nil)
	for _, m := range numbered(2) {
		m.Topic, m.ShardingKey = "orders", "customer-7"
		if _, err := r.console.Producer.Send(t.Context(), m); err != nil {
			t.Fatal(err)
		}
	}
	next := map[string]any{"topic": "orders", "max": 1}
	r.must("POST", "/groups/billing/receive", next, nil)
	var p groupops.GroupPage
	testrun.Eventually(t, "the message is the only reason", func() bool {
		r.must("GET", "/groups/billing", nil, &p)
		return len(p.Blocked) == 1 && len(p.Reasons) == 1 && strings.Contains(p.Reasons[0].Text, "broker-a:0@0 of topic orders. Key: customer-7")
	})
	if b := p.Blocked[0]; b.Key != "customer-7" || b.Waiting != 1 || b.Message.Stored.IsZero() || p.Members != 1 {
		t.Errorf("blocked: %+v; %d members", b, p.Members)
	}
	if page := r.page("/groups/billing"); !strings.Contains(page, "customer-7") || !strings.Contains(page, `name="deadLetter"`) {
		t.Errorf("the page lacks the key or the button:\n%s", page)
	}
	for _, want := range []int{http.StatusOK, http.StatusConflict} {
		if status, text := r.call("POST", "/groups/billing/skip", map[string]any{"topic": "orders", "place": "broker-a:0@0", "deadLetter": true}, nil); status != want {
			t.Fatalf("skip: %d %s, want %d", status, text, want)
		}
	}
	if page := r.page("/groups/billing"); strings.Contains(page, "does not get past") || !strings.Contains(page, "broker-a:0@0 of topic orders was made a dead letter") {
		t.Errorf("the page has the fault, or lacks the note:\n%s", page)
	}
	snaps, _ := r.console.Watcher.Snapshots(t.Context())
	skip := r.console.Watcher.Resets.Of(snaps[0].Cluster, "billing")[0]
	for holder, shown := range map[string]bool{p.Consumers[0].Client: true, "restarted": false} {
		skip.Holder = holder
		if strings.Contains(r.page("/groups/billing"), "Restart that client") != shown {
			t.Errorf("the advice to restart %s: want shown = %t", holder, shown)
		}
	}
	if _, text := r.call("POST", "/groups/billing/receive", next, nil); !strings.Contains(text, "order 1") {
		t.Errorf("after the skip: %s", text)
	}
	testrun.Eventually(t, "the dead letter", func() bool { return strings.Contains(r.page("/dead-letters/billing"), "order 0") })
}
