// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package console_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/access/audit"
	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupcause"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/console"
	"github.com/goddard-mq/goddard/internal/console/account"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/ops"
	"github.com/goddard-mq/goddard/internal/console/ops/accessops"
	"github.com/goddard-mq/goddard/internal/console/ops/clusterops"
	"github.com/goddard-mq/goddard/internal/console/ops/deadletterops"
	"github.com/goddard-mq/goddard/internal/console/ops/groupops"
	"github.com/goddard-mq/goddard/internal/console/ops/messageops"
	"github.com/goddard-mq/goddard/internal/console/ops/topicops"
	"github.com/goddard-mq/goddard/internal/console/resend"
	"github.com/goddard-mq/goddard/internal/console/sso"
	"github.com/goddard-mq/goddard/internal/console/watch"
	"github.com/goddard-mq/goddard/internal/testcluster"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// rig is a console for a cluster in this process.
type rig struct {
	t       *testing.T
	console *console.Console
	server  *httptest.Server
	cluster *testcluster.Cluster
	dir     string
}

const deadline = time.Minute

func start(t *testing.T) *rig {
	t.Helper()
	return startWith(t, options{})
}

// options changes what startWith starts.
type options struct {
	readTimeout time.Duration // of the HTTP server; 0: none
	interval    time.Duration // of the watcher; 0: 50 ms
	patience    time.Duration // with brokers; 0: a busy machine does not matter
	maxRead     int64         // of one search; 0: the default
	brokers     int           // 0: one
	slaves      int           // of each
	nameServers []string      // in addition to that of the cluster
	broker      func(*broker.Config)
	users       *auth.Directory // nil: the console's own
	sso         *sso.Config     // nil: single sign-on is off
	memory      *budget.Budget  // of the console's jobs; nil: no limit
}

func startWith(t *testing.T, o options) *rig {
	t.Helper()
	r := &rig{t: t, dir: t.TempDir(), cluster: testcluster.Start(t, testcluster.Config{Brokers: o.brokers, Slaves: o.slaves, Broker: o.broker})}
	defaults := broker.DefaultConfig()
	var err error
	r.console, err = console.New(console.Config{
		NameServers: append(o.nameServers, r.cluster.NameServerText()), Dir: r.dir, Interval: cmp.Or(o.interval, 50*time.Millisecond), Settings: config.Reference(&defaults),
		Patience: cmp.Or(o.patience, deadline), PasswordRounds: account.GeneratedRounds, MaxRead: o.maxRead, Users: o.users, Memory: o.memory,
		RoundWait: max(cmp.Or(o.patience, deadline), watch.DefaultRoundWait),
		SSO:       o.sso,
		Metadata:  metadata.InMemory(),
	})
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = r.console.Run(t.Context())
	}()
	r.server = httptest.NewUnstartedServer(r.console)
	r.server.Config.ReadTimeout = o.readTimeout
	r.server.Start()
	t.Cleanup(func() {
		r.server.Close()
		<-ended
		if err := r.console.Close(); err != nil {
			t.Error(err)
		}
	})
	return r
}

// call sends a request to the API as admin and returns status and body.
func (r *rig) call(method, path string, in, out any) (status int, text string) {
	r.t.Helper()
	return r.callAs("admin", r.console.FirstPassword(), method, path, in, out)
}

func (r *rig) callAs(user, password, method, path string, in, out any) (status int, text string) {
	r.t.Helper()
	data, err := json.Marshal(in)
	if err != nil {
		r.t.Fatal(err)
	}
	req, _ := http.NewRequest(method, r.server.URL+api.Prefix+path, bytes.NewReader(data))
	req.SetBasicAuth(user, password)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		r.t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	if data, err = io.ReadAll(resp.Body); err != nil {
		r.t.Fatal(err)
	}
	if out != nil && resp.StatusCode == http.StatusOK {
		reflect.ValueOf(out).Elem().SetZero() // omitted fields must not keep the values of an earlier response
		if err := json.Unmarshal(data, out); err != nil {
			r.t.Fatalf("%s %s: %v in %s", method, path, err, data)
		}
	}
	return resp.StatusCode, string(data)
}

// text returns the body of the response to a request.
func (r *rig) text(req *http.Request) string {
	r.t.Helper()
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		r.t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	data, err := io.ReadAll(resp.Body)
	if err != nil {
		r.t.Fatal(err)
	}
	return string(data)
}

// page returns the HTML of a page.
func (r *rig) page(path string) string {
	r.t.Helper()
	req, _ := http.NewRequest("GET", r.server.URL+path, nil)
	req.SetBasicAuth("admin", r.console.FirstPassword())
	return r.text(req)
}

// must is call for requests that have to succeed.
func (r *rig) must(method, path string, in, out any) {
	r.t.Helper()
	if status, text := r.call(method, path, in, out); status != http.StatusOK {
		r.t.Fatalf("%s %s: %d %s", method, path, status, text)
	}
}

// A search reads a part of a large topic. It returns what it has found there, and where the next one continues.
func TestSearchInParts(t *testing.T) {
	t.Parallel()
	r := startWith(t, options{maxRead: 20})
	r.must("POST", "/topics", map[string]any{"name": "lines", "queues": 4}, nil)
	for i := range 100 {
		r.must("POST", "/topics/lines/messages", map[string]any{"body": fmt.Sprintf("line %d.", i)}, nil)
	}
	for _, tt := range []struct {
		line      int
		firstPage bool
	}{{99, true}, {95, true}, {0, false}} {
		query := "/messages?topic=lines&text=" + url.QueryEscape(fmt.Sprintf("line %d.", tt.line))
		pages := 1
		var list messageops.MessageList
		r.must("GET", query, nil, &list)
		for ; len(list.Messages) == 0 && !list.Older.IsZero(); pages++ {
			next := query + "&until=" + url.QueryEscape(list.Older.Format(time.RFC3339Nano))
			list = messageops.MessageList{}
			r.must("GET", next, nil, &list)
		}
		if len(list.Messages) != 1 || tt.firstPage != (pages == 1) {
			t.Errorf("line %d: %d messages on page %d", tt.line, len(list.Messages), pages)
		}
	}
}

func TestFindResendAndDelete(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.must("POST", "/topics", map[string]any{"name": "orders", "queues": 4}, nil)
	if status, text := r.call("POST", "/topics", map[string]any{"name": "orders"}, nil); status != 400 || !strings.Contains(text, "exists already") {
		t.Errorf("creating the topic again: %d %s", status, text)
	}
	var sent messageops.SentMessage
	r.must("POST", "/topics/orders/messages", map[string]any{"body": `{"order":4711}`, "keys": "4711 other", "tag": "new", "properties": map[string]string{"region": "eu"}}, &sent)
	testrun.Eventually(t, "the topic is known", func() bool {
		var list topicops.TopicList
		r.must("GET", "/topics", nil, &list)
		return len(list.Topics) == 1
	})
	for _, query := range []string{"key=4711", "key=" + sent.ID, "topic=orders", "topic=orders&text=4711", "key=other&topic=orders"} {
		var list messageops.MessageList
		r.must("GET", "/messages?"+query, nil, &list)
		if len(list.Messages) != 1 || list.Messages[0].Place != sent.Place || list.Messages[0].Preview != `{"order":4711}` {
			t.Errorf("%s found %+v, want the message at %s", query, list.Messages, sent.Place)
		}
	}
	var unknown messageops.MessageList
	if r.must("GET", "/messages?key=absent", nil, &unknown); len(unknown.Messages) != 0 || unknown.Of == 0 || unknown.Searched != unknown.Of {
		t.Errorf("a key that no message has: %+v", unknown)
	}
	var none messageops.MessageList
	if r.must("GET", "/messages?topic=orders&text=absent", nil, &none); len(none.Messages) != 0 || none.Read != 1 {
		t.Errorf("a text that no message has: %+v", none)
	}
	if text := r.page("/messages?topic=order&key=4711"); !strings.Contains(text, "There is no topic order.") || !strings.Contains(text, ">orders</a>") || !strings.Contains(text, `name="key" value="4711"`) {
		t.Errorf("a search in a topic that does not exist:\n%s", text)
	}
	path := "/messages/orders/" + url.PathEscape(sent.Place)
	var page messageops.MessagePage
	if r.must("GET", path, nil, &page); !strings.Contains(page.JSON, `"order": 4711`) || len(page.Properties) != 1 || page.Tag != "new" {
		t.Errorf("the page of the message: %+v", page)
	}
	if text := r.page(path); !strings.Contains(text, `Tag: <span class="tag soft">new</span>`) {
		t.Errorf("the page of the message does not show its tag:\n%s", text)
	}
	var byOffset messageops.MessageList
	if r.must("GET", "/messages?key="+page.OffsetID, nil, &byOffset); len(byOffset.Messages) != 1 || byOffset.Searched != byOffset.Of {
		t.Errorf("by its offset id: %+v", byOffset)
	}
	if _, body := r.call("GET", path+"/body", nil, nil); body != `{"order":4711}` {
		t.Errorf("the downloaded body is %q", body)
	}
	var copied api.Done
	r.must("POST", path+"/resend", map[string]any{}, &copied)
	testrun.Eventually(t, "the copy is stored", func() bool {
		var list messageops.MessageList
		r.must("GET", "/messages?topic=orders", nil, &list)
		return len(list.Messages) == 2
	})
	testrun.Eventually(t, "the page of the copy says that it was sent again", func() bool {
		r.must("GET", copied.Location, nil, &page)
		return slices.ContainsFunc(page.Events, func(e messageops.Event) bool { return strings.HasPrefix(e.Text, "Sent again") }) &&
			slices.ContainsFunc(page.Events, func(e messageops.Event) bool { return e.Path == path })
	})
	r.must("DELETE", "/topics/orders?confirm=yes", nil, nil)
	if status, _ := r.call("GET", "/topics/orders", nil, nil); status != http.StatusNotFound {
		t.Errorf("a deleted topic: status %d", status)
	}
	var log accessops.AuditPage
	r.must("GET", "/audit?q=delete", nil, &log)
	if len(log.Entries) != 1 || log.Entries[0].Object != "orders" || log.Entries[0].User != "admin" {
		t.Errorf("the audit log has %+v", log.Entries)
	}
}

func TestReceiveAcknowledgeAndDeadLetters(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.must("POST", "/topics", map[string]any{"name": "jobs", "queues": 2}, nil)
	r.must("POST", "/groups", map[string]any{"name": "workers", "retries": 0}, nil)
	for i := range 3 {
		r.must("POST", "/topics/jobs/messages", map[string]any{"body": fmt.Sprint("job ", i)}, nil)
	}
	var receipts []string
	testrun.Eventually(t, "three messages are received", func() bool {
		var got groupops.Received
		r.must("POST", "/groups/workers/receive", map[string]any{"topic": "jobs", "waitSeconds": 1}, &got)
		for _, m := range got.Messages {
			receipts = append(receipts, m.Receipt)
		}
		return len(receipts) >= 3
	})
	var result groupops.Acked
	r.must("POST", "/groups/workers/acknowledge", map[string]any{"receipts": receipts[:1], "failed": append(receipts[1:3:3], "unknown"), "reason": "no paper"}, &result)
	if result.Acknowledged != 3 || len(result.Unknown) != 1 {
		t.Fatalf("acknowledged: %+v", result)
	}
	var letters deadletterops.DeadLetterPage
	testrun.Eventually(t, "two dead letters", func() bool {
		if status, _ := r.call("GET", "/dead-letters/workers", nil, &letters); status != http.StatusOK {
			return false
		}
		return letters.Count == 2
	})
	if len(letters.Reasons) != 1 || letters.Reasons[0].Reason != "no paper" || letters.Messages[0].Origin != "jobs" {
		t.Errorf("the dead letters: %+v", letters)
	}
	counts := func() (open, all int64) {
		var page clusterops.OverviewPage
		r.must("GET", "/overview", nil, &page)
		return page.OpenLetters, page.DeadLetters
	}
	testrun.Eventually(t, "the overview has the dead letters", func() bool { open, all := counts(); return open == 2 && all == 2 })
	if _, text := r.call("GET", "/dead-letters/workers/export?format=csv", nil, nil); strings.Count(text, "no paper") != 2 {
		t.Errorf("exported: %s", text)
	}
	var job api.Done
	// The filter of the page also applies to the export and to resending.
	if _, text := r.call("GET", "/dead-letters/workers/export?text="+url.QueryEscape(letters.Messages[0].Preview), nil, nil); strings.Count(text, "\n") != 1 {
		t.Errorf("exported with a filter: %s", text)
	}
	if status, text := r.call("POST", "/dead-letters/workers/resend", map[string]any{"text": "not in any body"}, nil); status != http.StatusBadRequest {
		t.Errorf("resending nothing: %d %s", status, text)
	}
	r.must("POST", "/dead-letters/workers/resend", map[string]any{"places": []string{letters.Messages[0].Place}}, &job)
	var state resend.JobState
	testrun.Eventually(t, "the job is complete", func() bool {
		r.must("GET", job.Location, nil, &state)
		return !state.Running()
	})
	if state.Sent != 1 || state.Error != "" {
		t.Errorf("the job: %+v", state)
	}
	becomes := func(consumed, waiting, failed int64) {
		t.Helper()
		testrun.Eventually(t, fmt.Sprintf("%d consumed, %d waiting, %d failed again", consumed, waiting, failed), func() bool {
			r.must("GET", job.Location, nil, &state)
			o := state.Outcome
			return o != nil && o.Consumed == consumed && o.Waiting == waiting && o.Failed == failed
		})
	}
	becomes(0, 1, 0)
	for filter, want := range map[string]int{"all": 2, "open": 1, "resent": 1} {
		if r.must("GET", "/dead-letters/workers?state="+filter, nil, &letters); len(letters.Messages) != want {
			t.Errorf("%d dead letters are %s, want %d", len(letters.Messages), filter, want)
		}
	}
	if open, all := counts(); open != 1 || all != 2 {
		t.Errorf("after one of 2 dead letters was resent, %d of %d are open", open, all)
	}
	testrun.Eventually(t, "the resent message arrives", func() bool {
		var got groupops.Received
		r.must("POST", "/groups/workers/receive", map[string]any{"topic": "jobs", "waitSeconds": 1}, &got)
		for _, m := range got.Messages {
			r.must("POST", "/groups/workers/acknowledge", map[string]any{"receipts": []string{m.Receipt}}, nil)
		}
		return len(got.Messages) == 1
	})
	becomes(1, 0, 0)
	// Resending all leaves out the one that was resent.
	if r.must("POST", "/dead-letters/workers/resend", map[string]any{}, &job); !strings.Contains(job.Message, "dead letters: 1") {
		t.Errorf("resending the rest: %s", job.Message)
	}
	testrun.Eventually(t, "the second job is complete", func() bool {
		r.must("GET", job.Location, nil, &state)
		return !state.Running()
	})
	if status, text := r.call("POST", "/dead-letters/workers/resend", map[string]any{}, nil); status != http.StatusBadRequest {
		t.Errorf("all were resent: %d %s", status, text)
	}
	if r.must("GET", "/dead-letters/workers", nil, &letters); letters.Count != 2 || letters.Open() != 0 {
		t.Errorf("all were resent, but the page has %d, %d of them resent", letters.Count, letters.Resent)
	}
}

// A dead letter that is sent again from its own page counts as resent, too.
func TestResendFromThePageOfADeadLetter(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.must("POST", "/topics", map[string]any{"name": "jobs", "queues": 1}, nil)
	r.must("POST", "/groups", map[string]any{"name": "workers", "retries": 0}, nil)
	r.must("POST", "/topics/jobs/messages", map[string]any{"body": "job"}, nil)
	testrun.Eventually(t, "the message fails", func() bool {
		var got groupops.Received
		r.must("POST", "/groups/workers/receive", map[string]any{"topic": "jobs", "waitSeconds": 1}, &got)
		for _, m := range got.Messages {
			r.must("POST", "/groups/workers/acknowledge", map[string]any{"failed": []string{m.Receipt}}, nil)
		}
		return len(got.Messages) > 0
	})
	var letters deadletterops.DeadLetterPage
	testrun.Eventually(t, "a dead letter", func() bool {
		status, _ := r.call("GET", "/dead-letters/workers", nil, &letters)
		return status == http.StatusOK && letters.Count == 1
	})
	m := letters.Messages[0]
	var page messageops.MessagePage
	path := "/messages/" + url.PathEscape(m.Topic) + "/" + url.PathEscape(m.Place)
	if r.must("GET", path, nil, &page); page.DeadOf != "workers" {
		t.Errorf("it is a dead letter of %q", page.DeadOf)
	}
	r.must("POST", path+"/resend", map[string]any{"group": page.DeadOf}, nil)
	if r.must("GET", "/dead-letters/workers", nil, &letters); letters.Messages[0].Resent.IsZero() {
		t.Error("it does not count as resent")
	}
	// The copy is in the retry topic of the group.
	var copies messageops.MessageList
	r.must("GET", "/messages?topic="+url.QueryEscape(protocol.RetryTopic("workers")), nil, &copies)
	if r.must("GET", copies.Messages[0].Path(), nil, &page); len(page.Groups) != 1 || page.Groups[0].Group != "workers" {
		t.Errorf("the groups of the copy: %+v", page.Groups)
	}
	// New dead letters get the places of deleted ones.
	r.must("DELETE", "/dead-letters/workers?confirm=yes", nil, nil)
	if n := r.console.Jobs.CountResent("workers", []topicadmin.QueueSpan{{Broker: admin.Broker{Name: "broker-a"}, End: 100}}); n != 0 {
		t.Errorf("%d deleted dead letters count as resent", n)
	}
}

func TestResetOffsets(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.must("POST", "/topics", map[string]any{"name": "events", "queues": 1}, nil)
	r.must("POST", "/groups", map[string]any{"name": "readers"}, nil)
	for i := range 5 {
		r.must("POST", "/topics/events/messages", map[string]any{"body": fmt.Sprint(i)}, nil)
	}
	var plan groupops.ResetPage
	if r.must("GET", "/groups/readers/offsets?topic=events&to=end", nil, &plan); plan.Skipped != 5 || plan.Again != 0 || plan.First.IsZero() || plan.Last.Before(plan.First) {
		t.Errorf("to the end: %+v", plan)
	}
	r.must("PUT", "/groups/readers/offsets", map[string]any{"topic": "events", "to": "end", "confirm": "yes"}, nil)
	if r.must("GET", "/groups/readers/offsets?topic=events&to=beginning", nil, &plan); plan.Again != 5 || plan.First.IsZero() {
		t.Errorf("back to the beginning: %+v", plan)
	}
	for path, want := range map[string]bool{"to=time&time=2999-01-01": true, "to=time&time=2001-01-01": false, "to=end": false} {
		if got := strings.Contains(r.page("/groups/readers/offsets?topic=events&"+path), "This time is in the future."); got != want {
			t.Errorf("%s: a warning about the future: %t", path, got)
		}
	}
	testrun.Eventually(t, "the group has read everything", func() bool {
		var page groupops.GroupPage
		r.must("GET", "/groups/readers", nil, &page)
		return page.Lag == 0 && len(page.Queues) == 1
	})
	if status, text := r.call("GET", "/groups/readers/offsets?topic=events&to=time&time=", nil, nil); status != 400 || !strings.Contains(text, "enter the time") {
		t.Errorf("without a time: %d %s", status, text)
	}
	if status, text := r.call("PUT", "/groups/readers/offsets", map[string]any{"topic": "events", "to": "nowhere"}, nil); status != 400 || !strings.Contains(text, "beginning, end, time") {
		t.Errorf("an unknown position: %d %s", status, text)
	}
}

func TestRolesAndPasswords(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.must("POST", "/users", map[string]any{"name": "eve", "password": "long enough", "role": "viewer"}, nil)
	as := func(method, path string, in any) int {
		status, _ := r.callAs("eve", "long enough", method, path, in, nil)
		return status
	}
	for _, o := range ops.Operations() {
		path := strings.NewReplacer("{", "", "}", "").Replace(o.Path)
		if got := as(o.Method, path, map[string]any{}); (got == http.StatusForbidden) != (o.Needs != account.Viewer) && o.Path != "/topics/{topic}/tail" {
			t.Errorf("%s %s as viewer: status %d", o.Method, o.Path, got)
		}
	}
	if status, text := r.call("DELETE", "/users/admin", nil, nil); status != 400 || !strings.Contains(text, "at least one user") {
		t.Errorf("removing the last admin: %d %s", status, text)
	}
	r.must("PUT", "/users/eve", map[string]any{"password": "another one"}, nil)
	if got := as("GET", "/topics", nil); got != http.StatusUnauthorized {
		t.Errorf("the old password: status %d", got)
	}
	password, err := account.ResetPassword(r.dir, "admin")
	if err != nil {
		t.Fatal(err)
	}
	if status, _ := r.call("GET", "/topics", nil, nil); status != http.StatusUnauthorized {
		t.Errorf("a session that began with the old password: status %d", status)
	}
	if status, _ := r.callAs("admin", password, "GET", "/topics", nil, nil); status != http.StatusOK {
		t.Errorf("the new password of the command: status %d", status)
	}
	for _, name := range []string{account.UsersFile, audit.File} {
		info, err := os.Stat(filepath.Join(r.dir, name))
		if err != nil || runtime.GOOS != "windows" && info.Mode().Perm() != 0o600 {
			t.Errorf("%s: %v, %v: want a file for its owner only", name, info, err)
		}
		data, err := os.ReadFile(filepath.Join(r.dir, name))
		if err != nil || len(data) == 0 {
			t.Fatalf("%s: %d bytes, %v", name, len(data), err)
		}
		for _, secret := range []string{password, r.console.FirstPassword(), "long enough", "another one"} {
			if bytes.Contains(data, []byte(secret)) {
				t.Errorf("%s contains a password", name)
			}
		}
	}
}

// form sends a login form as a browser does and returns the response, without following redirects.
func (r *rig) form(path string, values url.Values, header http.Header, jar http.CookieJar) *http.Response {
	r.t.Helper()
	req, _ := http.NewRequest("POST", r.server.URL+path, strings.NewReader(values.Encode()))
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	for name := range header {
		req.Header.Set(name, header.Get(name))
	}
	c := &http.Client{Jar: jar, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	resp, err := c.Do(req)
	if err != nil {
		r.t.Fatal(err)
	}
	_ = resp.Body.Close()
	return resp
}

func TestLogin(t *testing.T) {
	t.Parallel()
	r := start(t)
	jar, _ := cookiejar.New(nil)
	login := func(password, next string) *http.Response {
		return r.form("/login", url.Values{"name": {"admin"}, "password": {password}, "next": {next}}, nil, jar)
	}
	for _, next := range []string{"https://example.com/", "//example.com", `/\example.com`, "/\t/example.com", "javascript:alert(1)"} {
		if at := login(r.console.FirstPassword(), next).Header.Get("Location"); at != "/" {
			t.Errorf("a login for %q leads to %q", next, at)
		}
	}
	resp := login(r.console.FirstPassword(), "/topics?q=a")
	if at := resp.Header.Get("Location"); at != "/topics?q=a" {
		t.Errorf("the login leads to %q", at)
	}
	if cookie := resp.Header.Get("Set-Cookie"); !strings.Contains(cookie, "HttpOnly") || !strings.Contains(cookie, "SameSite=Lax") {
		t.Errorf("the cookie is %s", cookie)
	}
	user := &http.Client{Jar: jar}
	page, err := user.Get(r.server.URL + "/topics")
	if err != nil || page.StatusCode != http.StatusOK || page.Request.URL.Path != "/topics" {
		t.Fatalf("a page after the login: %v %v", page, err)
	}
	_ = page.Body.Close()
	if policy := page.Header.Get("Content-Security-Policy"); strings.Contains(policy, "unsafe") || !strings.Contains(policy, "default-src 'none'") {
		t.Errorf("the content security policy is %q", policy)
	}
	// Another site cannot use the session.
	foreign := http.Header{"Origin": {"https://example.com"}, "Sec-Fetch-Site": {"cross-site"}}
	if got := r.form(api.Prefix+"/topics", url.Values{"name": {"evil"}}, foreign, jar); got.StatusCode != http.StatusForbidden {
		t.Errorf("a form of another site: status %d", got.StatusCode)
	}
	r.form("/logout", nil, nil, jar)
	if page, err = user.Get(r.server.URL + "/topics"); err != nil || page.Request.URL.Path != "/login" {
		t.Errorf("a page after the logout: %v %v", page.Request.URL, err)
	}
	_ = page.Body.Close()
	// Guessing is limited.
	limited := false
	for range account.FreeTries + 2 {
		limited = limited || login("wrong", "/").StatusCode == http.StatusTooManyRequests
	}
	if !limited || login(r.console.FirstPassword(), "/").StatusCode != http.StatusTooManyRequests {
		t.Error("an address can try any number of passwords")
	}
}

// TestPages shows every page with its template.
func TestPages(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.must("POST", "/topics", map[string]any{"name": "orders", "queues": 1}, nil)
	r.must("POST", "/groups", map[string]any{"name": "billing"}, nil)
	var sent messageops.SentMessage
	r.must("POST", "/topics/orders/messages", map[string]any{"body": "<script>alert(1)</script>", "keys": "<b>"}, &sent)
	testrun.Eventually(t, "topic and group are known", func() bool {
		var list groupops.GroupList
		r.must("GET", "/groups", nil, &list)
		return list.Total == 1
	})
	values := map[string]string{"topic": "orders", "place": sent.Place, "group": "billing", "broker": r.cluster.Brokers[0].Addr}
	for _, o := range ops.Operations() {
		path := o.Path
		for name, value := range values {
			path = strings.ReplaceAll(path, "{"+name+"}", url.PathEscape(value))
		}
		if o.Page == "" || strings.Contains(path, "{") {
			continue // members, jobs and transactions have tests in test/console
		}
		path = strings.Replace(path, "/overview", "/", 1)
		if path == "/topics/orders/lite" {
			parent := protocol.NewTopicConfig("chats")
			parent.Attributes = map[string]string{"+message.type": "LITE"}
			if _, err := topicadmin.CreateTopic(t.Context(), r.console.Admin, admin.Target{}, parent); err != nil {
				t.Fatal(err)
			}
			path = "/topics/chats/lite"
		}
		if o.Page == "reset" {
			path += "?topic=orders&to=beginning"
		}
		for _, language := range []string{"en", "zh"} {
			req, _ := http.NewRequest("GET", r.server.URL+path, nil)
			req.SetBasicAuth("admin", r.console.FirstPassword())
			req.Header.Set("Accept-Language", language)
			resp, err := http.DefaultClient.Do(req)
			if err != nil {
				t.Fatal(err)
			}
			body, _ := io.ReadAll(resp.Body)
			_ = resp.Body.Close()
			text := string(body)
			if resp.StatusCode != http.StatusOK || !strings.Contains(text, "</html>") || strings.Contains(text, "ZgotmplZ") || strings.Contains(text, "%!") {
				t.Errorf("%s in %s: status %d\n%.2000s", path, language, resp.StatusCode, text)
			}
			if strings.Contains(text, "<script>alert") || strings.Contains(text, "<b></span>") || strings.Contains(text, " style=") {
				t.Errorf("%s contains text of a message as HTML, or a style attribute", path)
			}
		}
	}
}

// RocketMQ's brokers search one topic at a time. A search that runs out of time returns what it has found.
func TestSearchOfOneTopicAfterAnother(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.must("POST", "/topics", map[string]any{"name": "orders", "queues": 1}, nil)
	r.must("POST", "/topics/orders/messages", map[string]any{"body": "order", "keys": "4711"}, nil)
	var snaps []*watch.Snapshot
	testrun.Eventually(t, "the topic is known", func() bool {
		snaps, _ = r.console.Watcher.Snapshots(t.Context())
		return len(snaps) == 1 && slices.Contains(snaps[0].Topics, "orders")
	})
	c := &api.Call{Services: r.console.Services, Snap: snaps[0], Target: admin.Target{Cluster: snaps[0].Cluster}}
	if all, err := messageops.SearchTopics(t.Context(), c, messageadmin.KeyQuery{Key: "4711"}, deadline); err != nil || len(all.Messages) != 1 || all.Searched != all.Topics {
		t.Errorf("with enough time: %+v, %v", all, err)
	}
	if all, err := messageops.SearchTopics(t.Context(), c, messageadmin.KeyQuery{Key: "4711"}, 0); err != nil || all.Searched != 0 || all.Topics == 0 {
		t.Errorf("without time: %+v, %v", all, err)
	}
}

// A search for a text that is no name leads to the messages. A topic that does not exist leaves the form as it is.
func TestSearchesForUnknownNames(t *testing.T) {
	t.Parallel()
	r := start(t)
	for path, want := range map[string]string{"/search?q=no-such-name": `value="no-such-name"`, "/messages?topic=no-such-name": "There is no topic no-such-name."} {
		if text := r.page(path); !strings.Contains(text, want) || !strings.Contains(text, "<h1>Find messages</h1>") {
			t.Errorf("%s:\n%s", path, text)
		}
	}
}

// Retry and system topics are found by their whole names only, because there are many.
func TestSearchOfInternalTopics(t *testing.T) {
	t.Parallel()
	r := start(t)
	retry := protocol.RetryTopic("billing")
	r.must("POST", "/topics", map[string]any{"name": retry, "queues": 1}, nil)
	for text, want := range map[string][]string{retry: {retry}, " " + protocol.TopicTransHalf: {protocol.TopicTransHalf}, "billin": {}, "TRANS_HALF": {}} {
		var found clusterops.SearchPage
		if r.must("GET", "/search?q="+url.QueryEscape(text), nil, &found); !slices.Equal(found.Topics, want) {
			t.Errorf("searching %q finds the topics %q, want %q", text, found.Topics, want)
		}
	}
}

// The overview must not call a cluster healthy in which nobody consumes the messages of a group.
func TestIdleGroups(t *testing.T) {
	t.Parallel()
	s := &watch.Snapshot{
		Groups: map[string]*watch.GroupState{
			"no-members": {Lag: 5, Behind: time.Hour},
			"consuming":  {Lag: 5, Behind: time.Hour, Rate: 0.1},
			"just-sent":  {Lag: 5, Behind: time.Second},
			"done":       {},
			"reported":   {Lag: 5, Behind: time.Hour},
			"stopped":    {Lag: 5, Behind: time.Hour, Stopped: true},
		},
		Faults: []groupcause.Cause{{Group: "reported", Text: "Its members are stuck."}},
	}
	if got := s.GroupsThat(s.Idle); !slices.Equal(got, []string{"no-members"}) {
		t.Errorf("idle groups: %v", got)
	}
}
