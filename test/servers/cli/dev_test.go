// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/goddard-mq/goddard/internal/cli/command"
)

// onFreePorts returns the command line of a server that has no --data.
func onFreePorts(flags ...string) []string {
	args := strings.Fields("server --http-listen= --nameserver-listen=:0 --broker-listen=:0 --grpc-listen=:0")
	return append(args, flags...)
}

func TestDevServerIsTemporary(t *testing.T) {
	t.Parallel()
	tmp := t.TempDir()
	p := launch(t, []string{"GODDARD_DEV=true", "TMPDIR=" + tmp}, onFreePorts()...)
	if !strings.Contains(p.says["mode"], "NOT FOR PRODUCTION") || filepath.Dir(p.says["data"]) != tmp {
		t.Fatalf("banner: %v, log: %s", p.says, p.stderr)
	}
	if code, _, errOut := runProgram(t, nil, "produce", "orders", "hello", "-n", p.says["name server"]); code != 0 {
		t.Errorf("the send has failed: %s", errOut)
	}
	p.signal(t, syscall.SIGTERM)
	if left, err := os.ReadDir(tmp); err != nil || len(left) > 0 || p.code != 0 {
		t.Errorf("exit code %d, left: %v (%v)", p.code, left, err)
	}
}

func TestDevSettingsAreDefaults(t *testing.T) {
	t.Parallel()
	tmp := t.TempDir()
	file := filepath.Join(t.TempDir(), "broker.conf")
	if err := os.WriteFile(file, []byte("transactionTimeOut=7000\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	environ := []string{"TMPDIR=" + tmp, "GODDARD_QUICK_RETRIES=false"}
	_, out, errOut := runProgram(t, environ, "server", "--dev", "-p", "-c", file, "--set=flushDiskType=SYNC_FLUSH")
	for want := range strings.FieldsSeq("transactionTimeOut=7000 quickRetries=false flushDiskType=SYNC_FLUSH " +
		"enablePropertyFilter=true traceTopicEnable=true transactionCheckInterval=100 enableLmq=true enableMultiDispatch=true") {
		if !strings.Contains(out, "\n"+want+"\n") {
			t.Errorf("the settings lack %s", want)
		}
	}
	if created, _ := os.ReadDir(tmp); errOut != "" || len(created) > 0 {
		t.Errorf("warnings: %s, created: %v", errOut, created)
	}
}

func TestDevServerKeepsApartFromOthers(t *testing.T) {
	t.Parallel()
	production, development := t.TempDir(), t.TempDir()
	start(t, quiet(t, "server", "--data", production)...).signal(t, syscall.SIGTERM)
	first := start(t, quiet(t, "server", "--dev", "--data", development)...)
	runProgram(t, nil, "topic", "create", "kept", "-n", first.says["name server"])
	first.signal(t, syscall.SIGKILL)
	for flags, want := range map[string]string{
		"--dev --data " + production:                                     "ran without --dev",
		"--dev --set storePathRootDir=" + production + "/store":          "ran without --dev",
		"--data " + development:                                          "was created with --dev",
		"--dev --join 127.0.0.1:1":                                       "--dev and --join exclude each other",
		"--dev --mirror 127.0.0.1:1":                                     "--dev and --mirror exclude each other",
		"--dev --nameserver 127.0.0.1:1":                                 "runs alone",
		"--dev --nameserver-listen 127.0.0.2:1 --nameserver 127.0.0.1:1": "runs alone",
		"--dev --set brokerRole=SLAVE --set brokerId=1":                  "runs alone",
	} {
		if code, _, errOut := runProgram(t, nil, onFreePorts(strings.Fields(flags)...)...); code == 0 || !strings.Contains(errOut, want) {
			t.Errorf("%s: exit code %d, want %q in: %s", flags, code, want, errOut)
		}
	}
	if command.Exists(filepath.Join(production, "store", "development")) {
		t.Error("the refused start has marked the store")
	}
	again := start(t, quiet(t, "server", "--dev", "--data", development)...)
	if _, out, errOut := runProgram(t, nil, "topic", "list", "-n", again.says["name server"]); !strings.Contains(out, "kept") {
		t.Errorf("after a restart: %s%s", out, errOut)
	}
}

func TestJoiningDevServerNamesTheCause(t *testing.T) {
	t.Parallel()
	dev := start(t, quiet(t, "server", "--dev")...)
	code, _, errOut := runProgram(t, nil, quiet(t, "server", "--join", dev.says["name server"])...)
	if code != exitFailed || !strings.Contains(errOut, "if it runs with --dev, start it without that flag") {
		t.Errorf("exit code %d: %s", code, errOut)
	}
}
