// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestReady(t *testing.T) {
	t.Parallel()
	h := newHealth(RoleNameServer, RoleBroker)
	handler := newHTTP(h, http.NotFoundHandler(), profileAccess{}, slog.New(slog.DiscardHandler)).Handler
	ask := func(path string) (int, string) {
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
		return w.Code, w.Body.String()
	}
	full := ""
	steps := []struct {
		name   string
		do     func()
		status int
		body   string
	}{
		{"just begun", func() {}, 503, "name server: starting\nbroker: starting\n"},
		{"one role serves", func() { h.set(RoleNameServer) }, 503, "broker: starting\n"},
		{"the other tells how far it is", func() { h.ask(RoleBroker, func() []string { return []string{"recovering, 41 %"} }) }, 503, "broker: recovering, 41 %\n"},
		{"both serve", func() {
			h.ask(RoleBroker, func() []string {
				if full == "" {
					return nil
				}
				return []string{full}
			})
		}, 200, "ready\n"},
		{"trouble while running", func() { full = "the disk is full" }, 503, "broker: the disk is full\n"},
		{"over", func() { full = "" }, 200, "ready\n"},
		{"stopping", func() { h.set(RoleBroker, "stopping") }, 503, "broker: stopping\n"},
	}
	for _, s := range steps {
		s.do()
		if status, body := ask("/readyz"); status != s.status || body != s.body {
			t.Errorf("%s: %d %q, want %d %q", s.name, status, body, s.status, s.body)
		}
		if status, body := ask("/healthz"); status != 200 || body != "ok\n" {
			t.Errorf("%s: not live: %d %q", s.name, status, body)
		}
	}
}

// Profiles are for this machine, wherever the port listens.
func TestProfilesAreLocal(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		remotePprof bool
		peer, host  string
		proxy       string // header that a proxy adds
		status      int
	}{
		{false, "127.0.0.1:5000", "127.0.0.1:8080", "", http.StatusOK},
		{false, "127.0.0.1:5000", "localhost", "", http.StatusOK},
		{false, "[::1]:5000", "[::1]:8080", "", http.StatusOK},
		{false, "[::1]:5000", "[::1]", "", http.StatusOK},
		{false, "[::ffff:127.0.0.1]:5000", "localhost:8080", "", http.StatusOK},
		{false, "192.0.2.1:5000", "127.0.0.1:8080", "", http.StatusForbidden},
		{false, "[2001:db8::1]:5000", "localhost:8080", "", http.StatusForbidden},
		{false, "127.0.0.1:5000", "queue.example.com", "", http.StatusForbidden},
		{false, "127.0.0.1:5000", "", "", http.StatusForbidden},
		{false, "127.0.0.1:5000", "127.0.0.1:8080", "X-Forwarded-For", http.StatusForbidden},
		{false, "127.0.0.1:5000", "127.0.0.1:8080", "Forwarded", http.StatusForbidden},
		{false, "127.0.0.1:5000", "localhost", "X-Forwarded-Proto", http.StatusForbidden},
		{false, "127.0.0.1:5000", "localhost", "X-Envoy-Internal", http.StatusForbidden},
		{false, "127.0.0.1:5000", "localhost", "X-Real-IP", http.StatusForbidden},
		{false, "127.0.0.6:5000", "localhost", "", http.StatusForbidden},
		{true, "192.0.2.1:5000", "queue.example.com", "X-Forwarded-For", http.StatusOK},
	} {
		handler := newHTTP(newHealth(), http.NotFoundHandler(), profileAccess{everybody: tt.remotePprof}, slog.New(slog.DiscardHandler)).Handler
		for _, path := range []string{"", "heap", "cmdline", "symbol"} {
			r := httptest.NewRequest(http.MethodGet, "/debug/pprof/"+path, nil)
			r.RemoteAddr, r.Host = tt.peer, tt.host
			if tt.proxy != "" {
				r.Header.Set(tt.proxy, "192.0.2.1")
			}
			w := httptest.NewRecorder()
			if handler.ServeHTTP(w, r); w.Code != tt.status {
				t.Errorf("%q, %+v: status %d", path, tt, w.Code)
			}
		}
	}
}
