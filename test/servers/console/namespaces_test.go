// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package console_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/ops"
	"github.com/goddard-mq/goddard/internal/console/ops/messageops"
	"github.com/goddard-mq/goddard/internal/console/ops/topicops"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

const confinedPassword = "long enough"

// startConfined starts a console with the user eve, who is an admin of the namespace test.
func startConfined(t *testing.T) (*rig, *auth.Directory) { return startConfinedWith(t, options{}) }

func startConfinedWith(t *testing.T, o options) (*rig, *auth.Directory) {
	users := auth.NewDirectory(auth.DirectoryConfig{Store: metadata.InMemory(), Guard: auth.NewGuard(auth.Config{})})
	o.users = users
	r := startWith(t, o)
	r.must("POST", "/users", map[string]any{"name": "eve", "password": confinedPassword, "role": "operator"}, nil)
	confine := &auth.Command{Op: auth.OpConfine, Name: "eve", Entries: auth.ConfinedEntries("test", auth.Admin)}
	if _, err := users.Do(t.Context(), auth.Change{}, confine); err != nil {
		t.Fatal(err)
	}
	return r, users
}

func TestNoOperationLeavesTheNamespaceOfItsUser(t *testing.T) {
	t.Parallel()
	r, _ := startConfined(t)
	r.must("POST", "/topics", map[string]any{"name": "orders", "queues": 1}, nil)
	variants := r.plantSecrets()
	var timers messageops.TimerList
	r.must("GET", "/timers", nil, &timers)
	r.must("POST", "/topics", map[string]any{"name": "prod%wages", "queues": 1}, nil)
	r.must("PUT", "/namespace-limits", map[string]any{"name": "prod", "topics": 4711}, nil)
	variants = append(variants,
		map[string]string{"name": "prod", "kind": "namespace", "confirm": "yes"},
		map[string]string{"q": "a", "handle": timers.Timers[0].Handle},
		map[string]string{"key": variants[4]["key"], "transaction": variants[0]["transaction"], "outcome": "commit"})
	for _, o := range ops.Operations() {
		for _, values := range variants {
			if strings.HasSuffix(o.Path, "/tail") || strings.HasSuffix(o.Path, "/receive") || o.Section() == "reference" {
				continue // the first two wait for messages, and the reference has no data
			}
			path, body := withParameters(o, values)
			status, text := r.callAs("eve", confinedPassword, o.Method, path, body, nil)
			text = strings.NewReplacer("test%salaries", "", "test%payroll", "").Replace(text)
			for _, secret := range []string{secretText, "salaries", "payroll", "wages"} {
				if strings.Contains(text, secret) {
					t.Errorf("%s %s shows %q: %.300s", o.Method, path, secret, text)
				}
			}
			// The admin of a namespace gets the activity in it.
			if !o.TakesNamespace() && o.Section() != "account" && o.Section() != "activity" && status != http.StatusForbidden {
				t.Errorf("%s %s: status %d", o.Method, path, status)
			}
		}
	}
	var transactions messageops.TransactionList
	r.must("GET", "/transactions", nil, &transactions)
	r.must("GET", "/timers", nil, &timers)
	r.must("GET", "/topics/salaries", nil, nil)
	r.must("GET", "/topics/prod%25wages", nil, nil)
	if _, text := r.call("GET", "/namespaces/prod", nil, nil); !strings.Contains(text, `"topics":4711`) {
		t.Errorf("the other namespace is now %s", text)
	}
	if len(transactions.Transactions) != 1 || len(timers.Timers) != 1 {
		t.Errorf("%d transactions and %d timed messages are left", len(transactions.Transactions), len(timers.Timers))
	}
}

func TestConfinedUserWorksInItsNamespace(t *testing.T) {
	t.Parallel()
	r, users := startConfined(t)
	asEve := func(method, path string, in any, wantStatus int, want string) {
		t.Helper()
		status, text := r.callAs("eve", confinedPassword, method, path, in, nil)
		if status != wantStatus || !strings.Contains(text, want) {
			t.Errorf("%s %s: status %d, want %d and %q in: %.300s", method, path, status, wantStatus, want, text)
		}
	}
	asEve("POST", "/topics", map[string]any{"name": "orders", "queues": 1}, http.StatusOK, "test%orders")
	asEve("POST", "/topics/orders/messages", map[string]any{"body": "hello", "keys": "k"}, http.StatusOK, "")
	asEve("POST", "/topics/orders/messages", map[string]any{"body": "later", "delaySeconds": 3600}, http.StatusOK, "")
	asEve("GET", "/topics", nil, http.StatusOK, "test%orders")
	testrun.Eventually(t, "the messages are found", func() bool {
		_, found := r.callAs("eve", confinedPassword, "GET", "/messages?key=k", nil, nil)
		_, waiting := r.callAs("eve", confinedPassword, "GET", "/timers", nil, nil)
		return strings.Contains(found, "hello") && strings.Contains(waiting, "deliverAt")
	})
	asEve("GET", "/topics?namespace=prod", nil, http.StatusForbidden, "confined")

	// A search in all topics of the namespace would also reach a denied one.
	denial := auth.Entry{Resource: auth.Resource{Kind: auth.Topic, Name: "test%orders"}, Actions: auth.Sub, Deny: true}
	grant := &auth.Command{Op: auth.OpGrant, Name: "eve", Entries: []auth.Entry{denial}}
	if _, err := users.Do(t.Context(), auth.Change{}, grant); err != nil {
		t.Fatal(err)
	}
	asEve("GET", "/messages?key=k", nil, http.StatusForbidden, "")

	// The form that changes a user always sends the role that it shows.
	r.must("PUT", "/users/eve", map[string]any{"role": "admin"}, nil)
	asEve("GET", "/users", nil, http.StatusForbidden, "confined")
	if status, text := r.call("PUT", "/users/admin", map[string]any{"role": "viewer"}, nil); status != http.StatusBadRequest {
		t.Errorf("the last admin of the cluster gives up its role: %d %s", status, text)
	}
}

func TestChoosingANamespace(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.must("POST", "/topics?namespace=test", map[string]any{"name": "orders", "queues": 1}, nil)
	r.must("POST", "/topics", map[string]any{"name": "invoices", "queues": 1}, nil)
	var list topicops.TopicList
	r.must("GET", "/topics?namespace=test", nil, &list)
	if len(list.Topics) != 1 || list.Topics[0].Name != "test%orders" {
		t.Errorf("topics: %+v", list.Topics)
	}
	if status, _ := r.call("GET", "/topics?namespace=a%25b", nil, nil); status != http.StatusBadRequest {
		t.Errorf("an invalid namespace: status %d", status)
	}
	selected := func(path string) string {
		req, _ := http.NewRequestWithContext(t.Context(), "GET", r.server.URL+path, nil)
		req.SetBasicAuth("admin", r.console.FirstPassword())
		req.AddCookie(&http.Cookie{Name: "namespace", Value: "test"})
		return r.text(req)
	}
	page := selected("/topics")
	if !strings.Contains(page, "<option selected>test</option>") || strings.Contains(page, "invoices") {
		t.Errorf("the list of topics: %s", page)
	}
	if page := selected("/topics/invoices"); strings.Contains(page, "test%invoices") || !strings.Contains(page, "invoices") {
		t.Errorf("a link to a topic outside of the namespace: %s", page)
	}
}

func TestRightToTheTraceTopicOfANamespace(t *testing.T) {
	t.Parallel()
	g := auth.NewGuard(auth.Config{})
	prefix := auth.Resource{Kind: auth.Topic, Name: "test%", Prefix: true}
	g.SetUsers([]auth.User{{Name: "app", Entries: []auth.Entry{{Resource: prefix, Actions: auth.Sub}}}})
	tail := &api.Operation{Method: "GET", Path: "/topics/{topic}/tail"}
	for n, want := range map[api.Subjects]bool{
		{Topic: "test%RMQ_SYS_TRACE_TOPIC"}:                                          true,
		{Topic: "RMQ_SYS_TRACE_TOPIC"}:                                               false,
		{Topic: "test%RMQ_SYS_TRACE_TOPIC", ConfinedTo: "test", EveryTopic: "test%"}: true,
		{Topic: "test%RMQ_SYS_TRACE_TOPIC", ConfinedTo: "test"}:                      false, // denied a topic
	} {
		k := g.Begin(auth.Caller{User: "app"}, "")
		tail.Require(k, n)
		if got := k.Passes(); got != want {
			t.Errorf("%+v: allowed is %v, want %v", n, got, want)
		}
	}
}
