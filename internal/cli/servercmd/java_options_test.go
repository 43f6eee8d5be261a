// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func loadWithEnviron(t *testing.T, r roles, environ []string, args ...string) *settings {
	t.Helper()
	f, cmd := new(serverFlags), new(cobra.Command)
	f.addTo(cmd, r)
	if err := cmd.Flags().Parse(args); err != nil {
		t.Fatal(err)
	}
	s, err := f.load(cmd.Flags(), r, environ)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestEveryServerEnforcesTLSForAJavaOption(t *testing.T) {
	t.Parallel()
	for _, variable := range []string{"JAVA_OPT", "JAVA_OPT_EXT"} {
		for _, tt := range []struct {
			roles roles
			flags string
		}{
			{roles{nameServer: true}, ""},
			{roles{broker: true}, ""},
			{roles{controller: true}, "--join localhost"},
			{roles{proxy: true}, "-n localhost"},
			{roles{console: true}, "-n localhost"},
			{roles{nameServer: true, broker: true, console: true, proxy: true}, ""},
		} {
			environ := []string{variable + "=-server -Xmx1g -Dtls.server.mode=enforcing"}
			s := loadWithEnviron(t, tt.roles, environ, strings.Fields(tt.flags)...)
			if mode := s.node.TLS.Settings.Mode; mode != "enforcing" {
				t.Errorf("%s, %+v: the mode is %q", variable, tt.roles, mode)
			}
		}
	}
}

func TestPrecedenceOfJavaOptions(t *testing.T) {
	t.Parallel()
	const enforcing = "JAVA_OPT=-Dtls.server.mode=enforcing"
	const forEveryJVM = "JAVA_TOOL_OPTIONS=-Dtls.server.mode=enforcing"
	file := writeFile(t, filepath.Join(t.TempDir(), "f"), "tls.server.mode=disabled\n")
	for _, tt := range []struct {
		name          string
		environ, args []string
		want          string
	}{
		{"the main file", []string{enforcing}, []string{"-c", file}, "enforcing"},
		{"the TLS file", []string{enforcing + ` -Dtls.config.file="` + file + `"`}, nil, "enforcing"},
		{"the TLS file alone", []string{`JAVA_OPT=-Dtls.config.file="` + file + `"`}, nil, "disabled"},
		{"a variable", []string{enforcing, "GODDARD_TLS_SERVER_MODE=permissive"}, nil, "permissive"},
		{"a flag", []string{enforcing}, []string{"--set", "tls.server.mode=permissive"}, "permissive"},
		{"ignored", []string{enforcing}, []string{"--ignore-setting", "tls.server.mode"}, ""},
		{"a variable of every JVM", []string{forEveryJVM}, nil, ""},
		{"a variable of every JVM, as a script", []string{forEveryJVM}, []string{"--as-script"}, "enforcing"},
	} {
		if got := loadWithEnviron(t, roles{broker: true}, tt.environ, tt.args...).node.TLS.Settings.Mode; got != tt.want {
			t.Errorf("%s: the mode is %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestJavaOptionsOfBrokerAndProxy(t *testing.T) {
	t.Parallel()
	environ := []string{
		"NAMESRV_ADDR=variable:1",
		"JAVA_OPT=-Drocketmq.namesrv.addr=a:1;b:1 -Dtls.ciphers=TLS_AES_256_GCM_SHA384 -DaclEnable=true",
	}
	want := []string{"a:1", "b:1"}
	broker := loadWithEnviron(t, roles{broker: true}, environ)
	if got := broker.node.Broker.Names.Addrs; !slices.Equal(got, want) {
		t.Errorf("the broker has the name servers %q", got)
	}
	if broker.node.Access == nil && broker.accessFault == nil {
		t.Error("the broker would start without access control")
	}
	if got := broker.loaded.Unsupported(); len(got) != 1 || !strings.Contains(got[0], "JAVA_OPT: tls.ciphers") {
		t.Errorf("reasons not to start: %q", got)
	}
	proxy := loadWithEnviron(t, roles{proxy: true}, []string{"JAVA_OPT=-Drocketmq.namesrv.addr=a:1;b:1"})
	if got := proxy.node.Proxy.NameServers; !slices.Equal(got, want) {
		t.Errorf("the proxy has the name servers %q", got)
	}
	if got := loadWithEnviron(t, roles{broker: true}, environ, "--ignore-setting", "tls.ciphers").loaded.Unsupported(); len(got) > 0 {
		t.Errorf("with --ignore-setting: %q", got)
	}
}
