// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package listener_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// A producer sends for ten minutes to several broker groups, and a master changes meanwhile. The producer stays listed,
// and only the slow group falls behind.
func TestVerdictsAboutClients(t *testing.T) { virtual.Test(t, testVerdictsAboutClients) }

func testVerdictsAboutClients(t *testing.T) {
	s := startSite(t, 3, "--listener", outside)
	s.run("topic create orders -q 1")
	consume := func(group string, takes time.Duration) (stop func()) {
		handler := func(context.Context, *client.Received) error {
			time.Sleep(takes)
			return nil
		}
		c, err := client.NewConsumer(group, s.options(), client.Concurrency(1), client.StartAt(client.Beginning()),
			client.Subscribe("orders", client.Filter{}, handler))
		check(t, err)
		check(t, c.Start(t.Context()))
		return func() { check(t, c.Close()) }
	}
	defer consume("quick", 0)()
	defer consume("slow", 5*time.Second)()
	leave := consume("gone", 0)
	producer, err := client.NewProducer(s.options())
	check(t, err)
	defer func() { check(t, producer.Close()) }()
	for second := 1; second <= 600; second++ {
		_, err := producer.Send(t.Context(), &client.Message{Topic: "orders", Body: []byte("m")})
		check(t, err)
		time.Sleep(time.Second)
		switch {
		case second == 20:
			leave()
		case second == 250:
			s.run(s.election("broker-a"))
		case second%30 == 0:
			s.run("client list", "DEFAULT_PRODUCER")
			s.run("group check quick", "no faults")
		}
		if second == 180 || second == 600 {
			out, ok := s.try("group check slow")
			if ok || strings.Count(out, "falling_behind") != 1 || !strings.Contains(out, "broker-a,broker-b,broker-c") {
				t.Errorf("after %d s, want one fault for all broker groups:\n%s", second, out)
			}
			s.fail("group check gone", "consumes nothing")
			s.fail("group check gone", "No member is connected")
		}
	}
}
