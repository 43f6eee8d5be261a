// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package console_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/console/ops/groupops"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

// hung is a group billing whose handler hangs at the message with the key order-2, and at all later ones if asked to.
type hung struct {
	*rig
	release func()
	handled atomic.Int64
}

func startHung(t *testing.T, o options, andLater bool, consumer ...client.ConsumerOption) *hung {
	t.Helper()
	o.broker = func(c *broker.Config) {
		c.Groups.Check.Every, c.Groups.Check.Stuck = 20*time.Millisecond, 50*time.Millisecond
	}
	h := &hung{rig: startWith(t, o)}
	h.must("POST", "/topics", map[string]any{"name": "orders", "queues": 1}, nil)
	for _, m := range numbered(6) {
		m.Topic, m.Keys = "orders", []string{strings.ReplaceAll(string(m.Body), " ", "-")}
		if _, err := h.console.Producer.Send(t.Context(), m); err != nil {
			t.Fatal(err)
		}
	}
	released, release := context.WithCancel(t.Context())
	h.release = release
	h.consume(append(consumer, client.Subscribe("orders", client.Filter{}, func(_ context.Context, m *client.Received) error {
		if body := string(m.Body); body == "order 2" || (andLater && body > "order 2") {
			<-released.Done()
		}
		h.handled.Add(1)
		return nil
	}))...)
	return h
}

// pageWhen returns the page of the group as soon as it meets a condition.
func (h *hung) pageWhen(what string, ok func(*groupops.GroupPage) bool) *groupops.GroupPage {
	h.t.Helper()
	var p groupops.GroupPage
	testrun.Eventually(h.t, what, func() bool {
		h.must("GET", "/groups/billing", nil, &p)
		return ok(&p)
	})
	return &p
}

func blockedAtOrder2(p *groupops.GroupPage) bool {
	return len(p.Blocked) == 1 && p.Blocked[0].Message.Preview == "order 2" && p.Blocked[0].Remedy != "unknown" && len(p.Stacks) == 1
}

func TestHungHandlerIsOneCauseAtAllBrokers(t *testing.T) {
	t.Parallel()
	h := startHung(t, options{brokers: 2}, true)
	p := h.pageWhen("both queues are blocked", func(p *groupops.GroupPage) bool {
		return len(p.Blocked) == 2 && min(p.Blocked[0].Message.Preview, p.Blocked[1].Message.Preview) >= "order 2" && len(p.Stacks) == 1
	})
	if len(p.Reasons) != 1 || !strings.Contains(p.Reasons[0].Text, p.Blocked[0].Message.ID) || !strings.Contains(p.Stacks[0].Stack, "goroutine") {
		t.Errorf("reasons: %+v, stacks: %+v", p.Reasons, p.Stacks)
	}
	testrun.Eventually(t, "the overview has one warning", func() bool {
		_, text := h.call("GET", "/overview", nil, nil)
		return strings.Count(text, "Group billing:") == 1 && strings.Contains(text, "Key: order-") && strings.Contains(text, "Further blocking messages: 1")
	})
}

func TestSkipFreesTheQueueOfAConcurrentMember(t *testing.T) {
	t.Parallel()
	h := startHung(t, options{}, false, client.Concurrency(1000))
	b := h.pageWhen("the message is shown", blockedAtOrder2).Blocked[0]
	if b.Remedy != "skip-repeats" || b.Waiting != 3 {
		t.Errorf("%+v", b)
	}
	for _, step := range []struct {
		id     string
		status int
	}{{"another", http.StatusConflict}, {b.Message.ID, http.StatusOK}, {b.Message.ID, http.StatusConflict}} {
		skip := map[string]any{"topic": "orders", "place": b.Message.Place, "id": step.id, "deadLetter": true}
		if status, text := h.call("POST", "/groups/billing/skip", skip, nil); status != step.status || strings.Contains(text, "restart") {
			t.Fatalf("skip of %s: %d %s, want %d", step.id, status, text, step.status)
		}
	}
	h.pageWhen("the group has consumed the rest", func(p *groupops.GroupPage) bool { return p.Lag == 0 && p.Dead == 1 })
}

func TestOrderedMemberNeedsARestartAfterASkip(t *testing.T) {
	t.Parallel()
	h := startHung(t, options{}, false, client.Orderly(time.Second))
	b := h.pageWhen("the message is shown", blockedAtOrder2).Blocked[0]
	if page := h.page("/groups/billing"); b.Remedy != "skip-and-restart" || !strings.Contains(page, "needs a restart after it") {
		t.Errorf("%+v:\n%s", b, page)
	}
	skip := map[string]any{"topic": "orders", "place": b.Message.Place, "confirm": "yes"}
	if _, text := h.call("POST", "/groups/billing/skip", skip, nil); !strings.Contains(text, "needs a restart") {
		t.Errorf("the skip: %s", text)
	}
	p := h.pageWhen("the handler is the reason", func(p *groupops.GroupPage) bool {
		return len(p.Reasons) > 0 && strings.Contains(p.Reasons[0].Text, "Skipping does not help")
	})
	if len(p.Blocked) > 0 || len(p.Reasons) > 1 {
		t.Errorf("something else is blamed: %+v, %+v", p.Blocked, p.Reasons)
	}
	h.release()
	h.pageWhen("the group has consumed the rest", func(p *groupops.GroupPage) bool { return p.Lag == 0 })
	if strings.Contains(h.page("/groups/billing"), "needs a restart") {
		t.Error("the page still asks for a restart")
	}
}

// The handler returns while the user is asked to confirm the skip.
func TestSkipOfAMessageThatWasFinishedMeanwhile(t *testing.T) {
	t.Parallel()
	h := startHung(t, options{}, false)
	h.pageWhen("the message is shown", blockedAtOrder2)
	plan, err := groupadmin.PlanSkip(t.Context(), h.console.Admin, admin.Target{}, groupadmin.Skip{
		Group: "billing", Topic: "orders", Queue: groupadmin.QueueRef{Broker: "broker-a"}, Offset: new(int64(2)), Count: 1, DeadLetter: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	h.release()
	h.pageWhen("the group has consumed all", func(p *groupops.GroupPage) bool { return p.Lag == 0 })
	if _, err := groupadmin.SetOffsets(t.Context(), h.console.Admin, plan); !errors.Is(err, groupadmin.ErrNotNext) || h.handled.Load() != 6 {
		t.Errorf("%v, and %d calls of the handler", err, h.handled.Load())
	}
}

func TestBlockingMessageOfADeniedTopicStaysHidden(t *testing.T) {
	t.Parallel()
	users := auth.NewDirectory(auth.DirectoryConfig{Store: metadata.InMemory(), Guard: auth.NewGuard(auth.Config{})})
	h := startHung(t, options{users: users}, false)
	const password = "long enough"
	h.must("POST", "/users", map[string]any{"name": "eve", "password": password, "role": "operator"}, nil)
	denial := auth.Entry{Resource: auth.Resource{Kind: auth.Topic, Name: "orders"}, Actions: auth.Sub, Deny: true}
	if _, err := users.Do(t.Context(), auth.Change{}, &auth.Command{Op: auth.OpGrant, Name: "eve", Entries: []auth.Entry{denial}}); err != nil {
		t.Fatal(err)
	}
	m := h.pageWhen("the message is shown", blockedAtOrder2).Blocked[0].Message
	for _, path := range []string{"/overview", "/groups", "/groups/billing"} {
		var text string
		testrun.Eventually(t, path+" has the place", func() bool {
			_, text = h.callAs("eve", password, "GET", path, nil, nil)
			return strings.Contains(text, m.Place)
		})
		if strings.Contains(text, m.ID) || strings.Contains(text, "order-2") || strings.Contains(text, "order 2") {
			t.Errorf("%s shows the message: %s", path, text)
		}
	}
	for _, extra := range []map[string]any{{"id": m.ID}, {"deadLetter": true}} {
		extra["topic"], extra["place"] = "orders", m.Place
		if status, text := h.callAs("eve", password, "POST", "/groups/billing/skip", extra, nil); status != http.StatusForbidden {
			t.Errorf("skip with %v: %d %s", extra, status, text)
		}
	}
}
