// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// balancedBrowser reaches the consoles under one name, and each request goes to the next server.
type balancedBrowser struct {
	t       *testing.T
	client  http.Client
	servers []*server
	last    *server // has got the last request
}

func newBalancedBrowser(t *testing.T, servers []*server) *balancedBrowser {
	b := &balancedBrowser{t: t, servers: slices.Clone(servers)}
	b.client.Jar, _ = cookiejar.New(nil)
	dial := testport.Dialer(t)
	b.client.Transport = &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			b.last = b.servers[(slices.Index(b.servers, b.last)+1)%len(b.servers)]
			return dial(ctx, httpAddress.FindStringSubmatch(b.last.log.String())[1])
		},
	}
	return b
}

// expect sends a request such as "GET /topics", checks the status and a part of the body, and returns the body.
func (b *balancedBrowser) expect(request, input string, status int, want string) string {
	b.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	req, _ := http.NewRequest(method, "http://console.test"+path, strings.NewReader(input))
	if path == "/login" {
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	resp, err := b.client.Do(req)
	if err != nil {
		b.t.Fatal(err)
	}
	body, _ := io.ReadAll(resp.Body)
	_ = resp.Body.Close()
	if resp.StatusCode != status || !strings.Contains(string(body), want) {
		b.t.Fatalf("%s at %s: %d %s, want %d and %s", request, b.last.broker, resp.StatusCode, body, status, want)
	}
	return string(body)
}

func (b *balancedBrowser) expectEverywhere(request, input string, status int, want string) {
	b.t.Helper()
	for range b.servers {
		b.expect(request, input, status, want)
	}
}

func TestConsoleBehindABalancer(t *testing.T) { virtual.Test(t, testConsoleBehindABalancer) }

func testConsoleBehindABalancer(t *testing.T) {
	c := startCluster(t, 3)
	w := dial(t, c.master().broker)
	c.awaitSharing(c.servers, brokerName)
	c.admin("topic create orders --queues 1")
	c.admin("group create billing")
	for range 10 {
		w.send(outgoing{topic: "orders", body: []byte("order")})
	}
	for _, m := range w.readFrom("orders", 0, 0) {
		back := &protocol.SendBackRequest{Offset: m.PhysicalOffset, Group: "billing", DelayLevel: -1, OriginTopic: "orders"}
		w.must(protocol.ConsumerSendMsgBack, back, nil)
	}
	time.Sleep(2 * time.Second)

	b := newBalancedBrowser(t, c.servers)
	login := "name=admin&password=" + c.servers[0].firstPassword()
	b.expect("POST /login", login, 200, "Log out")
	b.expectEverywhere("GET /api/v1/account", "", 200, `"admin"`)

	const resend = "POST /api/v1/dead-letters/billing/resend"
	start := func(input string) (job string) {
		t.Helper()
		var started struct{ Location string }
		if err := json.Unmarshal([]byte(b.expect(resend, input, 200, "/jobs/")), &started); err != nil {
			t.Fatal(err)
		}
		return "/api/v1" + started.Location
	}
	t.Log("a slow job is known everywhere, and excludes other resends for longer than one claim lasts")
	job := start(`{"rate":0.01}`)
	b.expectEverywhere("GET "+job, "", 200, `"total":10`)
	time.Sleep(3 * protocol.ResendClaimTime)
	b.expectEverywhere(resend, "{}", 409, "are being resent")
	r := run(t, "", "dlq", "resend", "billing", "--all", "--to-group", "-n", c.clients().nameServer)
	if r.code != 1 || !protocol.ErrResendRunning.In(r.err) {
		t.Errorf("the command during a job: %+v", r)
	}
	b.expect("DELETE "+job, "", 200, "The job stops")
	b.expectEverywhere("GET "+job, "", 200, `"error":"stopped"`)

	t.Log("the next job sends the rest, and each server shows its outcome")
	job = start("{}")
	time.Sleep(5 * time.Second)
	b.expectEverywhere("GET "+job, "", 200, `"waiting":9`)
	if n := w.maxOffset(protocol.RetryTopic("billing"), 0); n != 10 {
		t.Errorf("%d copies of 10 dead letters", n)
	}

	t.Log("a job whose server dies does not block the dead letters")
	job = start(`{"rate":0.01,"state":"all"}`)
	b.last.kill()
	b.servers = slices.DeleteFunc(b.servers, func(s *server) bool { return s == b.last })
	time.Sleep(30 * time.Second)
	b.expectEverywhere("GET "+job, "", 200, "no longer reports")
	start(`{"state":"all"}`)

	t.Log("a logout also ends a copy of the cookie")
	site := &url.URL{Scheme: "http", Host: "console.test"}
	cookies := b.client.Jar.Cookies(site)
	b.expect("POST /logout", "", 200, "Log in")
	b.client.Jar.SetCookies(site, cookies)
	b.expectEverywhere("GET /api/v1/account", "", 401, "log in first")
	b.expect("GET /topics", "", 200, "Your session has ended")

	t.Log("a login works without a majority of the controllers")
	b.servers[0].kill()
	b.servers = b.servers[1:]
	b.expect("POST /login", login, 200, "Log out")
	b.expect("POST /logout", "", 200, "until the cluster can store the logout")
}
