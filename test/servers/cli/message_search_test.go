// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/cli"
	"github.com/goddard-mq/goddard/internal/testcluster"
)

func TestMessageSearch(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{Broker: func(c *broker.Config) { c.Topics.Namespaces = true }})
	must(t, c, "", "topic", "create", "orders", "test%orders", "--queues", "1")
	must(t, c, "", "produce", "orders", `{"id":1}`, `{"id":2}`)
	must(t, c, "", "produce", "orders", `{"id":3}`, "--tag", "paid", "-p", "price=5", "--keys", "k")
	must(t, c, "", "produce", "test%orders", "other", "--keys", "k")
	const search = "message search orders -o body "
	for _, s := range []invocation{
		{"by field", search + "--field id=2", exitOK, `{"id":2}\n`, "Found 1 among 3 messages, stored from"},
		{"by text", search + "--body 1} --from 1h", exitOK, `{"id":1}\n`, "Found 1"},
		{"by tag and SQL", search + "--tag paid --sql price>3", exitOK, `{"id":3}\n`, "Found 1"},
		{"by offset", search + "--from 1 --until 2", exitOK, `{"id":2}\n`, "among 1 message,"},
		{"no match", search + "--body none", exitOK, "", "Found 0 among 3"},
		{"a wrong path", search + "--field ID=2", exitOK, "", `No searched message has the path "ID"`},
		{"a date as a number", search + "--from 20270102", exitOK, "", "20270102 was read as an offset"},
		{"a limit", search + "--limit 1", exitOK, `{"id":1}\n`, "2 messages. To continue, add --cursor broker-a:0@1"},
		{"continued", search + "--max 1 --cursor broker-a:0@1", exitOK, `{"id":2}\n`, "--cursor broker-a:0@2"},
		{"in a namespace", search + "--namespace test", exitOK, `other\n`, "Found 1"},
		{"an invalid field", search + "--field id", exitUsage, "", "want PATH=VALUE"},
		{"a negative offset", search + "--from=-2", exitUsage, "", "negative"},
		{"an unknown queue", search + "--queue broker-a:1", exitFailed, "", "has no queue broker-a:1"},
		{"an unknown topic", "message search none", exitFailed, "", "does not exist"},
		{"a key in all topics", "message get --key k -o body", exitOK, `{"id":3}\nother\n`, ""},
		{"a key in a namespace", "message get --key k -o body --namespace test", exitOK, `other\n`, ""},
	} {
		s.run(t, c, "")
	}
}

func TestSearchOfDeadLetters(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	deadLetters(t, c, 2)
	invocation{"dead letters", "message search %DLQ%billing", exitOK, ".*origin.*", "Found 2 among 2"}.run(t, c, "")
}

func TestConsumeTail(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	must(t, c, "", "topic", "create", "orders", "--queues", "3")
	must(t, c, "", "produce", "orders", "--queue", "broker-a:0", "--tag", "rare", "a", "b")
	for i, bodies := range []string{"c d e f g", "h", "i j k l m n", "o"} {
		args := []string{"produce", "orders", "--queue", fmt.Sprint("broker-a:", i%2)}
		must(t, c, "", append(args, strings.Fields(bodies)...)...)
	}
	const consume = "consume orders -o body --tail "
	for _, s := range []invocation{
		{"of all queues", consume + "9", exitOK, `g\nh\ni\nj\nk\nl\nm\nn\no\n`, ""},
		{"more than there are", consume + "5 --queue broker-a:1", exitOK, `h\no\n`, ""},
		{"with a filter", consume + "1 --filter rare", exitOK, `b\n`, ""},
		{"with all tags", consume + "1 --filter *", exitOK, `o\n`, ""},
		{"none", consume + "0", exitOK, "", ""},
		{"negative", consume + "-1", exitUsage, "", "want 0 to"},
		{"with a group", consume + "1 --group g", exitUsage, "", "cannot be used"},
	} {
		s.run(t, c, "")
	}

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	out := &watched{text: "o\n", found: func() { must(t, c, "", "produce", "orders", "new") }}
	var errOut bytes.Buffer
	cli.Run(ctx, strings.Fields(consume+"2 --follow --max 3 -n "+c.NameServerText()), strings.NewReader(""), out, &errOut)
	if out.String() != "n\no\nnew\n" {
		t.Errorf("with --follow, printed %q and %q", out.String(), errOut.String())
	}
}

func TestRightsOfTailAndPurge(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth", "--console=false")
	g.do("topic create orders --queues 1")
	shop := g.keys("acl grant shop --produce orders --consume orders --group billing")
	g.do("produce orders a b --tag paid --keys k -p price=5")
	for _, output := range []string{"text", "json"} {
		g.expect(shop, "consume orders --tail 2 -o "+output, true, g.do("consume orders -o "+output))
	}
	if text := g.do("audit --refused"); strings.Contains(text, "shop") {
		t.Errorf("--tail has caused refusals:\n%s", text)
	}
	const remedy = "acl grant shop --resource Group:TOOLS_CONSUMER --action Sub"
	g.expect(shop, "consume orders", false, remedy)
	g.expect(shop, "consume orders --tail 1 --follow", false, remedy)
	g.do(remedy)
	g.expect(shop, "consume orders", true, "| b")
	g.expect(shop, "topic purge orders -y", false, "the right Delete")
}

func TestMissingTopicsOfAGroup(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	for _, words := range []string{"message search", "message browse", "consume", "consume --tail 1", "topic purge"} {
		invocation{"dead letters", words + " %DLQ%worker", exitFailed, "", "worker has no dead letters"}.run(t, c, "")
		invocation{"retries", words + " %RETRY%worker", exitFailed, "", "has no retries"}.run(t, c, "")
	}
}
