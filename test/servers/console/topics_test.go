// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package console_test

import (
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/display"
	"github.com/goddard-mq/goddard/internal/console/ops/accessops"
	"github.com/goddard-mq/goddard/internal/console/ops/clusterops"
	"github.com/goddard-mq/goddard/internal/console/ops/groupops"
	"github.com/goddard-mq/goddard/internal/console/ops/topicops"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

func TestTopicPage(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.must("POST", "/topics", map[string]any{"name": "orders", "queues": 2}, nil)
	for range 5 {
		r.must("POST", "/topics/orders/messages", map[string]any{"body": "order"}, nil)
	}
	var page topicops.TopicPage
	if r.must("GET", "/topics/orders", nil, &page); page.Day != 5 || page.Access() != "read and write" {
		t.Errorf("%d messages in 24 hours, want 5; access %q", page.Day, page.Access())
	}
	r.must("PUT", "/topics/orders", map[string]any{"permission": 4}, nil)
	if r.must("GET", "/topics/orders", nil, &page); page.Access() != "read only" {
		t.Errorf("the access is %q", page.Access())
	}
	testrun.Eventually(t, "messages are refused", func() bool {
		status, text := r.call("POST", "/topics/orders/messages", map[string]any{"body": "order"}, nil)
		if status != http.StatusOK && !strings.Contains(text, "read only") {
			t.Fatalf("sending to a topic that is read only: %d %s", status, text)
		}
		return status != http.StatusOK
	})
}

// Lists contain what was created, and not what was deleted, long before the next regular look at the cluster.
func TestListsAreCurrentAfterChanges(t *testing.T) {
	t.Parallel()
	r := startWith(t, options{interval: time.Hour})
	listed := func() (names []string) {
		var topics topicops.TopicList
		var groups groupops.GroupList
		r.must("GET", "/topics", nil, &topics)
		r.must("GET", "/groups", nil, &groups)
		for _, x := range topics.Topics {
			names = append(names, x.Name)
		}
		for _, x := range groups.Groups {
			names = append(names, x.Name)
		}
		return names
	}
	r.must("POST", "/topics", map[string]any{"name": "orders", "queues": 1}, nil)
	r.must("POST", "/groups", map[string]any{"name": "billing"}, nil)
	if got := listed(); !slices.Equal(got, []string{"orders", "billing"}) {
		t.Errorf("after the creation: %v", got)
	}
	r.must("DELETE", "/groups/billing", nil, nil)
	r.must("DELETE", "/topics/orders", nil, nil)
	if got := listed(); len(got) != 0 {
		t.Errorf("after the deletion: %v", got)
	}
}

func TestSentMessagesAreInTheAuditLog(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.must("POST", "/topics", map[string]any{"name": "orders", "queues": 1}, nil)
	entries := func() []accessops.AuditRow {
		var log accessops.AuditPage
		r.must("GET", "/audit?q=send+a+message", nil, &log)
		return log.Entries
	}
	for range 3 { // a program has one entry a minute
		r.must("POST", "/topics/orders/messages", map[string]any{"body": "secret text", "keys": "4711", "properties": map[string]string{"iban": "secret number"}}, nil)
	}
	got := entries()
	if len(got) != 1 || got[0].User != "admin" || got[0].Object != "orders" || !strings.Contains(string(got[0].Details), "4711") || strings.Contains(string(got[0].Details), "secret") {
		t.Fatalf("the audit log has %+v", got)
	}
	jar, _ := cookiejar.New(nil)
	r.form("/login", url.Values{"name": {"admin"}, "password": {r.console.FirstPassword()}}, nil, jar)
	for range 2 { // a person has all
		if got := r.form(api.Prefix+"/topics/orders/messages", url.Values{"body": {"by hand"}}, nil, jar).StatusCode; got != http.StatusOK {
			t.Fatalf("sending from a page: status %d", got)
		}
	}
	if got := entries(); len(got) != 3 {
		t.Errorf("the audit log has %+v", got)
	}
}

func TestFilterFaults(t *testing.T) {
	t.Parallel()
	r := startWith(t, options{broker: func(c *broker.Config) { c.Filter.Properties = false }})
	r.must("POST", "/topics", map[string]any{"name": "orders", "queues": 1}, nil)
	if status, text := r.call("GET", "/topics/orders/tail?sql="+url.QueryEscape("price >"), nil, nil); status != http.StatusBadRequest {
		t.Errorf("an SQL filter that is not complete: %d %s", status, text)
	}
	// The stream ends with the fault.
	if _, text := r.call("GET", "/topics/orders/tail?sql="+url.QueryEscape("price > 3"), nil, nil); !strings.Contains(text, "enablePropertyFilter=true") {
		t.Errorf("an SQL filter that brokers refuse: %s", text)
	}
}

func TestChangedSettings(t *testing.T) {
	t.Parallel()
	r := start(t)
	var page clusterops.BrokerPage
	r.must("GET", "/brokers/broker-a", nil, &page)
	i := slices.IndexFunc(page.Settings, func(s clusterops.SettingRow) bool { return s.Key == "listenPort" })
	if i < 0 || !page.Settings[i].Changed || len(page.Settings[i].Others) > 0 {
		t.Errorf("the port differs from the default, but the changed settings are %+v", page.Settings)
	}
	for _, s := range page.Settings {
		if !s.Changed && len(s.Others) == 0 {
			t.Errorf("%s is listed, but has its default", s.Key)
		}
	}
}

func TestErrorsAreTranslated(t *testing.T) {
	t.Parallel()
	r := start(t)
	for path, want := range map[string]string{"/topics/none": "主题不存在", "/brokers/none": "没有地址为 none 的 Broker"} {
		req, _ := http.NewRequest("GET", r.server.URL+path, nil)
		req.SetBasicAuth("admin", r.console.FirstPassword())
		req.Header.Set("Accept-Language", "zh-CN")
		if text := r.text(req); !strings.Contains(text, want) {
			t.Errorf("%s: %s", path, text)
		}
	}
}

func TestRatesAreNotRounded(t *testing.T) {
	t.Parallel()
	for v, want := range map[float64]string{0: "0", 0.001: "<0.01", 0.3: "0.3", 0.33: "0.33", 1: "1", 1.26: "1.3", 9.99: "10", 10.4: "10", 20_000: "20k"} {
		if got := display.Rate(v); got != want {
			t.Errorf("rate(%v) = %s, want %s", v, got, want)
		}
	}
}
