// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/goddard-mq/goddard/internal/cli/inspect"
	"github.com/goddard-mq/goddard/internal/cli/storecmd"
)

// A server's directory while it runs, after kill -9, after a proper stop, and damaged.
func TestVerifyStoreOfServer(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	p := start(t, quiet(t, "server", "--data", data)...)
	ns := p.says["name server"]
	send := func(ns string, n int) {
		t.Helper()
		for range n {
			if code, _, errOut := runProgram(t, nil, "produce", "Orders", "--tag", "T", "--keys", "K1", "a message", "-n", ns); code != exitOK {
				t.Fatal(errOut)
			}
		}
	}
	send(ns, 3)
	code, out, errOut := runProgram(t, nil, "verify", data)
	if code != exitFailed || out != "" || !strings.Contains(errOut, filepath.Join(data, "store")+": in use by a broker") || !strings.Contains(errOut, "stop it first") {
		t.Errorf("of a running server: exit %d, %s%s", code, errOut, out)
	}
	code, out, errOut = runProgram(t, nil, "dump", "commitlog", data, "-t", "Orders")
	if code != exitOK || !strings.Contains(errOut, "a broker uses this store") || strings.Count(out, "a message") != 3 {
		t.Errorf("of a running server: exit %d, %s%s", code, errOut, out)
	}
	p.signal(t, syscall.SIGKILL)
	code, out, errOut = runProgram(t, nil, "verify", data)
	if code != exitOK || !strings.Contains(out, "no clean shutdown: the next start runs recovery") || !strings.Contains(out, "no faults") {
		t.Errorf("after kill -9: exit %d, %s%s", code, errOut, out)
	}
	p = start(t, quiet(t, "server", "--data", data)...)
	send(p.says["name server"], 2)
	p.signal(t, syscall.SIGTERM)
	code, out, errOut = runProgram(t, nil, "verify", data)
	if code != exitOK || errOut != "" || !strings.HasSuffix(out, "\n\nno faults\n") || !strings.Contains(out, ": clean shutdown") {
		t.Errorf("after a proper stop: exit %d, %s%s", code, errOut, out)
	}
}

func TestVerifyAndRebuild(t *testing.T) {
	t.Parallel()
	dir := javaStore(t, "5.5.0-clean")
	queue := filepath.Join(dir, "consumequeue", "S_Normal", "1", "00000000000000000000")
	f, err := os.OpenFile(queue, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteAt(make([]byte, 20), 7*20); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	got := printed(t, "verify", dir)
	if got.code != exitFailed || !strings.Contains(got.err, "0 damaged, 1 derived") ||
		!strings.Contains(got.out, "derived  consumequeue/S_Normal/1/00000000000000000000, byte 140 (topic S_Normal, queue 1, offset 7): nothing was written here, but the log contains this message\n         -> goddard verify --rebuild") {
		t.Errorf("exit %d, %s%s", got.code, got.err, got.out)
	}

	got = printed(t, "verify", dir, "-o", "json")
	lines := strings.Split(strings.TrimSpace(got.out), "\n")
	var finding storecmd.FindingLine
	var summary struct {
		Kind     string
		Counts   inspect.Counts
		Messages int64
	}
	if err := json.Unmarshal([]byte(lines[0]), &finding); err != nil || finding.Kind != "finding" || finding.File != queue || finding.Offset != 140 || *finding.QueueOffset != 7 {
		t.Errorf("%+v, %v", finding, err)
	}
	if err := json.Unmarshal([]byte(lines[len(lines)-1]), &summary); err != nil || summary.Kind != "summary" || summary.Counts.Derived != 1 || summary.Messages != 781 {
		t.Errorf("%+v, %v", summary, err)
	}

	got = printed(t, "verify", dir, "--rebuild")
	if got.code != exitOK || !strings.Contains(got.out, "no faults") || !strings.Contains(got.err, "moved consumequeue/S_Normal/1 to "+filepath.Join(dir, "aside-")) {
		t.Errorf("rebuild: exit %d, %s%s", got.code, got.err, got.out)
	}
	if got = printed(t, "verify", dir); got.code != exitOK {
		t.Errorf("afterwards: exit %d, %s%s", got.code, got.err, got.out)
	}
}

// A server with several broker groups has a store for each of them.
func TestVerifyAllStoresOfAServer(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	for _, name := range []string{"store", "store-broker-b", "store-broker-c"} {
		if err := os.Rename(javaStore(t, "5.5.0-clean"), filepath.Join(data, name)); err != nil {
			t.Fatal(err)
		}
	}
	if got := printed(t, "verify", data); got.code != exitOK || strings.Count(got.out, "no faults\n") != 3 {
		t.Errorf("exit %d, %s%s", got.code, got.err, got.out)
	}
	damaged := filepath.Join(data, "store-broker-b")
	f, err := os.OpenFile(filepath.Join(damaged, "commitlog", "00000000000000000000"), os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteAt(make([]byte, 500), 5000); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	got := printed(t, "verify", data)
	if got.code != exitFailed || !strings.Contains(got.err, damaged+": ") || strings.Count(got.out, "no faults\n") != 2 ||
		!strings.Contains(got.out, "-> restore the file from a backup") {
		t.Errorf("with damage: exit %d, %s%s", got.code, got.err, got.out)
	}
	// The log of a broker with controllers is repaired from the other brokers.
	if err := os.MkdirAll(filepath.Join(damaged, "config"), 0o750); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(damaged, "config", "replica.json"), []byte(`{"epoch":1}`), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := printed(t, "verify", data); got.code != exitFailed || !strings.Contains(got.out, "if another broker of the group has a copy") {
		t.Errorf("in a group: exit %d, %s%s", got.code, got.err, got.out)
	}
	if got := printed(t, "verify", filepath.Join(data, "store-broker-c")); got.code != exitOK || strings.Count(got.out, "no faults\n") != 1 {
		t.Errorf("one store: exit %d, %s%s", got.code, got.err, got.out)
	}
}

func TestVerifyErrors(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		args []string
		code int
		says string
	}{
		{[]string{t.TempDir()}, exitFailed, "is not a store"},
		{[]string{filepath.Join(t.TempDir(), "nothing")}, exitFailed, "no such file"},
		{[]string{t.TempDir(), "--set", "nonsense=1"}, exitFailed, "unknown key nonsense"},
		{[]string{t.TempDir(), "--set", "messageDelayLevel=1x"}, exitFailed, "messageDelayLevel"},
		{nil, exitUsage, "missing directory"},
	} {
		got := printed(t, append([]string{"verify"}, row.args...)...)
		if got.code != row.code || !strings.Contains(got.err, row.says) {
			t.Errorf("%v: exit %d, %s; want %d and %q", row.args, got.code, got.err, row.code, row.says)
		}
	}
}
