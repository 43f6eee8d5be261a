// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package hold_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/hold"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual/brokerparts"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func withoutHolds(m *master) {
	m.configure(func() { m.config.HoldUnread = false })
	m.chosen = true
}

// In each situation, a running group has consumed one of five expired messages, and three new ones follow.
func TestWantedMessagesBySettings(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		arrange      func(m *master)
		withSegments string
		wanted       string
		wantsFile    string // is the result of Wants for the whole log
	}{
		"the safe defaults": {arrange: func(*master) {}, wanted: "orders 1 5 5 8", wantsFile: "true"},
		"a chosen time":     {arrange: func(m *master) { m.chosen = true }, wanted: "orders 5 5 5 8", wantsFile: "false"},
		"no longer time for unread messages": {
			arrange: func(m *master) { m.configure(func() { m.config.UnreadReserved = reserved }) }, wanted: "orders 5 5 5 8", wantsFile: "false",
		},
		"only the longer time for unread messages": {
			arrange: func(m *master) { m.configure(func() { m.config.HoldUnread = false }) }, wanted: "orders 1 5 8 8", wantsFile: "true",
		},
		"no holds": {arrange: withoutHolds, wantsFile: "false"},
		"no holds, but messages have moved": {
			arrange: withoutHolds, withSegments: "orders", wanted: "orders 5 5 8 8", wantsFile: "false",
		},
		"a longer time of the topic": {
			arrange: func(m *master) { m.PutTopic("orders", 1, 1, "reserve.time=1") }, wanted: "orders 0 0 1 8", wantsFile: "false",
		},
		"a topic that never expires": {
			arrange: func(m *master) { m.PutTopic("orders", 1, 1, "reserve.time=1073741824") }, wanted: "orders 0 0 0 8", wantsFile: "false",
		},
		"a longer time of the topic that nobody has chosen": {
			arrange: func(m *master) { m.PutTopic("orders", 1, 1, "reserve.time=1", "reserve.assumed=1") },
			wanted:  "orders 0 0 1 8 spare below 1", wantsFile: "true",
		},
		"that time has passed": {
			arrange: func(m *master) {
				m.configure(func() { m.config.UnreadReserved = 3 * time.Hour })
				m.PutTopic("orders", 1, 1, "reserve.time=1", "reserve.assumed=1")
				m.Pass(time.Hour - time.Minute)
			},
			wanted: "orders 1 5 5 8", wantsFile: "true",
		},
		"a shorter time of the topic": {
			arrange: func(m *master) {
				m.configure(func() { m.config.Reserved = 2 * time.Hour })
				m.configure(func() { m.config.UnreadReserved = 3 * time.Hour })
				m.PutTopic("orders", 1, 1, "reserve.time=1")
				m.Pass(time.Hour - time.Minute)
			},
			wanted: "orders 5 5 5 8", wantsFile: "false",
		},
		"the broker's time has passed that of a topic that has moved whole": {
			arrange: func(m *master) {
				m.configure(func() { m.config.Reserved = 2 * time.Hour })
				m.movedWhole = true
				m.PutTopic("orders", 1, 1, "reserve.time=1")
			},
			withSegments: "orders", wanted: "orders 0 0 1 8", wantsFile: "false",
		},
		"a compacted topic": {arrange: func(m *master) { m.PutTopic("orders", 1, 1, "cleanup.policy=COMPACTION") }, wantsFile: "false"},
		"a compacted topic whose messages have moved": {
			arrange:      func(m *master) { m.PutTopic("orders", 1, 1, "cleanup.policy=COMPACTION") },
			withSegments: "orders", wanted: "orders 1 1 1 8", wantsFile: "false",
		},
	} {
		withMaster(t, situation, func(m *master) {
			m.Send("orders", 0, 5)
			m.Commit("orders", "billing", 1)
			expire(m)
			m.join("billing", "a", "*")
			row.arrange(m)
			m.Want("wanted", m.wanted(row.withSegments), row.wanted)
			m.Want("the log is wanted", m.holds.Wants(m.Store.LogEnd()), row.wantsFile)
		})
	}
}

func TestLongRetentionIncludesLiteTopics(t *testing.T) {
	t.Parallel()
	withMaster(t, "a lite topic", func(m *master) {
		m.PutTopic("chats", 1, 1, "message.type=LITE", "reserve.time=1")
		m.SendLight("chats", protocol.LiteQueue("chats", "a"), 2)
		m.Want("wanted", m.wanted(), protocol.LiteQueue("chats", "a")+" 0 0 2 2, chats 0 0 2 2")
	})
}

// In each situation, the topic has five expired messages, and three new ones.
func TestTopicWithoutGroups(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		arrange func(m *master)
		wanted  string
	}{
		"no group has come yet":        {func(*master) {}, "orders 5 5 8 8 unclaimed"},
		"a client has only subscribed": {func(m *master) { m.join("billing", "a", "*") }, "orders 5 5 8 8 unclaimed"},
		"a tool has read it":           {func(m *master) { m.Offsets.Commit("orders", protocol.GroupTools, 0, 8) }, "orders 5 5 8 8 unclaimed"},
		"a group has begun to read it": {func(m *master) {
			m.PutGroup("trial")
			m.Offsets.SetPulled([]byte("orders"), []byte("trial"), 0, offset.Pull{From: 7, Next: 8})
			m.Offsets.NoteStart("orders", "trial", 0, 7)
		}, "orders 0 5 8 8 spare below 8"},
		"a group has read it": {func(m *master) { m.Commit("orders", "billing", 8) }, ""},
		"holds are off":       {func(m *master) { m.configure(func() { m.config.HoldUnread = false }) }, ""},
		"its group may lose messages": {func(m *master) {
			m.Commit("orders", "billing", 0)
			m.PutGroup("billing", "hold.log=false")
		}, ""},
	} {
		withMaster(t, situation, func(m *master) {
			m.Send("orders", 0, 5)
			expire(m)
			row.arrange(m)
			m.Want("wanted", m.wanted(), row.wanted)
			m.Want("needed by", m.needs(), "")
		})
	}
}

func TestStartPositionIsOnlySpare(t *testing.T) {
	t.Parallel()
	withMaster(t, "a new group has read from offset 5 on, and has committed nothing", func(m *master) {
		m.Send("orders", 0, 5)
		expire(m)
		m.Commit("orders", "billing", 8)
		m.PutGroup("trial")
		m.Offsets.SetPulled([]byte("orders"), []byte("trial"), 0, offset.Pull{From: 5, Next: 8})
		m.Offsets.NoteStart("orders", "trial", 0, 5)
		m.Want("wanted", m.wanted(), "orders 5 5 8 8 spare below 8")
		m.Want("needed by", m.needs(), "")
		m.Want("Wants", m.holds.Wants(m.Store.LogEnd()), "true")
	})
}

func TestVisitorLetsNoExpiredFileGo(t *testing.T) {
	t.Parallel()
	withMaster(t, "a client broadcasts with the name of a stopped group", func(m *master) {
		m.Send("orders", 0, 5)
		m.Commit("orders", "billing", 1)
		broadcasts(m, "laptop")
		m.Want("Wants", m.holds.Wants(m.Store.LogEnd()), "true")
	})
}

func TestDeadLettersAreOptional(t *testing.T) {
	t.Parallel()
	withMaster(t, "two of five were resent", func(m *master) {
		const letters = "%DLQ%billing"
		m.PutTopic(letters, 1, 1)
		m.Send(letters, 0, 5)
		m.resent.Ranges = []protocol.ResentRange{{First: 0, End: 1}, {First: 3, End: 4}, {QueueID: 1, End: 5}}
		m.Want("holds", m.states(letters), "billing 3 -")
		m.Want("wanted", m.wanted(), letters+" 1 1 5 5")
		m.Want("needed by", m.needs(), "")

		m.TakeLog()
		c := m.holds.Component()
		c.Expired([]store.Removal{{Topic: "orders", To: 9}, {Topic: letters, To: 4}}, store.CauseDisk)
		c.Cleaned()
		m.WantLog("group=billing messages=2")
		c.Expired([]store.Removal{{Topic: letters, To: 1}}, store.CauseDisk)
		c.Cleaned()
		m.WantLog()
	})
}

func TestGivenUpTransactionsAreKeptLikeDeadLetters(t *testing.T) {
	t.Parallel()
	withMaster(t, "one of three was resent, and all have expired", func(m *master) {
		m.PutTopic(protocol.TopicTransCheckMax, 1, 1)
		m.Send(protocol.TopicTransCheckMax, 0, 3)
		m.resent.Ranges = []protocol.ResentRange{{First: 0, End: 1}}
		m.Pass(reserved + time.Second)
		m.Want("wanted", m.wanted(), protocol.TopicTransCheckMax+" 1 3 3 3")
		m.Want("needed by", m.needs(), "")
	})
}

func TestUnknownTimesKeepMessages(t *testing.T) {
	t.Parallel()
	withMaster(t, "the search by time fails", func(m *master) {
		m.Send("orders", 0, 5)
		m.Commit("orders", "billing", 1)
		expire(m)
		m.timesAreUnknown = true
		m.Want("needed by", m.needs(), "billing")
		if wants, err := m.holds.Wanted(m.Context(), time.Now(), nil); err == nil {
			m.Errorf("the wanted messages are %+v", wants)
		}
		if wants, err := m.holds.WantedIn(m.Context(), time.Now(), map[string]bool{"orders": true}); err == nil {
			m.Errorf("the wanted messages of the topic are %+v", wants)
		}
		m.timesAreUnknown = false
		stopped, stop := context.WithCancel(m.Context())
		stop()
		if wants, err := m.holds.Wanted(stopped, time.Now(), nil); err == nil {
			m.Errorf("the wanted messages after a stop are %+v", wants)
		}
	})
}

func TestEverythingIsHeldUntilTheProgressIsKnown(t *testing.T) {
	t.Parallel()
	brokerparts.Run(t, "a start", func(p *brokerparts.Parts) {
		m := newMaster(p)
		for _, next := range []func(){m.connect, m.lead} {
			_, err := m.holds.Wanted(m.Context(), time.Now(), nil)
			m.Want("Wanted fails", errors.Is(err, hold.ErrNotKnown), "true")
			m.Want("Needs fails", errors.Is(m.holds.Needs(1, neverExpired), hold.ErrNotKnown), "true")
			m.Want("Wants", m.holds.Wants(1), "true")
			m.Must(m.holds.Refusal("orders"))
			next()
		}
		m.Want("needed by", m.needs(), "")
		m.Want("Wants", m.holds.Wants(1), "false")
	})
}

func TestOnlyFilesWithUnreadMessagesAreHeld(t *testing.T) {
	t.Parallel()
	withMaster(t, "a master, and then a slave", func(m *master) {
		m.Send("orders", 0, 5)
		m.Commit("orders", "billing", 3)
		m.Commit("orders", "audit", 4)
		begin := m.Store.Entries("orders", 0, 3, 1)[0].PhysicalOffset
		m.Must(m.holds.Needs(begin, neverExpired))
		m.Must(m.holds.Needs(begin+1, func(string) bool { return true }))
		m.Want("the error", m.holds.Needs(begin+1, neverExpired), "group billing has 2 unread messages in topic orders: "+
			"let the groups consume them, add disk space, or give them up with 'goddard offset release orders'. "+
			"When no Java broker is left, 'goddard cluster upgrade finish' keeps a backlog from stopping other topics. "+
			"With 'goddard config set holdUnreadMessages=false', a full disk removes unread messages instead")
		m.Want("needed by", m.needs(), "billing")
		m.Want("Wants", []bool{m.holds.Wants(begin), m.holds.Wants(begin + 1)}, "[false true]")

		m.slave = true
		m.masterBegin = 100
		m.Want("needed by", m.needs(), "")
		m.Want("Wants", []bool{m.holds.Wants(100), m.holds.Wants(101)}, "[false true]")
	})
}

func TestWantedInLeavesOutOtherTopics(t *testing.T) {
	t.Parallel()
	withMaster(t, "two backlogs", func(m *master) {
		m.PutTopic("clicks", 1, 1)
		for _, topic := range []string{"orders", "clicks"} {
			m.Send(topic, 0, 2)
			m.Commit(topic, "billing", 1)
		}
		wants, err := m.holds.WantedIn(m.Context(), time.Now(), map[string]bool{"clicks": true})
		m.Must(err)
		if len(wants) != 1 || wants[0].Topic != "clicks" || wants[0].From != 1 {
			m.Errorf("the wanted messages are %+v", wants)
		}
	})
}
