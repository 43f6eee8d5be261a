// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package consume_test

import (
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestGroupThatStartsAtATimeGetsNoOffset(t *testing.T) {
	run(t, func(r *release) {
		r.sends(orders, "old")
		m := r.member(base, "m")
		m.data.ConsumeFromWhere = protocol.ConsumeFromTimestamp
		m.subscribe("*")
		r.sends(protocol.RetryTopic(base), "retry")
		for topic, want := range map[string]int32{orders: protocol.QueryNotFound, protocol.RetryTopic(base): protocol.Success} {
			resp := m.call(protocol.QueryConsumerOffset, fields{"consumerGroup": base, "topic": topic, "queueId": 0})
			if resp.Code != want {
				r.Errorf("topic %s: code %d, want %d", topic, resp.Code, want)
			}
		}
	})
}

func TestRunningBroadcasterStartsAtTheBeginningOfANewQueue(t *testing.T) {
	run(t, func(r *release) {
		join := func(id string) *member {
			m := r.member(base, id)
			m.data.MessageModel = protocol.Broadcasting
			m.queue = 1
			return m.subscribe("*")
		}
		late, prompt := join("late"), join("prompt")
		changes, _, err := clusteradmin.PlanExpand(r.Context(), r.admin, everywhere, orders, 2)
		r.must(err)
		_, err = clusteradmin.Expand(r.Context(), r.admin, orders, changes)
		r.must(err)
		r.is(prompt.pullAt(0, 0), ">0")
		for _, body := range []string{"a", "b"} {
			r.ask(protocol.SendMessageV2, fields{"a": "p", "b": orders, "c": "TBW102", "d": 4, "e": 1, "f": 0, "g": 1, "h": 0}, []byte(body)...)
		}
		time.Sleep(50 * time.Second)
		r.is(late.pullAt(2, time.Second), ">0")
		r.is(late.pullAt(0, 0), "a b >2")
		r.is(late.pullAt(2, 0), ">2")
		r.is(prompt.pullAt(2, 0), ">2")
		r.is(join("new").pullAt(2, 0), ">2")
		if offsets := r.server.Probe().Offsets.Offsets(orders, base); offsets != nil {
			r.Errorf("the group has the offsets %v, which would never advance", offsets)
		}
	})
}

func TestClientsCannotHideQueuesOrEndTheOrder(t *testing.T) {
	run(t, func(r *release) {
		r.ask(protocol.UpdateBrokerConfig, nil, []byte("refuseLossyChanges=true")...)
		update := func(by *release, read, write int, order bool) *protocol.TopicConfig {
			by.ask(protocol.UpdateAndCreateTopic, fields{"topic": orders, "readQueueNums": read, "writeQueueNums": write, "perm": 6, "order": order})
			c, err := topicadmin.TopicConfigAt(r.Context(), r.admin, r.server.Addr, orders)
			r.must(err)
			return c
		}
		java := r.as(remoting.LanguageJava, protocol.CurrentVersion)
		update(java, 1, 1, true)
		if c := update(java, 8, 16, false); c.ReadQueueNums != 16 || !c.Order {
			r.Errorf("after a request with Java's defaults: %+v", c)
		}
		if c := update(r.as(remoting.LanguageGo, protocol.CurrentVersion), 16, 16, false); c.Order {
			r.Errorf("after a request of Goddard's tools: %+v", c)
		}
	})
}

func TestGroupWithoutRetriesKeepsDeadLetters(t *testing.T) {
	run(t, func(r *release) {
		c := protocol.NewSubscriptionGroupConfig("once")
		c.RetryQueueNums = 0
		_, err := groupadmin.SetGroup(r.Context(), r.admin, everywhere, c)
		r.must(err)
		r.member("once", "m").subscribe("*")
		r.sends(orders, "failed")
		r.sendBack("once", r.gets("once", orders, "failed")[0].PhysicalOffset)
		r.gets(protocol.GroupTools, protocol.DeadLetterTopic("once"), "failed")
		r.sends(protocol.RetryTopic("once"), "resent")
		r.gets("once", protocol.RetryTopic("once"), "resent")
	})
}

func TestStartPositionOutlastsACrashOfTheFirstMember(t *testing.T) {
	run(t, func(r *release) {
		query := func(group string) string {
			f := fields{"consumerGroup": group, "topic": orders, "queueId": 0, "setZeroIfNotFound": false}
			return r.call(protocol.QueryConsumerOffset, f).Fields.Text("offset")
		}
		r.sends(orders, "a b")
		time.Sleep(time.Second)
		first := r.member(base, "first").subscribe("*")
		r.is(first.pullAt(2, 0), ">2")
		r.sends(orders, "c d")
		r.is(first.pullAt(2, 0), "c d >4")
		r.is(first.pullAt(4, 0), ">4")
		first.leave()
		r.define("browser")
		r.pull("browser", orders)

		r.restart()
		r.is(query(base), "2")
		r.is(query("browser"), "")
		if readers := r.server.Probe().Offsets.GroupsOf(orders); len(readers) > 0 {
			r.Errorf("these groups have a lag: %v", readers)
		}
		r.ask(protocol.UpdateConsumerOffset, fields{"consumerGroup": base, "topic": orders, "queueId": 0, "commitOffset": 3})
		r.is(query(base), "3")
	})
}
