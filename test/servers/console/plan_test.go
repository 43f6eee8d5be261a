// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package console_test

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/ops/accessops"
	"github.com/goddard-mq/goddard/internal/console/ops/deadletterops"
	"github.com/goddard-mq/goddard/internal/console/ops/topicops"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

// startBehind returns a console whose group billing has two unread messages of the topic orders.
func startBehind(t *testing.T) *rig {
	r := start(t)
	r.must("POST", "/topics", map[string]any{"name": "orders", "queues": 1}, nil)
	r.must("POST", "/groups", map[string]any{"name": "billing"}, nil)
	r.must("PUT", "/groups/billing/offsets", map[string]any{"topic": "orders", "to": "beginning"}, nil)
	r.sendOrders("a", "b")
	return r
}

func (r *rig) sendOrders(bodies ...string) {
	r.t.Helper()
	for _, body := range bodies {
		r.must("POST", "/topics/orders/messages", map[string]any{"body": body}, nil)
	}
}

// unconfirmed sends a request that must be answered with a plan which loses so many messages.
func (r *rig) unconfirmed(method, path string, in any, lost int64) *api.Plan {
	r.t.Helper()
	status, text := r.call(method, path, in, nil)
	var refusal api.Unconfirmed
	if json.Unmarshal([]byte(text), &refusal) != nil || status != http.StatusConflict || refusal.Plan == nil {
		r.t.Fatalf("%s %s: %d %s", method, path, status, text)
	}
	if p := refusal.Plan; !p.NeedsConfirmation || len(p.Lost) != 1 || p.Lost[0].Count != lost {
		r.t.Fatalf("%s %s: want a loss of %d, got %s", method, path, lost, text)
	}
	return refusal.Plan
}

func (r *rig) wantUnread(want int64) {
	r.t.Helper()
	var p topicops.TopicPage
	if r.must("GET", "/topics/orders", nil, &p); len(p.Consumers) != 1 || p.Consumers[0].Lag != want {
		r.t.Errorf("the groups are %+v, want one with %d unread messages", p.Consumers, want)
	}
}

func TestDeletionAsksAgainIfMoreWouldBeLost(t *testing.T) {
	t.Parallel()
	for _, path := range []string{"/topics/orders?", "/groups/billing?offsets=true&"} {
		r := startBehind(t)
		var preview api.Done
		r.must("DELETE", path+"dryRun=true&confirm=yes", nil, &preview)
		if first := r.unconfirmed("DELETE", path, nil, 2); first.Token != preview.Plan.Token || first.Sending {
			t.Errorf("the dry run has the plan %+v, and the refusal %+v", preview.Plan, first)
		}
		r.sendOrders("c")
		second := r.unconfirmed("DELETE", path+"confirm="+preview.Plan.Token, nil, 3)
		r.wantUnread(3)
		r.sendOrders("d")
		var done api.DoneWarned
		r.must("DELETE", path+"confirm="+second.Token, nil, &done)
		if !second.Sending || !strings.Contains(done.Warnings[0].Text, "group billing loses 4 unread messages") {
			t.Errorf("the second plan is %+v, and the result %+v", second, done)
		}
		var log accessops.AuditPage
		r.must("GET", "/audit", nil, &log)
		log.Entries = slices.DeleteFunc(log.Entries, func(e accessops.AuditRow) bool { return !strings.HasPrefix(e.Action, "delete a") })
		if len(log.Entries) != 3 || log.Entries[0].Error != "" || log.Entries[1].Error == "" || log.Entries[2].Error == "" {
			t.Errorf("want two refusals and the deletion in the audit log, got %+v", log.Entries)
		}
	}
}

func TestResetAndPurgeStopAtThePlan(t *testing.T) {
	t.Parallel()
	for request, in := range map[string]map[string]any{
		"PUT /groups/billing/offsets": {"topic": "orders", "to": "end"},
		"POST /topics/orders/purge":   {"all": true},
	} {
		r := startBehind(t)
		method, path, _ := strings.Cut(request, " ")
		in["confirm"] = r.unconfirmed(method, path, in, 2).Token
		r.wantUnread(2)
		r.sendOrders("c", "d", "e")
		r.must(method, path, in, nil)
		r.wantUnread(3)
		in["confirm"] = "no token"
		if status, text := r.call(method, path, in, nil); status != http.StatusBadRequest {
			t.Errorf("%s with an invalid token: %d %s", request, status, text)
		}
	}
}

func TestChangeRefusesAParameterThatItWouldIgnore(t *testing.T) {
	t.Parallel()
	r := startBehind(t)
	for _, row := range []struct{ request, body, cause string }{
		{"POST /topics/orders/purge?dryRun=true", `{"all": true, "confirm": "yes"}`, "dryRun belongs in the body"},
		{"PUT /groups/billing/offsets?confirm=yes", `{"topic": "orders", "to": "end"}`, "confirm belongs in the body"},
		{"POST /topics/orders/purge?all=true&confirm=yes&dry_run=true", "", "dry_run"},
		{"DELETE /topics/orders?dry_run=true&confirm=yes", "", "dry_run"},
	} {
		if resp, text := r.raw(row.request, row.body); resp.StatusCode != http.StatusBadRequest || !strings.Contains(text, row.cause) {
			t.Errorf("%s: %s %s", row.request, resp.Status, text)
		}
	}
	r.wantUnread(2)
}

func TestTokenDoesNotOutliveItsTopic(t *testing.T) {
	t.Parallel()
	r := startBehind(t)
	reset := map[string]any{"topic": "orders", "to": "end"}
	first := r.unconfirmed("DELETE", "/topics/orders", nil, 2)
	reset["confirm"] = r.unconfirmed("PUT", "/groups/billing/offsets", reset, 2).Token
	r.sendOrders("c")
	deletion := "/topics/orders?confirm=" + r.unconfirmed("DELETE", "/topics/orders?confirm="+first.Token, nil, 3).Token
	r.must("DELETE", deletion, nil, nil)

	r.must("POST", "/topics", map[string]any{"name": "orders", "queues": 1}, nil)
	r.must("PUT", "/groups/billing/offsets", map[string]any{"topic": "orders", "to": "beginning"}, nil)
	r.sendOrders("w", "x", "y", "z")
	r.unconfirmed("PUT", "/groups/billing/offsets", reset, 4)
	fresh := r.unconfirmed("DELETE", deletion, nil, 4)
	r.wantUnread(4)
	r.must("DELETE", "/topics/orders?confirm="+fresh.Token, nil, nil)
}

func TestResendSelectsExactlyAndOnce(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.must("POST", "/topics", map[string]any{"name": "orders", "queues": 1}, nil)
	handled := map[string]bool{} // The only handler runs in order, and fails each body once.
	r.consume(client.Concurrency(1), client.Subscribe("orders", client.Filter{}, func(_ context.Context, m *client.Received) error {
		if handled[m.ID] {
			return nil
		}
		handled[m.ID] = true
		return client.DeadLetter(errors.New(string(m.Body)))
	}))
	var page deadletterops.DeadLetterPage
	fail := func(total int64, reasons ...string) {
		r.sendOrders(reasons...)
		testrun.Eventually(t, "the dead letters", func() bool {
			r.call("GET", "/dead-letters/billing?pattern=timeout", nil, &page)
			return page.Count == total
		})
	}
	fail(2, "timeout", "timeout after the card was charged")
	if len(page.Messages) != 1 {
		t.Fatalf("the pattern selects %+v", page.Messages)
	}
	place := page.Messages[0].Place
	const resend = "/dead-letters/billing/resend"
	var preview, job api.Done
	r.must("POST", resend, map[string]any{"pattern": "timeout", "dryRun": true}, &preview)
	fail(3, "timeout")
	r.must("POST", resend, map[string]any{"pattern": "timeout", "confirm": preview.Plan.Token}, &job)
	if preview.Plan.Effects[0].Count != 1 || !strings.Contains(job.Message, "dead letters: 1.") {
		t.Fatalf("the plan is %+v, and the result %+v", preview.Plan, job)
	}
	testrun.Eventually(t, "the selected dead letter counts as resent", func() bool {
		status, _ := r.call("POST", resend, map[string]any{"places": []string{place}}, nil)
		return status == http.StatusBadRequest
	})
	single := "/messages/%25DLQ%25billing/" + place + "/resend"
	if status, text := r.call("POST", single, map[string]any{"group": "billing"}, nil); status != http.StatusConflict {
		t.Errorf("a second resend of the message: %d %s", status, text)
	}
	r.must("POST", single, map[string]any{"group": "billing", "again": true}, nil)
	deletion := "/dead-letters/billing?confirm=" + r.unconfirmed("DELETE", "/dead-letters/billing", nil, 2).Token

	// Neither token holds for later dead letters at the same offsets.
	r.must("DELETE", deletion, nil, nil)
	fail(1, "timeout")
	r.unconfirmed("DELETE", deletion, nil, 1)
	status, text := r.call("POST", resend, map[string]any{"confirm": preview.Plan.Token}, nil)
	if status != http.StatusConflict || !strings.Contains(text, "the plan is now another one") {
		t.Errorf("a resend with the old token: %d %s", status, text)
	}
}

func TestAuditLogShowsAPasswordReset(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.must("POST", "/users", map[string]any{"name": "otto", "password": "long enough", "role": "viewer"}, nil)
	r.must("PUT", "/users/otto", map[string]any{"role": "operator"}, nil)
	r.must("PUT", "/users/otto", map[string]any{"password": "longer than before"}, nil)
	_, log := r.call("GET", "/audit", nil, nil)
	if strings.Count(log, accessops.SetPasswordAction) != 1 || strings.Contains(log, "longer than before") {
		t.Errorf("the audit log is %s", log)
	}
}
