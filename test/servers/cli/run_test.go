// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/goddard-mq/goddard/internal/cli/buildinfo"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ask sends a request without fields and gives the answer.
func ask(t *testing.T, addr string, code int32, body string) *remoting.Command {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	client := remoting.NewClient(nil, nil, remoting.DefaultConfig())
	defer func() { _ = client.Close() }()
	answer, err := client.Call(ctx, addr, &remoting.Command{Code: code, Body: []byte(body)})
	if err != nil {
		t.Fatalf("ask %s: %v", addr, err)
	}
	return answer
}

func get(t *testing.T, url string) (status int, body string) {
	t.Helper()
	client := http.Client{Timeout: patience}
	response, err := client.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = response.Body.Close() }()
	b, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response.StatusCode, string(b)
}

func TestServersStartAndStop(t *testing.T) {
	t.Parallel()
	tests := []struct {
		args    []string
		listens []string // names in the banner whose addresses answer requests
		metric  string
		ready   string
	}{
		{args: []string{"nameserver"}, listens: []string{"name server"}, metric: "goddard_nameserver_brokers", ready: "ready\n"},
		{args: []string{"broker", "-n", "127.0.0.1:1"}, listens: []string{"broker", "fast port"}, metric: "rocketmq_", ready: "broker: cannot register at 127.0.0.1:1\n"},
		{args: []string{"server"}, listens: []string{"name server", "broker", "fast port"}, metric: "rocketmq_", ready: "ready\n"},
	}
	for _, tt := range tests {
		t.Run(tt.args[0], func(t *testing.T) {
			p := start(t, quiet(t, tt.args...)...)
			for _, name := range tt.listens {
				code := protocol.GetNameServerConfig
				if name != "name server" {
					code = protocol.GetBrokerConfig
				}
				if a := ask(t, p.says[name], code, ""); a.Code != protocol.Success {
					t.Errorf("%s at %q answers %d", name, p.says[name], a.Code)
				}
			}
			base := "http://" + p.says["http"]
			for path, want := range map[string]string{"/healthz": "ok\n", "/metrics": tt.metric, "/debug/pprof/": "goroutine"} {
				if status, body := get(t, base+path); status != http.StatusOK || !strings.Contains(body, want) {
					t.Errorf("%s: status %d, %.200s", path, status, body)
				}
			}
			testrun.Eventually(t, "/readyz says "+tt.ready, func() bool {
				status, body := get(t, base+"/readyz")
				return body == tt.ready && (status == http.StatusOK) == (tt.ready == "ready\n")
			})
			took := p.signal(t, syscall.SIGTERM)
			if p.code != 0 || took > patience/2 {
				t.Errorf("SIGTERM: exit code %d after %v: %s", p.code, took, p.stderr)
			}
		})
	}
}

// In one process the broker finds the name server without a setting.
func TestServerRegistersWithItself(t *testing.T) {
	t.Parallel()
	p := start(t, quiet(t, "server")...)
	if p.says["registers with"] != p.says["name server"] {
		t.Errorf("registers with %q, the name server is at %q", p.says["registers with"], p.says["name server"])
	}
	testrun.Eventually(t, "the name server knows the broker", func() bool {
		_, page := get(t, "http://"+p.says["http"]+"/metrics")
		return strings.Contains(page, `goddard_nameserver_brokers{node_type="nameserver"} 1`)
	})
}

func TestUsage(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{{"serve"}, {"server", "--nosuchflag"}, {"server", "surplus"}, {"nameserver", "--broker-listen", ":0"}} {
		code, out, errOut := runProgram(t, nil, args...)
		if code != 2 || out != "" || !strings.HasPrefix(errOut, "goddard: ") {
			t.Errorf("goddard %s: code %d, out %q, err %q", strings.Join(args, " "), code, out, errOut)
		}
	}
}

func TestPrintConfig(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := filepath.Join(dir, "broker.conf")
	text := "brokerName=from-file\nbrokerClusterName=from-file\nnamesrvAddr=from-file:1\nlistenPort=1\ngrpcBossLoopNum=8081\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	environ := []string{"NAMESRV_ADDR=env:1", "GODDARD_BROKER_CLUSTER_NAME=from-env", "GODDARD_DATA=" + dir, "GODDARD_SENDTHREADS=4"}
	_, out, _ := runProgram(t, environ, "broker", "--print-config")
	if want := "# environment: NAMESRV_ADDR\nnamesrvAddr=env:1\n"; !strings.Contains(out, want) {
		t.Errorf("a broker's settings lack %q", want)
	}
	_, out, _ = runProgram(t, environ, "server", "--print-config")
	if want := "\nnamesrvAddr=\n"; !strings.Contains(out, want) {
		t.Errorf("a server's settings lack %q", want)
	}
	code, out, errOut := runProgram(t, environ, "server", "-c", file, "--broker-listen", "127.0.0.1:2", "--nameserver-listen", ":3", "--set", "brokerId=0", "--print-config")
	if code != 0 {
		t.Fatalf("exit code %d: %s", code, errOut)
	}
	for _, want := range []string{
		"# file: " + file + ":1\nbrokerName=from-file\n",
		"# environment: GODDARD_BROKER_CLUSTER_NAME\nbrokerClusterName=from-env\n",
		"# file: " + file + ":3\nnamesrvAddr=from-file:1\n",
		"# flag: --broker-listen\nlistenPort=2\n",
		"# flag: --nameserver-listen\nlistenPort=3\n",
		"# flag: --set\nbrokerId=0\n",
		"\nbrokerPermission=6\n",
		"storePathRootDir=" + dir + "/store\n",
		"kvConfigPath=" + dir + "/namesrv/kvConfig.json\n",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("output lacks %q", want)
		}
	}
	for _, want := range []string{"grpcBossLoopNum has no effect", "GODDARD_SENDTHREADS has no effect"} {
		if strings.Count(errOut, want) != 1 {
			t.Errorf("standard error does not say once %q: %s", want, errOut)
		}
	}
	if t.Failed() {
		t.Log(out)
	}
}

func TestVersion(t *testing.T) {
	t.Parallel()
	code, out, _ := runProgram(t, nil, "version")
	if code != 0 || !strings.HasPrefix(out, "goddard "+strings.TrimSpace(buildinfo.SourceVersion)) || !strings.Contains(out, "V5_5_0") {
		t.Errorf("code %d, %s", code, out)
	}
}

// With --log-format=json nothing but JSON records is written, so that a collector can read all of it.
func TestJSONLog(t *testing.T) {
	t.Parallel()
	var all lockedBuffer
	cmd := exec.Command(goddard(t), append(quiet(t, "server"), "--log-format", "json")...)
	cmd.Env = cleanEnviron()
	cmd.Stdout, cmd.Stderr = &all, &all
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	testrun.Eventually(t, "the server says that it started", func() bool { return strings.Contains(all.String(), `"msg":"started"`) })
	_ = cmd.Process.Signal(syscall.SIGTERM)
	if err := cmd.Wait(); err != nil {
		t.Errorf("%v", err)
	}
	for record := range strings.Lines(all.String()) {
		if !json.Valid([]byte(record)) {
			t.Errorf("not JSON: %q", record)
		}
	}
	for _, want := range []string{`"msg":"started"`, `"name_server":"127.0.0.1:`, `"msg":"stopped"`} {
		if !strings.Contains(all.String(), want) {
			t.Errorf("nothing says %s: %s", want, &all)
		}
	}
	if strings.Contains(all.String(), ", password ") || !strings.Contains(all.String(), "goddard console password") {
		t.Errorf("the log must say how to get a password for the console, and not contain one: %s", &all)
	}
}
