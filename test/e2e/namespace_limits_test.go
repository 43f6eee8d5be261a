// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

func TestNamespaceLimitsHoldOnEveryPath(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, setup{groups: 2, set: []string{"enableNamespaces=true"}})
	c.startAll()
	c.awaitSharing(c.servers, "broker-a", "broker-b")
	try := func(input, words string) (ok bool, text string) {
		r := run(t, input, append(strings.Fields(words), "-n", c.clients().nameServer)...)
		return r.code == 0, r.out + r.err
	}
	c.admin("namespace limit test --topics 3 --queues 7 --retention 7d")
	c.admin("topic create test%orders -q 1 --retention 7d")
	var created atomic.Int32
	var all sync.WaitGroup
	for i := range 6 {
		all.Go(func() {
			if ok, _ := try("", fmt.Sprint("topic create -q 1 test%t", i)); ok {
				created.Add(1)
			}
		})
	}
	all.Wait()
	if created.Load() != 2 {
		t.Errorf("%d concurrent creations have succeeded, want 2", created.Load())
	}
	definitions := strings.ReplaceAll(c.admin("cluster export"), "test%orders", "test%applied")
	for _, words := range []string{
		"topic create test%more -q 1",
		"topic update test%orders -q 8",
		"topic update test%orders --retention 8d",
		"mqadmin updateTopic -c DefaultCluster -t test%more",
		"mqadmin updateSubGroup -c DefaultCluster -g test%g -q 8",
		"produce test%auto m",
		"cluster apply - --dry-run",
		"cluster apply -",
	} {
		if ok, text := try(definitions, words); ok || !strings.Contains(text, "exceeds a limit of its namespace") {
			t.Errorf("%s: succeeds: %t, %s", words, ok, text)
		}
	}
	c.admin("topic delete test%orders --yes")
	c.admin("topic create test%more prod%free -q 1")
}

func TestBackupAndMirrorKeepNamespaceLimits(t *testing.T) {
	t.Parallel()
	source := start(t, setup{command: "server"})
	source.awaitOutput(true, "", "namespace", "limit", "test", "--queues", "77")
	standby := prepareStandby(t, source)
	standby.startReady()
	standby.awaitOutput(true, " 77 ", "namespace", "list")
	standby.awaitOutput(false, "is a mirror", "namespace", "limit", "test", "--queues", "0")

	url := "file://" + t.TempDir()
	createBackup(t, source, url)
	restored := start(t, setup{command: "server", data: restoreBackup(t, url)})
	restored.awaitOutput(false, "the limit is 77", "topic", "create", "test%orders", "-q", "78")
	restored.awaitOutput(true, "", "namespace", "limit", "test", "--queues", "0")
	restored.awaitOutput(true, "", "topic", "create", "test%orders", "-q", "78")
}
