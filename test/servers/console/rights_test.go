// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package console_test

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/ops"
	"github.com/goddard-mq/goddard/internal/console/ops/messageops"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const secretText = "the salary of the boss"

// plantSecrets puts messages of the topic salaries in all states: one blocks an ordered consumer of the group billing, one is a dead letter
// of the group payroll, one waits for its time and one for its transaction. It returns parameters that name them.
func (r *rig) plantSecrets() (variants []map[string]string) {
	r.must("POST", "/topics", map[string]any{"name": "salaries", "queues": 1}, nil)
	r.must("POST", "/groups", map[string]any{"name": "payroll"}, nil)
	var sent messageops.SentMessage
	r.must("POST", "/topics/salaries/messages", map[string]any{"body": secretText, "keys": "k"}, &sent)
	r.must("POST", "/topics/salaries/messages", map[string]any{"body": secretText, "keys": "k", "delaySeconds": 3600}, nil)
	r.consume(client.Orderly(10*time.Millisecond), client.Subscribe("salaries", client.Filter{}, func(context.Context, *client.Received) error { return errors.New("no") }))

	servers := client.NameServers(r.cluster.NameServerText())
	payroll, err := client.NewConsumer("payroll", servers, client.StartAt(client.Beginning()),
		client.Subscribe("salaries", client.Filter{}, func(context.Context, *client.Received) error { return client.DeadLetter(errors.New("no")) }))
	if err == nil {
		err = payroll.Start(r.t.Context())
	}
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { _ = payroll.Close() })
	p, err := client.NewProducer(servers, client.SendTimeout(deadline), client.ProducerGroup("payroll"),
		client.CheckTransaction(func(context.Context, *client.Received) (bool, error) { return false, client.ErrUndecided }))
	if err != nil {
		r.t.Fatal(err)
	}
	defer func() { _ = p.Close() }()
	half := &client.Message{Topic: "salaries", Body: []byte(secretText), Keys: []string{"k"}}
	if _, err := p.SendInTransaction(r.t.Context(), half, func(context.Context) error { return client.ErrUndecided }); !errors.Is(err, client.ErrUndecided) {
		r.t.Fatal(err)
	}

	var transactions messageops.TransactionList
	var timers messageops.TimerList
	testrun.Eventually(r.t, "all messages are in their states", func() bool {
		r.must("GET", "/transactions", nil, &transactions)
		r.must("GET", "/timers", nil, &timers)
		_, dead := r.call("GET", "/dead-letters/payroll", nil, nil)
		_, blocked := r.call("GET", "/groups/billing", nil, nil)
		return len(transactions.Transactions) > 0 && len(timers.Timers) > 0 && strings.Contains(dead, secretText) && strings.Contains(blocked, secretText)
	})
	var page messageops.MessagePage
	r.must("GET", "/messages/salaries/"+sent.Place, nil, &page)
	return []map[string]string{
		{"topic": "salaries", "place": sent.Place, "group": "billing", "transaction": transactions.Transactions[0].ID},
		{"topic": protocol.DeadLetterTopic("payroll"), "place": sent.Place, "group": "payroll"},
		{"topic": protocol.TopicWheelTimer, "place": timers.Timers[0].Place},
		{"topic": protocol.TopicTransHalf, "place": sent.Place},
		{"topic": "orders", "place": messageops.LogPlace(page.Broker, page.Physical), "key": page.OffsetID},
		{"key": "k"},
	}
}

// withParameters returns the path and the body of an operation with those of the values that it has parameters for.
func withParameters(o *api.Operation, values map[string]string) (path string, body map[string]string) {
	path, query, body := o.Path, url.Values{}, map[string]string{}
	for _, f := range api.ParametersOf(o.In) {
		name := api.NameOf(f)
		if value := values[name]; strings.Contains(path, "{"+name+"}") {
			path = strings.Replace(path, "{"+name+"}", url.PathEscape(cmp.Or(value, "none")), 1)
		} else if value != "" {
			query.Set(name, value)
			body[name] = value
		}
	}
	return withQuery(o, path, query), body
}

// withQuery adds a query to the path of an operation, unless the operation reads its parameters from a body.
func withQuery(o *api.Operation, path string, query url.Values) string {
	if o.Changes() && o.Method != http.MethodDelete {
		return path
	}
	return path + "?" + query.Encode()
}

// The console asks the brokers as a server, so each of its operations has to apply the entries of its user.
func TestNoOperationShowsADeniedTopic(t *testing.T) {
	t.Parallel()
	users := auth.NewDirectory(auth.DirectoryConfig{Store: metadata.InMemory(), Guard: auth.NewGuard(auth.Config{})})
	r := startWith(t, options{users: users})
	r.must("POST", "/topics", map[string]any{"name": "orders", "queues": 1}, nil)
	const password = "long enough"
	r.must("POST", "/users", map[string]any{"name": "eve", "password": password, "role": "operator"}, nil)
	denial := auth.Entry{Resource: auth.Resource{Kind: auth.Topic, Name: "salaries"}, Actions: auth.Sub, Deny: true}
	if _, err := users.Do(t.Context(), auth.Change{}, &auth.Command{Op: auth.OpGrant, Name: "eve", Entries: []auth.Entry{denial}}); err != nil {
		t.Fatal(err)
	}
	variants := r.plantSecrets()

	var showing []string // the operations that show the secret to an administrator
	for _, o := range ops.Operations() {
		for i, values := range variants {
			path, body := withParameters(o, values)
			tails, moves := strings.HasSuffix(o.Path, "/tail"), strings.HasSuffix(o.Path, "/resend") || strings.HasSuffix(o.Path, "/receive")
			if i == 0 {
				req, _ := http.NewRequestWithContext(t.Context(), o.Method, r.server.URL+api.Prefix+path, nil)
				resp, err := http.DefaultClient.Do(req)
				if err != nil {
					t.Fatal(err)
				}
				if _ = resp.Body.Close(); resp.StatusCode != http.StatusUnauthorized {
					t.Errorf("%s %s without a login: status %d", o.Method, path, resp.StatusCode)
				}
			}
			if o.Changes() && !moves || (tails || moves) && i > 1 {
				continue
			}
			status, text := r.callAs("eve", password, o.Method, path, body, nil)
			if strings.Contains(text, secretText) || (tails || moves) && status != http.StatusForbidden {
				t.Errorf("%s %s: status %d: %.300s", o.Method, path, status, text)
			}
			if !tails && !moves {
				if _, text := r.call(o.Method, path, nil, nil); strings.Contains(text, secretText) && !slices.Contains(showing, o.Path) {
					showing = append(showing, o.Path)
				}
			}
		}
	}
	want := []string{
		"/messages", "/messages/download", "/messages/search", "/messages/export",
		"/messages/{topic}/{place}", "/messages/{topic}/{place}/body", "/groups/{group}", "/dead-letters/{group}", "/dead-letters/{group}/export",
		"/transactions/{transaction}",
	}
	if !slices.Equal(showing, want) {
		t.Errorf("an administrator sees the secret in %v, want %v", showing, want)
	}
	if status, text := r.callAs("eve", password, "GET", "/messages?topic=orders", nil, nil); status != http.StatusOK {
		t.Errorf("another topic: %d %s", status, text)
	}
}
