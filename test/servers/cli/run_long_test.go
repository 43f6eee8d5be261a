// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cli_test

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/goddard-mq/goddard/internal/cli/servercmd"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestStartFails(t *testing.T) {
	t.Parallel()
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = taken.Close() }()
	addr := taken.Addr().String()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, []byte("brokerName=a\nflushDiskTyp=ASYNC_FLUSH\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	locked := t.TempDir()
	start(t, quiet(t, "server", "--data", locked)...)

	tests := []struct {
		name    string
		environ []string
		args    []string
		code    int
		says    []string // what the one line on standard error names
	}{
		{name: "port of the name server in use", args: []string{"nameserver", "--nameserver-listen", addr}, code: 1, says: []string{"name server", addr, "in use", "--nameserver-listen"}},
		{name: "port of the broker in use", args: []string{"server", "--broker-listen", addr}, code: 1, says: []string{"broker", addr, "in use", "--broker-listen"}},
		{name: "port for HTTP in use", args: []string{"nameserver", "--http-listen", addr}, code: 1, says: []string{"HTTP server", addr, "in use", "--http-listen"}},
		{name: "address of another machine", args: []string{"nameserver", "--auth=off", "--nameserver-listen", "192.0.2.1:0"}, code: 1, says: []string{"192.0.2.1:0", "assign requested address"}},
		{name: "data directory in use", args: []string{"server", "--data", locked}, code: 1, says: []string{locked, "another"}},
		{name: "data directory without a name", args: []string{"server", "--data", ""}, code: 2, says: []string{"--data is empty"}},
		{name: "data directory that is a file", args: []string{"server", "--data", file}, code: 1, says: []string{file, "not a directory"}},
		{name: "data directory of a name server that is a file", args: []string{"nameserver", "--data", file}, code: 1, says: []string{file, "not a directory"}},
		{name: "no such file of settings", args: []string{"server", "-c", file + ".gone"}, code: 1, says: []string{file + ".gone", "no such file"}},
		{name: "unknown key in the file", args: []string{"server", "-c", file}, code: 1, says: []string{file + ":2", "flushDiskTyp", "did you mean flushDiskType?"}},
		{name: "access control without its file", args: []string{"server", "--set", "aclEnable=true"}, code: 1, says: []string{"aclEnable=true", "plain_acl.yml", "ROCKETMQ_HOME"}},
		{name: "TLS without its certificate", args: []string{"nameserver", "--set", "tls.server.mode=enforcing", "--set", "tls.server.certPath=gone", "--set", "tls.server.keyPath=gone"}, code: 1, says: []string{"tls.server.certPath", "gone", "no such file"}},
		{name: "no failover", environ: []string{"GODDARD_ENABLE_SLAVE_ACTING_MASTER=true"}, args: []string{"broker"}, code: 1, says: []string{"GODDARD_ENABLE_SLAVE_ACTING_MASTER", "enableSlaveActingMaster=true", "no slave takes over", "--ignore-setting"}},
		{name: "bad value", args: []string{"server", "--set", "brokerId=x"}, code: 2, says: []string{"--set", "brokerId=x", "whole number"}},
		{name: "bad value in the environment", environ: []string{"GODDARD_BROKER_ID=x"}, args: []string{"server"}, code: 1, says: []string{"GODDARD_BROKER_ID", "brokerId=x"}},
		{name: "setting without a value", args: []string{"server", "--set", "brokerId"}, code: 2, says: []string{"--set brokerId", "KEY=VALUE"}},
		{name: "address without a port", args: []string{"server", "--broker-listen", "localhost"}, code: 2, says: []string{"--broker-listen=localhost", "HOST:PORT"}},
		{name: "port beyond the last", args: []string{"server", "--nameserver-listen", ":65536"}, code: 2, says: []string{"--nameserver-listen=:65536", "65535"}},
		{name: "a port where a host is wanted", args: []string{"server", "--listen", "0.0.0.0:9876"}, code: 2, says: []string{"--listen=0.0.0.0:9876", "without a port"}},
		{name: "several hosts", args: []string{"server", "--listen", "127.0.0.1,127.0.0.2"}, code: 2, says: []string{"--listen=127.0.0.1,127.0.0.2", "one address"}},
		{name: "clients sent to 0.0.0.0", args: []string{"server", "--advertise", "0.0.0.0"}, code: 2, says: []string{"--advertise=0.0.0.0", "one host"}},
		{name: "clients sent to a port", args: []string{"broker", "--advertise", "mq.example.com:10911"}, code: 1, says: []string{"mq.example.com:10911", "without a port"}},
		{name: "log level", args: []string{"server", "--log-level", "loud"}, code: 2, says: []string{"--log-level=loud", "debug, info, warn or error"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			code, _, stderr := runProgram(t, tt.environ, quiet(t, tt.args...)...)
			if code != tt.code {
				t.Errorf("exit code %d, want %d", code, tt.code)
			}
			// Log lines may come before; the sentence is the last line, apart from a pointer to the help.
			if tt.code == exitUsage {
				stderr = strings.TrimSuffix(stderr, "See 'goddard "+tt.args[0]+" --help'.\n")
			}
			lines := strings.Split(strings.TrimSpace(stderr), "\n")
			last := lines[len(lines)-1]
			for _, want := range append(tt.says, "goddard: ") {
				if !strings.Contains(last, want) {
					t.Errorf("%q does not say %q", last, want)
				}
			}
		})
	}
}

// A setting changed by a request outlives the process, wins over the file, and loses to a flag.
func TestChangedSettingsAreKept(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := filepath.Join(dir, "server.conf")
	if err := os.WriteFile(file, []byte("defaultTopicQueueNums=3\nscanNotActiveBrokerInterval=6000\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	args := quiet(t, "server", "--data", dir, "-c", file, "--auth=off")
	p := start(t, args...)
	if a := ask(t, p.says["broker"], protocol.UpdateBrokerConfig, "defaultTopicQueueNums=5\n"); a.Code != protocol.Success {
		t.Fatalf("broker: %d %s", a.Code, a.Remark)
	}
	if a := ask(t, p.says["name server"], protocol.UpdateNameServerConfig, "scanNotActiveBrokerInterval=7000\n"); a.Code != protocol.Success {
		t.Fatalf("name server: %d %s", a.Code, a.Remark)
	}
	p.signal(t, syscall.SIGTERM)

	p = start(t, args...)
	for addr, want := range map[string]string{p.says["broker"]: "\ndefaultTopicQueueNums=5\n", p.says["name server"]: "\nscanNotActiveBrokerInterval=7000\n"} {
		code := protocol.GetBrokerConfig
		if addr == p.says["name server"] {
			code = protocol.GetNameServerConfig
		}
		if a := ask(t, addr, code, ""); !strings.Contains("\n"+string(a.Body), want) {
			t.Errorf("%s is not among %s", want, a.Body)
		}
	}
	p.signal(t, syscall.SIGTERM)

	code, out, errOut := runProgram(t, nil, append(args, "--set", "defaultTopicQueueNums=9", "--print-config")...)
	if code != 0 || !strings.Contains(out, "# flag: --set\ndefaultTopicQueueNums=9\n") ||
		!strings.Contains(out, "# changed while running: "+dir+"/namesrv/namesrv.properties:") {
		t.Errorf("code %d, %s, %s", code, errOut, out)
	}
}

// Requests that are logged cannot fill the disk.
func TestLogIsLimited(t *testing.T) {
	t.Parallel()
	p := start(t, quiet(t, "nameserver")...)
	client := remoting.NewClient(nil, nil, remoting.DefaultConfig())
	defer func() { _ = client.Close() }()
	for range servercmd.LinesPerMinute + 100 {
		request := &remoting.Command{Code: protocol.DeleteTopicInNameServer}
		request.Fields.Add("topic", "T")
		if _, err := client.Call(t.Context(), p.says["name server"], request); err != nil {
			t.Fatal(err)
		}
	}
	p.signal(t, syscall.SIGTERM)
	if n := strings.Count(p.stderr.String(), `msg="topic deleted by request"`); n != servercmd.LinesPerMinute {
		t.Errorf("%d lines, want %d", n, servercmd.LinesPerMinute)
	}
}
