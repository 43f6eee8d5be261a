// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// The only server of a group fails. Name servers then have no trace of the group, and no command may pretend that its result is complete.
func TestCommandsWhileNoBrokerOfAGroupRuns(t *testing.T) {
	virtual.Test(t, testCommandsWhileNoBrokerOfAGroupRuns)
}

func testCommandsWhileNoBrokerOfAGroupRuns(t *testing.T) {
	c := newPlacedCluster(t, 3, "--replicas", "1")
	c.startAll()
	p := c.settled(3, 1)
	c.awaitSharing(c.servers, threeGroups...)
	c.mustRun("topic", "create", "everywhere", "unwanted", "-q", "2")
	c.mustRun("topic", "update", "everywhere", "-q", "3", "-b", "broker-b")
	c.mustRun("topic", "create", "only", "-q", "2", "-b", "broker-b")
	c.mustRun("topic", "create", "elsewhere", "-q", "2", "-b", "broker-a")
	if out := c.mustRun("cluster", "rebalance", "--dry-run"); !strings.Contains(out, "no replica has to move") {
		t.Errorf("the dry run of a balanced cluster: %s", out)
	}
	c.mustRun("config", "set", "brokerPermission=4", "-b", "broker-c")
	if out := c.mustRun("cluster", "placement"); !strings.Contains(out, "being drained: broker-c.") {
		t.Errorf("the placement with a drained group: %s", out)
	}
	c.mustRun("broker", "drain", "broker-c", "--undo")

	failed := c.serverAt(p.Group("broker-b").Replicas[0].Server)
	failed.kill()
	all := c.servers
	c.servers = slices.DeleteFunc(slices.Clone(all), func(s *server) bool { return s == failed })
	const absent = "no broker of broker-b runs"
	for _, s := range c.servers {
		testrun.Eventually(t, s.nameServer+" reports the group", func() bool {
			return strings.Contains(run(t, "", "topic", "list", "-n", s.nameServer).err, absent)
		})
	}
	testrun.Eventually(t, "cluster describe fails, and names the remedy", func() bool {
		r := run(t, "", c.command("cluster", "describe")...)
		return r.code == 1 && strings.HasPrefix(r.err, "goddard: Servers that are down") && strings.Contains(r.err, "no other server has the messages")
	})
	for _, tt := range []struct {
		command, file string
		code          int
		want          string
	}{
		{"topic expand everywhere -q 4", "", 1, "topic everywhere was not changed"},
		{"topic shrink everywhere -q 1", "", 1, "topic everywhere was not changed"},
		{"topic expand elsewhere -q 3 -b broker-a", "", 0, absent},
		{"topic create only", "", 1, "already exists at broker-b"},
		{"topic create late", "", 0, absent},
		{"topic describe everywhere", "", 0, absent},
		{"topic describe only", "", 1, "as far as the name server knows. But " + absent},
		{"topic describe everywhere -b broker-b", "", 1, absent + ": start"},
		{"consume everywhere", "", 0, absent},
		{"topic export everywhere", "", 1, "the export is incomplete: " + absent},
		{"topic export elsewhere", "", 0, "exported 0 messages"},
		{"cluster export", "", 1, "the export is incomplete"},
		{"cluster apply -", "topics: [{name: everywhere, queues: 5}]", 1, "nothing was changed"},
		{"cluster apply -", "groups: [{name: readers}]", 0, absent},
		{"topic update everywhere --order", "", 0, "broker-b has no master now: the change is decided"},
		{"topic update only -q 6", "", 0, "broker-b has no master now: the change is decided"},
	} {
		if r := run(t, tt.file, c.command(strings.Fields(tt.command)...)...); r.code != tt.code || !strings.Contains(r.err, tt.want) {
			t.Errorf("%s %s: %+v, want exit code %d and %q", tt.command, tt.file, r, tt.code, tt.want)
		}
	}

	running := c.servers[0]
	c.servers = all // any of them may have printed the password
	testrun.Eventually(t, "the console knows the outage", func() bool {
		_, body := c.consoleOf(running, "GET", "/overview")
		return strings.Contains(body, `"withoutResponse":["broker-b"]`)
	})
	if status, body := c.consoleOf(running, "DELETE", "/topics/unwanted?confirm=yes"); status/100 != 2 || strings.Contains(body, "again") {
		t.Errorf("a recorded deletion in the console: %d %s", status, body)
	}
	// The absent group cannot count what a shorter time removes, so that needs an answer. For unread messages, each time is shorter.
	status, body := c.sendToConsole(running, "PUT", "/topics/everywhere", `{"retention":"30d"}`)
	token := regexp.MustCompile(`"token":"([^"]+)"`).FindStringSubmatch(body)
	if status != 409 || token == nil || !strings.Contains(body, "thelossesatbroker-bcannotbecounted") {
		t.Fatalf("a change without an answer: %d %s", status, body)
	}
	for _, input := range []string{`{"retention":"30d","confirm":"` + token[1] + `"}`, `{"retention":"default","confirm":"yes"}`} {
		status, body := c.sendToConsole(running, "PUT", "/topics/everywhere", input)
		if status != 200 || !strings.Contains(body, "retentiontimeatbroker-b") {
			t.Errorf("the console gets %s: %d %s", input, status, body)
		}
	}

	failed.startReady()
	const want = `topics:
  - name: elsewhere
    queues: 3
    brokers: [broker-a]
  - name: everywhere
    queues: 2
    order: true
    brokers: [broker-a, broker-c]
  - name: everywhere
    queues: 3
    order: true
    brokers: [broker-b]
  - name: late
    queues: 8
    brokers: [broker-a, broker-c]
  - name: only
    queues: 6
    brokers: [broker-b]
groups:
  - name: readers
`
	var last runResult
	defer func() { t.Logf("the last export: %+v", last) }()
	testrun.Eventually(t, "the group has the changes that were decided, and no others", func() bool {
		last = run(t, "", c.command("cluster", "export")...)
		return last.code == 0 && strings.HasSuffix(last.out, want)
	})
}

// The controllers keep the broker of a disk that was replaced, but nothing shows it, also when its server has another address.
func TestReplacedDiskLeavesNoBroker(t *testing.T) { virtual.Test(t, testReplacedDiskLeavesNoBroker) }

func testReplacedDiskLeavesNoBroker(t *testing.T) {
	c, _ := filledCluster(t)
	s := c.servers[2]
	s.kill()
	if err := os.RemoveAll(s.data); err != nil {
		t.Fatal(err)
	}
	s.startReady()
	testrun.Eventually(t, "each group has a new broker in place of the old one", func() bool {
		return !slices.ContainsFunc(threeGroups, func(name string) bool {
			g, _ := c.groupState(c.servers[0], name)
			return len(g.InSync) != 3 || slices.ContainsFunc(g.InSync, func(r protocol.ReplicaState) bool { return !r.Alive }) ||
				!slices.ContainsFunc(g.InSync, func(r protocol.ReplicaState) bool { return r.BrokerID > 3 })
		})
	})
	s.kill()
	moved := address(freePort(t))
	c.servers[2] = prepare(t, setup{command: "server", data: s.data, nameServer: moved, broker: address(freePort(t)), join: []string{c.servers[0].nameServer, c.servers[1].nameServer, moved}})
	c.servers[2].startReady()
	c.waitComplete()
	testrun.Eventually(t, "cluster describe shows the running brokers only", func() bool {
		r := run(t, "", "cluster", "describe", "-n", c.clients().nameServer)
		return r.code == 0 && !strings.Contains(r.out, "does not respond")
	})
}

// The master of a group changes while topic shrink waits for a consumer group.
func TestShrinkFollowsAFailover(t *testing.T) { virtual.Test(t, testShrinkFollowsAFailover) }

func testShrinkFollowsAFailover(t *testing.T) {
	c := startCluster(t, 3)
	master := c.master()
	c.awaitSharing(c.servers, brokerName)
	c.admin("topic create orders -q 2")
	a, err := admin.New(admin.Config{NameServers: strings.Split(c.clients().nameServer, ";"), Dial: testport.Dialer(t)})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = a.Close() }()
	changes, _, err := clusteradmin.PlanShrink(t.Context(), a, admin.Target{}, "orders", 1)
	if err == nil {
		err = clusteradmin.StopWrites(t.Context(), a, "orders", changes)
	}
	if err != nil {
		t.Fatal(err)
	}
	master.kill()
	testrun.Eventually(t, "the queue is removed at the next master", func() bool {
		return clusteradmin.RemoveQueues(t.Context(), a, "orders", changes, 0) == nil
	})
}

// Without a majority of the controllers, nothing would delete a topic in the groups that do not run.
func TestDeletionIsRefusedIfItWouldStayHalfDone(t *testing.T) {
	virtual.Test(t, testDeletionIsRefusedIfItWouldStayHalfDone)
}

func testDeletionIsRefusedIfItWouldStayHalfDone(t *testing.T) {
	c := newPlacedCluster(t, 3, "--replicas", "1")
	c.startAll()
	c.settled(3, 1)
	c.awaitSharing(c.servers, threeGroups...)
	c.mustRun("topic", "create", "orders")
	c.servers[1].kill()
	c.servers[2].kill()
	c.servers = c.servers[:1]
	testrun.Eventually(t, "two groups are absent", func() bool {
		return strings.Count(run(t, "", c.command("topic", "list")...).err, "broker-") == 2
	})
	c.wantRefused("controllers", "topic", "delete", "orders", "--yes")
	if out := c.mustRun("topic", "list"); !strings.Contains(out, "orders") {
		t.Errorf("the topic was deleted in one group: %s", out)
	}
}
