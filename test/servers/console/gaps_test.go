// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package console_test

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/ops/deadletterops"
	"github.com/goddard-mq/goddard/internal/console/ops/groupops"
	"github.com/goddard-mq/goddard/internal/console/ops/messageops"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

// browse returns what a browser with a language gets for a link.
func (r *rig) browse(path, lang string) string {
	r.t.Helper()
	req, _ := http.NewRequest("GET", r.server.URL+path, nil)
	req.SetBasicAuth("admin", r.console.FirstPassword())
	req.Header.Set("Accept", "text/html")
	req.Header.Set("Accept-Language", lang)
	return r.text(req)
}

// shows checks that a page has a text.
func (r *rig) shows(path, text string) {
	r.t.Helper()
	if page := r.page(path); !strings.Contains(page, text) {
		r.t.Errorf("%s does not show %q:\n%s", path, text, page)
	}
}

func TestReasonsBeyondTheTenthAreCounted(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.must("POST", "/topics", map[string]any{"name": "orders", "queues": 1}, nil)
	for reason := range strings.FieldsSeq("a b c d e f g h i j k l") {
		r.must("POST", "/topics/orders/messages", map[string]any{"body": reason}, nil)
	}
	r.consume(client.Subscribe("orders", client.Filter{}, func(_ context.Context, m *client.Received) error {
		return client.DeadLetter(errors.New(string(m.Body)))
	}))
	testrun.Eventually(t, "all dead letters", func() bool {
		var p deadletterops.DeadLetterPage
		r.call("GET", "/dead-letters/billing", nil, &p)
		return p.Examined == 12
	})
	r.shows("/dead-letters/billing", "With other reasons: 2.")
}

func TestSearchForNamesSaysWhatItLeavesOut(t *testing.T) {
	t.Parallel()
	r := start(t)
	for _, c := range "abcdefghijklmnopq" {
		r.must("POST", "/topics", map[string]any{"name": "orders-" + string(c), "queues": 1}, nil)
	}
	testrun.Eventually(t, "a link to all topics", func() bool { return strings.Contains(r.page("/search?q=orders"), ">All 17</a>") })
}

func TestRetryOfAPoppedMessageCanBeSentAgain(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.must("POST", "/topics", map[string]any{"name": "my_story", "queues": 1}, nil)
	r.must("POST", "/groups", map[string]any{"name": "my_ship"}, nil)
	r.must("PUT", "/groups/my_ship/offsets", map[string]any{"topic": "my_story", "to": "beginning", "confirm": "yes"}, nil)
	r.must("POST", "/topics/my_story/messages", map[string]any{"body": "a"}, nil)
	var list messageops.MessageList
	testrun.Eventually(t, "a retry", func() bool {
		var in groupops.Received
		r.must("POST", "/groups/my_ship/receive", map[string]any{"topic": "my_story", "waitSeconds": 1, "invisibleSeconds": 1}, &in)
		r.call("GET", "/messages?topic="+url.QueryEscape("%RETRY%my_ship_my_story"), nil, &list)
		return len(list.Messages) > 0
	})
	r.shows(list.Messages[0].Path(), "all groups of topic my_story")
	var done api.Done
	if r.must("POST", list.Messages[0].Path()+"/resend", map[string]any{}, &done); !strings.Contains(done.Message, "topic my_story") {
		t.Errorf("the result is %q", done.Message)
	}
}

func TestDeletedGroupLeavesNoBrokenLink(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.must("POST", "/topics", map[string]any{"name": "orders", "queues": 1, "type": "FIFO"}, nil)
	r.must("POST", "/groups", map[string]any{"name": "billing"}, nil)
	r.must("PUT", "/groups/billing/offsets", map[string]any{"topic": "orders", "to": "beginning", "confirm": "yes"}, nil)
	r.shows("/topics/orders", `/groups/billing"`)
	r.must("DELETE", "/groups/billing?confirm=yes", nil, nil)
	r.shows("/topics/orders", "only its offsets are left")
	r.shows("/topics/orders", "Type: FIFO")
}

func TestAuditLogIsSearchedInChinese(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.must("POST", "/topics", map[string]any{"name": "orders"}, nil)
	for text, found := range map[string]bool{"创建": true, "删除": false} {
		if page := r.browse("/audit?servers=this&q="+url.QueryEscape(text), "zh"); strings.Contains(page, "<b>orders</b>") != found {
			t.Errorf("the search for %s:\n%s", text, page)
		}
	}
}

func TestFailedDownloadIsAPage(t *testing.T) {
	t.Parallel()
	r := start(t)
	if page := r.browse(api.Prefix+"/messages/export?topic=absent", "en"); !strings.Contains(page, `<p id="fault"`) {
		t.Errorf("a browser gets:\n%s", page)
	}
}

func TestSettingThatIsNotUsedSaysSo(t *testing.T) {
	t.Parallel()
	r := start(t)
	var done api.Done
	change := map[string]any{"key": "diskMaxUsedSpaceRatio", "value": "900"}
	r.must("PUT", "/brokers/"+r.cluster.Brokers[0].Addr+"/settings", change, &done)
	if !strings.Contains(done.Message, "95 is used") {
		t.Errorf("the result is %q", done.Message)
	}
}

func TestRequestForAPlanChangesNothing(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.must("POST", "/topics", map[string]any{"name": "orders", "queues": 1}, nil)
	var done api.Done
	if r.must("DELETE", "/plans/topics/orders?confirm=yes&dryRun=false", nil, &done); done.Plan == nil {
		t.Errorf("the result has no plan: %+v", done)
	}
	r.must("GET", "/topics/orders", nil, nil)
	if status, text := r.call("POST", "/plans/topics", map[string]any{"name": "other"}, nil); status != http.StatusNotFound {
		t.Errorf("a change that has no plan: %d %s", status, text)
	}
}
