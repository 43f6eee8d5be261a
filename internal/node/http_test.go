// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestPanicOfAnHTTPHandlerIsLogged(t *testing.T) {
	t.Parallel()
	for value, logged := range map[any]bool{"nil map": true, http.ErrAbortHandler: false} {
		var log strings.Builder
		s := httptest.NewServer(logPanics(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(value) }), slog.New(slog.NewTextHandler(&log, nil))))
		if resp, err := s.Client().Get(s.URL + "/page"); err == nil {
			_ = resp.Body.Close()
			t.Errorf("%v: status %d, want a closed connection", value, resp.StatusCode)
		}
		s.Close()
		if strings.Contains(log.String(), "level=ERROR") != logged {
			t.Errorf("%v: the log has %q", value, &log)
		}
	}
}

func TestHeadersHaveTheStatedLimit(t *testing.T) {
	t.Parallel()
	s := httptest.NewUnstartedServer(nil)
	s.Config = newHTTP(newHealth(), http.NotFoundHandler(), profileAccess{}, slog.New(slog.DiscardHandler))
	s.Start()
	defer s.Close()
	for size, want := range map[int]int{20<<10 - 200: http.StatusOK, 20 << 10: http.StatusRequestHeaderFieldsTooLarge} {
		req, _ := http.NewRequest(http.MethodGet, s.URL+"/healthz", nil)
		req.Close = true
		req.Header.Set("Cookie", strings.Repeat("a", size))
		resp, err := s.Client().Do(req)
		if err != nil {
			t.Fatal(err)
		}
		_ = resp.Body.Close()
		if resp.StatusCode != want {
			t.Errorf("%d bytes: status %d, want %d", size, resp.StatusCode, want)
		}
	}
}
