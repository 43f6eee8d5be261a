// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package admin_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/messagestory"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func succeed(context.Context, *client.Received) error { return nil }
func fail(context.Context, *client.Received) error    { return errors.New("card declined") }

func hang(ctx context.Context, _ *client.Received) error {
	<-ctx.Done()
	return nil
}

func (r *storyRig) resend(group string, toTopic bool) {
	r.t.Helper()
	spans, err := topicadmin.Spans(r.t.Context(), r.conn, admin.Target{}, protocol.DeadLetterTopic(group))
	r.must(err)
	job := &messageadmin.ResendJob{Group: group, Spans: spans, ToTopic: toTopic, Again: true}
	_, err = messageadmin.Resend(r.t.Context(), r.conn, job, func(done messageadmin.Resent) error { return done.Err })
	r.must(err)
	time.Sleep(5 * time.Second)
}

func (r *storyRig) apply(plan *groupadmin.OffsetPlan, err error) {
	r.t.Helper()
	r.must(err)
	_, err = groupadmin.SetOffsets(r.t.Context(), r.conn, plan)
	r.must(err)
}

func (r *storyRig) reset(group string, to groupadmin.Position) {
	r.t.Helper()
	r.apply(groupadmin.PlanReset(r.t.Context(), r.conn, admin.Target{}, group, "orders", nil, to))
}

func (r *storyRig) skip(group string) {
	r.t.Helper()
	s := groupadmin.Skip{Group: group, Topic: "orders", Queue: groupadmin.QueueRef{Broker: "broker-a"}, Count: 1}
	r.apply(groupadmin.PlanSkip(r.t.Context(), r.conn, admin.Target{}, s))
}

// status returns what the only group has done with the first message of the topic orders.
func (r *storyRig) status(s *messagestory.Story) string {
	r.t.Helper()
	groups := s.Groups(r.first())
	if len(groups) != 1 {
		r.t.Fatalf("the groups are %+v", groups)
	}
	return groups[0].Status
}

func TestPullConsumerFails(t *testing.T) {
	t.Parallel()
	for name, unknown := range map[string][]int32{
		"this release": nil,
		"release 1.2":  {protocol.FindCopies},
		"RocketMQ":     {protocol.FindCopies, protocol.QueryAllTopics, protocol.GetMessageState},
	} {
		virtual.Run(t, name, func(t *testing.T) { testPullConsumerFails(t, unknown) })
	}
}

func testPullConsumerFails(t *testing.T, unknown []int32) {
	r := startStoryRig(t, nil)
	r.unknown = unknown
	r.group("billing", nil)
	var repaired atomic.Bool
	r.consume("billing", client.Filter{}, func(ctx context.Context, m *client.Received) error {
		if repaired.Load() {
			return nil
		}
		return fail(ctx, m)
	}, client.MaxAttempts(2))
	r.send(order("k"))
	r.expect("k", "sent stored retry waiting", "Attempt 1 of group billing failed, so it is retried [card declined]", "The next attempt")
	time.Sleep(time.Minute)
	const dead = "sent stored retry retry-due dead-letter"
	if s := r.expect("k", dead, "dead letter of group billing [card declined]"); r.status(s) != protocol.StatusDeadLetter {
		t.Errorf("the status is %s", r.status(s))
	}
	repaired.Store(true)
	r.resend("billing", false)
	s := r.expect("k", dead+" resent passed", "Sent again, only to group billing")
	if r.status(s) != protocol.StatusPassed {
		t.Errorf("after the resend, the status is %s", r.status(s))
	}
	r.resend("billing", true)
	if unknown == nil {
		r.expect("k", dead+" resent resent passed passed", "Copy broker-a:0@1: Consumed by group billing")
	}
}

// The retry stays readable behind that of a newer message, and pops pass over it.
func TestRetryOfAPurgedMessageIsNoSuccess(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := startStoryRig(t, nil)
		r.group("billing", nil)
		r.commit("billing", 0)
		r.send(order("k"))
		planned, err := topicadmin.PlanPurge(t.Context(), r.conn, admin.Target{}, "orders", nil)
		r.must(err)
		r.send(order("kept"))
		slow := protocol.PopHeader{ConsumerGroup: "billing", Topic: "orders", QueueID: protocol.AnyQueue, MaxMessages: 1, InvisibleTime: 20_000}
		r.call(protocol.PopMessage, &slow, nil)
		r.pop("billing", "a", "*")
		time.Sleep(time.Minute)
		_, err = topicadmin.Purge(t.Context(), r.conn, "orders", planned)
		r.must(err)
		for range 4 {
			r.pop("billing", "a", "*")
		}
		var text string
		for _, story := range r.find(messagestory.Query{Key: "k"}).Stories {
			for _, step := range story.Steps {
				text += step.Text.String() + "\n"
			}
		}
		if strings.Contains(text, "Consumed") || !strings.Contains(text, "cannot tell whether it succeeded") {
			t.Errorf("the story is\n%s", text)
		}
	})
}

func TestDeletedDeadLetterIsNoSuccess(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := startStoryRig(t, nil)
		r.group("billing", nil)
		r.consume("billing", client.Filter{}, func(ctx context.Context, m *client.Received) error {
			if m.Keys()[0] == "good" {
				return nil
			}
			return fail(ctx, m)
		}, client.MaxAttempts(1))
		r.send(order("k"))
		r.expect("k", "sent stored dead-letter")
		_, err := topicadmin.DeleteTopic(t.Context(), r.conn, admin.Target{}, protocol.DeadLetterTopic("billing"))
		r.must(err)
		r.Brokers[0].Stop()
		r.Brokers[0].Start()
		time.Sleep(time.Minute)
		r.expect("k", "sent stored passed", "cannot tell whether it succeeded")
		r.send(order("good"))
		time.Sleep(time.Minute)
		r.expect("good", "sent stored passed", "Consumed by group billing")
	})
}

func TestStatesOfPullConsumers(t *testing.T) { virtual.Test(t, testStatesOfPullConsumers) }

func testStatesOfPullConsumers(t *testing.T) {
	r := startStoryRig(t, nil)
	r.consume("a-done", client.Filter{}, succeed)
	r.consume("b-hung", client.Filter{}, hang)
	r.consume("c-picky", client.Tags("paid"), succeed)
	r.consume("d-caches", client.Filter{}, succeed, client.Broadcast(), client.OffsetDir(t.TempDir()))
	r.group("e-offline", nil)
	r.commit("e-offline", 0)
	for _, key := range []string{"one", "two", "k"} {
		r.send(order(key))
	}
	time.Sleep(time.Minute)
	r.expect("k", "sent stored passed held filtered unknown waiting",
		"Consumed by group a-done.",
		"Received by member 10.0.0.7@app of group b-hung, and possibly finished. The group's offset waits at an earlier message. Distance: 2.",
		"Rejected by the filter of group c-picky, which is now: paid",
		"Broadcast to group d-caches. Brokers cannot tell",
		"Not read yet by group e-offline. Messages ahead of it: 2. No member is connected.")
}

func TestResetsAndSkips(t *testing.T) { virtual.Test(t, testResetsAndSkips) }

func testResetsAndSkips(t *testing.T) {
	r := startStoryRig(t, nil)
	r.group("billing", nil)
	for _, key := range []string{"read", "skipped", "reset"} {
		r.send(order(key))
	}
	r.commit("billing", 1)
	r.skip("billing")
	r.expect("read", "sent stored passed", "Consumed by group billing, unless its filter rejected it")
	r.expect("skipped", "sent stored skipped", "moved group billing past it [")
	r.expect("reset", "sent stored waiting")
	r.reset("billing", groupadmin.Position{Latest: true})
	r.expect("reset", "sent stored skipped")
	r.reset("billing", groupadmin.Position{Offset: new(int64(2))})
	r.expect("skipped", "sent stored skipped")
	r.expect("reset", "sent stored waiting")

	r.Brokers[0].Stop()
	r.Brokers[0].Start()
	r.expect("skipped", "sent stored skipped", "moved group billing past it [")
	r.expect("read", "sent stored passed", "Consumed by group billing")
}

func TestSkipOfAHeldMessage(t *testing.T) { virtual.Test(t, testSkipOfAHeldMessage) }

func testSkipOfAHeldMessage(t *testing.T) {
	r := startStoryRig(t, nil)
	r.consume("billing", client.Filter{}, hang)
	r.send(order("k"))
	r.skip("billing")
	r.expect("k", "sent stored skipped", "cannot tell whether that member finished it")
}

// pop pops one message for 10 seconds, and returns what acknowledges it, or nil. member is the client id.
func (r *storyRig) pop(group, member, tags string) *protocol.AckHeader {
	r.t.Helper()
	resp := r.call(protocol.PopMessage, &protocol.PopHeader{
		ConsumerGroup: group,
		Topic:         "orders",
		QueueID:       protocol.AnyQueue,
		MaxMessages:   1,
		InvisibleTime: 10_000,
		Exp:           tags,
		MemberID:      member,
	}, nil)
	records, err := message.DecodeAll(resp.Body)
	r.must(err)
	if len(records) == 0 {
		return nil
	}
	m := records[0]
	handle := fmt.Sprintf("%d %s 10000 0 0 broker-a 0 %[1]d", m.QueueOffset, resp.Fields.Text("popTime"))
	return &protocol.AckHeader{ConsumerGroup: group, Topic: "orders", ExtraInfo: handle, Offset: m.QueueOffset}
}

func TestPOPConsumer(t *testing.T) { virtual.Test(t, testPOPConsumer) }

func testPOPConsumer(t *testing.T) {
	r := startStoryRig(t, nil)
	r.group("billing", nil)
	r.pop("billing", "", "new")
	other := order("other")
	other.Tag = "paid"
	for _, m := range []*client.Message{other, order("acked"), order("skipped"), order("k")} {
		r.send(m)
	}
	r.expect("k", "sent stored waiting", "ahead of it: 3")
	ack := r.pop("billing", "", "new")
	r.expect("other", "sent stored filtered", "which is now: new")
	r.expect("acked", "sent stored held", "Brokers cannot tell which member has it. Without an acknowledgement, it returns at")
	// A gRPC endpoint names its client when it renews a message.
	renewal := &protocol.ChangeInvisibleHeader{AckHeader: *ack, InvisibleTime: 10_000, KeepHandle: true, Holder: "grpc-1"}
	r.call(protocol.ChangeMessageInvisibleTime, renewal, nil)
	r.expect("acked", "sent stored held", "Held by member grpc-1 of group billing")
	r.call(protocol.AckMessage, ack, nil)
	r.expect("acked", "sent stored acknowledged")
	r.skip("billing")
	r.expect("skipped", "sent stored skipped")

	r.pop("billing", "", "new")
	time.Sleep(15 * time.Second)
	r.expect("k", "sent stored retry waiting", "Attempt 1 of group billing failed or timed out (brokers cannot tell which)")
	r.pop("billing", "", "new")
	r.expect("k", "sent stored retry held")
	time.Sleep(15 * time.Second)
	r.expect("k", "sent stored retry dead-letter")
	r.resend("billing", false)
	r.pop("billing", "", "new")
	time.Sleep(5 * time.Second)
	r.pop("billing", "", "new")
	r.expect("k", "sent stored retry dead-letter resent held")
}

func TestEarlierSkipIsNoAcknowledgement(t *testing.T) {
	virtual.Test(t, testEarlierSkipIsNoAcknowledgement)
}

func testEarlierSkipIsNoAcknowledgement(t *testing.T) {
	r := startStoryRig(t, nil)
	r.group("billing", nil)
	r.pop("billing", "", "*")
	r.send(order("held"))
	r.send(order("skipped"))
	r.pop("billing", "", "*")
	r.pop("billing", "", "*")
	r.call(protocol.SkipMessages, &protocol.SkipHeader{Group: "billing", Topic: "orders", Offset: 1, Count: 1}, nil)
	r.expect("skipped", "sent stored skipped")

	r.Brokers[0].Stop()
	r.Brokers[0].Start()
	r.pop("billing", "", "*")
	r.expect("skipped", "sent stored skipped")
}

func TestMembersOfABroadcastingGroup(t *testing.T) { virtual.Test(t, testMembersOfABroadcastingGroup) }

func testMembersOfABroadcastingGroup(t *testing.T) {
	r := startStoryRig(t, nil)
	r.group("caches", map[string]string{"+" + protocol.AttrDeliverTo: "all"})
	for _, member := range []string{"a@1", "b@1", "c@1"} {
		r.pop("caches", member, "*")
	}
	r.send(order("k"))
	r.pop("caches", "a@1", "*")
	r.expect("k", "sent stored held waiting waiting", "Held by member a@1 of group caches.", "Not read yet by member b@1")
	time.Sleep(15 * time.Second)
	r.pop("caches", "b@1", "*")
	s := r.expect("k", "sent stored retry held waiting waiting", "Attempt 1 of member a#", "Held by member b@1", "Not read yet by member a@1")
	if r.status(s) != protocol.StatusBroadcast {
		t.Errorf("the status is %s", r.status(s))
	}
}

func TestLiteGroup(t *testing.T) { virtual.Test(t, testLiteGroup) }

func testLiteGroup(t *testing.T) {
	r := startStoryRig(t, func(c *broker.Config) { c.Store.LMQ.Enable, c.Store.LMQ.Dispatch = true, true })
	r.topic("chats", map[string]string{"+message.type": "LITE"})
	r.group("readers", map[string]string{"+lite.bind.topic": "chats"})
	for _, key := range []string{"first", "k"} {
		properties := message.AppendProperty(nil, message.PropKeys, key)
		properties = message.AppendProperty(properties, message.PropLiteTopic, "chat-7")
		_, err := r.conn.Ask(t.Context(), r.Brokers[0].Addr, &remoting.Command{
			Code:   protocol.SendMessageV2,
			Header: &protocol.SendRequest{ProducerGroup: []byte("P"), Topic: []byte("chats"), DefaultTopic: []byte{}, Properties: properties},
			Body:   []byte("hello"),
		})
		r.must(err)
	}
	time.Sleep(time.Second)
	r.expect("k", "sent stored waiting", "ahead of it: 1. No member subscribes to it.")
	subscriptions := &protocol.LiteSubscriptions{Subscriptions: []protocol.LiteSubscription{
		{Action: protocol.LiteAdd, ClientID: "c1", Group: "readers", Topic: "chats", LiteTopics: []string{"chat-7"}},
	}}
	r.call(protocol.LiteSubscriptionCtl, struct{}{}, javajson.Marshal(subscriptions, javajson.Bare))
	pop := &protocol.PopLiteHeader{ClientID: "c1", ConsumerGroup: "readers", Topic: "chats", MaxMessages: 1, InvisibleTime: 10_000, PollTime: 1000}
	r.call(protocol.PopLiteMessage, pop, nil)
	r.expect("first", "sent stored held")
	time.Sleep(15 * time.Second)
	r.expect("first", "sent stored waiting", "which will get it again. Deliveries so far: 1.")
	r.apply(groupadmin.PlanReset(t.Context(), r.conn, admin.Target{}, "readers", "chats", nil, groupadmin.Position{Latest: true}))
	r.expect("k", "sent stored skipped")
}

func TestLane(t *testing.T) { virtual.Test(t, testLane) }

func testLane(t *testing.T) {
	r := startStoryRig(t, nil)
	r.group("billing", nil)
	r.consume("billing", client.Filter{}, succeed)
	r.group("canary", map[string]string{"+" + protocol.AttrLaneOf: "billing", "+" + protocol.AttrLaneFilter: "env = 'canary'"})
	r.pop("canary", "", "*")
	time.Sleep(10 * time.Second)
	m := order("k")
	m.Properties = map[string]string{"env": "canary"}
	r.send(m)
	r.send(order("stable"))
	time.Sleep(5 * time.Second)
	r.expect("stable", "sent stored passed", "group billing")
	r.expect("k", "sent stored lane waiting", "Given to lane canary instead of group billing", "Not read yet by group canary")

	r.teller.MaySee = func(group string) bool { return group != "canary" }
	r.expect("k", "sent stored lane", "Given to lane (hidden)")
	r.teller.MaySee = nil
	_, err := groupadmin.DeleteGroup(t.Context(), r.conn, admin.Target{}, "canary", false)
	r.must(err)
	time.Sleep(5 * time.Minute)
	r.expect("k", "sent stored lane passed", "Lane canary handed it back to group billing")
}
