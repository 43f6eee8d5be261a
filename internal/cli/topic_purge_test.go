// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster"
)

func TestTopicPurge(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	must(t, c, "", "topic", "create", "orders", "--queues", "1")
	must(t, c, "", "group", "create", "billing")
	must(t, c, "", "produce", "orders", "a", "b", "c")
	must(t, c, "", "offset", "skip", "billing", "orders", "--queue", "broker-a:0", "--count", "1")
	const unread = "includes 2 unread messages"
	for _, s := range []invocation{
		{"no answer", "topic purge orders", exitFailed, "", "Remove 3 messages from topic orders?"},
		{"an empty time", "topic purge orders -y --before=", exitUsage, "", "--before"},
		{"a future time", "topic purge orders -y --before 2200-01-01", exitUsage, "", "in the future"},
		{"no such topic", "topic purge orderz -y", exitFailed, "", "does not exist"},
		{"a dry run", "topic purge orders --dry-run", exitOK, `orders would be purged at .*: 3 of 3 messages\n`, unread},
		{"nothing is so old", "topic purge orders --before 1h -o json", exitOK, `.*"kept":3,.*"removed":0}\n`, ""},
		{"all", "topic purge orders -y", exitOK, `orders purged at broker-a \(\S+\): 3 of 3 messages\n`, unread},
		{"the lag", "group describe billing", exitOK, `Group billing: 0 members, 0 messages behind\n.*`, ""},
	} {
		s.run(t, c, "")
	}
}
