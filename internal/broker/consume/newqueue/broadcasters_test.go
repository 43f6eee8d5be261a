// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package newqueue

import (
	"fmt"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state/learnt"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual/brokerparts"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// failOver replaces the Starter with one that has only the stored state.
func (m *master) failOver() {
	m.starter = New(m.starter.d)
	m.Must(m.starter.lead())
}

// firstPull describes what happens to a pull of the client app at offset 3.
func (m *master) firstPull(queue int32) string {
	if m.starter.AwaitsBroadcasters() {
		if start, missed := m.starter.MissedStart(protocol.Broadcaster{Group: "billing", Client: "app"}, "orders", queue, 3); missed {
			return fmt.Sprint("back to ", start)
		}
	}
	return "served"
}

func TestNextMasterAwaitsTheBroadcasters(t *testing.T) {
	t.Parallel()
	// Queue 4 has a message from before it was removed.
	expand := func(m *master) {
		before := m.PutTopic("orders", 1, 1)
		m.Send("orders", 4, 1)
		m.subscribe("orders", group.Membership{Model: protocol.Broadcasting})
		m.starter.Expanding([]topic.Replacement{{Old: before, New: brokerparts.TopicConfig("orders", 5, 5)}})
	}
	run(t, "each new queue once", func(m *master) {
		expand(m)
		m.Want("queue 2 at the first master", m.firstPull(2), "back to 0")
		m.Pass(time.Hour)
		m.failOver()
		for queue, want := range []string{"served", "back to 0", "served", "back to 0", "back to 1"} {
			m.Want(fmt.Sprint("queue ", queue), m.firstPull(int32(queue)), want)
			m.Want(fmt.Sprint("queue ", queue, " again"), m.firstPull(int32(queue)), "served")
		}
		m.Want("facts", m.Learnt.Of(learnt.AwaitedBroadcaster), "map[]")
		m.Want("pulls are checked", m.starter.AwaitsBroadcasters(), "false")
	})
	run(t, "a new topic", func(m *master) {
		m.subscribe("orders", group.Membership{Model: protocol.Broadcasting})
		m.create("orders")
		m.failOver()
		m.Want("queue 1", m.firstPull(1), "back to 0")
	})
	run(t, "the client does not come", func(m *master) {
		expand(m)
		m.failOver()
		m.Go(m.starter.run)
		m.Pass(awaitTime + expiryPause)
		m.Want("facts", m.Learnt.Of(learnt.AwaitedBroadcaster), "map[]")
		m.Want("queue 1", m.firstPull(1), "served")
	})
}
