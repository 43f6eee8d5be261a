// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"context"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/testcluster"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

func TestKeysInSeveralQueuesGetAHint(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	must(t, c, "", "topic", "create", "orders", "--queues", "4")
	awaitTopic(t, c, "orders")
	for args, hints := range map[string]int{
		"-k user1 a b c":                  1,
		"-k user1 a":                      0,
		"-k user1 --shard-by-key a b c":   0,
		"-k user1 --queue broker-a:1 a b": 0,
		"a b c":                           0,
	} {
		got := run(t, c, "", strings.Fields("produce orders "+args)...)
		if got.code != exitOK || strings.Count(got.err, "add --shard-by-key") != hints {
			t.Errorf("%s: exit code %d, said %q", args, got.code, got.err)
		}
	}
}

func TestShardingByKeyNeedsKeys(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	if got := run(t, c, "", "produce", "orders", "--shard-by-key", "a"); got.code != exitUsage || !strings.Contains(got.err, "add --keys") {
		t.Errorf("exit code %d, said %q", got.code, got.err)
	}
}

func TestNoHintSpreadsATopicThatBelongsOnOneGroup(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{Brokers: 2})
	for topic, flags := range map[string]string{
		"ordered": "--order",
		"fifo":    "--attribute message.type=FIFO",
		"urgent":  "--attribute message.type=PRIORITY",
		"unique":  "--dedup-window 1m",
		"plain":   "--broker broker-a --queues 2",
	} {
		must(t, c, "", strings.Fields("topic create "+topic+" "+flags)...)
		awaitTopic(t, c, topic)
		for _, again := range []string{"", "--if-not-exists"} {
			got := run(t, c, "", strings.Fields("topic create "+topic+" "+again)...)
			if hinted := strings.Contains(got.err, "topic expand"); hinted != (topic == "plain") {
				t.Errorf("%s %s: said %q", topic, again, got.err)
			}
		}
	}
}

func TestPriorityTopicStaysOnOneGroup(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{Brokers: 2})
	const reason = "priorities hold only within a group"
	if got := run(t, c, "", "topic", "create", "urgent", "-a", "message.type=PRIORITY", "--groups", "2"); !strings.Contains(got.err, reason) {
		t.Errorf("a creation on two groups said %q", got.err)
	}
	must(t, c, "", "topic", "create", "urgent", "-a", "message.type=PRIORITY", "-q", "3")
	awaitTopic(t, c, "urgent")
	for _, flags := range []string{"", "--groups 2"} {
		if got := run(t, c, "", strings.Fields("topic expand urgent "+flags)...); !strings.Contains(got.err, reason) {
			t.Errorf("expand %s said %q", flags, got.err)
		}
	}
	must(t, c, "", "topic", "expand", "urgent", "--queues", "5")
	if out := run(t, c, "", "topic", "describe", "urgent").out; strings.Contains(out, "broker-a") == strings.Contains(out, "broker-b") {
		t.Errorf("the topic is not on one group:\n%s", out)
	}
	must(t, c, "", "topic", "create", "spread")
	awaitTopic(t, c, "spread")
	if got := run(t, c, "", "topic", "update", "spread", "-a", "message.type=PRIORITY"); got.code != exitOK || !strings.Contains(got.err, reason) {
		t.Errorf("an update on two groups: code %d, said %q", got.code, got.err)
	}
}

func TestPrefetchIsCheckedAndShown(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	for _, flags := range []string{"member.prefetch=-1", "member.prefetch=many", "member.prefetch=1 --attribute lite.bind.topic=chat"} {
		got := run(t, c, "", strings.Fields("group create workers --attribute "+flags)...)
		if got.code == exitOK || !strings.Contains(got.err, "member.prefetch") {
			t.Errorf("%s: code %d, said %q", flags, got.code, got.err)
		}
	}
	must(t, c, "", "group", "create", "workers", "--attribute", "member.prefetch=4321")
	if got := run(t, c, "", "group", "update", "workers", "--attribute", "member.prefetch=1.5"); !strings.Contains(got.err, "not a whole number") {
		t.Errorf("a fraction: said %q", got.err)
	}
	if out := run(t, c, "", "group", "describe", "workers").out; !strings.Contains(out, "PREFETCH") || !strings.Contains(out, "4321") {
		t.Errorf("printed %q", out)
	}
}

func TestDeadLettersWithoutAReasonGetAHint(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	deadLetters(t, c, 1)
	const hint = "'goddard message consume ID --topic TOPIC --group billing'"
	if got := run(t, c, "", "dlq", "reasons", "billing"); strings.Contains(got.err, hint) {
		t.Errorf("with a reason, it said %q", got.err)
	}
	must(t, c, "", "produce", "%DLQ%billing", "unexplained")
	if got := run(t, c, "", "dlq", "reasons", "billing"); got.code != exitOK || !strings.Contains(got.err, hint) {
		t.Errorf("printed %q, said %q", got.out, got.err)
	}
}

func TestSkipCountsWhatAConcurrentMemberGetsAgain(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	must(t, c, "", "topic", "create", "jobs", "--queues", "1")
	must(t, c, "", "group", "create", "workers")
	must(t, c, "", "produce", "jobs", "hangs", "b", "c", "d")
	goOn := make(chan struct{})
	handler := func(_ context.Context, m *client.Received) error {
		if m.Offset == 0 {
			<-goOn
		}
		return nil
	}
	consumer, err := client.NewConsumer("workers", client.NameServers(c.NameServerText()),
		client.Subscribe("jobs", client.Filter{}, handler), client.StartAt(client.Beginning()))
	if err != nil {
		t.Fatal(err)
	}
	if err := consumer.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = consumer.Close() }()
	defer close(goOn)
	testrun.Eventually(t, "the later messages are counted", func() bool {
		got := run(t, c, "", strings.Fields("offset skip workers jobs --queue broker-a:0 --offset 0 --dry-run")...)
		return strings.Contains(got.out, "3 messages consumed again, 1 message skipped")
	})
}
