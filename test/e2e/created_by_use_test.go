// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestSendAddsNoQueuesToAKnownTopic(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := newPlacedCluster(t, 2, "--replicas", "1")
		c.startAll()
		c.settled(2, 1)
		c.awaitSharing(c.servers, "broker-a", "broker-b")
		c.mustRun("topic", "create", "declared", "locking", "concurrent", "-q", "2", "-b", "broker-b")
		c.mustRun("group", "create", "declared", "--orderly")
		time.Sleep(5 * time.Second) // the master reports the topics to the controllers
		_, route := dial(t, c.servers[0].nameServer).route("broker-a")
		w := dial(t, route.BrokerDatas[0].Master())
		for _, name := range []string{"declared", "locking", "concurrent"} {
			w.join(member{id: "reader", group: name, topic: name})
		}
		w.lock("locking", "reader", protocol.RetryTopic("locking"), 0)
		for topic, reason := range map[string]string{
			"declared":   "read by an orderly group",
			"locking":    "read by an orderly group",
			"concurrent": "goddard topic expand concurrent",
		} {
			_, err := w.trySend(outgoing{topic: topic, body: []byte("x")})
			if !protocol.HasCode(err, protocol.TopicNotExist) || !strings.Contains(err.Error(), reason) {
				t.Errorf("a send to %s at another broker group: %v, want a refusal", topic, err)
			}
		}
		w.send(outgoing{topic: "unknown", body: []byte("x")})
	})
}
