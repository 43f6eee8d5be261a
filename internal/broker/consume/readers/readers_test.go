// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package readers_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/readers"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual/brokerparts"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

type parts = brokerparts.Parts

// withOrders runs a test with the topic orders, whose two queues have 5 and 3 messages.
func withOrders(t *testing.T, situation string, test func(p *parts)) {
	brokerparts.Run(t, situation, func(p *parts) {
		p.PutTopic("orders", 2, 2)
		p.Send("orders", 0, 5)
		p.Send("orders", 1, 3)
		test(p)
	})
}

// unread describes the result of List.Unread.
func unread(p *parts, name string) map[string][]string {
	texts := map[string][]string{}
	for reader, spans := range p.Readers.Unread(p.Topics.Get(name)) {
		for _, s := range spans {
			queue := strings.TrimPrefix(s.Queue.Topic, name)
			texts[reader] = append(texts[reader], fmt.Sprintf("%s%d:%d-%d", queue, s.Queue.QueueID, s.From, s.End))
		}
	}
	return texts
}

func TestReadersOfATopic(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		arrange func(p *parts)
		// These are the results of GroupsWithOffsets, GroupsOf and Unread. A span is QUEUE:FROM-END.
		withOffsets, all, unread string
	}{
		"a group that has never read the topic": {
			func(p *parts) { p.Commit("other", "billing", 0) },
			"[]", "[]", "map[]",
		},
		"a group that is behind, and one that is not": {
			func(p *parts) {
				p.Commit("orders", "billing", 2, 3)
				p.Commit("orders", "audit", 5, 3)
			},
			"[audit billing]", "[audit billing]", "map[billing:[0:2-5]]",
		},
		"a queue without an offset": {
			func(p *parts) { p.Commit("orders", "billing", 5) },
			"[billing]", "[billing]", "map[billing:[1:0-3]]",
		},
		"a queue that is no longer readable": {
			func(p *parts) {
				p.Commit("orders", "billing", 5, 0)
				p.PutTopic("orders", 1, 1)
			},
			"[billing]", "[billing]", "map[]",
		},
		"offsets before the first message": {
			func(p *parts) {
				p.Commit("orders", "billing", 1, 1)
				p.Purge("orders")
				p.Send("orders", 0, 2)
			},
			"[billing]", "[billing]", "map[billing:[0:5-7]]",
		},
		"a consumer that has not committed yet": {
			func(p *parts) { p.Join(group.Membership{Group: "billing"}, "app", "orders", "*") },
			"[]", "[billing]", "map[]",
		},
		"a connected group with offsets is listed once": {
			func(p *parts) {
				p.Join(group.Membership{Group: "billing"}, "app", "orders", "*")
				p.Commit("orders", "billing", 5, 3)
			},
			"[billing]", "[billing]", "map[]",
		},
		"a deleted group": {
			func(p *parts) {
				p.Commit("orders", "billing", 0, 0)
				p.DeleteGroup("billing")
			},
			"[billing]", "[billing]", "map[]",
		},
		"a group of the broker": {
			func(p *parts) { p.Commit("orders", "TOOLS_CONSUMER", 0, 0) },
			"[TOOLS_CONSUMER]", "[TOOLS_CONSUMER]", "map[]",
		},
		"members that are behind in different queues": {
			func(p *parts) {
				p.Commit("orders", "cache", 0, 0) // These offsets are from before the group had members.
				p.Enroll("orders", "cache", "one", 1, 3)
				p.Enroll("orders", "cache", "two", 4, 2)
			},
			"[cache]", "[cache]", "map[cache:[0:1-5 1:2-3]]",
		},
		"a departed member": {
			func(p *parts) {
				p.Enroll("orders", "cache", "one", 1, 3)
				p.Pass(time.Minute)
			},
			"[]", "[]", "map[cache:[0:1-5]]",
		},
		"a group that no longer delivers to all": {
			func(p *parts) {
				p.Enroll("orders", "cache", "one", 0, 0)
				p.PutGroup("cache")
				p.Commit("orders", "cache", 4, 3)
			},
			"[cache]", "[cache]", "map[cache:[0:4-5]]",
		},
		"lanes without offsets, of which one is active": {
			func(p *parts) {
				p.Commit("orders", "billing", 5, 3)
				p.AddLane("billing", "canary", true, 2)
				p.AddLane("billing", "idle", false, 0)
			},
			"[billing]", "[billing canary]", "map[canary:[0:2-5 1:2-3]]",
		},
		"only a lane reads the topic, and not its sibling": {
			func(p *parts) {
				p.AddLane("billing", "canary", true, 0)
				p.AddLane("billing", "sibling", true, 0)
				p.Commit("orders", "canary", 4, 3)
			},
			"[canary]", "[canary]", "map[canary:[0:4-5]]",
		},
		"a deleted lane that still has messages": {
			func(p *parts) {
				p.AddLane("billing", "canary", false, 0)
				p.Commit("orders", "canary", 4, 3)
				p.DeleteGroup("canary")
			},
			"[canary]", "[canary]", "map[canary:[0:4-5]]",
		},
		"lite groups, of which one has begun to read": {
			func(p *parts) {
				p.PutTopic("orders", 2, 2, "message.type=LITE")
				p.PutGroup("chat", "lite.bind.topic=orders")
				p.PutGroup("unused", "lite.bind.topic=orders")
				p.SendLight("orders", protocol.LiteQueue("orders", "a"), 1)
				p.SendLight("orders", protocol.LiteQueue("orders", "b"), 2)
				p.Commit(protocol.LiteQueue("orders", "a"), "chat", 1)
			},
			"[]", "[chat unused]", "map[chat:[%LMQ%$orders$b0:0-2]]",
		},
		"a lite group of a topic that is not lite": {
			func(p *parts) {
				p.PutGroup("chat", "lite.bind.topic=orders")
				p.SendLight("orders", protocol.LiteQueue("orders", "a"), 1)
				p.Commit(protocol.LiteQueue("orders", "a"), "chat", 0)
			},
			"[]", "[]", "map[]",
		},
	} {
		withOrders(t, situation, func(p *parts) {
			row.arrange(p)
			p.Want("the groups with offsets", p.Readers.GroupsWithOffsets("orders"), row.withOffsets)
			p.Want("all groups", p.Readers.GroupsOf("orders"), row.all)
			p.Want("unread", unread(p, "orders"), row.unread)
		})
	}
}

func TestReadersOfARetryTopic(t *testing.T) {
	t.Parallel()
	const retries = "%RETRY%billing"
	for situation, row := range map[string]struct {
		arrange     func(p *parts)
		popped      string // is the topic from which the retries come, for a group that pops
		all, unread string
	}{
		"a group without any offset": {func(*parts) {}, "", "[]", "map[]"},
		"a group that pulls":         {func(p *parts) { p.Commit("orders", "billing", 5) }, "", "[]", "map[billing:[0:0-2]]"},
		"a group that pops":          {func(p *parts) { p.Commit("orders", "billing", 5) }, "orders", "[]", "map[billing:[0:0-2]]"},
		"a group that has left the popped topic": {
			func(p *parts) {
				p.Commit("other", "billing", 5)
				p.Commit("orders", "audit", 5)
			},
			"orders", "[]", "map[]",
		},
		"a lane does not read the retries of its base": {
			func(p *parts) {
				p.Commit(retries, "billing", 1)
				p.AddLane("billing", "canary", true, 0)
			},
			"", "[billing]", "map[billing:[0:1-2]]",
		},
		"members have the offsets of their group": {
			func(p *parts) {
				p.Enroll(retries, "billing", "one", 1)
				p.Commit("orders", "billing", 5)
			},
			"", "[billing]", "map[billing:[0:1-2]]",
		},
		"a client that pops needs no subscription": {
			func(p *parts) {
				p.Join(group.Membership{Group: "billing", Type: protocol.ConsumePop}, "app", "orders", "*")
			},
			"", "[billing]", "map[]",
		},
		"a client that pulls needs one": {
			func(p *parts) { p.Join(group.Membership{Group: "billing"}, "app", "orders", "*") },
			"", "[]", "map[]",
		},
	} {
		withOrders(t, situation, func(p *parts) {
			p.PutGroup("billing")
			p.PutTopic(retries, 1, 1)
			p.Send(retries, 0, 2)
			p.RetryOwners[retries] = []protocol.RetryOwner{{Group: "billing", Topic: row.popped}}
			row.arrange(p)
			p.Want("all groups", p.Readers.GroupsOf(retries), row.all)
			p.Want("unread", unread(p, retries), row.unread)
		})
	}
}

func TestQuestionsAboutAGroup(t *testing.T) {
	t.Parallel()
	next := func(p *parts, name string, queue int32) string {
		return fmt.Sprint(p.Readers.Next("orders", name, queue))
	}
	withOrders(t, "an ordinary group", func(p *parts) {
		p.Commit("orders", "billing", 2)
		p.Want("the next offset", next(p, "billing", 0), "2 true")
		p.Want("the next offset of an unread queue", strings.Fields(next(p, "billing", 1))[1], "false")
		p.Want("implied topics", p.Readers.ImpliedTopics("billing", false), "[]")
		p.Want("unread messages", p.Readers.Unread(p.Topics.Get("orders"))["billing"].Messages(), "6")
	})
	withOrders(t, "the slowest member that counts stands for its group", func(p *parts) {
		p.Enroll("orders", "cache", "departed", 0, 0)
		p.Enroll("other", "cache", "departed", 0)
		p.Pass(time.Minute)
		p.Enroll("orders", "cache", "one", 1, 3)
		p.Enroll("orders", "cache", "two", 4, 2)
		p.Want("queue 0", next(p, "cache", 0), "1 true")
		p.Want("queue 1", next(p, "cache", 1), "2 true")
		p.Want("implied topics", p.Readers.ImpliedTopics("cache", false), "[orders]")
	})
	withOrders(t, "a topic that this broker lacks", func(p *parts) {
		p.Join(group.Membership{Group: "billing"}, "app", "missing", "*")
		p.Want("all groups", p.Readers.GroupsOf("missing"), "[billing]")
	})
	withOrders(t, "a group that no longer delivers to all", func(p *parts) {
		p.Enroll("orders", "cache", "one", 0)
		p.PutGroup("cache")
		p.Commit("orders", "cache", 4)
		p.Want("the next offset", next(p, "cache", 0), "4 true")
	})
	withOrders(t, "lanes", func(p *parts) {
		p.Commit("orders", "billing", 2)
		p.Commit("%RETRY%billing", "billing", 0)
		p.AddLane("billing", "canary", true, 0)
		p.AddLane("billing", "idle", false, 0)
		p.Enroll("orders", "cache", "one", 0)
		p.DeleteGroup("idle")
		p.Want("the topics of the active lane", p.Readers.ImpliedTopics("canary", false), "[orders]")
		p.Want("the topics of the other lane", p.Readers.ImpliedTopics("idle", false), "[]")
		p.Want("deleted lanes", p.Readers.DeletedLanes(), "[idle]")
	})
	withOrders(t, "retention asks before the list is connected", func(p *parts) {
		p.Enroll("orders", "cache", "one", 0)
		p.Commit("orders", "cache", 2)
		p.Readers = &readers.List{Topics: p.Topics, Groups: p.Groups, Clients: p.Members, Offsets: p.Offsets}
		p.Want("the groups with offsets", p.Readers.GroupsWithOffsets("orders"), "[cache]")
		p.Want("the next offset", next(p, "cache", 0), "2 true")
	})
	withOrders(t, "nobody reads the topics in which messages wait for their delivery", func(p *parts) {
		p.Send(protocol.TopicSchedule, 0, 1)
		p.Commit(protocol.TopicSchedule, "billing", 0)
		p.Want("unread", unread(p, protocol.TopicSchedule), "map[]")
	})
}

func TestReport(t *testing.T) {
	t.Parallel()
	for definitions, want := range map[bool]string{false: "[]", true: "[billing cache chat old new a-starting]"} {
		withOrders(t, fmt.Sprint("definitions ", definitions), func(p *parts) {
			p.Commit("orders", "audit", 0)
			p.PutGroup("billing")
			p.PutGroup("chat", "lite.bind.topic=chats")
			p.Enroll("orders", "cache", "one", 0)
			p.AddLane("billing", "old", true, 0)
			p.AddLane("billing", "new", true, 0)
			p.PutGroup("a-starting", "lane.of=deleted")

			report := p.Readers.Report(&protocol.ListReadersHeader{Topic: "orders", Definitions: definitions})
			var defined []string
			for _, g := range report.Definitions {
				defined = append(defined, g.GroupName)
			}
			p.Want("groups", report.Groups, "[audit]")
			p.Want("members", report.Members, "[{cache one 0 0 false false}]")
			p.Want("definitions", defined, want)
		})
	}
}
