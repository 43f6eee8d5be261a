// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusterkey

import (
	"errors"
	"net"
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/goddard-mq/goddard/internal/text/textfile"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func setKeys(k *Key, current, next string) error {
	return errors.Join(os.WriteFile(k.file, []byte(current), 0o600), os.WriteFile(k.file+nextSuffix, []byte(next), 0o600), k.reload())
}

// advance takes a key through the first steps of a change from one to other.
func advance(t *testing.T, k *Key, steps int) *Key {
	t.Helper()
	for _, files := range []keyFiles{{one, other}, {other, ""}}[:steps] {
		if err := setKeys(k, files.current, files.next); err != nil {
			t.Fatal(err)
		}
	}
	return k
}

// joiner returns a function that reports whether a request which needs the key is served. It keeps its connection.
func joiner(t *testing.T, k *Key, addr string) func() bool {
	client := remoting.NewClient(nil, k.Dial, remoting.DefaultConfig())
	t.Cleanup(func() { _ = client.Close() })
	return func() bool {
		resp, err := client.Call(t.Context(), addr, &remoting.Command{Code: protocol.ControllerJoin})
		return err == nil && resp.Code == protocol.Success
	}
}

func TestServersOneStepApartConnect(t *testing.T) {
	t.Parallel()
	for server := range 3 {
		addr := serve(t, advance(t, open(t, one, false), server))
		for client := range 3 {
			if got := joiner(t, advance(t, open(t, one, false), client), addr)(); got != (max(server-client, client-server) < 2) {
				t.Errorf("server after %d steps, client after %d: served = %t", server, client, got)
			}
		}
	}
}

func TestRemovedKeyEndsItsRequestConnections(t *testing.T) {
	t.Parallel()
	server, peer := open(t, one, false), open(t, one, false)
	addr := serve(t, server)
	outdated, prepared := joiner(t, open(t, one, false), addr), joiner(t, peer, addr)
	if !outdated() || !prepared() {
		t.Fatal("not served before the change")
	}
	advance(t, peer, 1)
	advance(t, server, 2)
	if outdated() {
		t.Error("an open connection keeps the rights of the old key")
	}
	prepared() // finds its connection closed
	if !prepared() {
		t.Error("a peer with both keys does not connect again")
	}
}

func TestRemovedKeyEndsReplication(t *testing.T) {
	t.Parallel()
	for changed := range 2 {
		synctest.Test(t, func(t *testing.T) {
			keys := []*Key{open(t, one, false), open(t, one, false)}
			near, far := net.Pipe()
			ended := make(chan error, 1)
			go func() {
				conn, err := keys[0].AcceptReplication(far)
				if err == nil {
					_, err = conn.Read(make([]byte, 1))
				}
				ended <- err
			}()
			if _, err := keys[1].connect(t.Context(), near, replication); err != nil {
				t.Fatal(err)
			}
			for steps := range 3 {
				advance(t, keys[changed], steps)
				if synctest.Wait(); (len(ended) == 1) != (steps == 2) {
					t.Fatalf("side %d after %d steps: %d connections have ended", changed, steps, len(ended))
				}
			}
		})
	}
}

func TestBadKeyFilesChangeNothing(t *testing.T) {
	t.Parallel()
	k := open(t, one, false)
	before := k.ring.Load()
	for files, want := range map[keyFiles]string{{"", ""}: "has 0 characters", {one, "short"}: "key.next", {other, ""}: "at the next start"} {
		if err := setKeys(k, files.current, files.next); err == nil || !strings.Contains(err.Error(), want) || k.ring.Load() != before {
			t.Errorf("%v: %v, want %q and the same keys", files, err, want)
		}
	}
}

func TestKeyFileHasALimit(t *testing.T) {
	t.Parallel()
	file := open(t, one, false).file
	if err := os.Truncate(file, textfile.MaxSize+1); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(Config{File: file}); err == nil || !strings.Contains(err.Error(), "more than 64 MiB") {
		t.Errorf("a huge key file: %v", err)
	}
}
