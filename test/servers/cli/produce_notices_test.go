// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/testcluster"
)

func TestProduceSaysWhenItCreatesATopic(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{Broker: func(c *broker.Config) { c.Topics.Namespaces = true }})
	must(t, c, "", "topic", "create", "orders")
	for _, step := range []struct{ args, created string }{
		{"orders a", ""},
		{"ordrs a b", "ordrs"},
		{"ordrs c", ""},
		{"later a --delay-level 9", "later"},
		{"latest a --delay-level 9", "latest"},
		{"orders a --namespace test", "test%orders"},
		{"silent a --quiet", ""},
	} {
		want := ""
		if step.created != "" {
			want = "goddard: created topic " + step.created + " at broker-a, because it did not exist\n"
		}
		if got := run(t, c, "", strings.Fields("produce --timeout 1m "+step.args)...); got.code != exitOK || got.err != want {
			t.Errorf("%s: got %+v, want the notice %q", step.args, got, want)
		}
	}
}

func TestProduceContinuesWithoutTheRight(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth")
	g.do("topic create orders")
	g.expect(g.keys("user create shop"), "produce orders a b c", false, "3 of 3 messages were not sent")
}

func TestProduceReportsARefusalOnce(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	must(t, c, "", "topic", "create", "orders")
	for args, want := range map[string]string{
		"orders --delay 400d": "messages 2 to 4: the same error\ngoddard: 4 of 4 messages were not sent\n",
		"SCHEDULE_TOPIC_XXXX": "messages 2 to 4: the same error\ngoddard: 4 of 4 messages were not sent\n",
		"orders --key-separator :": "message 2: the same error\n" +
			`message 4: message "a" has no key: it does not contain the separator ":"` +
			"\ngoddard: 3 of 4 messages were not sent\n",
	} {
		got := run(t, c, "a\na\nk:v\na\n", strings.Fields("produce "+args)...)
		first, rest, _ := strings.Cut(got.err, "\n")
		if got.code != exitFailed || !strings.HasPrefix(first, "message 1: ") || rest != want {
			t.Errorf("%s: %+v", args, got)
		}
	}
}

func TestProduceSaysThatItHasStoppedEarly(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth", "--set", "autoCreateTopicEnable=false")
	g.expect(g.admin, "produce nothing a b c", false, "stopped after message 1, and skipped any further input")
}
