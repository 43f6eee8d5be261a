// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package console_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/console/ops/groupops"
	"github.com/goddard-mq/goddard/internal/console/ops/messageops"
)

func TestBatchHasAResultForEachMessage(t *testing.T) {
	t.Parallel()
	r := startWith(t, options{brokers: 1})
	r.must("POST", "/topics", map[string]any{"name": "orders", "queues": 1}, nil)
	large := strings.Repeat("x", 5000)
	messages := []map[string]any{
		{"body": "a"},
		{"tag": "no body"},
		{"body": "b"},
		{"body": "refused by the client", "properties": map[string]string{"p": "\x01"}},
		{"bodyBase64": "Yw=="},
		{"body": "later", "delaySeconds": 3600},
		{"body": large},
		{"body": "d", "keys": "k"},
		{"body": "later", "deliverAt": "10m"},
		{"body": "no time", "deliverAt": "soon"},
		{"body": "a wrong type", "keys": []string{"k"}},
		{"body": "an unknown field", "tags": "t"},
	}
	var sent messageops.SentBatch
	r.must("POST", "/topics/orders/messages/batch", map[string]any{"messages": messages}, &sent)
	var got []string
	for _, result := range sent.Results {
		_, offset, _ := strings.Cut(result.Place, "@")
		got = append(got, fmt.Sprint(result.Status, "@", offset))
	}
	if want := "[200@0 400@ 200@1 400@ 200@2 200@ 200@3 200@4 200@ 400@ 400@ 400@]"; fmt.Sprint(got) != want || sent.Failed != 5 || sent.Results[5].Handle == "" {
		t.Fatalf("results %v, want %s: %+v", got, want, sent)
	}
	if text := sent.Results[len(messages)-1].Error; !strings.Contains(text, "tags") {
		t.Errorf("the error does not name the unknown field: %s", text)
	}
	var received groupops.Received
	r.must("POST", "/groups/billing/receive", map[string]any{"topic": "orders"}, &received)
	bodies := ""
	for _, m := range received.Messages {
		bodies += m.Body
	}
	if bodies != "abc"+large+"d" {
		t.Errorf("received %.20q", bodies)
	}
}

func TestBatchThatFailsAsAWhole(t *testing.T) {
	t.Parallel()
	r := startWith(t, options{brokers: 1})
	r.must("POST", "/topics", map[string]any{"name": "orders", "queues": 1}, nil)
	for _, c := range []struct {
		topic    string
		messages []map[string]any
		status   int
		text     string
	}{
		{"orders", nil, http.StatusBadRequest, "messages is missing"},
		{"orders", []map[string]any{}, http.StatusBadRequest, "messages is missing"},
		{"orders", make([]map[string]any, 1001), http.StatusBadRequest, "at most 1000"},
		{"missing", []map[string]any{{"body": "a"}, {"body": "b"}}, http.StatusNotFound, "does not exist"},
	} {
		status, text := r.call("POST", "/topics/"+c.topic+"/messages/batch", map[string]any{"messages": c.messages}, nil)
		if status != c.status || !strings.Contains(text, c.text) {
			t.Errorf("%d messages to %s: %d %s", len(c.messages), c.topic, status, text)
		}
	}
}
