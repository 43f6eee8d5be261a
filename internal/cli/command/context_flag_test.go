// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

import (
	"errors"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
)

// This test sets environment variables, so it cannot run in parallel.
func TestPrecedenceOfContexts(t *testing.T) {
	for _, name := range []string{"HOME", "XDG_CONFIG_HOME", "AppData"} {
		t.Setenv(name, t.TempDir())
	}
	saved := contexts{Current: "test", Contexts: map[string]NamedCluster{
		"test": {NameServers: []string{"test:1"}, AccessKey: "tester", SecretKey: "a"},
		"open": {NameServers: []string{"open:1"}},
		"prod": {NameServers: []string{"prod:1"}, AccessKey: "ops", SecretKey: "b", TLS: tlsconfig.Client{Enable: true}},
	}}
	if err := saved.Save(); err != nil {
		t.Fatal(err)
	}
	shell := map[string]string{
		ContextVariable:            "test",
		AccessKeyVariable:          "shell",
		TLSVariable:                "false",
		"NAMESRV_ADDR":             "shell:1",
		"GODDARD_CLUSTER_KEY_FILE": "missing.key",
	}
	for _, row := range []struct {
		args         string
		variables    map[string]string
		server, user string // Without a server, the arguments are invalid.
		tls          bool
	}{
		{"", nil, "test:1", "tester", false},
		{"", shell, "test:1", "shell", false},
		{"-n other:1", nil, "other:1", "", false},
		{"--context open", nil, "open:1", "", false},
		{"--context open", shell, "open:1", "", false},
		{"--context prod", shell, "prod:1", "ops", true},
		{args: "--context prod -n other:1"},
		{args: "--context unknown"},
		{args: "--context="},
	} {
		for name := range shell {
			t.Setenv(name, row.variables[name])
		}
		var c Connection
		cmd := &cobra.Command{Run: func(*cobra.Command, []string) {}, SilenceErrors: true, SilenceUsage: true}
		c.AddTo(cmd)
		cmd.SetArgs(strings.Fields(row.args))
		err := cmd.Execute()
		if row.server == "" {
			if !errors.As(err, new(UsageError)) {
				t.Errorf("%+v: got %v, want a UsageError", row, err)
			}
			continue
		}
		if err != nil || c.NameServers[0] != row.server || c.Credentials.AccessKey != row.user || (c.TLS != nil) != row.tls {
			t.Errorf("%+v: got %+v, %v", row, c, err)
		}
		a, err := c.Admin(0) // This reads the cluster key, and connects to nothing.
		if usesKeyOfShell := err != nil; usesKeyOfShell != (row.user == "shell") {
			t.Errorf("%+v: cluster key: %v", row, err)
		}
		if err == nil {
			_ = a.Close()
		}
	}
}
