// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

var forced = ext{protocol.ForceField: true}

func refusingLoss(c *broker.Config) { c.Loss.Refuse = true }

// backlog returns a topic with ten messages, of which a group has not read the last seven.
func (r *running) backlog(attributes string) (topic, group string) {
	r.Helper()
	topic, group = name("T"), r.group()
	r.success(protocol.UpdateAndCreateTopic, topicExt(topic, ext{"attributes": attributes}))
	r.fill(topic, 10, "")
	r.Probe().Offsets.Commit(topic, group, 0, 3)
	return topic, group
}

// wantRefusal fails the test unless a response refuses a loss, and has some texts.
func (r *running) wantRefusal(a answer, texts ...string) {
	r.Helper()
	for _, text := range append(texts, string(protocol.ErrWouldLose)) {
		if a.Code == protocol.Success || !strings.Contains(a.Remark, text) {
			r.Errorf("code %d with %q, want a refusal with %q", a.Code, a.Remark, text)
		}
	}
}

func (r *running) setting(key string) string {
	value, _ := config.Get(r.Config(), key)
	return value
}

func TestLossySettingsNeedForce(t *testing.T) {
	t.Parallel()
	c := newClock()
	r := startWith(t, testConfig(t, expiringUnread), c.set)
	topic, group := r.backlog("")
	c.pass(5 * time.Hour)
	r.send(topic, "young", nil)
	r.readable(topic, 0, 11)
	for setting, lost := range map[string]string{"fileReservedTime=4": "7", "fileReservedTime=0": "8", "fileReservedBytes=1": "8"} {
		a := r.call(protocol.UpdateBrokerConfig, nil, text(setting+"\ntraceOn=false")...)
		r.wantRefusal(a, "group "+group+" loses "+lost+" unread messages", "'goddard config set "+setting+" --broker broker-a --force'")
	}
	if r.setting("traceOn") != "true" || r.setting("fileReservedTime") != "72" {
		t.Error("a refused request has changed a setting")
	}

	err := r.ChangeSettings([]config.KV{{Key: "fileReservedTime", Value: "4"}, {Key: "traceOn", Value: "false"}})
	if err == nil || r.setting("fileReservedTime") != "72" || r.setting("traceOn") != "false" {
		t.Errorf("a reload must change only the other setting, and has the error %v", err)
	}

	r.success(protocol.UpdateBrokerConfig, nil, text("fileReservedTime=6\nfileReservedBytes=500GB")...)
	r.success(protocol.UpdateBrokerConfig, forced, text("fileReservedTime=4")...)
	if r.setting("fileReservedTime") != "4" || r.setting("fileReservedBytes") != "500000000000" {
		t.Error("a harmless or a forced change has no effect")
	}

	r.success(protocol.UpdateBrokerConfig, nil, text("fileReservedTime=100")...)
	c.pass(70 * time.Hour)
	r.wantRefusal(r.call(protocol.UnsetBrokerConfig, ext{"keys": "fileReservedTime"}), "goddard config unset fileReservedTime")
}

func TestLossyChangesThatAreAllowedWarn(t *testing.T) {
	t.Parallel()
	r := start(t, allowingLoss)
	_, group := r.backlog("")
	r.success(protocol.UpdateBrokerConfig, nil, text("fileReservedBytes=1")...)
	if !strings.Contains(r.log.String(), "group "+group+" loses 7 unread messages") {
		t.Error("the log has no warning")
	}
}

func TestChoosingTheDefaultTimeEndsTheHold(t *testing.T) {
	t.Parallel()
	c := newClock()
	held := func(c *broker.Config) { c.Store.Retention.UnreadReserved = 14 * 24 * time.Hour }
	r := startWith(t, testConfig(t, refusingLoss, held), c.set)
	topic, _ := r.backlog("")
	c.pass(4 * 24 * time.Hour)
	r.wantRefusal(r.call(protocol.UpdateBrokerConfig, nil, text("fileReservedTime=72")...), "7 unread")
	r.wantRefusal(r.call(protocol.UpdateBrokerConfig, nil, text("unreadReservedTime=0")...), "7 unread")
	r.wantRefusal(r.call(protocol.UpdateAndCreateTopic, topicExt(topic, ext{"attributes": "+reserve.time=72"})), "7 unread")
	r.success(protocol.UpdateBrokerConfig, nil, text("fileReservedTime=5d")...)
}

func TestShorterTimeOfTopicNeedsForce(t *testing.T) {
	t.Parallel()
	c := newClock()
	r := startWith(t, testConfig(t, expiringUnread), c.set)
	topic, group := r.backlog("+reserve.time=200")
	c.pass(100 * time.Hour)
	update := func(attributes string) answer {
		return r.call(protocol.UpdateAndCreateTopic, topicExt(topic, ext{"attributes": attributes}))
	}
	r.wantRefusal(update("+reserve.time=7"), group, "goddard topic update "+topic+" --attribute reserve.time=7 ")
	r.wantRefusal(update("-reserve.time"), "--attribute=-reserve.time")
	next := r.Probe().Topics.Get(topic).Clone()
	next.Attributes = map[string]string{"+reserve.time": "1"}
	list := javajson.Marshal(&protocol.CreateTopicListBody{TopicConfigList: []*protocol.TopicConfig{next}}, javajson.Bare)
	r.wantRefusal(r.call(protocol.UpdateAndCreateTopicList, nil, list...), "7 unread")
	r.success(protocol.UpdateBrokerConfig, nil, text("fileReservedTime=1")...) // the topic's own time protects it
	update("+reserve.time=150").is(protocol.Success, "")
	r.Probe().Offsets.Commit(topic, group, 0, 10)
	update("+reserve.time=7").is(protocol.Success, "")
}

func TestLossInLightQueuesNeedsForce(t *testing.T) {
	t.Parallel()
	c := newClock()
	r := startWith(t, testConfig(t, refusingLoss, lightQueues), c.set)
	parent := name("P")
	update := func(attributes string) answer {
		return r.call(protocol.UpdateAndCreateTopic, topicExt(parent, ext{"attributes": attributes}))
	}
	update("+message.type=LITE").is(protocol.Success, "")
	group := r.group(func(c *protocol.SubscriptionGroupConfig) {
		c.Attributes = map[string]string{"+lite.bind.topic": parent}
	})
	lite, light := protocol.LiteQueue(parent, "a"), "%LMQ%a"
	for range 3 {
		r.send(parent, "m", props("__LITE_TOPIC=a"))
		r.send(r.topic(), "m", props("INNER_MULTI_DISPATCH="+light))
	}
	r.readable(light, 0, 3)
	r.Probe().Offsets.Commit(lite, group, 0, 1)
	r.Probe().Offsets.Commit(light, "%LMQ%reader", 0, 0)
	c.pass(2 * time.Hour)
	r.wantRefusal(update("+lite.topic.expiration=24"), group+" loses 2 unread")
	update("+lite.topic.expiration=24h").is(protocol.Success, "")
	a := r.call(protocol.UpdateBrokerConfig, nil, text("fileReservedTime=1")...)
	r.wantRefusal(a, group+" loses 2 unread", "%LMQ%reader loses 3 unread")
}

func TestShorterChecksOfTransactionsNeedForce(t *testing.T) {
	t.Parallel()
	c := newClock()
	r := startWith(t, testConfig(t, func(c *broker.Config) { c.Transactions.CheckMax = 15 }), c.set)
	half := props("TRAN_MSG=true PGROUP=producers UNIQ_KEY=one")
	half["f"] = 4
	r.send(r.topic(), "m", half)
	c.pass(time.Minute)
	r.wantRefusal(r.call(protocol.UpdateBrokerConfig, nil, text("transactionCheckInterval=300")...), "1 undecided transaction")
	r.success(protocol.UpdateBrokerConfig, nil, text("transactionCheckInterval=20s")...)
}

func TestRemovedQueuesStayReadable(t *testing.T) { virtual.Test(t, testRemovedQueuesStayReadable) }

func testRemovedQueuesStayReadable(t *testing.T) {
	r := start(t, refusingLoss)
	topic, group := name("T"), r.group()
	define := func(read, write int, force bool) answer {
		return r.call(protocol.UpdateAndCreateTopic,
			topicExt(topic, ext{"readQueueNums": read, "writeQueueNums": write, protocol.ForceField: force}))
	}
	want := func(situation string, read, write int32, target string) {
		t.Helper()
		c := r.Probe().Topics.Get(topic)
		if c.ReadQueueNums != read || c.WriteQueueNums != write || c.Attributes[attr.ReadQueuesTarget] != target {
			t.Fatalf("%s: the topic is %+v", situation, c.TopicConfig)
		}
	}
	define(8, 8, false)
	r.send(topic, "m", ext{"e": 3})
	r.readable(topic, 3, 1)
	define(4, 4, false)
	want("empty queues", 4, 4, "")
	define(2, 2, false)
	want("no group has read the topic", 4, 2, "2")
	define(4, 4, false)
	want("the queues are wanted again", 4, 4, "")
	r.Probe().Offsets.Commit(topic, group, 3, 0)
	define(2, 4, false)
	want("producers would write to queues that nobody can read", 4, 4, "")
	fewer := ext{"readQueueNums": 2, "writeQueueNums": 2, protocol.ForceField: true, protocol.ConsentField: "loss,disorder"}
	r.success(protocol.UpdateAndCreateTopic, topicExt(topic, fewer))
	want("consent to other harm", 4, 2, "2")
	define(2, 2, true)
	want("forced", 2, 2, "")
	define(4, 4, false)
	define(2, 2, false)
	define(4, 2, false)
	want("a tool sends back the present numbers", 4, 2, "2")

	r.stop()
	r = startWith(t, r.cfg)
	time.Sleep(time.Hour)
	want("a message is unread", 4, 2, "2")
	r.Probe().Offsets.Commit(topic, group, 3, 1)
	time.Sleep(time.Minute)
	want("it is consumed", 2, 2, "")
}

func TestLimitLoweredAtStartWaits(t *testing.T) { virtual.Test(t, testLimitLoweredAtStartWaits) }

func testLimitLoweredAtStartWaits(t *testing.T) {
	r := start(t, refusingLoss, func(c *broker.Config) { c.Store.LogFileBytes = 64 << 10 })
	topic, _ := r.backlog("")
	fill := func() (first int64) {
		for range 10 {
			r.send(topic, strings.Repeat("x", 20_000), nil)
		}
		first, _ = r.Probe().Store.QueueRange(topic, 0)
		return first
	}
	restart := func(bytes int64) {
		r.stop()
		r.cfg.Store.Retention.ReservedBytes = bytes
		r = startWith(t, r.cfg)
	}
	removesAfter := func(wait time.Duration, first int64) bool {
		time.Sleep(wait)
		now, _ := r.Probe().Store.QueueRange(topic, 0)
		return now > first
	}
	first := fill()
	for range 2 {
		restart(500)
		if removesAfter(11*time.Minute, first) || !strings.Contains(r.log.String(), "a lower limit in the settings is not applied") {
			t.Fatal("the lower limit does not wait with a warning")
		}
	}
	state := r.success(protocol.GetBrokerRuntimeInfo, ext{"extended": true})
	if want := `"value":"fileReservedBytes=500"`; !strings.Contains(string(state.Body), want) {
		t.Errorf("the cause of the fault lacks the argument %s: %s", want, state.Body)
	}
	if want := "config set fileReservedBytes=500"; !strings.Contains(string(state.Body), want) {
		t.Errorf("the broker's state lacks %q", want)
	}
	if shown := r.success(protocol.GetBrokerConfig, nil); !strings.Contains(string(shown.Body), "fileReservedBytes=0\n") {
		t.Error("the broker does not show the limit that is in force")
	}
	r.success(protocol.UpdateBrokerConfig, nil, text("traceOn=false")...)
	r.wantRefusal(r.call(protocol.UpdateBrokerConfig, nil, text("fileReservedBytes=500")...))
	if removesAfter(time.Minute, first) {
		t.Fatal("a refused change applies the lower limit")
	}
	r.success(protocol.UpdateBrokerConfig, forced, text("fileReservedBytes=500")...)
	if !removesAfter(time.Minute, first) {
		t.Error("a forced change does not apply the lower limit")
	}
	restart(500)
	if first = fill(); !removesAfter(time.Minute, first) {
		t.Error("a restart takes the forced change back")
	}
}

func TestChangeThatAFlagWouldUndo(t *testing.T) {
	t.Parallel()
	r := startWith(t, testConfig(t, refusingLoss), func(d *broker.Deps) { d.Pinned = []string{"fileReservedTime", "traceOn"} })
	const undone = "sets fileReservedTime=72 again at the next start"
	r.wantRefusal(r.call(protocol.UpdateBrokerConfig, nil, text("fileReservedTime=30d")...), undone)
	r.success(protocol.UpdateBrokerConfig, nil, text("fileReservedTime=3d")...)
	r.success(protocol.UpdateBrokerConfig, nil, text("traceOn=false")...)
	r.success(protocol.UpdateBrokerConfig, forced, text("fileReservedTime=30d")...)
}
