// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/cli"
	"github.com/goddard-mq/goddard/internal/testcluster"
	"github.com/goddard-mq/goddard/internal/testcluster/testenv"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// growthStep is a command, with the time that passes before it.
type growthStep struct {
	after time.Duration
	line  string
	code  int
	text  string
}

// wantInVirtualTime is like wantCommand, on the network of a test in virtual time. It returns all output.
func wantInVirtualTime(t *testing.T, c *testcluster.Cluster, input, line string, code int, text string) string {
	t.Helper()
	var out, errOut strings.Builder
	ctx, cancel := context.WithTimeout(cli.WithEnv(t.Context(), testenv.Of(t)), 5*time.Minute)
	defer cancel()
	got := cli.Run(ctx, against(c, strings.Fields(line)), strings.NewReader(input), &out, &errOut)
	all := out.String() + errOut.String()
	if got != code || !strings.Contains(all, text) {
		t.Errorf("%s: exit code %d and %q, want %d and %q", line, got, all, code, text)
	}
	return all
}

func runGrowthSteps(t *testing.T, steps []growthStep) {
	c := testcluster.Start(t, testcluster.Config{Brokers: 2})
	for _, step := range steps {
		time.Sleep(step.after)
		wantInVirtualTime(t, c, "", step.line, step.code, step.text)
	}
	if out := wantInVirtualTime(t, c, "", "cluster export", exitOK, "orders"); strings.Contains(out, "growth") {
		t.Errorf("the export has the state of a growth: %s", out)
	}
}

func TestOrderedTopicGrows(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		runGrowthSteps(t, []growthStep{
			{0, "topic create busy -q 30 -b broker-b", exitOK, ""},
			{0, "topic create orders -q 2 --order", exitOK, "orders created at broker-a"},
			{0, "topic create jobs -a message.type=FIFO", exitOK, "16 queues"},
			{0, "topic expand jobs -q 8", exitFailed, ": 16 at broker-a. Only a multiple can keep its order, and the next one is 32"},
			{0, "topic describe jobs", exitOK, "0 messages in 16 queues"},
			{0, "produce orders created --queue broker-a:1", exitOK, ""},
			{0, "topic expand orders", exitFailed, "stays on one broker group"},
			{0, "topic expand orders -q 4 --settle 2h", exitUsage, "--settle"},
			{0, "topic expand orders -q 4", exitOK, "keeps its order"},
			{0, "produce orders paid --queue broker-a:3 -o json", exitOK, `"offset":1`},
			{0, "topic describe orders", exitOK, "is growing from 2 to 4 queues"},
			{0, "topic update orders -q 8", exitFailed, "is still growing"},
			{0, "topic update orders --retention 7d", exitOK, ""},
			{0, "topic expand orders -q 8 --settle 40s", exitOK, "the topic is still growing"},
			{41 * time.Second, "topic describe orders", exitOK, "has grown from 4 to 8 queues"},
			{0, "produce orders shipped --queue broker-a:3 -o json", exitOK, `"offset":0`},
			{0, "mqadmin updateTopic -b broker-a -t orders -r 16 -w 16", exitOK, "keeps its order"},
			{0, "topic describe orders", exitOK, "3 messages in 16 queues"},
		})
	})
}

func TestChangesThatMoveKeysAreRefused(t *testing.T) {
	const reorders = "could put messages out of order"
	virtual.Test(t, func(t *testing.T) {
		runGrowthSteps(t, []growthStep{
			{0, "topic create orders -q 2 --order -b broker-a", exitOK, ""},
			{0, "topic create wide -q 2", exitOK, ""},
			{0, "topic update wide --order", exitOK, ""},
			{0, "topic create prices -q 2 --order -a cleanup.policy=COMPACTION -b broker-a", exitOK, ""},
			{0, "produce prices 1 --keys a", exitOK, ""},
			{0, "topic expand prices -q 4", exitFailed, "it is compacted"},
			{0, "topic create stock -q 1 -a cleanup.policy=COMPACTION", exitOK, ""},
			{0, "produce stock 1 --keys a", exitOK, ""},
			{0, "topic expand stock -q 2", exitFailed, "because it is compacted"},
			{0, "produce wide created --queue broker-b:0", exitOK, ""},
			{0, "topic expand wide -q 4 -b broker-a", exitFailed, "several broker groups"},
			{0, "topic delete wide -b broker-a", exitFailed, reorders},
			{0, "topic update wide --perm r", exitOK, ""},
			{0, "topic update wide --perm rw", exitOK, ""},
			{0, "topic update wide --perm r -b broker-b", exitOK, "sends for their keys fail"},
			{0, "mqadmin topicRoute -t wide", exitOK, "broker-a:2;broker-b:2"},
			{0, "produce wide refused --queue broker-b:0", exitFailed, "closed for sends at"},
			{0, "produce wide without a sharding key", exitOK, ""},
			{0, "topic delete wide -b broker-b", exitFailed, reorders},
			{0, "topic update wide --perm rw -b broker-b", exitOK, ""},
			{11 * time.Second, "topic update wide -q 3 -b broker-b", exitOK, "can overtake"},
			{0, "topic delete wide -b broker-a --yes", exitOK, "deleted at broker-a"},
			{0, "produce orders created paid --queue broker-a:1", exitOK, ""},
			{0, "consume orders --group tracking --from beginning --max 1", exitOK, ""},
			{time.Minute, "topic expand orders -q 3", exitFailed, "its 2 queues can only be multiplied, for example to 4"},
			{0, "topic expand orders -q 3 --dry-run", exitFailed, "stop the producers"},
			{0, "topic expand orders -b broker-b", exitFailed, reorders},
			{0, "topic update orders -q 3", exitFailed, reorders},
			{0, "topic shrink orders -q 1", exitFailed, reorders},
			{0, "mqadmin updateTopic -b broker-a -t orders -r 3 -w 3", exitFailed, reorders},
			{0, "mqadmin updateTopic -b broker-b -t orders -r 2 -w 2 -o false", exitFailed, "without order"},
			{0, "broker drain broker-a", exitFailed, reorders},
			{0, "topic describe orders", exitOK, "2 messages in 2 queues"},
			{0, "consume orders --group tracking --max 1", exitOK, ""},
			{0, "topic expand orders -q 3", exitOK, "It has no unread messages"},
			{0, "produce orders shipped", exitOK, ""},
			{0, "topic expand orders -q 5", exitFailed, reorders},
			{0, "topic expand orders -q 5 --force", exitOK, "expanded at broker-a"},
		})
	})
}

func TestCompactedTopicKeepsItsQueues(t *testing.T) {
	const refusal = "topic orders is compacted, its keys would"
	virtual.Test(t, func(t *testing.T) {
		runGrowthSteps(t, []growthStep{
			{0, "topic create orders -q 1 -a cleanup.policy=COMPACTION", exitOK, ""},
			{0, "topic expand orders -q 2", exitOK, "expanded"},
			{0, "produce orders 1 --keys a --queue broker-b:0", exitOK, ""},
			{time.Minute, "topic expand orders -q 4", exitFailed, refusal},
			{0, "mqadmin updateTopic -b broker-a -t orders -r 4 -w 4", exitFailed, refusal},
			{0, "broker drain broker-a", exitFailed, refusal},
			{0, "topic expand orders -q 4 --force", exitOK, "expanded"},
			{0, "broker drain broker-a --force --settle 0s", exitOK, "can be stopped"},
		})
	})
}

// Only the locks of a consumer show that the topics need order.
func TestTopicThatIsReadInOrderIsGuarded(t *testing.T) {
	const refusal = "is read by an orderly group, its keys would"
	virtual.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{Brokers: 2})
		want := func(line string, code int, text string) {
			t.Helper()
			wantInVirtualTime(t, c, "", line, code, text)
		}
		for _, topic := range []string{"orders", "deleted", "unlocked"} {
			want("topic create -q 2 -b broker-a "+topic, exitOK, "")
			want("produce "+topic+" created", exitOK, "")
			readInOrder(t, c, topic)
			want("produce "+topic+" paid shipped", exitOK, "")
		}
		time.Sleep(5 * time.Minute) // The locks expire.
		want("topic expand orders -q 3", exitFailed, refusal)
		want("topic shrink orders -q 1", exitFailed, refusal)
		want("topic expand orders", exitFailed, "stays on one broker group")
		want("broker drain broker-a", exitFailed, "is read by an orderly group")
		create := topicadmin.TopicRequest(&protocol.TopicConfig{TopicName: "orders", ReadQueueNums: 2, WriteQueueNums: 2, Perm: 6})
		a, err := admin.New(admin.Config{NameServers: strings.Split(c.NameServerText(), ";"), Dial: testport.Dialer(t)})
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = a.Close() }()
		if _, err := a.Ask(t.Context(), c.Brokers[1].Addr, create); !errors.Is(err, protocol.ErrWouldReorder) {
			t.Errorf("a creation at a broker that does not know the group: %v", err)
		}
		want("topic expand orders -q 4", exitOK, "keeps its order")
		want("topic describe orders", exitOK, "is growing from 2 to 4 queues")

		want("topic expand deleted -q 3", exitFailed, refusal)
		want("group delete of-deleted --yes", exitOK, "")
		want("produce deleted returned", exitOK, "")
		want("topic expand deleted -q 3", exitOK, "expanded at broker-a")

		want("topic expand unlocked -q 3", exitFailed, refusal)
		for range 8 {
			want("produce unlocked more", exitOK, "")
			want("consume unlocked --group of-unlocked --max 1", exitOK, "")
			time.Sleep(10 * time.Second)
		}
		want("topic expand unlocked -q 3", exitOK, "expanded at broker-a")
	})
}

func TestAbandonedGroupGuardsNoTopic(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{})
		wantInVirtualTime(t, c, "", "topic create orders -q 2", exitOK, "")
		wantInVirtualTime(t, c, "", "produce orders created", exitOK, "")
		readInOrder(t, c, "orders")
		wantInVirtualTime(t, c, "", "produce orders paid", exitOK, "")
		wantInVirtualTime(t, c, "", "config set fileReservedTime=1 --force", exitOK, "")
		wantInVirtualTime(t, c, "", "topic expand orders -q 3", exitFailed, "is read by an orderly group")
		time.Sleep(75 * time.Minute)
		wantInVirtualTime(t, c, "", "produce orders shipped", exitOK, "")
		wantInVirtualTime(t, c, "", "topic expand orders -q 3", exitOK, "expanded")
	})
}

// readInOrder consumes one message of a topic in the group of-TOPIC, whose member locks its queues.
func readInOrder(t *testing.T, c *testcluster.Cluster, topic string) {
	t.Helper()
	handled := make(chan struct{}, 1)
	consumer, err := client.NewConsumer("of-"+topic,
		client.NameServers(strings.Split(c.NameServerText(), ";")...), client.Dialer(testport.Dialer(t)),
		client.Logger(slog.New(slog.DiscardHandler)), client.Orderly(0), client.StartAt(client.Beginning()),
		client.Subscribe(topic, client.Tags("*"), func(context.Context, *client.Received) error {
			handled <- struct{}{}
			return nil
		}))
	if err == nil {
		err = consumer.Start(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	<-handled
	time.Sleep(time.Second)
	if err := consumer.Close(); err != nil {
		t.Fatal(err)
	}
}

func TestDefinitionsOfOrderedTopics(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{Brokers: 2})
		apply := func(queues string, code int, text string) {
			t.Helper()
			wantInVirtualTime(t, c, "topics: [{name: orders, order: true, queues: "+queues+"}]", "cluster apply -", code, text)
		}
		apply("2", exitOK, "orders")
		wantInVirtualTime(t, c, "", "produce orders created", exitOK, "")
		apply("3", exitFailed, "can only be multiplied")
		apply("4", exitOK, "keeps its order")
		apply("4", exitOK, "")
		wantInVirtualTime(t, c, "", "topic describe orders", exitOK, "1 messages in 4 queues")
		wantInVirtualTime(t, c, "", "topic describe orders", exitOK, "is growing from 2 to 4 queues")
	})
}
