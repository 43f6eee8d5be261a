// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/broker/consume/broadcast"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func deliverToAll(c *protocol.SubscriptionGroupConfig) {
	c.Attributes = map[string]string{"+" + protocol.AttrDeliverTo: protocol.DeliverToAll,
		"+" + protocol.AttrMemberExpiry: "5m"}
}

// as returns the consumer with a client id.
func (p *popper) as(clientID string) *popper {
	options := ext{"memberId": clientID}
	maps.Copy(options, p.options)
	return &popper{p.running, p.topicName, p.groupName, options}
}

// begins returns a member that has made its first receive, a moment after the last message.
func (p *popper) begins(clientID string) *popper {
	p.Helper()
	time.Sleep(time.Second)
	member := p.as(clientID)
	member.gets("")
	time.Sleep(time.Second)
	return member
}

// hasLag checks the lag of the group in all its topics.
func (p *popper) hasLag(want int64) {
	p.Helper()
	time.Sleep(2 * time.Second)
	var stats protocol.ConsumeStats
	p.success(protocol.GetConsumeStats, ext{"consumerGroup": p.groupName}).decode(&stats)
	var lag int64
	for _, o := range stats.OffsetTable {
		lag += o.Lag()
	}
	if lag != want {
		p.Errorf("lag %d, want %d: %+v", lag, want, stats.OffsetTable)
	}
}

func (p *popper) setDeliverTo(value string) {
	p.Helper()
	c := protocol.NewSubscriptionGroupConfig(p.groupName)
	c.Attributes = map[string]string{"+" + protocol.AttrDeliverTo: value}
	p.success(protocol.UpdateAndCreateSubscriptionGroup, nil, javajson.Marshal(c, javajson.Bare)...)
}

func TestBroadcastRetriesAndDeadLetters(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := start(t).popper(deliverToAll, func(c *protocol.SubscriptionGroupConfig) { c.RetryMaxTimes = 1 })
		p.sends("old")
		good, bad := p.begins("a@1"), p.begins("a@2")
		p.sends("m")
		good.ack(good.gets("m")...)
		p.hasLag(1)
		bad.hide(bad.gets("m")[0], 1)
		time.Sleep(time.Second)
		good.gets("")
		bad.hide(bad.gets("m")[0], 1)

		p.readable(protocol.DeadLetterTopic(p.groupName), 0, 1)
		dead := p.first(protocol.DeadLetterTopic(p.groupName), 0)
		member, _ := message.FindProperty(dead.Properties, message.PropOriginMember)
		if !strings.HasPrefix(string(member), "a#") {
			t.Errorf("the dead letter has the properties %q", dead.Properties)
		}
		p.hasLag(0)
		for _, code := range []int32{protocol.GetAllSubscriptionGroupConfig, protocol.GetAllTopicConfig,
			protocol.QueryTopicConsumeByWho} {
			body := string(p.success(code, ext{"topic": p.topicName}).Body)
			if strings.Contains(body, p.groupName+"#") {
				t.Errorf("%s names a member: %s", protocol.CodeName(code), body)
			}
		}
	})
}

func TestBroadcastHostReturnsAndExpires(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		clock := newClock()
		p := startWith(t, testConfig(t), clock.set).popper(deliverToAll)
		first := p.begins("a@1")
		p.sends("done missed")
		first.ack(first.gets("done")...)
		time.Sleep(time.Minute)
		p.hasLag(0)
		if groups := p.Probe().Offsets.GroupsOf(p.topicName); len(groups) > 0 {
			t.Errorf("a departed member leaves offsets for %q", groups)
		}
		p.begins("b@1")
		p.as("a@2").gets("missed")

		p.sends("lost")
		time.Sleep(7 * time.Minute)
		if n := len(p.Probe().Subgroups.All()); n != 2 {
			t.Errorf("%d expired members have their places, want 2", n)
		}
		clock.pass(broadcast.KeptFor)
		time.Sleep(time.Minute)
		offsets := string(p.success(protocol.GetAllConsumerOffset, nil).Body)
		leases := string(p.success(protocol.GetState, ext{"table": "pop"}).Body)
		if n := len(p.Probe().Subgroups.All()); n > 0 || strings.Contains(offsets+leases, p.groupName+"#") {
			t.Errorf("long after the expiry, there are %d members, the offsets %s and the leases %q", n, offsets, leases)
		}
		p.begins("a@3")
	})
}

func TestBroadcastHostReturnsToATopicThatWasCreatedAgain(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := start(t).popper(deliverToAll)
		p.begins("a@1")
		p.success(protocol.DeleteTopicInBroker, ext{"topic": p.topicName})
		p.topic(func(c *protocol.TopicConfig) { c.TopicName = p.topicName })
		p.begins("b@1") // The first reader of a topic would get its backlog.
		p.sends("missed")
		time.Sleep(time.Second)
		// The first client is still present, so the second one is a new member, which skips the backlog.
		second := p.as("a@2")
		second.options["memberSince"] = time.Now().UnixMilli()
		second.gets("")
		time.Sleep(time.Minute)
		p.as("a@3").gets("missed")
	})
}

func TestBroadcastDepartedMemberHoldsNothingBack(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		clock := newClock()
		r := startWith(t, testConfig(t, func(c *broker.Config) { c.Store.Retention.Interval = time.Second }), clock.set)
		p := r.popper(deliverToAll, func(c *protocol.SubscriptionGroupConfig) {
			c.Attributes["+"+protocol.AttrMemberExpiry] = "24h"
		})
		r.success(protocol.UpdateAndCreateTopic, topicExt(p.topicName, ext{"attributes": "+reserve.time=1"}))
		drainWaitsFor := func(want int64) {
			t.Helper()
			time.Sleep(2 * time.Second)
			var all protocol.ConsumeStatsList
			r.callAt(r.addr, &remoting.Command{
				Code:   protocol.GetBrokerConsumeStats,
				Header: header.Of(&protocol.BrokerConsumeStatsHeader{Committed: true}),
			}).decode(&all)
			if all.TotalDiff != want {
				t.Errorf("a drain waits for %d messages, want %d: %+v", all.TotalDiff, want, all.ConsumeStatsList)
			}
		}
		staying := p.begins("staying@1")
		p.begins("leaving@1")
		p.sends("1 2")
		staying.ack(staying.gets("1 2")...)
		drainWaitsFor(2)
		time.Sleep(15 * time.Second) // only the member with the long poll still counts as present
		drainWaitsFor(0)

		clock.pass(2 * time.Hour)
		r.until("retention has removed the messages", func() bool {
			first, _ := r.Probe().Store.QueueRange(p.topicName, 0)
			return first == 2
		})
		drainWaitsFor(0)
		if strings.Contains(r.log.String(), "removed before a group had consumed them") {
			t.Error("the messages of a departed member are reported as lost")
		}
		if _, departed := r.Probe().Broadcasts.Members(p.groupName); len(departed) != 2 {
			t.Errorf("departed members: %q, want both, because they have not expired yet", departed)
		}
	})
}

func TestBroadcastStartsAtTheFirstReceive(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := start(t).popper(deliverToAll)
		p.sends("old")
		time.Sleep(time.Second)
		since := time.Now() // the first receive goes to another broker
		p.sends("new")
		time.Sleep(3 * time.Second)
		late := p.as("a@1")
		late.options["memberSince"], late.options["memberAge"] = since.UnixMilli(), 1000 // the request was delayed
		late.gets("new")
		late.gets("")
	})
}

func TestBroadcastInOrder(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := start(t).popper(deliverToAll)
		p.options["order"] = true
		fast, slow := p.begins("a@1"), p.begins("b@1")
		p.sends("1 2")
		held := slow.gets("1")
		fast.ack(fast.gets("1")...)
		fast.gets("2")
		slow.gets("")
		slow.ack(held...)
		slow.gets("2")
	})
}

func TestBroadcastSwitchAndReset(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := start(t).popper()
		a, b := p.as("a@1"), p.as("b@1")
		p.sends("shared backlog")
		a.ack(a.gets("shared")...)
		time.Sleep(time.Second)
		p.setDeliverTo(protocol.DeliverToAll)
		a.ack(a.gets("backlog")...)
		b.gets("")

		p.success(protocol.InvokeBrokerToResetOffset,
			ext{"group": p.groupName, "topic": p.topicName, "timestamp": 0, "isForce": true})
		a.ack(a.gets("shared backlog")...)
		b.ack(b.gets("shared")...)

		p.setDeliverTo(protocol.DeliverToOne)
		p.until("the members are removed", func() bool { return len(p.Probe().Subgroups.All()) == 0 })
		a.gets("backlog") // b lacked it
		b.gets("")
	})
}

func TestBroadcastRefusals(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := start(t).popper(deliverToAll)
		p.refuses(protocol.InvokeBrokerToResetOffset,
			ext{"group": p.groupName, "topic": p.topicName, "timestamp": 0, "isForce": true},
			protocol.InvalidParameter)
		if a := p.try(nil); a.Code != protocol.ConsumerNotOnline {
			t.Errorf("pop of an unknown client: %d %s", a.Code, a.Remark)
		}
		member := p.begins("a@1")
		p.sends("m")
		m := member.gets("m")[0]
		internal := p.Probe().Subgroups.All()[0].Name
		if a := member.try(ext{"consumerGroup": internal}); a.Code != protocol.SubscriptionGroupNotExist {
			t.Errorf("pop under the internal name: %d %s", a.Code, a.Remark)
		}
		m.Handle.ReviveQueue = 0
		p.refuses(protocol.AckMessage, p.handleExt(m.Handle, ext{"consumerGroup": internal}),
			protocol.SubscriptionGroupNotExist)
		p.refuses(protocol.SkipMessages, ext{"group": p.groupName, "topic": p.topicName, "queueId": 0, "offset": 0,
			"count": 1},
			protocol.InvalidParameter)

		for model, want := range map[protocol.MessageModel]int32{protocol.Clustering: protocol.NoPermission,
			protocol.Broadcasting: protocol.Success} {
			conn := p.dial(nil)
			p.join(conn, "classic@"+string(model), p.groupName, model, subscription(t, p.topicName, "*", 1))
			got := p.callOn(conn, protocol.PullMessage, pullExt(p.topicName, p.groupName, 0, nil), nil)
			if got.Code != want {
				t.Errorf("pull in mode %s: %d %s", model, got.Code, got.Remark)
			}
		}
	})
}

func TestBroadcastKnowsClassicClientsByTheirConnections(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := start(t).popper(deliverToAll)
		conn := p.dial(nil)
		p.join(conn, "10.0.0.1@1", p.groupName, protocol.Clustering, subscription(t, p.topicName, "*", 1))
		p.sends("m")
		time.Sleep(time.Second)
		assigned := p.callOn(conn, protocol.QueryAssignment, nil, &protocol.QueryAssignmentBody{
			Topic: p.topicName, ConsumerGroup: p.groupName, ClientID: "10.0.0.1@1", StrategyName: "AVG",
			MessageModel: protocol.Clustering,
		})
		got := p.callOn(conn, protocol.PopMessage, ext{
			"consumerGroup": p.groupName, "topic": p.topicName, "queueId": -1, "maxMsgNums": 1, "invisibleTime": 1000,
			"pollTime": 0, "initMode": 1,
		}, nil)
		if !strings.Contains(string(assigned.Body), `"mode":"POP"`) || got.Code != protocol.Success {
			t.Errorf("assignment %s, pop: %d %s", assigned.Body, got.Code, got.Remark)
		}
	})
}

func TestBroadcastAndLanesExcludeEachOther(t *testing.T) {
	t.Parallel()
	f := start(t).family(false)
	refused := func(a answer) {
		t.Helper()
		if !strings.Contains(a.Remark, "delivers each message to all members") {
			t.Errorf("code %d %s", a.Code, a.Remark)
		}
	}
	refused(f.tryDefine(map[string]string{"+deliver.to": "all"}))
	f.base.setDeliverTo(protocol.DeliverToAll)
	refused(f.tryDefine(nil))
	f.base.setDeliverTo(protocol.DeliverToOne)
	f.define(nil)
	base := protocol.NewSubscriptionGroupConfig(f.base.groupName)
	deliverToAll(base)
	refused(f.call(protocol.UpdateAndCreateSubscriptionGroup, nil, javajson.Marshal(base, javajson.Bare)...))
}

func TestBroadcastBacklogWaitsForTheFirstReader(t *testing.T) {
	for _, next := range []string{protocol.DeliverToAll, protocol.DeliverToOne} {
		virtual.Run(t, next, func(t *testing.T) {
			p := start(t).popper()
			p.sends("failed backlog")
			p.hide(p.gets("failed")[0], 1)
			time.Sleep(time.Minute)
			p.setDeliverTo(protocol.DeliverToAll)
			elsewhere := &popper{p.running, p.topic(), p.groupName, ext{}}
			elsewhere.begins("a@1")
			p.setDeliverTo(next)
			time.Sleep(time.Minute)
			if err := p.Probe().Broadcasts.Lead(); err != nil { // a new master has only what was saved
				t.Fatal(err)
			}
			time.Sleep(time.Hour)
			member := p.as("b@1")
			got := poppedBodies(append(member.take(nil), member.take(nil)...))
			if got != "failed backlog" && got != "backlog failed" {
				t.Errorf("popped %q", got)
			}
		})
	}
}

func TestBroadcastTopicThatIsGivenUpHasNoLag(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := start(t).popper(deliverToAll)
		hasOffsets := func() bool { return len(p.Probe().Offsets.GroupsOf(p.topicName)) > 0 }
		conn := p.dial(nil)
		p.join(conn, "a@1", p.groupName, protocol.Clustering, subscription(t, p.topicName, "*", 1))
		p.begins("a@1")
		p.sends("unread")
		time.Sleep(30 * time.Second)
		if !hasOffsets() {
			t.Error("a member that subscribes, but does not ask, has no lag")
		}
		conn.Close()
		time.Sleep(30 * time.Second)

		other := &popper{p.running, p.topic(), p.groupName, ext{}}
		p.join(p.dial(nil), "a@2", p.groupName, protocol.Clustering, subscription(t, other.topicName, "*", 2))
		other.begins("a@2")
		time.Sleep(2 * time.Second)
		if hasOffsets() {
			t.Error("the group has offsets in the topic that only the earlier client has read")
		}
		p.as("a@2").gets("unread")
	})
}

func TestBroadcastManyMembersStartAtOnce(t *testing.T) {
	t.Parallel()
	p := start(t).popper(deliverToAll)
	since := time.Now().Add(-time.Second)
	p.sends("m")
	var members sync.WaitGroup
	for i := range 40 {
		member := p.as(fmt.Sprintf("host%d@1", i))
		member.options["memberSince"] = since.UnixMilli()
		members.Go(func() { member.gets("m") })
	}
	members.Wait()
	if n := len(p.Probe().Subgroups.All()); n != 40 {
		t.Errorf("%d members are saved", n)
	}
}

func TestBroadcastRetryWithLongProperties(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := start(t).popper(deliverToAll)
		good, bad := p.begins("a@1"), p.begins(strings.Repeat("b", 64)+"@1")
		p.send(p.topicName, "probe", props("x=x"))
		good.ack(good.gets("probe")...)
		bad.ack(bad.gets("probe")...)
		room := p.cfg.Store.PropertyLimit() - len(p.first(p.topicName, 0).Properties)
		fail := func(body string, spare int) {
			p.send(p.topicName, body, props("x="+strings.Repeat("x", room-spare)))
			good.ack(good.gets(body)...)
			bad.hide(bad.gets(body)[0], 1)
			time.Sleep(time.Second)
			good.gets("")
		}
		fail("no-room", 0)
		p.readable(protocol.DeadLetterTopic(p.groupName), 0, 1)
		fail("room-for-the-member", 100)
		bad.gets("room-for-the-member")
	})
}

func TestBroadcastPopAtTheOldMaster(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := startReplicas(t, 2)
		old, next := g.replicas[0], g.replicas[1]
		c := protocol.NewSubscriptionGroupConfig(name("G"))
		deliverToAll(c)
		for _, r := range g.replicas { // the controller of the test does not report formats
			r.noError(r.server.Broker().Probe().Format.Raise(dataformat.Full))
		}
		old.success(protocol.UpdateAndCreateSubscriptionGroup, nil, javajson.Marshal(c, javajson.Bare)...)
		g.accepts(old, "before")
		g.elect(next.id, old.id)
		g.accepts(next, "after")
		old.untilAccepted("it forwards", g.topic, "forwarded", nil, "")

		conn := old.dial(nil)
		old.join(conn, "10.0.0.1@1", c.GroupName, protocol.Clustering, subscription(t, g.topic, "*", 1))
		got := old.callOn(conn, protocol.PopMessage, ext{
			"consumerGroup": c.GroupName, "topic": g.topic, "queueId": -1, "maxMsgNums": 1, "invisibleTime": 1000,
			"pollTime": 0, "initMode": 1,
		}, nil)
		members := next.server.Broker().Probe().Subgroups.All()
		if len(members) != 1 || !strings.Contains(members[0].Data, "10.0.0.1@1") {
			t.Errorf("pop: %d %s; members at the master: %v", got.Code, got.Remark, members)
		}
	})
}
