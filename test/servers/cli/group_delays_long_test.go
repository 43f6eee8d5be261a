// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cli_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/cli/groupcmd"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestRefusalsNameTheRightAndNoEffect(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth", "--set", "consumerGroupCheckInterval=20")
	g.do("topic create orders -q 1")
	g.do("group create billing")
	g.do("produce orders a b c")
	app, viewer := g.keys("acl grant app --consume orders --group billing"), g.keys("user create eve --role viewer")
	const skip = "offset skip billing orders --queue broker-a:0 --count 1 --dead-letter"
	for _, words := range []string{skip, "offset skip billing orders --yes"} {
		if ok, text := g.as(viewer, words); ok || strings.Contains(text, "skipped") || !strings.Contains(text, groupcmd.OffsetRights) {
			t.Errorf("%s: %s", words, text)
		}
	}
	other := g.keys("acl grant other --consume orders --group mailer")
	g.expect(other, "group check billing", false, "Group:billing")
	g.expect(other, "group check billing", false, groupcmd.CheckRights)
	g.expect(app, "group check", false, groupcmd.CheckRights)
	g.do("acl grant other --resource Group:billing --action Get")
	testrun.Eventually(t, "each named right suffices for the check", func() bool {
		withSub, _ := g.as(app, "group check billing -o json")
		withGet, _ := g.as(other, "group check billing -o json")
		return withSub && withGet
	})
	g.do("acl grant app --resource Group:billing --resource Topic:orders --action Get,Update,Sub")
	g.do("acl grant app --resource Group:* --action List")
	g.do("acl grant app --resource Cluster:* --action Get")
	g.expect(app, skip, true, "1 message skipped")
	g.expect(app, "offset skip billing orders --yes", true, "2 messages skipped")
	g.expect(app, "offset reset billing orders --to beginning", true, "3 messages consumed again")
}

func TestCutTraceQuotaAndTimedMessagesAreShown(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth", "--set", "traceTopicEnable=true")
	g.do("topic create orders later -q 1")

	event := strings.Join([]string{"Pub", "1", "region", "group", "orders", "ID1", "tag", "k", "host", "1", "1", "0", "OFFSET", "true"}, "\x01") + "\x02"
	g.do("produce " + protocol.TopicTrace + " --keys ID1" + strings.Repeat(" "+event, 65))
	testrun.Eventually(t, "the trace says that it is cut", func() bool {
		_, text := g.as(g.admin, "message trace ID1")
		return strings.Count(text, "sent") == 64 && strings.Contains(text, "raise --limit")
	})
	if _, text := g.as(g.admin, "message trace ID1 --limit 65"); strings.Count(text, "sent") != 65 || strings.Contains(text, "--limit") {
		t.Errorf("a whole trace: %s", text)
	}

	g.http("admin", g.password(), "/topics/later/messages", `{"delaySeconds":3600,"body":"`+strings.Repeat("x", 3000)+`"}`)
	g.expect(g.admin, "topic describe later", true, "timed and delayed messages take about 3.")
	if !strings.Contains(g.consolePage("/topics/later"), "Timed and delayed messages: 3") || strings.Contains(g.consolePage("/topics/orders"), "Timed and delayed messages:") {
		t.Error("the console does not show the timed messages with their topic")
	}

	g.do("group create billing")
	g.do("quota set --group billing --messages 1")
	g.do("produce orders" + strings.Repeat(" m", 100))
	testrun.Eventually(t, "the quota is shown", func() bool {
		g.http("admin", g.password(), "/groups/billing/receive", `{"topic":"orders","waitSeconds":1}`)
		const held = "held back by its quota of 1 message"
		return strings.Contains(g.do("group describe billing"), held) && strings.Contains(g.consolePage("/groups/billing"), held)
	})
}

// consolePage returns a page of the console as the administrator sees it.
func (g *guarded) consolePage(path string) string {
	g.t.Helper()
	resp, err := http.Get("http://admin:" + g.password() + "@" + g.says["http"] + path)
	if err != nil {
		g.t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	body, _ := io.ReadAll(resp.Body)
	return string(body)
}
