// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"context"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// popper is a POP consumer.
type popper struct {
	*running
	topicName, groupName string
	options              ext // of each pop
}

// popped is a message with its handle.
type popped struct {
	message.Record
	protocol.PoppedMessage
}

const longInvisible = 3_600_000 // ms

func (r *running) popper(change ...func(*protocol.SubscriptionGroupConfig)) *popper {
	return &popper{running: r, topicName: r.topic(), groupName: r.group(change...), options: ext{}}
}

// at returns the same consumer at another broker.
func (p *popper) at(r *running) *popper { return &popper{r, p.topicName, p.groupName, p.options} }

func (p *popper) try(more ext) answer {
	p.Helper()
	e := ext{"consumerGroup": p.groupName, "topic": p.topicName, "queueId": -1, "maxMsgNums": 32, "invisibleTime": longInvisible, "pollTime": 0, "initMode": 0}
	maps.Copy(e, p.options)
	maps.Copy(e, more)
	return p.call(protocol.PopMessage, e)
}

// take pops, and returns no messages if there are none.
func (p *popper) take(more ext) (list []popped) {
	p.Helper()
	a := p.try(more)
	var resp protocol.PopResponse
	if err := header.Decode(a.Fields, &resp); err != nil || a.Code != protocol.Success && a.Code != protocol.PollingTimeout {
		p.Fatalf("pop: code %d %s, %v", a.Code, a.Remark, err)
	}
	for _, r := range a.records() {
		own, _ := message.FindProperty(r.Properties, message.PropPopCK)
		m, err := resp.Handle("broker-a", protocol.NotRetried, r.QueueID, r.QueueOffset, string(own))
		if err != nil {
			p.Fatal(err)
		}
		list = append(list, popped{r, m})
	}
	return list
}

func poppedBodies(list []popped) string {
	var bodies []string
	for _, m := range list {
		bodies = append(bodies, string(m.Body))
	}
	return strings.Join(bodies, " ")
}

// gets pops until it has as many messages as it wants, and checks their bodies. With "" it checks that there is none.
func (p *popper) gets(want string) (list []popped) {
	p.Helper()
	if want == "" {
		list = p.take(nil)
	}
	for n, began := len(strings.Fields(want)), time.Now(); len(list) < n && time.Since(began) < testTimeout/2; {
		list = append(list, p.take(ext{"maxMsgNums": n - len(list), "pollTime": testTimeout.Milliseconds() / 2})...)
	}
	if got := poppedBodies(list); got != want {
		p.Fatalf("popped %q, want %q", got, want)
	}
	return list
}

func (p *popper) sends(bodies string) {
	p.Helper()
	for body := range strings.FieldsSeq(bodies) {
		p.send(p.topicName, body, nil)
	}
}

func (p *popper) handleExt(h protocol.ReceiptHandle, more ext) ext {
	e := ext{"consumerGroup": p.groupName, "topic": h.StoredTopic(p.groupName, p.topicName), "queueId": h.QueueID, "offset": h.Offset, "extraInfo": h}
	maps.Copy(e, more)
	return e
}

func (p *popper) ack(list ...popped) {
	p.Helper()
	for _, m := range list {
		p.success(protocol.AckMessage, p.handleExt(m.Handle, nil))
	}
}

// hide changes the invisible time, and returns the message with its new handle.
func (p *popper) hide(m popped, ms int64, more ...ext) popped {
	p.Helper()
	e := p.handleExt(m.Handle, ext{"invisibleTime": ms})
	for _, fields := range more {
		maps.Copy(e, fields)
	}
	var resp protocol.ChangeInvisibleResponse
	if err := header.Decode(p.success(protocol.ChangeMessageInvisibleTime, e).Fields, &resp); err != nil {
		p.Fatal(err)
	}
	m.Handle.PopTime, m.Handle.InvisibleTime = resp.PopTime, resp.InvisibleTime
	return m
}

// hasOffset checks the saved offset of the group in queue 0.
func (p *popper) hasOffset(want int64) {
	p.Helper()
	e := ext{"consumerGroup": p.groupName, "topic": p.topicName, "queueId": 0}
	p.until(fmt.Sprint("the offset of the group is ", want), func() bool { // a replica gets it a moment later
		return p.call(protocol.QueryConsumerOffset, e).ext("offset") == strconv.FormatInt(want, 10)
	})
}

func (p *popper) refuses(code int32, e ext, want int32) {
	p.Helper()
	if a := p.call(code, e); a.Code != want {
		p.Errorf("%s %v: code %d %s, want %d", protocol.CodeName(code), e, a.Code, a.Remark, want)
	}
}

func (p *popper) untilWaiting(n int) {
	p.Helper()
	p.until("pops wait", func() bool {
		return p.success(protocol.PollingInfo, ext{"consumerGroup": p.groupName, "topic": p.topicName, "queueId": -1}).ext("pollingNum") == strconv.Itoa(n)
	})
}

// later starts a pop that waits.
func (p *popper) later() <-chan answer {
	p.Helper()
	result := make(chan answer, 1)
	go func() { result <- p.try(ext{"pollTime": testTimeout.Milliseconds()}) }()
	p.untilWaiting(1)
	return result
}

func TestPopRetriesAndDeadLetters(t *testing.T) {
	t.Parallel()
	p := start(t).popper(func(c *protocol.SubscriptionGroupConfig) { c.RetryMaxTimes = 2 })
	p.sends("a b c")
	first := p.gets("a b c")
	p.gets("")
	p.ack(first[0], first[2], first[0])
	p.hasOffset(1)
	m := first[1]
	for i, want := range []int32{1, 1, 2} {
		p.hide(m, 0, ext{"suspend": i == 1})
		if m = p.gets("b")[0]; m.ReconsumeTimes != want || string(m.Topic) != p.topicName || m.Handle.Retry != protocol.RetriedV1 {
			t.Fatalf("delivery %d: reconsume times %d, topic %s, handle %v", i+2, m.ReconsumeTimes, m.Topic, m.Handle)
		}
	}
	p.hasOffset(3)
	p.hide(m, 0)
	dead := protocol.DeadLetterTopic(p.groupName)
	p.readable(dead, 0, 1)
	letter := p.first(dead, 0)
	if origin, _ := message.FindProperty(letter.Properties, message.PropRetryTopic); string(letter.Body) != "b" || string(origin) != p.topicName {
		t.Errorf("dead letter %q from topic %q", letter.Body, origin)
	}
	p.gets("")
}

func TestPopTimeoutDropsAnEarlierFailureReason(t *testing.T) {
	t.Parallel()
	p := start(t).popper(func(c *protocol.SubscriptionGroupConfig) { c.RetryMaxTimes = 0 })
	p.send(p.topicName, "a", props(message.PropFailureReason+"=earlier CLUSTER="+protocol.ResendAlways))
	p.readable(p.topicName, 0, 1)
	m := p.gets("a")[0]
	if _, found := message.FindProperty(m.Properties, message.PropFailureReason); !found {
		t.Fatal("the message has no reason to begin with")
	}
	p.hide(m, 0)
	dead := protocol.DeadLetterTopic(p.groupName)
	p.readable(dead, 0, 1)
	if reason, found := message.FindProperty(p.first(dead, 0).Properties, message.PropFailureReason); found {
		t.Errorf("the dead letter has the reason %q", reason)
	}
}

// FR-080.
func TestPopHandleAfterChange(t *testing.T) {
	t.Parallel()
	p := start(t).popper()
	p.sends("a b")
	list := p.gets("a b")
	changed := p.hide(p.hide(list[0], longInvisible), longInvisible)
	p.refuses(protocol.AckMessage, p.handleExt(list[0].Handle, nil), protocol.NoMessage)
	p.refuses(protocol.ChangeMessageInvisibleTime, p.handleExt(list[0].Handle, ext{"invisibleTime": 0}), protocol.NoMessage)
	p.refuses(protocol.AckMessage, p.handleExt(changed.Handle, ext{"extraInfo": "garbage"}), protocol.MessageIllegal)
	p.refuses(protocol.AckMessage, p.handleExt(changed.Handle, ext{"queueId": -1}), protocol.MessageIllegal)
	for _, ms := range []int64{-1, 1 << 62} {
		p.refuses(protocol.ChangeMessageInvisibleTime, p.handleExt(changed.Handle, ext{"invisibleTime": ms}), protocol.InvalidParameter)
	}
	p.hasOffset(0)
	p.ack(changed, changed)
	p.hasOffset(1)
	p.refuses(protocol.ChangeMessageInvisibleTime, p.handleExt(changed.Handle, ext{"invisibleTime": 0}), protocol.NoMessage)
	p.hide(p.hide(list[1], longInvisible), 20)
	p.ack(p.gets("b")...)
	p.gets("")
}

func TestPopInOrder(t *testing.T) {
	t.Parallel()
	p := start(t).popper(func(c *protocol.SubscriptionGroupConfig) { c.RetryMaxTimes = 2 })
	p.options = ext{"order": true, "attemptId": "x"}
	p.sends("a b c d")
	lost := p.gets("a b c")
	list := p.gets("a b c") // the same attempt
	if p.options["attemptId"] = nil; list[0].Redeliveries != 0 || !lost[0].Handle.Ordered() {
		t.Fatalf("%+v after %+v", list[0].PoppedMessage, lost[0].PoppedMessage)
	}
	p.ack(list[1])
	p.hide(list[0], 0)
	p.gets("") // c locks the queue
	waiting := p.later()
	p.hide(list[2], 0)
	a := <-waiting
	if a.bodies() != "a c" || a.ext("orderCountInfo") != "0 qo0%0 1;0 qo0%2 1;0 0 1" {
		t.Fatalf("delivered again: %q, counts %q", a.bodies(), a.ext("orderCountInfo"))
	}
	for i := range list {
		list[i].Handle.PopTime, _ = strconv.ParseInt(a.ext("popTime"), 10, 64)
	}
	p.hide(list[0], 0)
	p.hide(list[2], 0)
	p.hide(p.gets("a")[0], 0) // its last attempt
	p.readable(protocol.DeadLetterTopic(p.groupName), 0, 1)
	last := p.gets("c")
	waiting = p.later()
	p.ack(last...)
	if got := (<-waiting).bodies(); got != "d" {
		t.Fatalf("after the ack: %q", got)
	}
	p.hasOffset(3)
}

func TestPopAfterChangeOfOrder(t *testing.T) {
	t.Parallel()
	p := start(t).popper()
	p.sends("a")
	p.options["order"] = true
	p.hide(p.gets("a")[0], 0)
	p.options["order"] = false
	p.hide(p.gets("a")[0], 0)
	p.readable(protocol.RetriedV1.Topic(p.groupName, p.topicName), 0, 2)
	p.options["order"] = true
	p.ack(p.gets("a")...)
	p.gets("")
}

func TestPopFilters(t *testing.T) {
	t.Parallel()
	p := start(t, func(c *broker.Config) { c.Filter.Properties = true }).popper()
	p.options = ext{"expType": "SQL92", "exp": "n > 1"}
	waiting := p.later()
	for _, n := range []string{"0", "1", "2"} {
		p.send(p.topicName, n, props("n="+n))
	}
	if got := (<-waiting).bodies(); got != "2" {
		t.Fatalf("n > 1: %q", got)
	}
	p.hasOffset(2)
	if a := p.try(ext{"exp": "n >"}); a.Code != protocol.SubscriptionParseFailed {
		t.Errorf("a bad expression: code %d %s", a.Code, a.Remark)
	}
	p.options = ext{"expType": "TAG", "exp": "B"}
	p.send(p.topicName, "a", props("TAGS=A"))
	p.send(p.topicName, "b", props("TAGS=B"))
	p.gets("b")
}

func TestPopWaitEnds(t *testing.T) {
	t.Parallel()
	p := start(t, func(c *broker.Config) { c.Pop.MaxPollsPerKey = 1 }).popper()
	if a := p.try(ext{"pollTime": 80}); a.Code != protocol.PollingTimeout {
		t.Errorf("at the end of the poll time: code %d %s", a.Code, a.Remark)
	}
	ctx, cancel := context.WithCancel(t.Context())
	local := make(chan int)
	go func() {
		r, _ := p.Pop().Pop(ctx, &protocol.PopHeader{ConsumerGroup: p.groupName, Topic: p.topicName, QueueID: -1, MaxMessages: 1, PollTime: longInvisible})
		local <- len(r.Messages)
	}()
	p.untilWaiting(1)
	if a := p.try(ext{"pollTime": longInvisible}); a.Code != protocol.PollingFull {
		t.Errorf("beyond the limit: code %d %s", a.Code, a.Remark)
	}
	if cancel(); <-local != 0 {
		t.Error("a cancelled pop has messages")
	}
	waiting := p.later()
	p.success(protocol.DeleteTopicInBroker, ext{"topic": p.topicName})
	if a := <-waiting; a.Code != protocol.TopicNotExist {
		t.Errorf("after the deletion: code %d %s", a.Code, a.Remark)
	}
	p.topicName = p.topic()
	waiting = p.later()
	p.stop()
	if a := <-waiting; a.Code != protocol.PollingTimeout {
		t.Errorf("at the stop: code %d %s", a.Code, a.Remark)
	}
}

func TestPopNotificationAndPeek(t *testing.T) {
	t.Parallel()
	p := start(t).popper()
	e := ext{"consumerGroup": p.groupName, "topic": p.topicName, "queueId": -1, "maxMsgNums": 1, "pollTime": 0}
	p.sends("a b")
	if a := p.success(protocol.PeekMessage, e); a.bodies() != "a" || a.ext("restNum") != "1" || p.success(protocol.Notification, e).ext("hasMsg") != "true" {
		t.Fatalf("peek: %q, %s more", a.bodies(), a.ext("restNum"))
	}
	list := p.gets("a b")
	if p.call(protocol.PeekMessage, e).Code != protocol.PullNotFound || p.success(protocol.Notification, e).ext("hasMsg") != "false" {
		t.Fatal("messages in flight are visible")
	}
	p.hide(list[1], 50)
	e["pollTime"] = testTimeout.Milliseconds()
	if p.success(protocol.Notification, e).ext("hasMsg") != "true" {
		t.Error("no notification of the retry")
	}
}

func TestPopLimitsMessagesInFlight(t *testing.T) {
	t.Parallel()
	p := start(t, func(c *broker.Config) { c.Pop.MaxInFlightPerTopic = 2 }).popper()
	p.sends("a b c d")
	list := p.take(nil)
	waiting := p.later()
	p.ack(list[1])
	if got := poppedBodies(list) + ", " + (<-waiting).bodies(); got != "a b, c" {
		t.Errorf("popped %q", got)
	}
	p.groupName = p.group()
	p.gets("a b")
}

func TestPopFollowsOffsets(t *testing.T) {
	t.Parallel()
	p := start(t).popper()
	p.sends("a b c")
	old := p.gets("a b c")
	p.ack(old[1])
	waiting := p.later()
	p.success(protocol.InvokeBrokerToResetOffset, ext{"topic": p.topicName, "group": p.groupName, "timestamp": 0, "isForce": true})
	if got := (<-waiting).bodies(); got != "a b c" {
		t.Fatalf("after a reset to the start: %q", got)
	}
	p.success(protocol.InvokeBrokerToResetOffset, ext{"topic": p.topicName, "group": p.groupName, "timestamp": -1, "isForce": true})
	p.ack(old[0])
	p.hasOffset(3)
	p.gets("")
	p.success(protocol.UpdateConsumerOffset, ext{"topic": p.topicName, "consumerGroup": p.groupName, "queueId": 0, "commitOffset": 2})
	p.hide(p.gets("c")[0], 0)
	retry := protocol.RetriedV1.Topic(p.groupName, p.topicName)
	p.readable(retry, 0, 1)
	p.success(protocol.DeleteSubscriptionGroup, ext{"groupName": p.groupName, "cleanOffset": true})
	if p.Probe().Topics.Get(retry) != nil {
		t.Error("the retry topic of the deleted group exists")
	}
	p.gets("a b c")
	p.gets("")
}

func TestPopTopicIsCreatedAgain(t *testing.T) {
	t.Parallel()
	p := start(t).popper()
	p.sends("a b c")
	old := p.gets("a b c")
	p.hide(old[2], 0)
	p.readable(protocol.RetriedV1.Topic(p.groupName, p.topicName), 0, 1)
	p.success(protocol.DeleteTopicInBroker, ext{"topic": p.topicName})
	p.topic(func(c *protocol.TopicConfig) { c.TopicName = p.topicName })
	p.sends("x y")
	p.ack(old[0])
	p.until("the time of the old handles has passed", func() bool { return time.Now().UnixMilli() > old[0].Handle.PopTime })
	list := p.gets("x y")
	p.refuses(protocol.AckMessage, p.handleExt(old[1].Handle, nil), protocol.NoMessage)
	p = p.at(p.afterCrash())
	p.hide(list[1], 0)
	p.ack(append(p.gets("y"), list[0])...)
	p.hasOffset(2)
	p.gets("")
}

func TestPopByPriority(t *testing.T) {
	t.Parallel()
	p := start(t).popper()
	p.topicName = p.topic(func(c *protocol.TopicConfig) {
		c.ReadQueueNums, c.WriteQueueNums, c.Attributes = 4, 4, map[string]string{"message.type": "PRIORITY"}
	})
	for _, priority := range []string{"1", "9", "0", "2"} {
		p.send(p.topicName, priority, props(message.PropPriority+"="+priority))
	}
	p.hide(p.gets("9")[0], 0)
	p.readable(protocol.RetriedV1.Topic(p.groupName, p.topicName), 0, 1)
	p.gets("2")
	p.gets("1 0 9")
}

func TestPopFromLMQ(t *testing.T) {
	t.Parallel()
	p := start(t, func(c *broker.Config) { c.Store.LMQ.Enable, c.Store.LMQ.Dispatch = true, true }).popper()
	p.sends("other")
	for _, body := range []string{"a", "b"} {
		p.send(p.topicName, body, props(message.PropMultiDispatch+"=%LMQ%$parent$lite"))
	}
	p.topicName = "%LMQ%$parent$lite"
	for offset := range int64(2) {
		r, err := p.Pop().Pop(t.Context(), &protocol.PopHeader{ConsumerGroup: p.groupName, Topic: p.topicName, MaxMessages: 1, InvisibleTime: longInvisible, Order: true})
		if err != nil || len(r.Messages) != 1 || r.Messages[0].Handle.Offset != offset {
			t.Fatalf("offset %d: %+v, %v", offset, r, err)
		}
		p.ack(popped{PoppedMessage: r.Messages[0]})
	}
}

// The first form of the name of a retry topic is ambiguous.
func TestPopAsDefaultMode(t *testing.T) {
	t.Parallel()
	p := start(t, func(c *broker.Config) { c.Pop.DefaultMode = protocol.ModePop }).popper()
	p.join(p.dial(nil), "client", p.groupName, protocol.Clustering, subscription(t, p.topicName, "*", 1))
	assigned := func(topic string) string {
		var body protocol.QueueAssignments
		query := protocol.QueryAssignmentBody{ClientID: "client", ConsumerGroup: p.groupName, MessageModel: protocol.Clustering, StrategyName: "AVG", Topic: topic}
		if err := javajson.Unmarshal(p.success(protocol.QueryAssignment, nil, javajson.Marshal(query, javajson.Bare)...).Body, &body); err != nil {
			t.Fatal(err)
		}
		a := body.MessageQueueAssignments[0]
		return fmt.Sprint(a.Mode, " ", a.MessageQueue.QueueID)
	}
	got := assigned(p.topicName) + ", " + assigned(protocol.RetryTopic(p.groupName))
	p.set(func(c *broker.Config) { c.Pop.Balance = false })
	if got += ", " + assigned(p.topicName); got != "POP -1, PULL 0, POP 0" {
		t.Errorf("assignments: %s", got)
	}
}

func TestPopLag(t *testing.T) {
	t.Parallel()
	p := start(t).popper()
	p.sends("a b c d")
	p.ack(p.gets("a b c")[1])
	var stats protocol.ConsumeStats
	if err := javajson.Unmarshal(p.success(protocol.GetConsumeStats, ext{"consumerGroup": p.groupName}).Body, &stats); err != nil {
		t.Fatal(err)
	}
	w := stats.OffsetTable[protocol.MessageQueue{BrokerName: "broker-a", Topic: p.topicName}]
	if w.ConsumerOffset != 0 || w.PullOffset != 3 || w.PopInFlight == nil || *w.PopInFlight != 2 {
		t.Errorf("progress: %+v", w)
	}
	for metric, want := range map[string]float64{"lag": 3, "inflight": 2, "ready": 1} {
		p.untilSeries("rocketmq_consumer_"+metric+"_messages", "topic", map[string]float64{"topic=" + p.topicName: want})
	}
}
