// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"runtime"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
)

func TestPageSaysSinceWhenItHasNoAnswer(t *testing.T) {
	t.Parallel()
	s := startServer(t, nil)
	b := openBrowser(t, s)
	b.login()
	signal := func(sig os.Signal) {
		if err := s.process.Signal(sig); err != nil {
			t.Fatal(err)
		}
	}
	t.Cleanup(func() { _ = s.process.Kill() }) // a frozen process ignores SIGTERM
	const healthy = `document.querySelector("main").innerText.includes("Everything works.")`
	const stale = `/No answer from the server since .*\d\d:\d\d:\d\d/.test(document.querySelector("main").innerText)`
	b.until(healthy)
	signal(syscall.SIGSTOP)
	b.until(stale + " && !" + healthy)
	b.screenshot("overview-stale", false)
	signal(syscall.SIGCONT)
	b.until("!" + stale)
	b.open("/account") // a page that does not update itself
	signal(syscall.SIGKILL)
	b.until(stale)
}

func TestChangeIsNotSentIfItsPlanFails(t *testing.T) {
	t.Parallel()
	s := startServer(t, nil)
	if err := s.call("POST", "/topics", map[string]any{"name": "orders", "queues": 1}, nil); err != nil {
		t.Fatal(err)
	}
	target, err := url.Parse(s.url)
	if err != nil {
		t.Fatal(err)
	}
	var planError atomic.Pointer[string]
	var changes atomic.Int32
	forward := httputil.NewSingleHostReverseProxy(target)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		isPlan := strings.Contains(r.URL.Path, "/plans/")
		if body := planError.Load(); body != nil && isPlan {
			http.Error(w, *body, http.StatusBadGateway)
			return
		}
		if r.Method == http.MethodPut && !isPlan {
			changes.Add(1)
		}
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	s.url = proxy.URL

	b := openBrowser(t, s)
	b.login()
	b.open("/topics/orders")
	b.dialog("[data-open=settings]", "")
	b.set("queues", "2")
	for body, want := range map[string]string{`{"error":"timeout"}`: "timeout", "<html>": "The server does not respond"} {
		planError.Store(&body)
		b.press("#settings [type=submit]", "")
		b.find("#settings .error", "The change was not sent, because its check failed: "+want)
	}
	planError.Store(nil)
	b.follow("#settings [type=submit]", "")
	if n := changes.Load(); n != 1 {
		t.Errorf("%d changes were sent, want only the last one", n)
	}
}

func TestChartColoursAndServerLoad(t *testing.T) {
	t.Parallel()
	b := openBrowser(t, startServer(t, nil))
	b.login()
	b.until(`(() => {
		const entry = [...document.querySelectorAll(".legend span")].find(e => e.innerText.includes("Refused"));
		const [red, green] = getComputedStyle(entry.querySelector(".key")).color.match(/\d+/g).map(Number);
		return red > green;
	})()`)
	b.open("/servers")
	b.find("#resources", "Cores:")
	b.find("#resources", "Free:")
	if runtime.GOOS == "linux" {
		b.find("#resources", "Limit:")
	}
	b.accessible()
	b.screenshot("servers-load", false)
}
