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

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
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
			if ok, _ := try("", "topic create -q 1 test%t"+fmt.Sprint(i)); ok {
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

func TestMastersCannotExceedAQueueLimitTogether(t *testing.T) {
	t.Parallel()
	const refusal = "there would be 10 queues"
	c := newCluster(t, 3, setup{groups: 2, set: []string{"enableNamespaces=true"}})
	c.startAll()
	c.awaitSharing(c.servers, "broker-a", "broker-b")
	c.admin("namespace limit test --queues 9")
	c.admin("topic create test%orders -q 2")
	nameServer := c.clients().nameServer
	for _, words := range []string{"topic expand test%orders -q 5 --dry-run", "topic expand test%orders -q 5"} {
		r := run(t, "", append(strings.Fields(words), "-n", nameServer)...)
		if r.code == 0 || !strings.Contains(r.err, refusal) {
			t.Fatalf("%s: %+v", words, r)
		}
	}
	if got := c.admin("namespace list -o json"); !strings.Contains(got, `"used":{"queues":4,`) {
		t.Fatalf("after the refusals: %s", got)
	}
	c.admin("topic expand test%orders -q 3")

	a, err := admin.New(admin.Config{NameServers: strings.Split(nameServer, ";")})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = a.Close() }()
	masters, err := a.Masters(t.Context(), admin.Target{})
	if err != nil {
		t.Fatal(err)
	}
	larger := protocol.NewTopicConfig("test%orders")
	larger.ReadQueueNums, larger.WriteQueueNums = 5, 5
	done, err := admin.Change("add queues", masters, func(b admin.Broker) error {
		return topicadmin.SetTopicAt(t.Context(), a, &b, larger)
	})
	if len(done) != 1 || err == nil || !strings.Contains(err.Error(), refusal) {
		t.Errorf("changed at %v, want one master and a refusal: %v", done, err)
	}
}
