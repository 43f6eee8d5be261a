// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lossguard

import (
	"errors"
	"fmt"
	"sort"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/virtual/brokerparts"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// usual are the limits of a broker before a test changes them.
var usual = Limits{
	Time:        72 * time.Hour,
	Expiry:      72 * time.Hour,
	HeldPercent: AnyUsage,
	Bytes:       AnySize,
	DiskPercent: 85,
	Checks:      15 * time.Minute,
	Undecided:   15 * time.Minute,
	Members:     24 * time.Hour,
	Broadcast:   2 * time.Minute,
}

// master is the Guard of the broker group "a". Its topic orders has two queues:
//   - Queue 0 has 3 messages that are 150 minutes old, and 2 new ones. The group billing has read the first.
//   - Queue 1 has 4 new messages, of which billing has read none.
//
// The group audit has read everything.
type master struct {
	*brokerparts.Parts
	deps Deps
	// now and next are the limits of the broker before and after the change of settings.
	now, next    Limits
	previewError error
	refuses      bool
}

func run(t *testing.T, situation string, test func(m *master)) {
	brokerparts.Run(t, situation, func(p *brokerparts.Parts) {
		m := &master{Parts: p, now: usual, next: usual, refuses: true}
		m.deps = Deps{
			Logger:      p.Logger,
			Broker:      "a",
			Store:       p.Store,
			Offsets:     p.Offsets,
			Topics:      p.Topics,
			Groups:      p.Groups,
			Refuses:     func() bool { return m.refuses },
			Limits:      func() Limits { return m.now },
			Preview:     func(map[string]string, []string) (Limits, error) { return m.next, m.previewError },
			Unread:      p.Readers.Unread,
			OtherGroups: func(string, string, int32, int64, int64) int64 { return 0 },
			// One transaction has begun in each of the last ten minutes.
			Undecided: func(beforeMs int64) int64 { return 10 - int64(time.Since(time.UnixMilli(beforeMs))/time.Minute) },
		}
		p.PutTopic("orders", 2, 2)
		p.Send("orders", 0, 3)
		p.SendLight("events", "%LMQ%light", 2)
		p.SendLight("chats", protocol.LiteQueue("chats", "a"), 2)
		p.Pass(150 * time.Minute)
		p.Send("orders", 0, 2)
		p.Send("orders", 1, 4)
		p.Commit("orders", "billing", 1, 0)
		p.Commit("orders", "audit", 5, 4)
		p.TakeLog()
		test(m)
	})
}

// bytesFrom returns a size limit that keeps the log from an offset of queue 0 on.
func (m *master) bytesFrom(offset int64) int64 {
	at := m.Store.Entries("orders", 0, offset, 1)[0].PhysicalOffset
	return 1 + int64(sort.Search(1<<30, func(bytes int) bool { return m.Store.BeyondSpace(int64(bytes)+1, AnyUsage) <= at }))
}

// update returns a change of a topic with two queues. Each attribute is "+key=value" or "-key".
func update(name string, attributes ...string) protocol.ProposedChange {
	t := protocol.ProposedTopic{Name: name, ReadQueues: 2, WriteQueues: 2, Attributes: brokerparts.Pairs(attributes...)}
	return protocol.ProposedChange{Topics: []protocol.ProposedTopic{t}}
}

func resize(read, write int32) protocol.ProposedChange {
	return protocol.ProposedChange{Topics: []protocol.ProposedTopic{{Name: "orders", ReadQueues: read, WriteQueues: write}}}
}

func set(settings ...string) protocol.ProposedChange {
	return protocol.ProposedChange{Settings: brokerparts.Pairs(settings...)}
}

// costs describes the lowered limits of a change, and after ": " its losses.
func (m *master) costs(change protocol.ProposedChange) string {
	m.Helper()
	a, err := New(m.deps).Assess(&change)
	m.Must(err)
	m.Want("guarded", a.Guarded, fmt.Sprint(m.refuses))
	if !a.Loses() {
		return loweredText(a.Lowered)
	}
	return loweredText(a.Lowered) + ": " + lossText(a)
}

func TestCostsOfSettings(t *testing.T) {
	t.Parallel()
	const twoHours = "a retention time of 2h"
	shorten := func(m *master) { m.next.Time = 2 * time.Hour }
	shrink := func(m *master) { m.next.Bytes = m.bytesFrom(4) }
	for situation, row := range map[string]struct {
		change     func(m *master)
		attributes []string // of the topic orders
		want       string   // "SIZE" stands for the text of the new size limit
	}{
		"nothing is lowered":           {func(m *master) { m.next.Time = 100 * time.Hour }, nil, ""},
		"a time that keeps everything": {func(m *master) { m.next.Time = 3 * time.Hour }, nil, "a retention time of 3h"},
		"a shorter time":               {shorten, nil, twoHours + ": group billing loses 2 unread messages"},
		"a topic with its own time":    {shorten, []string{"reserve.time=1"}, twoHours},
		"a tiered topic":               {shorten, []string{"tiered.local.time=1"}, twoHours},
		"a compacted topic":            {shorten, []string{"cleanup.policy=COMPACTION"}, twoHours},
		"a size":                       {shrink, nil, "SIZE: group billing loses 3 unread messages"},
		"a size and a tiered topic":    {shrink, []string{"tiered.local.time=1"}, "SIZE"},
		"a size and a compacted topic": {shrink, []string{"cleanup.policy=COMPACTION"}, "SIZE"},
		"a size that is not reached":   {func(m *master) { m.next.Bytes = 1 << 30 }, nil, "SIZE"},
		"a disk usage that is not reached": {
			func(m *master) { m.next.DiskPercent = 50 }, nil, "removal above a disk usage of 50 %",
		},
		"a time and a size": {
			func(m *master) {
				shorten(m)
				m.next.Bytes = m.bytesFrom(2)
			},
			nil, twoHours + " and SIZE: group billing loses 2 unread messages",
		},
		"the disk is too full to hold expired messages": {
			func(m *master) {
				m.now.HeldPercent = 75
				m.next.HeldPercent = -1
				m.next.Expiry = 2 * time.Hour
			},
			nil, "removal above a disk usage of -1 %: group billing loses 2 unread messages",
		},
		"the disk still has room to hold expired messages": {
			func(m *master) {
				m.now.HeldPercent = 75
				m.next.HeldPercent = 50
				m.next.Expiry = 2 * time.Hour
			},
			nil, "removal above a disk usage of 50 %",
		},
		"the broker begins to hold expired messages": {func(m *master) { m.next.HeldPercent = 75 }, nil, ""},
		"a disk usage that is exceeded": {
			func(m *master) {
				m.Send("filler", 0, 150, "padding="+strings.Repeat("x", 30_000))
				m.Disk.SetCapacity(10 << 20)
				m.Pass(time.Minute)
				m.next.DiskPercent = 30
			},
			nil, "removal above a disk usage of 30 %: group billing loses 8 unread messages",
		},
		"a time that idle lite topics do not reach": {
			func(m *master) {
				m.PutTopic("chats", 2, 2, "message.type=LITE", "lite.topic.expiration=120")
				m.PutGroup("chat", "lite.bind.topic=chats")
				m.Commit(protocol.LiteQueue("chats", "a"), "chat", 1)
				m.next.Time = 3 * time.Hour
			},
			nil, "a retention time of 3h",
		},
		"a message belongs to a lane": {
			func(m *master) {
				shorten(m)
				m.deps.OtherGroups = func(string, string, int32, int64, int64) int64 { return 1 }
			},
			nil, twoHours + ": group billing loses 1 unread message",
		},
		"light groups, of which one is behind": {
			func(m *master) {
				shorten(m)
				m.Commit("orders", "billing", 5, 4)
				m.Commit("%LMQ%light", "%LMQ%behind", 1)
				m.Commit("%LMQ%light", "%LMQ%done", 2)
			},
			nil, twoHours + ": group %LMQ%behind loses 1 unread message",
		},
		"transactions are given up earlier": {
			func(m *master) { m.next.Checks, m.next.Undecided = 3*time.Minute, 3*time.Minute },
			nil, "3m0s for all checks of a transaction: the broker gives up 7 undecided transactions",
		},
		"transactions are no longer checked without end": {
			func(m *master) {
				m.now.Checks = 9 * time.Minute
				m.next.Checks, m.next.Undecided = 9*time.Minute, 9*time.Minute
			},
			nil, "9m0s for all checks of a transaction: the broker gives up 1 undecided transaction",
		},
		"faster checks that give up nothing": {
			func(m *master) { m.next.Checks = time.Minute }, nil, "1m0s for all checks of a transaction",
		},
	} {
		run(t, situation, func(m *master) {
			m.PutTopic("orders", 2, 2, row.attributes...)
			row.change(m)
			size := loweredText(Limits{Bytes: m.next.Bytes}.below(Limits{Bytes: AnySize}))
			m.Want("the costs", m.costs(set()), strings.ReplaceAll(row.want, "SIZE", size))
		})
	}
}

func TestCostsOfTopicChanges(t *testing.T) {
	t.Parallel()
	const losesOld = "a retention time of 2h in topic orders: group billing loses 2 unread messages"
	const backToBroker = "a retention time of 3d in topic orders"
	complete := update("orders")
	complete.Topics[0].Complete = true
	on := func(broker string) protocol.ProposedChange {
		change := update("orders", "+reserve.time=2")
		change.Topics[0].Brokers = []string{broker}
		return change
	}
	for situation, row := range map[string]struct {
		before []string // are the attributes of the topic orders
		change protocol.ProposedChange
		want   string
	}{
		"a shorter time":                {nil, update("orders", "+reserve.time=2"), losesOld},
		"a time with a unit":            {nil, update("orders", "+reserve.time=2h"), losesOld},
		"a longer time":                 {[]string{"reserve.time=1"}, update("orders", "+reserve.time=2"), ""},
		"an invalid time":               {[]string{"reserve.time=100"}, update("orders", "+reserve.time=soon"), ""},
		"another attribute":             {[]string{"reserve.time=100"}, update("orders", "+trace=true"), ""},
		"a long time is removed":        {[]string{"reserve.time=100"}, update("orders", "-reserve.time"), backToBroker},
		"a definition without the time": {[]string{"reserve.time=100"}, complete, backToBroker},
		"tiering ends":                  {[]string{"tiered.local.time=1"}, update("orders", "-tiered.local.time"), backToBroker},
		"a time for a tiered topic":     {[]string{"tiered.local.time=1"}, update("orders", "+reserve.time=2"), losesOld},
		"a new topic":                   {nil, update("new", "+reserve.time=2"), ""},
		"this broker group":             {nil, on("a"), losesOld},
		"another broker group":          {nil, on("b"), ""},
		"queues that can run empty":     {nil, resize(1, 1), ""},
		"queues that are still written": {
			nil, resize(1, 2), "1 as the number of readable queues in topic orders: group billing loses 4 unread messages",
		},
	} {
		run(t, situation, func(m *master) {
			m.PutTopic("orders", 2, 2, row.before...)
			m.Want("the costs", m.costs(row.change), row.want)
		})
	}
}

func TestCostsForLiteTopics(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct{ topic, attribute, want string }{
		"idle for longer": {
			"chats", "+lite.topic.expiration=120",
			"deletion of lite topics that are idle for 120m in topic chats: group chat loses 1 unread message",
		},
		"not idle for so long": {"chats", "+lite.topic.expiration=180", "deletion of lite topics that are idle for 180m in topic chats"},
		"no expiration":        {"chats", "+lite.topic.expiration=-1", ""},
		"an ordinary topic":    {"orders", "+lite.topic.expiration=120", ""},
	} {
		run(t, situation, func(m *master) {
			m.PutTopic("chats", 2, 2, "message.type=LITE")
			m.PutGroup("chat", "lite.bind.topic=chats")
			m.Commit(protocol.LiteQueue("chats", "a"), "chat", 1)
			m.Want("the costs", m.costs(update(row.topic, row.attribute)), row.want)
		})
	}
}

// outcome returns "passes", or the command that a refusal recommends.
func (m *master) outcome(v Verdict, err error) string {
	m.Helper()
	if err == nil {
		v.Done()
		return "passes"
	}
	if !errors.Is(err, protocol.ErrWouldLose) {
		m.Fatalf("the error is %v, want a refusal", err)
	}
	_, command, _ := strings.Cut(err.Error(), "To make it anyway, run ")
	return strings.Trim(command, "'")
}

func TestCheck(t *testing.T) {
	t.Parallel()
	const removes = "which removes unread messages"
	lossy := update("orders", "+reserve.time=2h", "-tiered.local.time", "+trace=true")
	several := update("new", "+reserve.time=1")
	several.Topics = append(several.Topics, resize(1, 2).Topics...)
	shorten := func(m *master) { m.next.Time = 2 * time.Hour }
	for situation, row := range map[string]struct {
		request Request
		arrange func(m *master)
		want    string
		log     []string
	}{
		"nothing is lowered": {request: Request{ProposedChange: update("orders")}, want: "passes"},
		"nothing is lost": {
			request: Request{ProposedChange: update("orders", "+reserve.time=48")}, want: "passes", log: []string{"no unread message"},
		},
		"forced":              {request: Request{ProposedChange: lossy, Consent: protocol.ConsentAll}, want: "passes", log: []string{removes}},
		"consent to the loss": {request: Request{ProposedChange: lossy, Consent: protocol.ConsentLoss}, want: "passes", log: []string{removes}},
		"consent to other harm": {
			request: Request{ProposedChange: several, Consent: protocol.ConsentDisorder},
			want:    "goddard topic update orders --read-queues 1 --broker a --force",
		},
		"the guard is off": {
			request: Request{ProposedChange: lossy}, arrange: func(m *master) { m.refuses = false }, want: "passes", log: []string{removes},
		},
		"a topic": {
			request: Request{ProposedChange: lossy},
			want:    "goddard topic update orders --attribute reserve.time=2 --attribute=-tiered.local.time --broker a --force",
		},
		"the second of two topics": {
			request: Request{ProposedChange: several}, want: "goddard topic update orders --read-queues 1 --broker a --force",
		},
		"a setting and a secret": {
			request: Request{ProposedChange: set("fileReservedTime=2", "password=secret")},
			arrange: shorten,
			want:    "goddard config set fileReservedTime=2 --broker a --force",
		},
		"a setting is unset": {
			request: Request{Unsets: []string{"fileReservedTime"}}, arrange: shorten, want: "goddard config unset fileReservedTime --broker a --force",
		},
		"a request with its own command": {request: Request{Command: "goddard apply"}, arrange: shorten, want: "goddard apply --force"},
	} {
		run(t, situation, func(m *master) {
			if row.arrange != nil {
				row.arrange(m)
			}
			m.Want("the outcome", m.outcome(New(m.deps).Check(&row.request)), row.want)
			m.WantLog(row.log...)
		})
	}
	run(t, "a refusal says who loses what", func(m *master) {
		_, err := New(m.deps).Check(&Request{ProposedChange: lossy})
		if want := "with a retention time of 2h in topic orders, group billing loses 2 unread messages"; !strings.Contains(fmt.Sprint(err), want) {
			m.Errorf("the error is %v, want one with %q", err, want)
		}
	})
	run(t, "the new limits are unknown", func(m *master) {
		m.previewError = errors.New("unreadable")
		_, err := New(m.deps).Check(new(Request))
		m.Want("the error", err, "unreadable")
	})
}
