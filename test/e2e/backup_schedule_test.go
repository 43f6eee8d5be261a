// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

func TestScheduledBackupsSurviveTheirServer(t *testing.T) {
	virtual.Test(t, testScheduledBackupsSurviveTheirServer)
}

func testScheduledBackupsSurviveTheirServer(t *testing.T) {
	const created = "scheduled backup created"
	dir := t.TempDir()
	url := "file://" + dir
	c := newCluster(t, 3, setup{set: []string{"backupURL=" + url, "backupInterval=1s", "backupKeep=2"}})
	c.startAll()
	c.waitInSync()
	names := c.clients().nameServer
	mustRun(t, "", "topic", "create", "orders", "-n", names)
	c.waitRouted("orders")
	mustRun(t, "", "produce", "orders", "kept", "-n", names)
	for _, setting := range []string{"backupURL=file://" + t.TempDir(), "backupKeep=1", "backupKeyFile=" + keyFile(t, "a")} {
		if out, ok := runAs(t, "", "", "", "config", "set", setting, "-n", names); ok || !strings.Contains(out, "backup") {
			t.Errorf("a request sets %s: %s", setting, out)
		}
	}
	// worker waits until one server has made three backups in a row.
	worker := func() (found *server) {
		seen, streak := map[*server]int{}, 0
		for _, s := range c.servers {
			seen[s] = strings.Count(s.log.String(), created)
		}
		testrun.Eventually(t, "one server makes the backups", func() bool {
			for _, s := range c.servers {
				if n := strings.Count(s.log.String(), created); n > seen[s] {
					if s != found {
						found, streak = s, 0
					}
					seen[s], streak = n, streak+1
				}
			}
			return streak >= 3
		})
		return found
	}
	worker().kill()
	worker()
	testrun.Eventually(t, "two backups are left", func() bool {
		manifests, _ := filepath.Glob(filepath.Join(dir, "backups", "[0-9]*"))
		return len(manifests) == 2
	})
	for _, s := range c.servers {
		s.kill()
	}
	mustRun(t, "", "backup", "verify", url)
	restored := start(t, setup{command: "server", data: restoreBackup(t, url)})
	testrun.Eventually(t, "the restored server has the message", func() bool {
		out, _ := runAs(t, "", "", "", "message", "browse", "orders", "-n", restored.nameServer)
		return strings.Contains(out, "kept")
	})
}

func TestSingleServerBacksUpItsSecretKeys(t *testing.T) {
	t.Parallel()
	first := filepath.Join(t.TempDir(), "admin.key")
	s := prepare(t, setup{command: "server", set: []string{"backupURL=file://" + t.TempDir(), "backupKeyFile=" + keyFile(t, "a")}})
	s.args = append(s.args, "--auth", "--first-key-file", first)
	s.startReady()
	var secret string
	backedUp := func() bool {
		text, _ := os.ReadFile(first)
		secret = strings.TrimSpace(string(text))
		out, ok := runAs(t, "admin", secret, "", "backup", "status", "-o", "json", "-n", s.nameServer)
		return ok && strings.Contains(out, "encrypted")
	}
	testrun.Eventually(t, "the first backup", backedUp)
	s.restart()
	testrun.Eventually(t, "the restarted server knows the backup", backedUp)
	if log := s.log.String(); strings.Count(log, "scheduled backup created") != 1 || strings.Contains(log, secret) || strings.Contains(log, "admin, password") {
		t.Error("want one backup, and no secret in the output")
	}
	if info, err := os.Stat(first); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("file of the first key: %v, %v", info, err)
	}
	if out, _ := runAs(t, "", "", "", "doctor", "--data", s.data, "--http-listen", "", "--nameserver-listen", s.nameServer); !strings.Contains(out, "access control stays on") {
		t.Errorf("doctor without --auth: %s", out)
	}
}

func TestClustersWithOneNameShareAnArchive(t *testing.T) {
	virtual.Test(t, testClustersWithOneNameShareAnArchive)
}

func testClustersWithOneNameShareAnArchive(t *testing.T) {
	url := "file://" + t.TempDir()
	scheduled := func(data, interval string, backups int) {
		t.Helper()
		s := start(t, setup{command: "server", data: data, set: []string{"backupURL=" + url, "backupInterval=" + interval, "backupKeep=1"}})
		testrun.Eventually(t, "the server makes backups", func() bool {
			return strings.Count(s.log.String(), "scheduled backup created") >= backups
		})
		s.kill()
	}
	list := func() string { return mustRun(t, "", "backup", "list", url, "-o", "json") }
	scheduled("", "3600000", 1)
	original, restored := list(), restoreBackup(t, url)
	scheduled(restored, "3600000", 1) // the recent backup of the original does not count
	scheduled(restored, "1s", 2)
	mustRun(t, "", "backup", "prune", url, "--keep", "1")
	if got := list(); !strings.HasPrefix(got, original) || strings.Count(got, "DefaultCluster") != 2 {
		t.Fatalf("want %sand one backup of the restored server, got\n%s", original, got)
	}
	mustRun(t, "", "backup", "prune", url, "--keep", "1", "--by-name")
	if got := list(); strings.Contains(got, original) || strings.Count(got, "DefaultCluster") != 1 {
		t.Errorf("after pruning by name:\n%s", got)
	}
}
