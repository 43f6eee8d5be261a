// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestHealth(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/readyz":
			http.Error(w, "broker: the disk is full", http.StatusServiceUnavailable)
		case "/healthz":
			http.Redirect(w, r, "/login", http.StatusFound)
		}
	}))
	defer server.Close()
	addr := server.Listener.Addr().String()
	for line, want := range map[string]string{
		addr:                      "not ready: 503 Service Unavailable: broker: the disk is full",
		addr + " --check serving": "",
		addr + " --check live":    "302",
		addr + " --check well":    "--check must be",
		server.URL:                "not of the form HOST:PORT",
	} {
		cmd := NewHealth()
		cmd.SetArgs(strings.Fields(line + " --timeout 1m"))
		cmd.SetOut(io.Discard)
		cmd.SetErr(io.Discard)
		err := cmd.ExecuteContext(t.Context())
		if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %v, want %q", line, err, want)
		}
	}
}
