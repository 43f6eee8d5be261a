// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package proxy_test

import (
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
)

func TestNewGroupOfAFIFOTopicKeepsTheOrderOfEachKey(t *testing.T) {
	t.Parallel()
	bothWays(t, options{brokers: 1}, func(t *testing.T, r *rig) {
		r.topic("T", 1, "FIFO")
		r.topic("plain", 1, "")
		c := r.connect()
		req := receiveOf("T", time.Hour)
		req.BatchSize = 1
		expect(t, pb.Code_MESSAGE_NOT_FOUND, c.receive(req)) // creates the group
		c.send(newMessage("T", "created", inGroup("a")), newMessage("T", "paid", inGroup("a")), newMessage("T", "other", inGroup("b")))
		for _, want := range []string{"created", "other"} {
			if got := string(c.take(1, req)[0].Body); got != want {
				t.Fatalf("got %s, want %s", got, want)
			}
		}
		expect(t, pb.Code_MESSAGE_NOT_FOUND, c.receive(req))

		for group, topics := range map[string][]string{"mixed": {"T", "plain"}, "unordered": {"plain"}} {
			_, settings := r.connect().settings(consumerOf(group, topics...))
			if got := settings.GetSubscription().GetFifo(); got != (group == "mixed") {
				t.Errorf("a new push consumer of %v is told fifo=%t", topics, got)
			}
		}
	})
}
