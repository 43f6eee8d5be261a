// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/testcluster"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/signing"
)

func TestRemovalsCountWhatIsKeptOrWaits(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	for _, line := range []string{
		"group create billing",
		"topic create unpaid finished -q 1",
		"topic create prices -q 1 -a cleanup.policy=COMPACTION",
		"topic create ledger -q 2 --retention 365d",
		"produce unpaid --delay-level 16 a b c",
		"produce prices --keys tea 3",
		"produce ledger --queue broker-a:0 a",
		"produce ledger --queue broker-a:1 b c",
		"produce finished a",
		"offset reset billing prices --to latest --yes",
		"offset reset billing ledger --to latest --yes",
		"offset reset billing finished --to latest --yes",
	} {
		if got := run(t, c, "", strings.Fields(line)...); got.code != exitOK {
			t.Fatalf("%s: %+v", line, got)
		}
	}
	const history = "messages that topic ledger loses before its own retention time ends: "
	for _, s := range []invocation{
		{"delayed messages", "topic delete unpaid", exitFailed, "", "delayed messages that will never be delivered: 3"},
		{"a plan in JSON", "topic delete unpaid --dry-run -o json", exitOK, `.*"needsConfirmation":true,"lost":\[\{"kind":"delayed","count":3.*`, ""},
		{"values", "topic delete prices", exitFailed, "", "values that the compacted topic prices loses: at most 1"},
		{"a history", "topic delete ledger", exitFailed, "", history + "3"},
		{"a purge", "topic purge ledger --dry-run", exitOK, ".*", history + "3"},
		{"a shrink", "topic shrink ledger --queues 1 --settle 0s", exitFailed, "", history + "2"},
		{"fewer queues", "topic update ledger --queues 1", exitOK, ".*", "stay readable"},
		{"they are kept", "topic delete ledger", exitFailed, "", history + "3"},
		{"fewer queues by force", "topic update ledger --queues 1 --force", exitOK, ".*", history + "2"},
		{"nothing at stake", "topic delete finished", exitOK, "finished deleted.*", ""},
		{"consent", "topic delete unpaid --yes", exitOK, "unpaid deleted.*", ""},
		{"a namesake", "topic create unpaid -q 1", exitOK, ".*", ""},
		{"its delayed messages are gone", "topic delete unpaid", exitOK, "unpaid deleted.*", ""},
	} {
		s.run(t, c, "")
	}
}

func TestPlansCountWhatWaitsForDepartedMembers(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startSolo(t)
		s.do("topic create orders -q 1")
		s.do("group create caches -a deliver.to=all")
		slow := s.popper("caches", client.Instance("slow"), client.ClientIP("10.7.2.1")).gets("")
		fast := s.popper("caches", client.Instance("fast"), client.ClientIP("10.7.2.2")).gets("")
		s.do("produce orders a b")
		slow.gets("a b").acks()
		s.do("produce orders c d e")
		fast.gets("a b c d e").acks()
		for _, leaving := range []*popper{slow, fast} {
			s.must(leaving.c.Close())
			time.Sleep(15 * time.Second)
			if leaving == slow {
				fast.gets("")
				s.says("offset reset caches orders --to earliest --dry-run -o json", exitOK, `"again":5`)
			}
			s.says("topic delete orders", exitFailed, "group caches loses 3 unread messages")
			s.says("topic purge orders", exitFailed, "group caches loses 3 unread messages")
			s.says("group delete caches", exitFailed, "loses 3 unread messages")
			s.says("offset reset caches orders --to latest", exitFailed, "group caches skips 3 unread messages")
		}
		s.says("offset delete caches orders", exitFailed, "loses 3 unread messages")
		s.do("offset reset caches orders --to latest --yes")
		s.says("topic delete orders", exitOK, "deleted")
	})
}

func TestPlansCountATopicToWhichNoMemberSubscribes(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startSolo(t)
		s.do("topic create orders old -q 1")
		s.do("group create billing")
		s.do("produce old a b")
		s.do("offset reset billing old --to earliest --yes")
		s.popper("billing").gets("")
		s.says("topic delete old", exitFailed, "group billing loses 2 unread messages")
		s.says("group delete billing", exitFailed, "loses 2 unread messages")
	})
}

func TestPlanOfASettingAsksTheNamedSlave(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{Slaves: 1})
	must(t, c, "", "topic", "create", "orders", "-q", "1")
	must(t, c, "", "group", "create", "billing")
	must(t, c, "", "produce", "orders", "a", "b")
	must(t, c, "", "offset", "reset", "billing", "orders", "--to", "earliest", "--yes")
	const loss = "group billing loses 2 unread messages"
	set := "config set fileReservedTime=0 --broker " + c.Slaves[0].Addr
	testrun.Eventually(t, "the plan shows the loss at the slave", func() bool {
		out := run(t, c, "", strings.Fields(set+" --dry-run -o json")...).out
		return strings.Contains(out, `"needsConfirmation":true`) && strings.Contains(out, loss)
	})
	invocation{"no consent", set, exitFailed, "", loss}.run(t, c, "")
	invocation{"consent", set + " --force", exitOK, ".*was 72.*", ""}.run(t, c, "")
}

func TestApplyKeepsWhatAnOldFileLeavesOut(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	const file = `
topics:
- {name: orders, queues: 1, order: true}
- {name: ledger, queues: 1, attributes: {reserve.time: 1d}}
- {name: once, queues: 1, attributes: {dedup.window: 10m}}
groups:
- {name: caches, attributes: {deliver.to: all}}
- {name: billing, orderly: true}`
	must(t, c, file, "cluster", "apply", "-")
	before := run(t, c, "", "cluster", "export").out
	for old, want := range map[string]string{
		"topics: [{name: orders, queues: 1}]": "line 1: topic orders would lose what the file leaves out (order: true): this needs --force",
		"topics: [{name: ledger, queues: 1}]": "(reserve.time: 24)",
		"topics: [{name: once, queues: 1}]":   "(dedup.window: 10m)",
		"groups: [{name: caches}]":            "(deliver.to: all)",
		"groups: [{name: billing}]":           "(orderly: true)",
		"settings: {brokerPermission: 4}":     "the cluster then accepts no messages",
	} {
		invocation{old, "cluster apply -", exitFailed, "", want}.run(t, c, old)
	}
	dryRun := invocation{"a dry run", "cluster apply - --dry-run", exitFailed, ".*would be changed: order true -> false.*", "needs --force"}
	dryRun.run(t, c, "topics: [{name: orders, queues: 1}]")
	if after := run(t, c, "", "cluster", "export").out; after != before {
		t.Errorf("refused files have changed\n%s\nto\n%s", before, after)
	}
	invocation{"a decision", "cluster apply -", exitOK, ".*orderly true -> false.*", ""}.run(t, c, "groups: [{name: billing, orderly: false}]")
	invocation{"consent", "cluster apply - --force", exitOK, ".*order true -> false.*", ""}.run(t, c, "topics: [{name: orders, queues: 1}]")
}

func TestApplyChangesUsers(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth", "--console=false", "--data", t.TempDir())
	g.do("topic create orders ledger -q 1")
	shop := signing.Credentials{AccessKey: "shop", SecretKey: "the-key-of-the-shop"}
	apply := func(user string) string {
		return "cluster apply " + fileWith(t, t.TempDir(), "users.yaml", "users: [{name: shop, "+user+"}]")
	}
	const key = "secretKey: the-key-of-the-shop, "
	g.do(apply(key + "produce: [orders, ledger]"))
	g.expect(g.admin, apply(key+"produce: [orders]"), true, "user shop changed: loses 'Allow Pub on Topic:ledger'")
	g.expect(shop, "produce ledger a", false, "")
	g.expect(g.admin, apply(key+"produce: [orders, ledger]"), false, "user shop would get Pub on Topic:ledger: this needs --force")
	g.expect(g.admin, apply(key+"produce: [orders], role: admin"), false, "would get the role admin")
	g.expect(shop, "produce ledger a", false, "")

	g.expect(g.admin, apply(key+"produce: [orders], disabled: true"), true, "disabled false -> true")
	g.expect(g.admin, apply(key+"produce: [orders]"), false, "is disabled, and would be enabled")
	g.expect(shop, "produce orders a", false, "")

	next := apply("secretKey: the-next-key-of-the-shop, produce: [orders]")
	g.expect(g.admin, next, false, "another secret key")
	g.expect(g.admin, next+" --force", true, "user shop changed")
	g.expect(signing.Credentials{AccessKey: "shop", SecretKey: "the-next-key-of-the-shop"}, "produce orders a", true, "")
	g.expect(shop, "produce orders a", true, "")
	g.expect(g.admin, next, true, "0 changes, 1 unchanged")
}

func TestSettingsThatCutClientsOff(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{Brokers: 2})
	must(t, c, "", "topic", "create", "orders", "--queues", "1", "--broker", "broker-a")
	must(t, c, "", "topic", "create", "spread", "--queues", "1")
	const closed = "the cluster then accepts no messages"
	for _, s := range []invocation{
		{"no sends at all", "config set brokerPermission=4", exitFailed, "", closed},
		{"no deliveries", "config set brokerPermission=2 -b broker-a", exitFailed, "", "consumers get no more messages from broker-a"},
		{"a master as a slave", "config set brokerRole=SLAVE brokerId=1 -b broker-a", exitFailed, "", "brokerId cannot be changed by a request"},
		{"a mapped port", "config set listenPort=20911 -b broker-a --dry-run", exitOK, ".*announces another address.*", "dry run"},
		{"a late start", "config set startAcceptSendRequestTimeStamp=99999999999999", exitFailed, "", "sends fail at broker-a, broker-b"},
		{"an address", "config set brokerIP1=192.0.2.1 -b broker-a", exitFailed, "", "announces another address"},
		{"one address for all", "config set mappedHost=localhost --force", exitFailed, "", "the address of one broker"},
		{"other name servers", "config set namesrvAddr=192.0.2.1:9876", exitFailed, "", "turns to other servers"},
		{"a restart", "config set defaultTopicQueueNums=3 --dry-run", exitOK, ".*after a restart of broker-a, broker-b.*", "dry run"},
		{"JSON", "config set brokerPermission=4 --dry-run -o json", exitOK, `\{"dryRun":true,"plan":.*"kind":"outage".*`, "dry run"},
		{"the same time", "config set fileReservedTime=72 --dry-run", exitOK, ".*counts as chosen.*", "dry run"},
		{"a typo", "config set fileReservedTim=3 --dry-run", exitFailed, "", "does not exist: did you mean fileReservedTime?"},
		{"a typo in an unset", "config unset nosuch --dry-run", exitFailed, "", "nosuch: the setting does not exist"},
		{"an unknown broker", "config set fileReservedTime=96 -b broker-z --dry-run", exitFailed, "", "broker-z"},
		{"a needed value", "config unset brokerRole --dry-run", exitFailed, "", "cannot be unset"},
		{"a fixed setting", "config set mappedFileSizeCommitLog=1048576 --dry-run", exitFailed, "", "cannot be changed by a request"},
		{"an idle deadline", "config set fileReservedTime=7d unreadReservedTime=14d --dry-run", exitOK, ".*unreadReservedTime has no effect.*", "dry run"},
		{"a drain", "config set brokerPermission=4 -b broker-a", exitOK, ".*", "producers no longer send to broker-a"},
		{"the last open group", "config set brokerPermission=4 -b broker-b", exitFailed, "", closed},
		{"an unset", "config unset brokerPermission -b broker-a --dry-run", exitOK, ".*brokerPermission returns to '6'.*", "dry run"},
	} {
		s.run(t, c, "")
	}
	awaitStatus := func(want string) string {
		var out string
		testrun.Eventually(t, "status says "+want, func() bool {
			out = run(t, c, "", "status", "-o", "json").out
			return strings.Contains(out, want)
		})
		return out
	}
	if out := awaitStatus("Topic orders accepts no messages"); strings.Count(out, "sends_closed") != 1 {
		t.Errorf("want only one closed topic, got %s", out)
	}
	must(t, c, "", "config", "set", "brokerPermission=4", "--force")
	awaitStatus("The cluster accepts no messages")
}
