// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package hold_test

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func broadcasts(m *master, client string) {
	m.Join(group.Membership{Group: "billing", Model: protocol.Broadcasting}, client, "orders", "*")
}

// expire lets the present messages expire, and adds three.
func expire(m *master) {
	m.Pass(reserved + time.Second)
	m.Send("orders", 0, 3)
}

// remove removes the present messages after the wait for heartbeats, and adds three.
func remove(m *master) {
	m.Pass(heartbeats)
	m.Store.HideBefore("orders", m.Store.LogEnd())
	m.Send("orders", 0, 3)
}

// purge is like remove, but an operator removes the messages.
func purge(m *master) {
	m.Pass(heartbeats)
	m.Purge("orders")
	m.Send("orders", 0, 3)
}

// In each situation, the group billing has first consumed one of five messages.
func TestWhatAGroupHolds(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		arrange func(m *master)
		// These are the results of master.states, master.wanted and master.needs.
		states, wanted, needs string
	}{
		"it is down": {
			func(m *master) { m.Pass(reserved - time.Second) },
			"billing 4 idle", "orders 1 1 1 5", "billing",
		},
		"it has caught up": {
			func(m *master) { m.Commit("orders", "billing", 5) },
			"", "", "",
		},
		"it may lose messages": {
			func(m *master) { m.PutGroup("billing", "hold.log=false") },
			"", "", "",
		},
		"it may lose messages of this topic": {
			func(m *master) { m.PutGroup("billing", "hold.except=clicks:orders") },
			"", "", "",
		},
		"it may lose messages of other topics": {
			func(m *master) { m.PutGroup("billing", "hold.except=order:orders2") },
			"billing 4 idle", "orders 1 1 1 5", "billing",
		},
		"it broadcasts now": {
			func(m *master) { broadcasts(m, "a") },
			"", "orders 1 1 5 5 spare below 5", "",
		},
		"only its newest member broadcasts": {
			func(m *master) {
				m.join("billing", "a", "*")
				broadcasts(m, "b")
			},
			"billing 4 reading", "orders 1 1 1 5", "billing",
		},
		"its oldest message has expired": {
			expire,
			"billing 7 abandoned", "orders 1 5 8 8 spare below 8", "",
		},
		"only a message that it has consumed has expired": {
			func(m *master) {
				m.Commit("orders", "billing", 5)
				expire(m)
			},
			"billing 3 idle", "orders 5 5 5 8", "billing",
		},
		"its oldest message is too old to be wanted": {
			func(m *master) {
				m.Pass(unreadReserved)
				expire(m)
			},
			"billing 7 abandoned", "orders 5 5 8 8 spare below 8", "",
		},
		"its oldest message is gone": {
			remove,
			"billing 3 abandoned", "orders 5 5 8 8 spare below 8", "",
		},
		"its oldest message was purged": {
			purge,
			"billing 3 idle", "orders 5 5 5 8", "billing",
		},
		"the first message after a purge has expired": {
			func(m *master) {
				purge(m)
				expire(m)
			},
			"billing 6 abandoned", "orders 5 8 11 11 spare below 11", "",
		},
		"the first message after a purge is gone": {
			func(m *master) {
				purge(m)
				remove(m)
			},
			"billing 3 abandoned", "orders 8 8 11 11 spare below 11", "",
		},
		"only messages that it has consumed are gone": {
			func(m *master) {
				m.Commit("orders", "billing", 5)
				remove(m)
			},
			"billing 3 idle", "orders 5 5 5 8", "billing",
		},
		"only messages that its pulls have passed are gone": {
			func(m *master) {
				m.pulled("billing", 5)
				remove(m)
			},
			"billing 3 idle", "orders 5 5 5 8", "billing",
		},
		"messages are gone in a queue where it has no offset": {
			func(m *master) {
				m.PutTopic("orders", 2, 2)
				m.Commit("orders", "billing", 5)
				m.Send("orders", 1, 2)
				m.Pass(heartbeats)
				m.Store.HideBefore("orders", m.Store.LogEnd())
				m.Send("orders", 1, 1)
			},
			"billing 1 idle", "orders 2 2 2 3", "billing",
		},
		"the master still waits for heartbeats": {
			func(m *master) {
				remove(m)
				m.lead()
				m.Pass(heartbeats - time.Second)
			},
			"billing 3 idle", "orders 5 5 8 8 undecided", "billing",
		},
		"it has lost its oldest message only under this new master": {
			func(m *master) {
				m.wanted()
				m.Store.HideBefore("orders", m.Store.LogEnd())
				m.Send("orders", 0, 3)
			},
			"billing 3 idle", "orders 5 5 5 8", "billing",
		},
		"an earlier master has found it abandoned": {
			func(m *master) {
				remove(m)
				m.wanted()
				m.replace()
			},
			"billing 3 abandoned", "orders 5 5 8 8 spare below 8", "",
		},
		"it was abandoned, and has returned": {
			func(m *master) {
				remove(m)
				m.wanted()
				m.Pass(time.Second)
				m.Send("orders", 0, 2)
				m.join("billing", "a", "*")
			},
			"billing 5 reading", "orders 5 5 8 10", "billing",
		},
		"it has returned, and nothing is newer": {
			func(m *master) {
				remove(m)
				m.wanted()
				m.join("billing", "a", "*")
			},
			"billing 3 reading", "orders 5 5 8 8", "",
		},
		"it has paid a visit to an earlier master": {
			func(m *master) {
				remove(m)
				m.wanted()
				m.Commit("orders", "billing", 6)
				m.wanted()
				m.Pass(time.Second)
				m.Send("orders", 0, 2)
				m.replace()
			},
			"billing 4 idle", "orders 6 6 8 10", "billing",
		},
		"it has returned, and has been reset after it caught up": {
			func(m *master) {
				remove(m)
				m.wanted()
				m.Commit("orders", "billing", 8)
				m.replace()
				m.Offsets.Reset("orders", "billing", 0, 5)
			},
			"billing 3 idle", "orders 5 5 5 8", "billing",
		},
		"it is far behind, and its member has just left": {
			func(m *master) {
				expire(m)
				member := m.join("billing", "a", "*")
				m.wanted()
				m.Members.Leave(member, "billing")
				m.Pass(heartbeats - time.Second)
			},
			"billing 7 idle", "orders 1 5 5 8", "billing",
		},
		"a member comes before a master has found it abandoned": {
			func(m *master) {
				expire(m)
				m.join("billing", "a", "*")
			},
			"billing 7 reading", "orders 1 5 5 8", "billing",
		},
		"a client without heartbeats pulls": {
			func(m *master) {
				expire(m)
				m.pulled("billing", 2)
			},
			"billing 7 reading", "orders 1 5 5 8", "billing",
		},
		"its filter has rejected all its messages": {
			func(m *master) {
				m.join("billing", "a", "refund")
				m.pulled("billing", 5)
			},
			"", "orders 1 1 5 5 spare below 5", "",
		},
		"the topic is tiered": {
			func(m *master) { m.PutTopic("orders", 1, 1, attr.LocalTime+"=1") },
			"", "", "",
		},
		"its members have dropped the topic": {
			func(m *master) {
				expire(m)
				m.Join(group.Membership{Group: "billing"}, "a", "clicks", "*")
			},
			"billing 7 abandoned", "orders 1 5 8 8 spare below 8", "",
		},
		"it is abandoned, and another group is down": {
			func(m *master) {
				expire(m)
				m.Commit("orders", "audit", 6)
			},
			"billing 7 abandoned, audit 2 idle", "orders 1 5 6 8 spare below 6", "audit",
		},
		"its members have departed, and their messages are gone": {
			func(m *master) {
				m.Enroll("orders", "billing", "old", 1)
				remove(m)
			},
			"billing 3 abandoned", "orders 5 5 8 8 spare below 8", "",
		},
		"one of its departed members has lost nothing": {
			func(m *master) {
				m.Enroll("orders", "billing", "old", 1)
				m.Enroll("orders", "billing", "new", 5)
				remove(m)
			},
			"billing 3 idle", "orders 5 5 5 8", "billing",
		},
		"a member has replaced another one": {
			func(m *master) {
				m.Enroll("orders", "billing", "old", 1)
				m.Pass(heartbeats)
				m.Enroll("orders", "billing", "new", 4)
			},
			"billing 4 departed", "orders 1 1 1 5", "billing",
		},
		"a present member is nearly as slow as a departed one": {
			func(m *master) {
				m.Enroll("orders", "billing", "old", 1)
				m.Pass(heartbeats)
				m.Enroll("orders", "billing", "new", 3)
			},
			"billing 4 reading", "orders 1 1 1 5", "billing",
		},
	} {
		withMaster(t, situation, func(m *master) {
			m.Send("orders", 0, 5)
			m.Commit("orders", "billing", 1)
			row.arrange(m)
			m.Want("holds", m.states("orders"), row.states)
			m.Want("wanted", m.wanted(), row.wanted)
			m.Want("needed by", m.needs(), row.needs)
		})
	}
}

// In each situation, a group with the tag refund has first pulled the messages "paid paid refund paid paid", and committed 0.
func TestFilteredMessagesAreSpare(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		arrange func(m *master, member group.Peer)
		wanted  string
	}{
		"a message is delivered and not committed": {func(*master, group.Peer) {}, "orders 0 0 2 5 spare below 2"},
		"that message is committed":                {func(m *master, _ group.Peer) { m.Commit("orders", "billing", 3) }, "orders 3 3 5 5 spare below 5"},
		"the newest messages are not pulled yet": {
			func(m *master, _ group.Peer) {
				m.Commit("orders", "billing", 3)
				m.Send("orders", 0, 2, "TAGS=paid")
			},
			"orders 3 3 5 7 spare below 5",
		},
		"the consumer is down": {
			func(m *master, member group.Peer) { m.Members.Leave(member, "billing") },
			"orders 0 0 2 5 spare below 2",
		},
		"the consumer has another filter now": {
			func(m *master, member group.Peer) {
				m.Members.Leave(member, "billing")
				m.join("billing", "b", "*")
			},
			"orders 0 0 0 5",
		},
		"the members have different filters": {
			func(m *master, _ group.Peer) {
				m.Commit("orders", "billing", 3)
				m.join("billing", "b", "other")
			},
			"orders 3 3 3 5",
		},
		"the consumer is down for longer than a scan is kept unused": {
			func(m *master, member group.Peer) {
				m.configure(func() { m.config.Reserved = 100 * time.Hour })
				m.Members.Leave(member, "billing")
				m.Pass(3 * time.Hour)
			},
			"orders 0 0 2 5 spare below 2",
		},
		"the member has dropped the topic": {
			func(m *master, member group.Peer) {
				m.Members.Leave(member, "billing")
				m.Join(group.Membership{Group: "billing"}, "b", "clicks", "other")
			},
			"orders 0 0 2 5 spare below 2",
		},
		"the group pops now": {
			func(m *master, member group.Peer) {
				m.Members.Leave(member, "billing")
				m.Join(group.Membership{Group: "billing", Type: protocol.ConsumePop}, "b", "orders", "other")
			},
			"orders 0 0 0 5",
		},
		"the offsets belong to a new generation": {
			func(m *master, member group.Peer) {
				m.Members.Leave(member, "billing")
				m.Offsets.NewGeneration("orders", "billing", m.Store.LogEnd())
			},
			"orders 0 0 0 5",
		},
		"the offset is reset": {
			func(m *master, _ group.Peer) {
				m.Commit("orders", "billing", 3)
				m.wanted()
				m.Offsets.Reset("orders", "billing", 0, 1)
			},
			"orders 1 1 1 5",
		},
		"the group pulls again after a reset": {
			func(m *master, _ group.Peer) {
				m.Commit("orders", "billing", 3)
				m.wanted()
				m.Offsets.Reset("orders", "billing", 0, 1)
				m.pulled("billing", 5)
			},
			"orders 1 1 2 5 spare below 2",
		},
	} {
		withMaster(t, situation, func(m *master) {
			for _, tag := range []string{"paid", "paid", "refund", "paid", "paid"} {
				m.Send("orders", 0, 1, "TAGS="+tag)
			}
			m.Commit("orders", "billing", 0)
			member := m.join("billing", "a", "refund")
			m.pulled("billing", 5)
			m.wanted()
			row.arrange(m, member)
			m.Want("wanted", m.wanted(), row.wanted)
			m.Want("the log is needed", m.needs() != "", strconv.FormatBool(!strings.HasPrefix(row.wanted, "orders 3 3 5 5")))
			tested := m.filteredMessages
			m.wanted()
			m.Want("messages tested again", m.filteredMessages-tested, "0")
		})
	}
}
