// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/cli"
	"github.com/goddard-mq/goddard/internal/cli/messagecmd"
	"github.com/goddard-mq/goddard/internal/testcluster"
	"github.com/goddard-mq/goddard/internal/testcluster/freezer"
	"github.com/goddard-mq/goddard/internal/testcluster/testenv"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func fileWithLines(t *testing.T, lines ...string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "lines")
	if err := os.WriteFile(path, []byte(strings.Join(lines, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestProduceKeepsTheOrderOfALongFile(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	var lines []string
	for i := range 802 {
		lines = append(lines, fmt.Sprintf("k%d:%d", i%7, i))
	}
	lines[300] = "no key"
	lines[600] = "empty:"
	path := fileWithLines(t, lines...)
	for topic, flags := range map[string]string{"any": "", "keyed": "--shard-by-key", "one": "--queue broker-a:2"} {
		must(t, c, "", "topic", "create", topic, "-q", "4")
		got := run(t, c, "", strings.Fields("produce --timeout 1m --key-separator : -o json "+flags+" -f "+path+" "+topic)...)
		if !regexp.MustCompile(`^message 301: .*\nmessage 601: .*\n.* 2 of 802 `).MatchString(got.err) {
			t.Errorf("%s: %s", topic, got.err)
		}
		var next [4]int64
		for line := range strings.Lines(got.out) {
			var sent messagecmd.SentLine
			if err := json.Unmarshal([]byte(line), &sent); err != nil || sent.Offset != next[sent.Queue] {
				t.Fatalf("%s: %s follows the offsets %v: %v", topic, line, next, err)
			}
			next[sent.Queue]++
		}
		if next[0]+next[1]+next[2]+next[3] != 800 || (topic == "one" && next[2] != 800) {
			t.Errorf("%s: the queues have %v messages", topic, next)
		}
	}
}

func TestProduceSpreadsBatchesEvenly(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	must(t, c, "", "topic", "create", "orders", "-q", "3")
	out := must(t, c, "", "produce", "orders", "--timeout", "1m", "--count", "300", "-f", fileWithLines(t, "a", "b"))
	queues := regexp.MustCompile(`broker-a:\d`).FindAllString(out, -1)
	if runs := len(slices.Compact(queues)); strings.Count(out, "offset 199\n") != 3 || runs > 110 {
		t.Errorf("%d runs of lines in one queue:\n%s", runs, out)
	}
}

func TestProduceWaitsForTheQuotaThatItsBatchesUse(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth", "--console=false")
	g.do("topic create orders -q 2")
	g.do("quota set --topic orders --messages 300")
	out := g.do("produce orders --timeout 1m --count 613 -f " + fileWithLines(t, "a"))
	if got := strings.Count(out, " offset "); got != 613 {
		t.Errorf("%d messages were stored", got)
	}
}

func TestProduceResendsRefusedLinesAfterATimeoutAtAnotherQueue(t *testing.T) {
	virtual.Test(t, testProduceResendsRefusedLinesAfterATimeoutAtAnotherQueue)
}

func testProduceResendsRefusedLinesAfterATimeoutAtAnotherQueue(t *testing.T) {
	c := testcluster.Start(t, testcluster.Config{Broker: func(c *broker.Config) { c.Store.MaxMessageBytes = 2048 }})
	goddard := func(args ...string) said {
		var out, errOut strings.Builder
		code := cli.Run(cli.WithEnv(t.Context(), testenv.Of(t)), against(c, args), strings.NewReader(""), &out, &errOut)
		return said{code, out.String(), errOut.String()}
	}
	if got := goddard("topic", "create", "orders", "-q", "4"); got.code != exitOK {
		t.Fatal(got.err)
	}
	frozen := freezer.Start(t)
	frozen.Freeze(func(code int32) bool { return code == protocol.SendBatchMessage || code == protocol.SendMessageV2 })
	frozen.Register(t, c.NameServerText(), "DefaultCluster", "broker-z", "orders", "other")
	queues := 4 + int(protocol.NewTopicConfig("orders").WriteQueueNums)
	linesFor := func(queue, n int) []string {
		for i := 0; ; i++ {
			if key := fmt.Sprint(i); message.QueueOfKey(key, queues) == queue {
				return slices.Repeat([]string{key + ":" + strings.Repeat("x", 1000)}, n)
			}
		}
	}
	lines := slices.Concat(linesFor(0, 21), linesFor(queues-1, 2))
	lines[15] += strings.Repeat("x", 2000) // Queue 0 refuses the batch with this line.
	path := fileWithLines(t, lines...)
	got := goddard("produce", "orders", "--shard-by-key", "--key-separator", ":", "-f", path)
	if strings.Count(got.out, " offset ") != 20 || !strings.Contains(got.err, "1 of 23 messages were not sent, and 2 more") {
		t.Errorf("the output is:\n%s%s", got.out, got.err)
	}
}
