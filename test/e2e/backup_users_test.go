// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

// runAs runs a command with the key of a user, and returns all its output.
func runAs(t *testing.T, user, secret, in string, args ...string) (output string, ok bool) {
	t.Helper()
	if user == "" && secret == "" { // also works in virtual time
		r := run(t, in, args...)
		return r.out + r.err, r.code == 0
	}
	cmd := exec.CommandContext(t.Context(), goddard(t), args...)
	cmd.Env, cmd.Stdin = append(environ(), "GODDARD_ACCESS_KEY="+user, "GODDARD_SECRET_KEY="+secret), strings.NewReader(in)
	out, err := cmd.CombinedOutput()
	return string(out), err == nil
}

// startWithAuth starts a server with access control.
func startWithAuth(t *testing.T, data, mode string) *server {
	s := prepare(t, setup{command: "server", data: data})
	s.args = append(s.args, "--auth="+mode)
	s.startReady()
	return s
}

// firstSecret returns the secret key that a server has generated for its first administrator.
func (s *server) firstSecret() (secret string) {
	testrun.Eventually(s.t, "the server announces the key of its first administrator", func() bool {
		secret = testrun.FirstKey(vfs.OS, s.log.String())
		return secret != ""
	})
	return secret
}

func TestBackupHasSecretKeysOnlyEncrypted(t *testing.T) {
	t.Parallel()
	const secret = "the-secret-key-of-alice"
	s := startWithAuth(t, "", "on")
	admin, dir, key := s.firstSecret(), t.TempDir(), keyFile(t, "a")
	url := "file://" + dir
	want := func(ok bool, text, user, secret string, args ...string) {
		t.Helper()
		if out, got := runAs(t, user, secret, "the-secret-key-of-alice\n", args...); got != ok || !strings.Contains(out, text) {
			t.Fatalf("%s: success %v, want %v and %q: %s", args, got, ok, text, out)
		}
	}
	want(true, "", "admin", admin, "user", "create", "alice", "--role", "operator", "--secret-stdin", "-n", s.nameServer)
	want(false, "no permission", "alice", secret, "backup", "create", url, "-n", s.nameServer)
	want(true, "are left out: --key-file", "admin", admin, "backup", "create", url, "-n", s.nameServer)
	want(true, "created without --key-file", "", "", "backup", "restore", url, "--data", t.TempDir(), "--key-file", key)
	want(true, "created backup", "admin", admin, "backup", "create", url, "-n", s.nameServer, "--key-file", key)
	s.kill()
	if err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if content, _ := os.ReadFile(path); strings.Contains(string(content), secret) || strings.Contains(string(content), admin) {
			t.Errorf("%s has a secret key", path)
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	want(false, "another key", "", "", "backup", "restore", url, "--data", t.TempDir(), "--key-file", keyFile(t, "b"))
	want(false, "another key", "", "", "backup", "verify", url, "--key-file", keyFile(t, "b"))

	// A server that only logs refusals does not give out the keys either.
	s = startWithAuth(t, restoreBackup(t, url, "--key-file", key), "log")
	want(true, "alice", "admin", admin, "user", "list", "-n", s.nameServer)
	want(false, "no permission", "alice", secret, "backup", "create", "file://"+t.TempDir(), "-n", s.nameServer, "--key-file", key)

	data := t.TempDir()
	want(true, "restore again with --key-file", "", "", "backup", "restore", url, "--data", data)
	s = startWithAuth(t, data, "on")
	want(true, "operator", "admin", s.firstSecret(), "user", "list", "-n", s.nameServer)
	want(false, "", "alice", secret, "topic", "create", "t", "-n", s.nameServer)
}
