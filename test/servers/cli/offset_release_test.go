// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cli_test

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/testcluster"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

func TestOneCommandEndsTheHoldsOfManyGroups(t *testing.T) {
	t.Parallel()
	disk := faultfs.NewDisk()
	disk.SetCapacity(4 << 20)
	c := testcluster.Start(t, testcluster.Config{Disk: disk, Broker: func(c *broker.Config) {
		c.Store.LogFileBytes = 64 << 10
		c.Store.Files.AheadBytes = 4096
		c.Store.Index.Enable = false
		c.Store.CompressAfter = -time.Second // The bodies would shrink to nothing.
		c.Store.Retention.HoldUnread = true
		c.Store.Retention.Interval = 20 * time.Millisecond
		c.Store.Retention.LogPause = 0
	}})
	must(t, c, "", "topic", "create", "orders", "--queues", "1")
	offsets := c.Brokers[0].Probe().Offsets
	groups := []string{"billing", "recent"}
	for i := range 30 {
		groups = append(groups, fmt.Sprint("pod-", i))
	}
	must(t, c, "", append([]string{"group", "create"}, groups...)...)
	for _, group := range groups {
		offsets.Commit("orders", group, 0, 0)
	}
	must(t, c, "", "group", "create", "canary", "--lane-of", "billing", "--lane-filter", "env = 'canary'")
	must(t, c, "", "group", "update", "billing", "--attribute", "hold.except=clicks")
	must(t, c, "", "topic", "create", "refunds", "--queues", "1")
	offsets.Commit("refunds", "billing", 0, 0)
	must(t, c, "", "produce", "refunds", "held")
	must(t, c, "", "produce", "orders", "first")
	invocation{"a small backlog", "offset release orders", exitOK, "", "nothing was changed"}.run(t, c, "")

	noise := make([]byte, 24_000) // The client compresses large messages.
	_, _ = rand.Read(noise)
	send := func(body string) said { return run(t, c, "", "produce", "orders", body) }
	hasRoom := func() bool { // Without this check, the sends could fill the disk between two rounds of cleaning.
		usage, err := disk.Usage("/")
		return err == nil && usage.Ratio() < 0.87
	}
	// Messages take less space in segments, so only a refusal after the last move lasts.
	lastBegin := int64(-1)
	testrun.Eventually(t, "the topic is refused", func() bool {
		for accepted := true; accepted && hasRoom(); {
			accepted = send(hex.EncodeToString(noise)).code == exitOK
		}
		begin, end := c.Brokers[0].Probe().Store.LogRange()
		moved := begin == lastBegin && end-begin < 3*64<<10
		lastBegin = begin
		return moved && strings.Contains(send("small").err, "'goddard offset release orders'")
	})
	_, end := c.Brokers[0].Probe().Store.QueueRange("orders", 0)
	offsets.Commit("orders", "recent", 0, end-1)
	const lasting = "group billing can lose unread messages of topic orders as long as"
	for _, s := range []invocation{
		{"the cluster", "cluster describe", exitFailed, ".*", "broker-a refuses sends to topic orders"},
		{"the topic", "topic describe orders", exitOK, `.*broker-a refuses sends to this topic.*pod-0 .* 100 % .* idle\n.*`, ""},
		{"no such topic", "offset release orderz", exitFailed, "", "orderz"},
		{"a dry run", "offset release orders --dry-run", exitOK, `.*billing .*add the topic to hold.except.*pod-9 .*delete its offsets\ndry run.*`, lasting},
		{"its JSON", "offset release orders --dry-run --output json", exitOK, `.*"group":"pod-9".*"step":"delete_offsets","changed":false.*`, lasting},
		{"no answer", "offset release orders", exitFailed, `.*`, "with --yes"},
		{"the remedy", "offset release orders --yes", exitOK, `.*ended 3\d of 3\d holds\n`, lasting},
		{"what is left", "topic describe orders", exitOK, `.*STATE\nbroker-a +recent +1 [^\n]*\n`, ""},
		{"the other topic", "topic describe refunds", exitOK, `.*STATE\n.*broker-a +billing +1 .*`, ""},
	} {
		s.run(t, c, "")
	}
	if got := c.Brokers[0].Probe().Groups.Get("billing").Attributes; len(got) != 1 || got["hold.except"] != "clicks:orders" {
		t.Errorf("the attributes are %v", got)
	}
	for range 100 { // This is more than the disk holds.
		testrun.Eventually(t, "a send succeeds", func() bool {
			_, end := c.Brokers[0].Probe().Store.QueueRange("orders", 0)
			offsets.Commit("orders", "recent", 0, end)
			return hasRoom() && send(hex.EncodeToString(noise)).code == exitOK
		})
	}
}
