// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"encoding/json"
	"fmt"
	"maps"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

const aliceSecret = "the-secret-key-of-alice"

// operator runs commands under access control: produce and consume as the user alice, and all others with the cluster key.
type operator struct {
	c   *placedCluster
	key string
}

func (o operator) try(in string, args ...string) (output string, ok bool) {
	t := o.c.t
	cmd := exec.CommandContext(t.Context(), goddard(t), o.c.command(args...)...)
	var stderr strings.Builder
	cmd.Env, cmd.Stdin, cmd.Stderr = append(environ(), "GODDARD_CLUSTER_KEY_FILE="+o.key), strings.NewReader(in), &stderr
	if args[0] == "produce" || args[0] == "consume" {
		cmd.Env = append(environ(), "GODDARD_ACCESS_KEY=alice", "GODDARD_SECRET_KEY="+aliceSecret)
	}
	out, err := cmd.Output()
	if err != nil {
		return string(out) + stderr.String(), false
	}
	return string(out), true
}

func (o operator) must(in, line string) string {
	o.c.t.Helper()
	out, ok := o.try(in, strings.Fields(line)...)
	if !ok {
		o.c.t.Fatalf("goddard %s: %.2000s", line, out)
	}
	return out
}

// await repeats a command until it succeeds with the wanted output, and returns that.
func (o operator) await(line string, wanted func(output string) bool) (out string) {
	o.c.t.Helper()
	ok := false
	defer func() {
		if !ok {
			o.c.t.Logf("the last output: %.2000s", out)
		}
	}()
	testrun.Eventually(o.c.t, "goddard "+line+" has the wanted output", func() bool {
		out, ok = o.try("", strings.Fields(line)...)
		ok = ok && wanted(out)
		return ok
	})
	return out
}

func containing(text string, times int) func(string) bool {
	return func(out string) bool { return strings.Count(out, text) == times }
}

// All servers of a cluster with access control are replaced by others. Groups have one replica, so whatever a move leaves behind is missed.
func TestMovesKeepWhatGroupsHave(t *testing.T) {
	t.Parallel()
	key := keyFile(t, "k")
	flags := []string{"--replicas", "1", "--auth", "--cluster-key-file", key, "--set", "orderMessageEnable=true"}
	for _, kv := range tieredSettings("file://" + t.TempDir()) {
		flags = append(flags, "--set", kv)
	}
	c := newPlacedCluster(t, 2, flags...)
	o := operator{c, key}
	c.startAll()
	o.await("topic describe TBW102", func(out string) bool { return strings.Contains(out, "broker-a") && strings.Contains(out, "broker-b") })

	o.must(aliceSecret, "user create alice --role operator --secret-stdin")
	o.must("", "topic create archive -q 1 -a tiered.local.time=0")
	var archived []string
	for i := range 400 {
		archived = append(archived, fmt.Sprintf("%04d%s", i, strings.Repeat("x", 1000)))
	}
	o.must(strings.Join(archived[:200], "\n"), "produce archive -q --queue broker-a:0")
	o.must(strings.Join(archived[200:], "\n"), "produce archive -q --queue broker-b:0")
	testrun.Eventually(t, "the first messages are only in the tiered store", func() bool {
		first, _ := filepath.Glob(filepath.Join(c.servers[0].data, "..", "*", "store*", "commitlog", strings.Repeat("0", 20)))
		return len(first) == 0
	})
	for _, line := range []string{
		"topic create plain -q 1", "topic create fifo -q 1 -a message.type=FIFO", "topic create lite -q 1 -a message.type=LITE",
		"topic create listed -q 1", "mqadmin updateOrderConf -m put -t listed -v broker-a:1;broker-b:1",
		"topic create once -q 1 --dedup-window 1h --dedup-by key", "produce once first --keys order-17",
		"topic create twice -q 1", "topic update twice --dedup-window 1h",
		"topic create urgent -q 1", "topic update urgent -a message.type=PRIORITY",
		"group create billing --retry-max 5", "config set fileReservedTime=720",
		"produce plain consumed --count 4", "consume plain --group billing --from beginning --max 4", "produce plain unread --count 4",
		"produce plain later --delay 24h --queue broker-b:0",
	} {
		o.must("", line)
	}

	for range 2 {
		c.add(address(freePort(t)), []string{c.servers[0].nameServer}).startReady()
	}
	o.await("cluster placement", containing(" runs", 4))
	if out, ok := runAs(t, "alice", aliceSecret, "", c.command("cluster", "rebalance")...); ok || !strings.Contains(out, "GODDARD_CLUSTER_KEY_FILE") {
		t.Errorf("a rebalance without the cluster key: success %v: %s", ok, out)
	}
	var plan struct {
		ExpandedTopics []string
		LeftTopics     map[string]string
	}
	if err := json.Unmarshal([]byte(o.must("", "cluster rebalance --rate 0 -o json")), &plan); err != nil {
		t.Fatal(err)
	}
	left := map[string]string{"fifo": clusteradmin.LeftOrdered, "lite": clusteradmin.LeftOrdered, "listed": clusteradmin.LeftOrdered, "once": clusteradmin.LeftDedup, "twice": clusteradmin.LeftDedup}
	left["urgent"] = clusteradmin.LeftPriority
	if !slices.Equal(plan.ExpandedTopics, []string{"archive", "plain"}) || !maps.Equal(plan.LeftTopics, left) {
		t.Errorf("plan: %+v", plan)
	}
	for range 2 {
		old := c.servers[0]
		o.must("", "cluster remove "+old.nameServer)
		wantExit(t, old.process)
		c.servers = c.servers[1:]
	}

	lines := func(want ...string) func(string) bool {
		return func(out string) bool { return slices.Equal(slices.Sorted(slices.Values(strings.Fields(out))), want) }
	}
	o.await("consume archive -o body", lines(archived...))
	o.must("", "produce once second --keys order-17")
	o.await("consume once -o body", lines("first"))
	o.must("", "produce plain new --queue broker-d:0")
	if out := o.must("", "consume plain --group billing --max 5 -o body"); !lines("new", "unread", "unread", "unread", "unread")(out) {
		t.Errorf("the consumer group continues with:\n%s", out)
	}
	if out := o.must("", "timer list -o json"); !strings.Contains(out, `"plain"`) {
		t.Errorf("the timed message is missing: %s", out)
	}
	o.await("config get fileReservedTime -b broker-d", containing("720", 1))

	// The first group is removed. No definition may bring it back, or miss it.
	o.must("", "topic delete once --yes")
	if out, ok := o.try("", "cluster", "remove-group", "broker-a"); ok || !strings.Contains(out, "topic archive: no group consumes the topic, and the queues have 200 messages") ||
		!strings.Contains(out, "topic archive has tiered history") {
		t.Fatalf("the removal of a group with messages that nobody has read: success %v: %s", ok, out)
	}
	o.must("", "consume archive --group archivists --from beginning --max 400")
	o.must("", "cluster remove-group broker-a --settle 0s")
	o.await("topic describe plain", containing("broker-a", 0))
	o.must("", "topic update plain -q 2")
	o.must("", "topic create after -q 1")
	o.must("", "topic delete twice --yes")
	o.must("", "topic delete urgent --yes")
	o.await("cluster describe", containing("broker-a", 0))
	exported := o.must("", "cluster export")
	if strings.Contains(exported, "broker-a") || strings.Count(exported, "name: billing") != 1 || strings.Count(exported, "brokers: [broker-b]") != 3 || strings.Count(exported, "brokers:") != 3 {
		t.Errorf("want the three ordered topics on broker-b, and everything else on all groups:\n%s", exported)
	}
	o.must(exported, "cluster apply -")
}
