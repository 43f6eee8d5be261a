// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package console_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/console/api"
)

func TestRetentionOfATopic(t *testing.T) {
	t.Parallel()
	r := startWith(t, options{brokers: 2})
	shows := func(parts ...string) {
		t.Helper()
		html := r.page("/topics/pay")
		for _, part := range parts {
			if n := strings.Count(html, part); n != 1 {
				t.Errorf("the page has %q %d times, want once", part, n)
			}
		}
	}
	r.must("POST", "/topics", map[string]any{"name": "pay", "retention": "1w"}, nil)
	shows(">7d<", `value="7d"`, "set for this topic")
	for _, invalid := range []string{"90m", "7"} {
		status, text := r.call("PUT", "/topics/pay", map[string]any{"retention": invalid}, nil)
		if status != http.StatusBadRequest {
			t.Errorf("retention %s: %d %s", invalid, status, text)
		}
	}
	var plan api.Warned
	r.must("GET", "/topics/pay/plan?retention=default", nil, &plan)
	if len(plan.Warnings) != 1 || plan.Warnings[0].Kind != "retention" {
		t.Errorf("the plan for a shorter time: %+v", plan)
	}
	req, _ := http.NewRequest("PUT", r.server.URL+api.Prefix+"/topics/pay?retention=default&dedupSeconds=10m", nil)
	req.SetBasicAuth("admin", r.console.FirstPassword())
	if text := r.text(req); !strings.Contains(text, "the retention time at broker-b") {
		t.Errorf("the change: %s", text)
	}
	shows(">3d<", `value="default"`, "default of the broker", `value="600"`)
}

func TestTopicPageShowsWhoHoldsMessages(t *testing.T) {
	t.Parallel()
	r := startWith(t, options{broker: func(c *broker.Config) { c.Store.Retention.UnreadReserved = 14 * 24 * time.Hour }})
	r.must("POST", "/topics", map[string]any{"name": "pay", "queues": 1}, nil)
	r.must("POST", "/groups", map[string]any{"name": "billing"}, nil)
	r.must("POST", "/topics/pay/messages", map[string]any{"body": "unread"}, nil)
	r.must("PUT", "/groups/billing/offsets", map[string]any{"topic": "pay", "to": "beginning"}, nil)
	page := r.page("/topics/pay")
	_, holds, _ := strings.Cut(page, `id="holds"`)
	_, holds, _ = strings.Cut(holds, "Unread messages that are kept")
	if !strings.Contains(holds, ">billing</a>") || !strings.Contains(page, "up to 14d for unread messages") {
		t.Errorf("the page lacks the hold:\n%s", page)
	}
}

func TestLossNeedsForce(t *testing.T) {
	t.Parallel()
	r := startWith(t, options{broker: func(c *broker.Config) { c.Loss.Refuse = true }})
	r.must("POST", "/topics", map[string]any{"name": "pay"}, nil)
	r.must("POST", "/groups", map[string]any{"name": "billing"}, nil)
	r.must("POST", "/topics/pay/messages", map[string]any{"body": "m"}, nil)
	r.must("PUT", "/groups/billing/offsets", map[string]any{"topic": "pay", "to": "beginning"}, nil)
	needsForce := func(path string, change map[string]any) {
		t.Helper()
		status, text := r.call("PUT", path, change, nil)
		if status != http.StatusConflict || !strings.Contains(text, "group billing loses 1 unread message") {
			t.Errorf("%v: %d %s", change, status, text)
		}
		change["force"] = true
		r.must("PUT", path, change, nil)
	}
	needsForce("/brokers/broker-a/settings", map[string]any{"key": "fileReservedTime", "value": "0"})
	r.must("PUT", "/topics/pay", map[string]any{"retention": "1d"}, nil)
	needsForce("/topics/pay", map[string]any{"retention": "default"})
}
