// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"context"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/testcluster"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

// joinWithTag starts a member of a group that never finishes a message of the topic orders with a tag.
func joinWithTag(t *testing.T, c *testcluster.Cluster, group, tag string) {
	t.Helper()
	handler := func(context.Context, *client.Received) error {
		<-t.Context().Done()
		return nil
	}
	consumer, err := client.NewConsumer(group, client.NameServers(c.NameServerText()), client.Instance(group+tag),
		client.Subscribe("orders", client.Tags(tag), handler))
	if err == nil {
		err = consumer.Start(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = consumer.Close() })
	testrun.Eventually(t, "the member joins", func() bool {
		return strings.Contains(run(t, c, "", "group", "describe", group).out, group+tag)
	})
}

func TestChangeNamesTheGroupsThatCanStopSends(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{Broker: func(c *broker.Config) {
		c.Store.LogFileBytes = 64 << 10
		c.Store.Retention.HoldUnread = false
	}})
	must(t, c, "", "topic", "create", "orders", "--queues", "1")
	must(t, c, "", "produce", "orders", "--tag", "paid", "a", "b", "c")
	for _, group := range []string{"forgotten", "running", "lossy"} {
		must(t, c, "", "group", "create", group)
		must(t, c, "", "offset", "reset", group, "orders", "--to", "beginning")
	}
	must(t, c, "", "group", "update", "lossy", "--attribute", "hold.log=false")
	joinWithTag(t, c, "running", "paid")

	const forgotten = "group forgotten has 3 unread messages in topic orders"
	if got := runAt(t, c, "config set holdUnreadMessages=true"); !strings.Contains(got.err, forgotten) || strings.Count(got.err, " unread ") != 1 {
		t.Errorf("only the group without members should be named: %+v", got)
	}
	must(t, c, strings.Repeat(strings.Repeat("a", 1000)+"\n", 70), "produce", "other")
	for _, s := range []invocation{
		{"it is on already", "config set holdUnreadMessages=true", exitOK, ".*", ""},
		{"it is off again", "config set holdUnreadMessages=false --force", exitOK, ".*", ""},
		{"another change", "config set traceOn=false", exitOK, ".*", ""},
		{"a member is a log file behind", "config set holdUnreadMessages=true", exitOK, ".*", "group running has 3 unread"},
	} {
		s.run(t, c, "")
	}
}

func TestChangeNamesTheGroupsWithDifferentFilters(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{Brokers: 2, Broker: func(c *broker.Config) { c.Filter.RolloutTimeout = 0 }})
	must(t, c, "", "topic", "create", "orders", "--queues", "2")
	joinWithTag(t, c, "shop", "paid")
	joinWithTag(t, c, "shop", "shipped")
	const named = "the members of group shop have different filters for topic orders"
	if got := runAt(t, c, "config set filterRolloutTimeout=3600000"); got.code != exitOK || strings.Count(got.err, named) != 1 {
		t.Errorf("%+v", got)
	}
}
