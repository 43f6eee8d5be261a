// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusterkey

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestKeyFilesOfEditors(t *testing.T) {
	t.Parallel()
	utf16 := func(text string) string { return "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00" }
	marked, wide := "\ufeff"+one+"\r\n", utf16(one+"\r\n")

	type server struct {
		key  *Key
		dial func(context.Context, string) (net.Conn, error)
	}
	current := func(content string) server {
		file := filepath.Join(t.TempDir(), "key")
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		k, err := Open(Config{File: file})
		if err != nil {
			t.Fatal(err)
		}
		return server{k, k.Dial}
	}
	for _, row := range []struct {
		name    string
		a, b    server
		refused bool
	}{
		{"with and without a mark", current(marked), current(one), false},
		{"UTF-16 and UTF-8", current(wide), current(one), false},
		{"UTF-16 and a mark", current(wide), current(marked), false},
		{"other keys with a mark", current(marked), current("\ufeff" + other), true},
	} {
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			for _, ends := range [][2]server{{row.a, row.b}, {row.b, row.a}} {
				client := remoting.NewClient(nil, ends[0].dial, remoting.DefaultConfig())
				ctx, cancel := context.WithTimeout(t.Context(), patience)
				resp, err := client.Call(ctx, serve(t, ends[1].key), &remoting.Command{Code: protocol.ControllerJoin})
				if (err != nil) != row.refused || err == nil && resp.Code != protocol.Success {
					t.Errorf("%+v, %v", resp, err)
				}
				cancel()
				_ = client.Close()
			}
		})
	}
}
