// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package console_test

import (
	"encoding/json"
	"html"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/ops/messageops"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

// linkTo returns the address of the link with a text on a page, or "". Links are relative to the root of the console.
func linkTo(page, text string) string {
	for _, link := range regexp.MustCompile(`<a [^>]*href="([^"]*)"[^>]*>(.*?)</a>`).FindAllStringSubmatch(page, -1) {
		if strings.HasSuffix(link[2], text) {
			return "/" + strings.TrimLeft(html.UnescapeString(link[1]), "./")
		}
	}
	return ""
}

// exportedIDs follows the link Export of a page, and returns the sorted ids in the file.
func (r *rig) exportedIDs(page string) (ids []string) {
	r.t.Helper()
	link := strings.Replace(strings.TrimPrefix(linkTo(page, "Export"), api.Prefix), "format=csv", "format=jsonl", 1)
	var text string
	testrun.Eventually(r.t, "the earlier exports have ended", func() bool {
		var status int
		status, text = r.call("GET", link, nil, nil)
		return status != http.StatusTooManyRequests
	})
	for line := range strings.Lines(text) {
		var m struct{ ID string }
		if err := json.Unmarshal([]byte(line), &m); err != nil || m.ID == "" {
			r.t.Fatalf("%s has the line %s", link, line)
		}
		ids = append(ids, m.ID)
	}
	slices.Sort(ids)
	return ids
}

// listedIDs returns the sorted ids on all pages of a search.
func (r *rig) listedIDs(query string) (ids []string) {
	r.t.Helper()
	for before := ""; ; {
		var list messageops.MessageList
		r.must("GET", "/messages?"+query+"&before="+url.QueryEscape(before), nil, &list)
		for _, m := range list.Messages {
			ids = append(ids, m.ID)
		}
		if list.Older.IsZero() {
			slices.Sort(ids)
			return ids
		}
		before = list.Older.Format(time.RFC3339Nano)
	}
}

func TestExportHasTheMatchesOfEverySearchOnEveryPage(t *testing.T) {
	t.Parallel()
	r := startWithTopic(t, options{brokers: 2})
	for i := range 26 {
		batch := numbered(10)
		for _, m := range batch {
			m.Keys = []string{"shared"}
		}
		r.produce("orders", batch)
		if i == 0 {
			r.sendOrders("single")
		}
	}
	r.must("POST", "/topics/orders/messages", map[string]any{"body": "later", "keys": "timed", "delaySeconds": 3600}, nil)
	var single messageops.MessagePage
	row := r.find("topic=orders&text=single")
	r.must("GET", row.Path(), nil, &single)
	for query, want := range map[string]int{
		"topic=orders&since=1h":               261,
		"topic=orders&text=order+3+":          26,
		"topic=orders&key=shared":             260,
		"key=shared&text=order+3":             26,
		"topic=orders&key=timed":              1,
		"key=timed":                           1,
		"key=" + single.ID:                    1,
		"key=" + single.OffsetID:              1,
		"topic=orders&key=" + single.OffsetID: 1,
	} {
		var listed []string
		testrun.Eventually(t, query+" lists its matches", func() bool {
			listed = r.listedIDs(query)
			return len(listed) == want
		})
		for path := "/messages?" + query; path != ""; {
			page := r.page(path)
			if exported := r.exportedIDs(page); !slices.Equal(exported, listed) {
				t.Errorf("the export of %s has %d messages, want the %d listed ones", path, len(exported), want)
			}
			path = linkTo(page, "Older messages")
		}
	}
	if link := linkTo(r.page("/messages?topic=orders&since=1h"), "Export"); strings.Contains(link, "since=1h") {
		t.Errorf("the export would read the time again: %s", link)
	}
	scan := "/messages/search?topic=orders&key=" + single.OffsetID
	var found messageops.ScanResult
	r.must("GET", scan, nil, &found)
	if ids := r.exportedIDs(r.page(scan)); len(found.Messages) != 1 || !slices.Equal(ids, []string{single.ID}) {
		t.Errorf("a search by content for an offset id finds %+v, and exports %v", found.Messages, ids)
	}
	for _, key := range []string{single.ID, single.OffsetID} {
		if page := r.page("/messages?text=absent&key=" + key); !strings.Contains(page, "do not contain the text") {
			t.Errorf("an existing key with another text:\n%s", page)
		}
	}
}

func TestMistakeInASearchKeepsItsForm(t *testing.T) {
	t.Parallel()
	r := startWithTopic(t, options{})
	for _, path := range []string{"/messages", "/messages/search", "/timers", "/audit", "/events"} {
		for _, times := range []string{"since=yesterday", "since=2026-12-28&until=2026-12-27"} {
			page := r.page(path + "?topic=orders&q=orders&" + times)
			typed, _ := url.ParseQuery(times)
			_, form, _ := strings.Cut(page, "<main")
			kept := strings.Contains(form, `name="since" value="`+typed.Get("since")+`"`) && strings.Contains(form, "orders")
			if !kept || !strings.Contains(form, `role="alert">From: `) {
				t.Errorf("%s?%s:\n%s", path, times, form)
			}
		}
	}
}

func TestTimedMessagesWithOneDueTimeHavePages(t *testing.T) {
	t.Parallel()
	const count = 620
	r := startWithTopic(t, options{brokers: 2})
	due := client.At(time.Now().Add(time.Hour))
	for _, m := range numbered(count) {
		m.Topic, m.Delivery = "orders", due
		if _, err := r.console.Producer.Send(t.Context(), m); err != nil {
			t.Fatal(err)
		}
	}
	var first, second messageops.TimerList
	testrun.Eventually(t, "all messages wait", func() bool {
		r.must("GET", "/timers", nil, &first)
		return first.Total == count
	})
	r.must("GET", linkTo(r.page("/timers"), "Later messages"), nil, &second)
	ids := map[string]bool{}
	for _, timer := range append(first.Timers, second.Timers...) {
		ids[timer.ID] = true
	}
	if n := len(first.Timers) + len(second.Timers); len(ids) != count || n != count || second.Cursor != "" || second.Matching != count {
		t.Errorf("two pages have %d rows with %d of %d messages, and then the cursor %q", n, len(ids), second.Matching, second.Cursor)
	}
}
