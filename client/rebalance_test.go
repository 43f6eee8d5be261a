// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestMemberListAfterRestart(t *testing.T) {
	t.Parallel()
	at := time.Unix(1_800_000_000, 0)
	known := memberList{[]string{"a", "b"}, at}
	for _, test := range []struct {
		situation   string
		next        []string
		opened, now time.Duration // after the first list was received
		incomplete  bool
	}{
		{"a member has left", []string{"a"}, -time.Second, time.Second, false},
		{"the broker has just restarted", []string{"a"}, time.Second, 2 * time.Second, true},
		{"it restarted a while ago", []string{"a"}, time.Second, time.Minute, false},
		{"it restarted, and knows the members", []string{"c", "b", "a"}, time.Second, 2 * time.Second, false},
	} {
		if got := known.mayBeIncomplete(test.next, at.Add(test.opened), at.Add(test.now)); got != test.incomplete {
			t.Errorf("%s: incomplete is %t", test.situation, got)
		}
	}
}

// A queue is removed while the progress of its previous owner is requested. The old progress must not replace that of other members.
func TestQueueIsRemovedBeforeProgressIsKnown(t *testing.T) {
	t.Parallel()
	s := newScripted(t, "a")
	c := s.consumer((&inbox{}).handle)
	q := newGroupQueue(c, Queue{Topic: "T", Broker: "a", ID: 9}, c.subscriptionsNow()["T"], 100)
	q.awaitsPreviousOwner, q.hadStoredOffset = true, true
	s.brokers["a"].on(protocol.QueryConsumerOffset, func(*remoting.Exchange) { q.stop() })
	if q.waitForPreviousOwner() {
		t.Error("the removed queue is used")
	}
	q.drop()
	c.handOver(q)
	for _, x := range s.brokers["a"].requests(protocol.UpdateConsumerOffset) {
		if f := x.Request.Fields; f.Text("queueId") == "9" {
			t.Errorf("offset %s was stored", f.Text("commitOffset"))
		}
	}
}
