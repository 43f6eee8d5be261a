// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package console_test

import (
	"encoding/json"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/ops"
	"github.com/goddard-mq/goddard/internal/console/ops/messageops"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

// raw sends a body as it is.
func (r *rig) raw(request, body string) (*http.Response, string) {
	r.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	req, err := http.NewRequest(method, r.server.URL+api.Prefix+path, strings.NewReader(body))
	if err != nil {
		r.t.Fatal(err)
	}
	req.SetBasicAuth("admin", r.console.FirstPassword())
	return fetch(r.t, http.DefaultClient, req)
}

func fetch(t *testing.T, c *http.Client, req *http.Request) (*http.Response, string) {
	t.Helper()
	resp, err := c.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp, string(text)
}

func startWithOrders(t *testing.T) *rig {
	t.Helper()
	r := start(t)
	r.must("POST", "/topics", ops.Object{"name": "orders", "queues": 1}, nil)
	r.must("POST", "/groups", ops.Object{"name": "billing"}, nil)
	r.must("POST", "/topics/orders/messages", ops.Object{"body": "first"}, nil)
	return r
}

func TestBadInputIsTheClientsFault(t *testing.T) {
	t.Parallel()
	r := startWithOrders(t)
	const send = "POST /topics/orders/messages"
	for _, row := range []struct{ request, body, cause string }{
		{"GET /messages?topic=orders&since=2026-12-28&until=2026-12-27", "", "begins after its end"},
		{"GET /timers?since=2d&until=1d", "", "begins after its end"},
		{"GET /audit?since=1d&until=2d", "", "begins after its end"},
		{"GET /messages?topic=orders&since=01/02/2026", "", "year first"},
		{"GET /messages?topic=%RETRY%billing", "", "%25"},
		{"GET /messages/orders/nobody:0@0", "", "nobody"},
		{"GET /messages/orders/nobody:0@0/body", "", "nobody"},
		{"POST /messages/orders/nobody:0@0/resend", "{}", "nobody"},
		{"GET /brokers/nobody", "", "nobody"},
		{"DELETE /groups/billing?offsets=maybe", "", "true or false"},
		{"POST /topics", `{"name": "t", "queues": -1}`, "at least one"},
		{"PUT /brokers/broker-a/settings", `{"key": "fileReservedTime", "value": "1\n2"}`, "several lines"},
		{"PUT /brokers/broker-a/settings", `{"key": "fileReservedTime", "value": "long"}`, "fileReservedTime"},
		{send, `{"body": "` + strings.Repeat("x", 5<<20) + `"}`, "at most 4194304"},
		{send, `{"body": "m", "delaySeconds": 9223372036854775807}`, "delaySeconds"},
		{send, `{"body": "m", "deliverAt": "400d"}`, "timer"},
		{send, `{"body": 1}`, "body: want a string, got number"},
		{send, `{"body": "m", "delaySeconds": "10m"}`, "delaySeconds: want a whole number"},
		{send, `{"body": "m", "properties": {"a.b": 1}}`, "properties.a.b: want a string, got number"},
		{send, `["m"]`, "the body: want an object, got array"},
		{send, `{"body": "m", "deliverAt": true}`, "deliverAt"},
		{send, `{"body": "m", "deliverAt": "1h", "other": 1}`, "other"},
		{send, `{"body": "a"} {"body": "b"}`, "after top-level value"},
		{send, "{\"body\": \"\xcf\xfb\xcf\xa2\"}", "UTF-8"},
		{"POST /topics/a%20b/messages", `{"body": "m"}`, "a b"},
	} {
		if resp, text := r.raw(row.request, row.body); resp.StatusCode/100 != 4 || !strings.Contains(text, row.cause) {
			t.Errorf("%s %.60s: %s %s", row.request, row.body, resp.Status, text)
		}
	}
}

func TestTimesAndTextsAsPeopleWriteThem(t *testing.T) {
	t.Parallel()
	r := startWithOrders(t)
	soon := time.Now().Add(time.Hour).Truncate(time.Second).UTC()
	forms := []string{fmt.Sprint(soon.Unix()), fmt.Sprintf(`"@%d"`, soon.UnixMilli()), soon.Format(`"2006/1/2 15:04:05"`), soon.Format(`"` + time.RFC3339 + `"`)}
	for _, at := range append(forms, `"1d"`) {
		if resp, text := r.raw("POST /topics/orders/messages", "\ufeff"+`{"body": "m", "deliverAt": `+at+`}`); resp.StatusCode != http.StatusOK {
			t.Fatalf("deliverAt %s: %s", at, text)
		}
	}
	var timers messageops.TimerList
	testrun.Eventually(t, "the timed messages", func() bool { r.must("GET", "/timers", nil, &timers); return len(timers.Timers) == len(forms)+1 })
	r.must("GET", "/timers?since=10m&until=2h", nil, &timers)
	if len(timers.Timers) != len(forms) {
		t.Errorf("due within two hours: %+v", timers.Timers)
	}
	for _, timer := range timers.Timers {
		if timer.Due.Sub(soon).Abs() > time.Second {
			t.Errorf("due at %v, want %v", timer.Due, soon)
		}
	}
	for _, since := range []string{"10m", "2020-12-27 9:02", "2020-12-27T09:02:00Z"} {
		var found messageops.MessageList
		if r.must("GET", "/messages?topic=orders&since="+url.QueryEscape(since), nil, &found); len(found.Messages) != 1 {
			t.Errorf("since %s: %+v", since, found.Messages)
		}
	}
	for body, warning := range map[string]string{`"keys": "ka,kb"`: "one key", `"deliverAt": "@179845840"`: "in the past", `"delaySeconds": -5.0`: "in the past"} {
		resp, text := r.raw("POST /topics/orders/messages", `{"body": "m", `+body+`}`)
		if resp.StatusCode != http.StatusOK || !strings.Contains(text, warning) || !strings.Contains(resp.Header.Get("Goddard-Warning"), warning) {
			t.Errorf("%s: %s %v", body, text, resp.Header)
		}
	}
	testrun.Eventually(t, "the message with the key ka,kb", func() bool {
		var found messageops.MessageList
		r.must("GET", "/messages?topic=orders&key=ka,kb", nil, &found)
		return len(found.Messages) == 1 && len(found.Messages[0].Keys) == 1
	})
}

func TestOpenAPIIntegersHaveASize(t *testing.T) {
	t.Parallel()
	text, err := json.Marshal(ops.Document(ops.Operations()))
	if err != nil {
		t.Fatal(err)
	}
	all, sized := strings.Count(string(text), `"type":"integer"`), regexp.MustCompile(`"format":"int(32|64)","type":"integer"`).FindAll(text, -1)
	if all == 0 || all != len(sized) || !regexp.MustCompile(`"endOffset":\{[^}]*"int64"`).Match(text) {
		t.Errorf("%d of %d integers have a format, or offsets are not int64", len(sized), all)
	}
}

func TestBelowThePathOfAProxy(t *testing.T) {
	t.Parallel()
	r := startWithOrders(t)
	target, _ := url.Parse(r.server.URL)
	links := regexp.MustCompile(`\s(?:href|src|action|data-tail)="([^"]*)"`)
	for _, header := range []string{"", "/tools/mq", "//other.example", `/a"b`} {
		proxy := httptest.NewServer(http.StripPrefix("/tools/mq", &httputil.ReverseProxy{Rewrite: func(p *httputil.ProxyRequest) {
			p.SetURL(target)
			p.Out.Host = p.In.Host
			p.Out.Header.Set("X-Forwarded-Prefix", header)
		}}))
		defer proxy.Close()
		root := proxy.URL + "/tools/mq/"
		jar, _ := cookiejar.New(nil)
		browser := &http.Client{Jar: jar, CheckRedirect: func(req *http.Request, _ []*http.Request) error {
			if !strings.HasPrefix(req.URL.String(), root) {
				return fmt.Errorf("redirected to %s", req.URL)
			}
			return nil
		}}
		visit := func(method, path string, form url.Values, want string) {
			t.Helper()
			req, _ := http.NewRequest(method, root+path, strings.NewReader(form.Encode()))
			req.Header.Set("Accept", "text/html")
			req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
			resp, page := fetch(t, browser, req)
			if resp.StatusCode != http.StatusOK || resp.Request.URL.Path != "/tools/mq/"+want {
				t.Fatalf("header %q, %s: %s at %s", header, path, resp.Status, resp.Request.URL)
			}
			for _, m := range links.FindAllStringSubmatch(page, -1) {
				if to, err := resp.Request.URL.Parse(html.UnescapeString(m[1])); err != nil || !strings.HasPrefix(to.String(), root) {
					t.Errorf("header %q: page %s links to %s", header, path, m[1])
				} else if _, rest, _ := strings.Cut(to.Path, "/assets/"); rest != "" && to.Path != "/tools/mq/assets/"+rest {
					t.Errorf("header %q: page %s loads %s", header, path, to)
				}
			}
		}
		visit("GET", "topics/orders", nil, "login")
		visit("POST", "login", url.Values{"name": {"admin"}, "password": {r.console.FirstPassword()}, "next": {"/topics/orders"}}, "topics/orders")
		for _, path := range []string{"", "groups/billing", "messages/orders/broker-a:0@0", "reference"} {
			visit("GET", path, nil, path)
		}
		visit("POST", "logout", nil, "login")
	}
}
