// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
)

// TestReplayAGroup starts a replay on the page of a group, stops it, and sends the rest.
func TestReplayAGroup(t *testing.T) {
	t.Parallel()
	const count = 8
	s, b := startOrders(t, count)
	var handled [count]atomic.Int32
	consumer, err := client.NewConsumer("billing", client.NameServers(s.nameServer),
		client.Subscribe("orders", client.Tags("*"), func(_ context.Context, m *client.Received) error {
			handled[m.Offset%count].Add(1) // The copies have the same offsets in the retry topic.
			return nil
		}))
	if err == nil {
		err = consumer.Start(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = consumer.Close() }()
	await := func(times int32) {
		t.Helper()
		end := time.Now().Add(timeout)
		for i := range handled {
			for ; handled[i].Load() != times; time.Sleep(20 * time.Millisecond) {
				if time.Now().After(end) {
					t.Fatalf("message %d was handled %d times, want %d", i, handled[i].Load(), times)
				}
			}
		}
	}
	await(1)

	b.open("/groups/billing")
	b.dialog(".head button", "Replay")
	b.set("from", "1h")
	b.set("until", "now")
	b.set("rate", "1")
	b.press("dialog[open] [type=submit]", "")
	b.plans("Messages of topic orders that group billing consumes again: 8")
	b.plans("The replay covers what was consumed from 20")
	b.screenshot("group-replay", false)
	b.save()
	b.find("h1", "Replay")
	b.follow("#job button", "Stop")
	b.find("#job .badge", "stopped")
	b.dialog("#job button", "Send the rest")
	b.plans("that group billing consumes again")
	b.save()
	await(2)
	b.open("/groups/billing")
	b.find("#jobs", "Replay for billing")
}
