// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

import (
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// A Java consumer requests the route of its retry topic twice before the topic exists, and then not for 30 s.
func TestSecondRequestForRetryTopic(t *testing.T) {
	t.Parallel()
	s := start(t, nil)
	const missing = "17"
	broker, consumer, tool := s.dial(), s.dial(), s.dial()
	expect := func(p *peer, topic, want string) {
		t.Helper()
		if got := p.route(topic); got != want {
			t.Errorf("route of %s: %s, want %s", topic, got, want)
		}
	}
	expect(consumer, "%RETRY%G", missing)
	expect(consumer, "%RETRY%G", missing) // there is no broker

	broker.register(protocol.RegisterBrokerRequest{BrokerName: "b"}, 1, "T", "U")
	broker.register(protocol.RegisterBrokerRequest{BrokerName: "a"}, 1, "T", "U")
	broker.register(protocol.RegisterBrokerRequest{BrokerName: "a", BrokerID: 1}, 1, "T", "U")
	broker.register(protocol.RegisterBrokerRequest{BrokerName: "slave", BrokerID: 1}, 1, "T", "U")
	const future = "a 1/1 perm 6 0=a:0 1=a:1, b 1/1 perm 6 0=b:0"
	expect(consumer, "%RETRY%G", missing)
	expect(tool, "%RETRY%G", missing)
	expect(consumer, "%RETRY%H", missing)
	expect(consumer, "%RETRY%G", future)
	expect(consumer, "%RETRY%H", future)
	expect(consumer, "nosuch", missing)
	expect(consumer, "nosuch", missing)

	broker.register(protocol.RegisterBrokerRequest{ClusterName: "D", BrokerName: "d"}, 1, "T", "U")
	expect(consumer, "%RETRY%G", missing)
	expect(consumer, "%RETRY%G", missing) // it is not known in which cluster the group has members
}
