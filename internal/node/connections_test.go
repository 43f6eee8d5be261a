// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"bufio"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"
)

// serveHTTP starts an HTTP server that closes connections only because of their number. It returns its address.
func serveHTTP(t *testing.T, open *connections) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := newHTTP(newHealth(), http.NotFoundHandler(), profileAccess{}, slog.New(slog.DiscardHandler))
	server.ReadTimeout, server.ReadHeaderTimeout, server.ConnState = time.Hour, time.Hour, open.changed
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { _ = server.Close() })
	return listener.Addr().String()
}

// Idle connections do not prevent health checks, and do not use all open files of the process.
func TestIdleConnectionsAreReplaced(t *testing.T) {
	t.Parallel()
	const limit = 4
	open := newConnections(limit)
	addr := serveHTTP(t, open)
	var first net.Conn
	for i := range 5 * limit {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = conn.Close() }()
		if first == nil {
			first = conn
		}
		_ = conn.SetDeadline(time.Now().Add(time.Minute))
		_, _ = io.WriteString(conn, "GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n")
		resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil {
			t.Fatalf("connection %d: %v", i, err)
		}
		_ = resp.Body.Close()
		for idle := false; !idle; time.Sleep(time.Millisecond) { // the server notices it after the response
			open.mu.Lock()
			idle = open.busy.Len() == 0
			if len(open.open) > limit {
				t.Errorf("%d connections are open", len(open.open))
			}
			open.mu.Unlock()
		}
	}
	if _, err := first.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("the oldest idle connection: %v, want it closed", err)
	}
}

// Clients that send their request slowly, or do not read the response, do not prevent health checks.
func TestSlowConnectionsAreReplaced(t *testing.T) {
	t.Parallel()
	const limit = 4
	addr := serveHTTP(t, newConnections(limit))
	for i := range 5 * limit {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = conn.Close() }()
		if i%limit != 0 {
			_, _ = io.WriteString(conn, "GET /healthz HTTP/1.1\r\nHost:")
			continue
		}
		_ = conn.SetDeadline(time.Now().Add(time.Minute))
		_, _ = io.WriteString(conn, "GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n")
		resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil {
			t.Fatalf("connection %d: %v", i, err)
		}
		_ = resp.Body.Close()
	}
}

// Thousands of clients that never complete their header must not need much memory.
func TestLongHeadersAreRefused(t *testing.T) {
	t.Parallel()
	open := newConnections(4)
	conn, err := net.Dial("tcp", serveHTTP(t, open))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	_, _ = io.WriteString(conn, "GET /healthz HTTP/1.1\r\nHost: localhost\r\nX: "+strings.Repeat("x", 24<<10)) // it does not end
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatal(err)
	}
	_ = resp.Body.Close()
	if resp.StatusCode != http.StatusRequestHeaderFieldsTooLarge {
		t.Errorf("status %d", resp.StatusCode)
	}
	for closed := false; !closed; time.Sleep(time.Millisecond) { // the server waits until the client has read the response
		open.mu.Lock()
		closed = len(open.open) == 0
		open.mu.Unlock()
	}
}
