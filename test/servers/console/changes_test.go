// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package console_test

import (
	"context"
	"fmt"
	"mime"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/ops"
	"github.com/goddard-mq/goddard/internal/console/ops/accessops"
	"github.com/goddard-mq/goddard/internal/console/ops/groupops"
	"github.com/goddard-mq/goddard/internal/console/ops/topicops"
	"github.com/goddard-mq/goddard/internal/console/resend"
	"github.com/goddard-mq/goddard/internal/console/watch"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// The dialog with the settings of a topic also sends those that stay as they are.
func TestChangeOneSettingOfATopic(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.must("POST", "/topics", map[string]any{"name": "orders", "queues": 4}, nil)
	state := func() (queues int32, access string) {
		var page topicops.TopicPage
		r.must("GET", "/topics/orders", nil, &page)
		return page.Most(), page.Access()
	}
	var result api.Done
	if r.must("PUT", "/topics/orders", map[string]any{"queues": 4, "permission": 4}, &result); result.Message != "Changed the access at broker-a." {
		t.Errorf("changing the access: %s", result.Message)
	}
	// Nothing changes if one of the changes is refused.
	if status, text := r.call("PUT", "/topics/orders", map[string]any{"queues": 2, "permission": 6}, nil); status != 400 || !strings.Contains(text, "topic shrink") {
		t.Errorf("fewer queues: %d %s", status, text)
	}
	if status, text := r.call("PUT", "/topics/orders", map[string]any{"queues": 6, "permission": 9}, nil); status != 400 {
		t.Errorf("an unknown permission: %d %s", status, text)
	}
	if queues, access := state(); queues != 4 || access != "read only" {
		t.Errorf("after a refused change: %d queues, %s", queues, access)
	}
	r.must("PUT", "/topics/orders", map[string]any{"queues": 6, "permission": 6}, nil)
	if queues, access := state(); queues != 6 || access != "read and write" {
		t.Errorf("after both changes: %d queues, %s", queues, access)
	}
	if r.must("PUT", "/topics/orders", map[string]any{"queues": 6, "permission": 6}, &result); result.Message != "Nothing to change." {
		t.Errorf("changing nothing: %s", result.Message)
	}
	r.must("POST", "/groups", map[string]any{"name": "billing", "retries": 3}, nil)
	if r.must("PUT", "/groups/billing", map[string]any{"retries": 3, "enabled": "true"}, &result); result.Message != "Nothing to change." {
		t.Errorf("changing nothing of a group: %s", result.Message)
	}
	r.must("PUT", "/groups/billing", map[string]any{"retries": 5}, nil)
	var log accessops.AuditPage
	if r.must("GET", "/audit?q=billing", nil, &log); !strings.Contains(string(log.Entries[0].Details), `"oldValues":{"broker-a":{"enabled":true,"retries":3}}`) {
		t.Errorf("the audit log has %s", log.Entries[0].Details)
	}
	if r.must("GET", "/audit?until=2020-01-01", nil, &log); len(log.Entries) != 0 {
		t.Errorf("the audit log before the test has %+v", log.Entries)
	}
	if _, text := r.call("GET", "/audit/export?q=billing&since=2020-01-01", nil, nil); strings.Count(text, "\n") != 4 {
		t.Errorf("the exported audit log:\n%s", text)
	}
}

// A member whose cache is full learns of a reset late. Its group is not stuck meanwhile.
func TestSlowMemberAfterReset(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.must("POST", "/topics", map[string]any{"name": "events", "queues": 1}, nil)
	r.must("POST", "/groups", map[string]any{"name": "readers"}, nil)
	for i := range 10 {
		r.must("POST", "/topics/events/messages", map[string]any{"body": fmt.Sprint(i)}, nil)
	}
	work := make(chan struct{})
	consumer, err := client.NewConsumer("readers", client.NameServers(r.cluster.NameServerText()), client.Concurrency(1), client.CachedMessages(1), client.StartAt(client.Beginning()),
		client.Subscribe("events", client.Filter{}, func(ctx context.Context, _ *client.Received) error {
			select {
			case <-work:
			case <-ctx.Done():
			}
			return nil
		}))
	if err == nil {
		err = consumer.Start(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = consumer.Close() }()
	var page groupops.GroupPage
	testrun.Eventually(t, "the member has messages", func() bool {
		r.must("GET", "/groups/readers", nil, &page)
		return len(page.Consumers) == 1 && page.Consumers[0].Waiting > 1
	})
	r.must("PUT", "/groups/readers/offsets", map[string]any{"topic": "events", "to": "end", "confirm": "yes"}, nil)
	older := func() bool {
		page = groupops.GroupPage{}
		r.must("GET", "/groups/readers", nil, &page)
		return slices.ContainsFunc(page.Reasons, func(p api.Problem) bool { return strings.Contains(p.Text, "before the offsets were reset") })
	}
	testrun.Eventually(t, "the page explains it", older)
	close(work)
	testrun.Eventually(t, "the member continues at the new offsets", func() bool { return !older() })
}

// A reset skips messages. They are not consumed, and the audit log has what is needed to go back.
func TestSkippedMessagesAreNotConsumed(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.must("POST", "/topics", map[string]any{"name": "events", "queues": 1}, nil)
	r.must("POST", "/groups", map[string]any{"name": "readers"}, nil)
	send := func(n int) {
		for i := range n {
			r.must("POST", "/topics/events/messages", map[string]any{"body": fmt.Sprint(i)}, nil)
		}
	}
	send(3)
	r.must("PUT", "/groups/readers/offsets", map[string]any{"topic": "events", "to": "beginning"}, nil)
	if _, marks := r.call("GET", "/marks?group=readers", nil, nil); strings.Count(marks, "were reset") != 1 {
		t.Errorf("want one mark of the reset: %s", marks)
	}
	send(200)
	snapshot := func() *watch.Snapshot {
		snaps, err := r.console.Watcher.Snapshots(t.Context())
		if err != nil || len(snaps) == 0 {
			t.Fatalf("%d snapshots, %v", len(snaps), err)
		}
		return snaps[0]
	}
	lag := func() int64 {
		if g := snapshot().Groups["readers"]; g != nil {
			return g.Lag
		}
		return 0
	}
	testrun.Eventually(t, "the console knows the unread messages", func() bool { return lag() == 203 })
	r.must("PUT", "/groups/readers/offsets", map[string]any{"topic": "events", "to": "end", "confirm": "yes"}, nil)
	// Several looks at the cluster follow. None of them may take the new offset for consumption.
	testrun.Eventually(t, "the console knows the new offset", func() bool { return lag() == 0 })
	for last, looks := snapshot().At, 0; looks < 5; time.Sleep(time.Millisecond) {
		if s := snapshot(); s.At.After(last) {
			last = s.At
			looks++
			if s.Groups["readers"].Rate != 0 {
				t.Fatalf("the group consumes %v messages per second, want 0", s.Groups["readers"].Rate)
			}
		}
	}
	var page groupops.GroupPage
	if r.must("GET", "/groups/readers", nil, &page); len(page.Resets) != 1 || page.Resets[0].Skipped != 203 || page.Queues[0].Reset.IsZero() || !page.Queues[0].Stored.IsZero() {
		t.Errorf("the page of the group: %+v %+v", page.Resets, page.Queues)
	}
	var log accessops.AuditPage
	r.must("GET", "/audit?q=reset+offsets", nil, &log)
	if details := string(log.Entries[0].Details); !strings.Contains(details, `"skipped":203`) || !strings.Contains(details, `"oldOffsets":"broker-a 0:0"`) {
		t.Errorf("the audit log has %s", details)
	}
}

// The name of an exported file, its media type and the API document agree.
func TestExportIsJSONLines(t *testing.T) {
	t.Parallel()
	o := ops.Operations()[slices.IndexFunc(ops.Operations(), func(o *api.Operation) bool { return strings.HasSuffix(o.Path, "/export") })]
	content := ops.Describe(o, ops.Object{})["responses"].(ops.Object)["200"].(ops.Object)["content"].(ops.Object)
	r := start(t)
	r.must("POST", "/topics", map[string]any{"name": "%DLQ%workers", "queues": 1}, nil)
	for format, name := range map[string]string{"": ".jsonl", "csv": ".csv"} {
		req, _ := http.NewRequest("GET", r.server.URL+api.Prefix+"/dead-letters/workers/export?format="+format, nil)
		req.SetBasicAuth("admin", r.console.FirstPassword())
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		_ = resp.Body.Close()
		kind, _, _ := mime.ParseMediaType(resp.Header.Get("Content-Type"))
		if file := resp.Header.Get("Content-Disposition"); resp.StatusCode != http.StatusOK || !strings.HasSuffix(file, name) || content[kind] == nil {
			t.Errorf("format %q: %s, %s of type %s; the document has %v", format, resp.Status, file, kind, content)
		}
	}
}

// A spreadsheet program must not run what a message contains, and must show numbers as they are.
func TestCells(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"": "", "order 7": "order 7", "a=b": "a=b", "-5": "-5", "+1.5e3": "+1.5e3", "-.5": "-.5",
		"=1+2": "'=1+2", "@SUM(A1)": "'@SUM(A1)", "-": "'-", "-1+2": "'-1+2", "+cmd|' /C calc'!A0": "'+cmd|' /C calc'!A0", "-Inf": "'-Inf",
		"\t=1": "'\t'=1", "\r=1": "'\r'=1", "\n=1": "'\n'=1", "\x00=1": "'\x00=1", "＝1+2": "'＝1+2",
		"x;=1+2": "x;'=1+2", "x\t@A1": "x\t'@A1", "x\r\n+A1": "x\r\n'+A1", "=1;;＝2;-3": "'=1;;'＝2;'-3",
		`x;"=1"`: `x;'"=1"`, "a=1;b=2;": "a=1;b=2;", "{\r\n\t\"a\": -1}": "{\r\n\t\"a\": -1}",
	} {
		if got := api.Cells("", text)[1]; got != want {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
}

// A change is completed if the browser leaves the page meanwhile.
func TestChangeWithoutBrowser(t *testing.T) {
	t.Parallel()
	r := start(t)
	ctx, leave := context.WithCancel(t.Context())
	leave()
	req := httptest.NewRequestWithContext(ctx, "POST", api.Prefix+"/topics", strings.NewReader(`{"name":"orders"}`))
	req.SetBasicAuth("admin", r.console.FirstPassword())
	resp := httptest.NewRecorder()
	if r.console.ServeHTTP(resp, req); resp.Code != http.StatusOK {
		t.Errorf("%d %s", resp.Code, resp.Body)
	}
	r.must("GET", "/topics/orders", nil, nil)
}

// Creating what exists does not replace its settings, also if the console has not seen it yet.
func TestCreateWhatExists(t *testing.T) {
	t.Parallel()
	r := startWith(t, options{interval: time.Hour})
	r.must("GET", "/overview", nil, nil) // the console does not ask the brokers again
	group := protocol.NewSubscriptionGroupConfig("billing")
	group.RetryMaxTimes = 3
	if _, err := groupadmin.SetGroup(t.Context(), r.console.Admin, admin.Target{}, group); err != nil {
		t.Fatal(err)
	}
	if status, text := r.call("POST", "/groups", map[string]any{"name": "billing"}, nil); status != http.StatusBadRequest {
		t.Errorf("creating a group that exists: %d %s", status, text)
	}
	var page groupops.GroupPage
	if r.must("GET", "/groups/billing", nil, &page); page.Retries != 3 {
		t.Errorf("the group has %d retries", page.Retries)
	}
}

// The buttons name what they resend and delete, and do the same.
func TestResendWhatIsListed(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.must("POST", "/groups", map[string]any{"name": "workers"}, nil)
	dead := protocol.DeadLetterTopic("workers")
	r.must("POST", "/topics", map[string]any{"name": dead, "queues": 1}, nil)
	for _, body := range []string{"red", "red", "green", "green", "green"} {
		r.must("POST", "/topics/"+url.PathEscape(dead)+"/messages", map[string]any{"body": body}, nil)
	}
	check := func(query, resend string, canDelete bool) {
		t.Helper()
		text := r.page("/dead-letters/workers" + query)
		if !strings.Contains(text, "</svg>"+resend+"</button>") {
			t.Errorf("%s: there is no button %q", query, resend)
		}
		if got := strings.Contains(text, ">Delete all 5</button>"); got != canDelete {
			t.Errorf("%s: the button to delete all is shown: %t", query, got)
		}
	}
	resend := func(in map[string]any, want int64) {
		t.Helper()
		var job api.Done
		r.must("POST", "/dead-letters/workers/resend", in, &job)
		var state resend.JobState
		testrun.Eventually(t, "the job has ended", func() bool {
			r.must("GET", job.Location, nil, &state)
			return !state.Running()
		})
		if state.Total != want {
			t.Errorf("%v selected %d dead letters, want %d", in, state.Total, want)
		}
	}
	check("", "Resend all 5", true)
	check("?text=red", "Resend these 2", false)
	resend(map[string]any{"text": "red", "state": "open"}, 2)
	for i := range int64(2) { // these were never in a topic from which they could be resent
		r.console.Jobs.Mark("workers", topicadmin.Place{Broker: "broker-a", Offset: i})
	}
	check("", "Resend the 3 not resent yet", true)
	check("?state=open", "Resend these 3", false)
	check("?state=resent", "Resend these 2 again", false)
	resend(map[string]any{"state": "resent"}, 2)
	resend(nil, 3)
	resend(map[string]any{"state": "all"}, 5)
}

// Dead letters are not sent twice because two people press the button, and deleted ones do not count as resent.
func TestResendAtTheSameTime(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.must("POST", "/groups", map[string]any{"name": "workers"}, nil)
	dead := protocol.DeadLetterTopic("workers")
	store := func() {
		r.must("POST", "/topics", map[string]any{"name": dead, "queues": 1}, nil)
		for range 3 {
			r.must("POST", "/topics/"+url.PathEscape(dead)+"/messages", map[string]any{"body": "job"}, nil)
		}
	}
	store()
	var job api.Done
	r.must("POST", "/dead-letters/workers/resend", map[string]any{"rate": 0.01}, &job)
	if status, text := r.call("POST", "/dead-letters/workers/resend", nil, nil); status != http.StatusConflict {
		t.Errorf("a second job: %d %s", status, text)
	}
	r.must("DELETE", job.Location, nil, nil)
	var state resend.JobState
	testrun.Eventually(t, "the job has stopped", func() bool {
		r.must("GET", job.Location, nil, &state)
		return !state.Running()
	})
	r.must("POST", "/dead-letters/workers/resend", nil, &job)
	testrun.Eventually(t, "all are sent", func() bool {
		r.must("GET", job.Location, nil, &state)
		return !state.Running()
	})
	r.console.Jobs.Mark("workers", topicadmin.Place{Broker: "broker-a"})
	r.must("DELETE", "/topics/"+url.PathEscape(dead)+"?confirm=yes", nil, nil)
	if r.console.Jobs.HasResent("workers") {
		t.Error("dead letters that were deleted with their topic count as resent")
	}
}
