// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package consoletest

import (
	"net/http"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/console/ops/messageops"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Producers choose the ids of their messages, so a message of an open topic can have the id of one in a denied topic.
func TestTracesOfADeniedTopicAreHidden(t *testing.T) {
	t.Parallel()
	users := auth.NewDirectory(auth.DirectoryConfig{Store: metadata.InMemory(), Guard: auth.NewGuard(auth.Config{})})
	r := startWith(t, options{users: users, broker: func(c *broker.Config) { c.Topics.TraceTopic = true }})
	const password = "long enough"
	r.must("POST", "/users", map[string]any{"name": "eve", "password": password, "role": "operator"}, nil)
	denial := auth.Entry{Resource: auth.Resource{Kind: auth.Topic, Name: "salaries"}, Actions: auth.Sub, Deny: true}
	if _, err := users.Do(t.Context(), auth.Change{}, &auth.Command{Op: auth.OpGrant, Name: "eve", Entries: []auth.Entry{denial}}); err != nil {
		t.Fatal(err)
	}
	r.must("POST", "/topics", map[string]any{"name": "orders", "queues": 1}, nil)
	for topic, shown := range map[string]bool{"orders": true, "salaries": false} {
		var sent messageops.SentMessage
		r.must("POST", "/topics/orders/messages", map[string]any{"body": "order"}, &sent)
		event := strings.Join([]string{"Pub", "1", "region", "traced-group", topic, sent.ID, "tag", "k", "host", "1", "1", "0", "OFFSET", "true"}, "\x01")
		if _, err := r.console.Producer.Send(t.Context(), &client.Message{Topic: protocol.TopicTrace, Keys: []string{sent.ID}, Body: []byte(event + "\x02")}); err != nil {
			t.Fatal(err)
		}
		path := "/messages/orders/" + sent.Place
		eventually(t, "an administrator sees the trace", func() bool {
			_, text := r.call("GET", path, nil, nil)
			return strings.Contains(text, "traced-group")
		})
		if status, text := r.callAs("eve", password, "GET", path, nil, nil); status != http.StatusOK || strings.Contains(text, "traced-group") != shown {
			t.Errorf("a trace of %s: %d %s", topic, status, text)
		}
	}
	if status, text := r.callAs("eve", password, "GET", "/messages?topic="+protocol.TopicTrace, nil, nil); status != http.StatusForbidden {
		t.Errorf("the trace topic: %d %s", status, text)
	}
}

func TestCutTraceHasAWarning(t *testing.T) {
	t.Parallel()
	r := startWith(t, options{broker: func(c *broker.Config) { c.Topics.TraceTopic = true }})
	r.must("POST", "/topics", map[string]any{"name": "orders", "queues": 1}, nil)
	var sent messageops.SentMessage
	r.must("POST", "/topics/orders/messages", map[string]any{"body": "order"}, &sent)
	event := strings.Join([]string{"Pub", "1", "region", "group", "orders", sent.ID, "tag", "k", "host", "1", "1", "0", "OFFSET", "true"}, "\x01")
	warns := func() bool {
		return strings.Contains(r.page("/messages/orders/"+sent.Place), "Only the newest 256 trace records")
	}
	for i := range messageops.ShownTraces + 1 {
		if i == messageops.ShownTraces && warns() {
			t.Error("a whole trace has the warning")
		}
		if _, err := r.console.Producer.Send(t.Context(), &client.Message{Topic: protocol.TopicTrace, Keys: []string{sent.ID}, Body: []byte(event + "\x02")}); err != nil {
			t.Fatal(err)
		}
	}
	eventually(t, "the page says that the trace is cut", warns)
}
