// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusterkey

import (
	"context"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const patience = time.Minute

var (
	one   = strings.Repeat("1", minSize)
	other = strings.Repeat("2", minSize)
)

// open returns a key with the given content, or nil if that is empty.
func open(t testing.TB, shared string, optional bool) *Key {
	t.Helper()
	if shared == "" {
		return nil
	}
	file := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(file, []byte(shared+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	k, err := Open(Config{File: file, Optional: optional})
	if err != nil {
		t.Fatal(err)
	}
	return k
}

func TestOpen(t *testing.T) {
	t.Parallel()
	if k, err := Open(Config{}); k != nil || err != nil {
		t.Errorf("without a file: %v, %v", k, err)
	}
	dir := t.TempDir()
	_, err := Open(Config{File: filepath.Join(dir, "missing")})
	if err == nil || !strings.Contains(err.Error(), "--cluster-key-file") || !strings.Contains(err.Error(), "goddard key create") {
		t.Errorf("missing file: %v", err)
	}
	short := filepath.Join(dir, "short")
	if err := os.WriteFile(short, []byte("  secret  \n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(Config{File: short}); err == nil || !strings.Contains(err.Error(), "has 6 characters") || strings.Contains(err.Error(), "secret") {
		t.Errorf("short key: %v", err)
	}
}

// serve starts a server that answers a protected request and an open one.
func serve(t *testing.T, k *Key) (addr string) {
	t.Helper()
	answer := func(*remoting.Exchange) (*remoting.Command, error) { return &remoting.Command{}, nil }
	cfg := remoting.DefaultConfig()
	cfg.TLS = k.ServerConfig()
	s := remoting.NewServer(router.New(router.Config{Gate: router.Gate{Key: k}}, []router.Route{
		{Code: protocol.ControllerJoin, Access: router.Internal.On(router.Cluster), Handle: answer},
		{Code: protocol.ControllerGetMetadataInfo, Access: router.Get.On(router.Cluster), Handle: answer},
	}), cfg)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- s.Serve(l) }()
	t.Cleanup(func() {
		_ = s.Close()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	return l.Addr().String()
}

func TestRequests(t *testing.T) {
	t.Parallel()
	const refused = "refused" // the connection, not a request
	for _, row := range []struct {
		name           string
		server, client string
		optional       bool // at the server
		optionalClient bool
		join, query    string // result of both requests
	}{
		{name: "no keys"},
		{name: "same key", server: one, client: one},
		{name: "other key", server: one, client: other, join: refused, query: refused},
		{name: "client without the key", server: one, join: "needs the key of this cluster"},
		{name: "server without the key", client: one, join: refused, query: refused},
		{name: "optional at the server, client without a key", server: one, optional: true},
		{name: "optional at the server, client with another key", server: one, optional: true, client: other, join: refused, query: refused},
		{name: "optional at the client, server without a key", client: one, optionalClient: true},
		{name: "optional at the client, server with another key", server: other, client: one, optionalClient: true, join: "needs the key of this cluster"},
		{name: "optional at both, other keys", server: other, client: one, optional: true, optionalClient: true},
	} {
		t.Run(row.name, func(t *testing.T) {
			addr := serve(t, open(t, row.server, row.optional))
			client := remoting.NewClient(nil, open(t, row.client, row.optionalClient).Dial, remoting.DefaultConfig())
			defer func() { _ = client.Close() }()
			for code, want := range map[int32]string{protocol.ControllerJoin: row.join, protocol.ControllerGetMetadataInfo: row.query} {
				ctx, cancel := context.WithTimeout(t.Context(), patience)
				resp, err := client.Call(ctx, addr, &remoting.Command{Code: code})
				cancel()
				switch {
				case want == refused:
					if err == nil || !strings.Contains(err.Error(), "--cluster-key-file") {
						t.Errorf("%s: %+v, %v", protocol.CodeName(code), resp, err)
					}
				case err != nil:
					t.Errorf("%s: %v", protocol.CodeName(code), err)
				case want == "" && resp.Code != protocol.Success, want != "" && (resp.Code != protocol.NoPermission || !strings.Contains(resp.Remark, want)):
					t.Errorf("%s: %d %s, want %q", protocol.CodeName(code), resp.Code, resp.Remark, want)
				}
			}
		})
	}
}

// accept listens as a replication port and returns the results of AcceptReplication.
func accept(t testing.TB, k *Key) (addr string, accepted <-chan error) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	results, ended := make(chan error), make(chan struct{})
	go func() {
		defer close(ended)
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			secured, err := k.AcceptReplication(conn)
			if err == nil {
				_, err = secured.Write([]byte("log"))
			}
			_ = conn.Close()
			results <- err
		}
	}()
	t.Cleanup(func() {
		_ = l.Close()
		<-ended
	})
	return l.Addr().String(), results
}

func TestReplicationPort(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		name           string
		server, client string
		optional       bool
		requests       bool // the client wants to send requests
		ok             bool
	}{
		{name: "no keys", ok: true},
		{name: "same key", server: one, client: one, ok: true},
		{name: "other key", server: one, client: other},
		{name: "connection for another port", server: one, client: one, requests: true},
		{name: "client without the key", server: one},
		{name: "optional, client without the key", server: one, optional: true, ok: true},
	} {
		t.Run(row.name, func(t *testing.T) {
			addr, accepted := accept(t, open(t, row.server, row.optional))
			k := open(t, row.client, false)
			dial := k.DialReplication
			if row.requests {
				dial = k.Dial
			}
			conn, err := dial(t.Context(), addr)
			received := ""
			if err == nil {
				defer conn.Close()
				if row.client == "" {
					_, _ = conn.Write(make([]byte, 16)) // a report
				}
				b, _ := io.ReadAll(conn)
				received = string(b)
			}
			if err := <-accepted; (err == nil) != row.ok || (received == "log") != row.ok {
				t.Errorf("accepted: %v, received %q, want %v", err, received, row.ok)
			}
		})
	}
}

// FuzzAcceptReplication checks that no bytes of a client without the key make a replication port send something of the log.
func FuzzAcceptReplication(f *testing.F) {
	f.Add([]byte{0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 2})
	f.Add([]byte{0x16, 3, 1, 0, 5, 1, 0, 0, 1, 0})
	f.Add([]byte{})
	k := open(f, one, false)
	k.log = slog.New(slog.DiscardHandler)
	f.Fuzz(func(t *testing.T, sent []byte) {
		client, server := net.Pipe()
		received := make(chan struct{})
		go func() {
			defer close(received)
			_, _ = io.Copy(io.Discard, client)
		}()
		go func() {
			_, _ = client.Write(sent)
			_ = client.Close()
		}()
		if _, err := k.AcceptReplication(server); err == nil {
			t.Errorf("%x was accepted", sent)
		}
		_ = server.Close()
		<-received
	})
}
