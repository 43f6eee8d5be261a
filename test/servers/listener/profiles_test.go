// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package listener_test

import (
	"encoding/base64"
	"io"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

func TestProfilesThroughAProxyNeedALogin(t *testing.T) {
	for flag, want := range map[string]struct{ anonymous, admin string }{
		"--auth":       {"401", "200"},
		"--auth=log":   {"403", "403"},
		"--auth=false": {"403", "403"},
	} {
		virtual.Run(t, flag, func(t *testing.T) {
			s := startSite(t, 1, "--console=true", "--set", trustHeader, flag)
			server := s.Servers[0]
			password := testrun.FirstPassword(server.Disk, server.Output())
			if password == "" {
				t.Fatal("no password is announced")
			}
			login := "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte("admin:"+password)) + "\r\n"
			for rest, status := range map[string]string{
				"HTTP/1.1\r\n": "200",
				"HTTP/1.0\r\n": want.anonymous,
				"HTTP/1.1\r\nX-Forwarded-Proto: https\r\n":         want.anonymous,
				"HTTP/1.1\r\nX-Forwarded-Proto: https\r\n" + login: want.admin,
			} {
				conn, err := s.dial(t.Context(), "10.8.0.1:8080")
				check(t, err)
				_, err = io.WriteString(conn, "PROXY TCP4 127.0.0.1 127.0.0.1 4711 8080\r\n"+
					"GET /debug/pprof/cmdline "+rest+"Host: localhost\r\nConnection: close\r\n\r\n")
				check(t, err)
				response, err := io.ReadAll(conn)
				check(t, err)
				_ = conn.Close()
				if _, got, _ := strings.Cut(string(response), " "); !strings.HasPrefix(got, status) {
					t.Errorf("%q: want %s, got %.200q", rest, status, got)
				}
			}
		})
	}
}
