// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"fmt"
	"maps"
	"math"
	"strconv"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const hour = 3600_000 // ms

// inMs returns the property for a delivery in so many ms, and when that is.
func inMs(ms int64) (property string, due int64) {
	due = time.Now().UnixMilli() + ms
	return fmt.Sprintf("TIMER_DELIVER_MS=%d", due), due
}

func TestTimedMessage(t *testing.T) {
	t.Parallel()
	c := newClock()
	r := startWith(t, testConfig(t), c.set)
	topic := r.topic(func(c *protocol.TopicConfig) { c.ReadQueueNums, c.WriteQueueNums = 2, 2 })
	r.send(topic, "first", nil)
	sent := time.Now().UnixMilli()
	property, due := inMs(hour)
	more := props("TAGS=A UNIQ_KEY=U " + property)
	more["e"] = 1
	a := r.send(topic, "later", more)
	slot := (due - 1) / 1000 * 1000
	h, err := protocol.ParseRecallHandle(a.ext("recallHandle"))
	if want := (protocol.RecallHandle{Topic: topic, Broker: "broker-a", DeliverAt: slot + 1, ID: "U"}); h != want || err != nil || a.ext("queueId") != "1" {
		t.Errorf("handle %+v, %v, queue %s; want %+v, queue 1", h, err, a.ext("queueId"), want)
	}
	c.pass(time.Hour)
	m := r.first(topic, 1)
	if m.StoreTimestamp < due {
		t.Errorf("delivered %d ms early", due-m.StoreTimestamp)
	}
	p := propertiesOf(&m)
	for _, name := range []string{message.PropTimerEnqueueMs, message.PropTimerDequeueMs} {
		if ms, _ := strconv.ParseInt(p[name], 10, 64); ms < sent || ms > m.StoreTimestamp {
			t.Errorf("%s=%s", name, p[name])
		}
		delete(p, name)
	}
	want := map[string]string{
		"CLUSTER": "DefaultCluster", "MSG_REGION": "DefaultRegion", "REAL_QID": "1", "REAL_TOPIC": topic, "TAGS": "A", "TRACE_ON": "true",
		"UNIQ_KEY": "U", "TIMER_OUT_MS": fmt.Sprint(slot), "TIMER_DELIVER_MS": fmt.Sprint(due),
	}
	_, waited, err := message.ParseOffsetID(a.ext("msgId"))
	if !maps.Equal(p, want) || m.PreparedOffset != waited || string(m.Body) != "later" {
		t.Errorf("delivered with %v, want %v; it waited at %d, want %d (%v)", p, want, m.PreparedOffset, waited, err)
	}

	// A copy of a delivered message is not delayed again.
	copied := r.topic()
	r.send(copied, "copy", ext{"i": string(m.Properties)})
	r.readable(copied, 0, 1)
	g := r.group()
	if a := r.sendBack(&m, g, 1, protocol.CurrentVersion, nil); a.Code != protocol.Success {
		t.Fatalf("send-back: %d %s", a.Code, a.Remark)
	}
	r.first(protocol.RetryTopic(g), 0)
}

// The first of TIMER_DELAY_SEC, TIMER_DELAY_MS and TIMER_DELIVER_MS counts. A time that is past means now.
func TestWhenATimedMessageIsDue(t *testing.T) {
	t.Parallel()
	r := start(t)
	const illegal = "timer message illegal, the delay time should not be bigger than the max delay 259200000ms; or if set del msg, the delay time should be bigger than the current time"
	began := time.Now().UnixMilli()
	far, _ := inMs(3 * 24 * hour)
	tooFar, _ := inMs(3*24*hour + hour)
	for _, tt := range []struct {
		properties string
		delay      int64 // s; 0: stored at once; -1: refused
	}{
		{"TIMER_DELAY_SEC=60 TIMER_DELAY_MS=1 TIMER_DELIVER_MS=1", 60},
		{"TIMER_DELAY_MS=70000 TIMER_DELIVER_MS=1", 70},
		{far, 3 * 24 * 3600},
		{"TIMER_DELAY_SEC=259200", 3 * 24 * 3600},
		{"TIMER_DELAY_SEC=259201", -1}, {tooFar, -1}, {"TIMER_DELAY_SEC=9223372036854775807", -1}, {"TIMER_DELIVER_MS=9223372036854775807", -1},
		{"TIMER_DELAY_SEC=soon", -1}, {"TIMER_DELAY_MS=1.5", -1}, {"TIMER_DELIVER_MS=9223372036854775808", -1},
		{"TIMER_DELIVER_MS=1000", 0}, {"TIMER_DELAY_SEC=0", 0}, {"TIMER_DELAY_MS=-5", 0}, {"TIMER_DELAY_SEC=-9223372036854775808", 0},
		{"TIMER_DELAY_SEC=60 TIMER_OUT_MS=1000", 0},
	} {
		topic := r.topic()
		_, before := r.Probe().Store.QueueRange(protocol.TopicWheelTimer, 0)
		a := r.trySend(topic, "x", props(tt.properties))
		switch {
		case tt.delay < 0:
			if a.Code != protocol.MessageIllegal || a.Remark != illegal {
				t.Errorf("%s: %d %s", tt.properties, a.Code, a.Remark)
			}
		case tt.delay == 0:
			if r.first(topic, 0); a.ext("recallHandle") != "" {
				t.Errorf("%s: recall handle %s", tt.properties, a.ext("recallHandle"))
			}
		default:
			r.readable(protocol.TopicWheelTimer, 0, before+1)
			e := r.Probe().Store.Entries(protocol.TopicWheelTimer, 0, before, 1)[0]
			b, _ := r.Probe().Store.View(e.PhysicalOffset)
			var m message.Record
			if _, err := message.DecodeRecord(b, &m, true); err != nil {
				t.Fatal(err)
			}
			if sent := m.PreparedOffset - tt.delay*1000; sent < began-1000 || sent > time.Now().UnixMilli()+1000 {
				t.Errorf("%s: due %d ms after the start of the test", tt.properties, m.PreparedOffset-began)
			}
		}
	}
	r.set(func(c *broker.Config) { c.Timer.Enable = false })
	if a := r.trySend(r.topic(), "x", props("TIMER_DELAY_SEC=1")); a.Code != protocol.SystemError || a.Remark != "accurate timer message is not enabled, timerWheelEnable is false" {
		t.Errorf("disabled: %d %s", a.Code, a.Remark)
	}
}

func (r *running) timers(topic string) (l protocol.TimerList) {
	r.Helper()
	a := r.success(protocol.ListTimers, ext{"topic": topic})
	if err := javajson.Unmarshal(a.Body, &l); err != nil {
		r.Fatal(err)
	}
	return l
}

func TestTimersOfATopicNameNoOtherTopic(t *testing.T) {
	t.Parallel()
	r := startWith(t, testConfig(t), newClock().set)
	own, other := r.topic(), r.topic()
	property, _ := inMs(hour)
	r.send(own, "own", props(property))
	r.send(other, "other", props(property))
	r.until("both are pending", func() bool { return r.timers("").Total == 2 })
	if l := r.timers(own); l.Total != 1 || len(l.Topics) != 1 || len(l.Timers) != 1 {
		t.Errorf("list: %+v", l)
	}
}

func TestCancelTimedMessages(t *testing.T) {
	t.Parallel()
	c := newClock()
	r := startWith(t, testConfig(t, func(c *broker.Config) { c.Timer.Recall = true }), c.set)
	topic := r.topic()
	recall := func(code int32, handle string) answer {
		return r.call(code, ext{"producerGroup": "p", "topic": topic, "recallHandle": handle})
	}
	property, due := inMs(hour)
	var handles []string
	for i := range 4 {
		handles = append(handles, r.send(topic, fmt.Sprint(i), props(property+fmt.Sprintf(" UNIQ_KEY=U%d", i))).ext("recallHandle"))
	}
	far := r.send(topic, "far", props("TIMER_DELAY_SEC=250000 KEYS=k")).ext("recallHandle") // rolled
	l := r.timers(topic)
	if l.Total != 5 || l.Topics[topic] != 5 || len(l.Timers) != 5 || l.More || l.Timers[0].DeliverAt != due || l.Timers[0].RecallHandle != handles[0] ||
		l.Timers[4].Keys != "k" || l.Timers[4].RecallHandle != far {
		t.Errorf("list: %+v", l)
	}
	for i, code := range []int32{protocol.RecallMessage, protocol.CancelTimer} {
		if a := recall(code, handles[i]); a.Code != protocol.Success || a.ext("msgId") != fmt.Sprintf("U%d", i) {
			t.Errorf("recall: %s, %v", status(a), a.Fields)
		}
		if a := recall(code, handles[i]); a.Code != protocol.IllegalOperation {
			t.Errorf("second recall: %s", status(a))
		}
	}
	if a := recall(protocol.RecallMessage, far); a.Code != protocol.Success {
		t.Errorf("recall of a rolled message: %s", status(a))
	}
	if l := r.timers(topic); l.Total != 2 || len(l.Timers) != 2 || l.Timers[0].UniqueID != "U2" {
		t.Errorf("list after recalls: %+v", l)
	}
	c.pass(time.Hour)
	r.readable(topic, 0, 2)
	if got := r.pull(topic, protocol.GroupTools, 0, nil).bodies(); got != "2 3" {
		t.Errorf("delivered: %s", got)
	}
	if a := recall(protocol.RecallMessage, handles[2]); a.Code != protocol.IllegalOperation || a.Remark != "recall failed, the message is already delivered or is being delivered" {
		t.Errorf("recall after the delivery: %s", status(a))
	}
	r.until("nothing is pending", func() bool { return r.timers("").Total == 0 })
}

func TestRecallErrors(t *testing.T) {
	t.Parallel()
	r := start(t, withoutRecall)
	topic, other := r.topic(), r.topic()
	handle := func(topic, broker string, in time.Duration) string {
		return protocol.RecallHandle{Topic: topic, Broker: broker, DeliverAt: time.Now().Add(in).UnixMilli(), ID: "u"}.String()
	}
	call := func(code int32, topic, handle string) string {
		a := r.call(code, ext{"topic": topic, "recallHandle": handle})
		return fmt.Sprintf("%d %s", a.Code, a.Remark)
	}
	if got := call(protocol.RecallMessage, topic, handle(topic, "broker-a", time.Minute)); got != "16 recall failed, operation is forbidden" {
		t.Errorf("recallMessageEnable=false: %s", got)
	}
	r.set(func(c *broker.Config) { c.Timer.Recall = true })
	for _, tt := range []struct{ topic, handle, want string }{
		{topic, "rubbish", "604 recall handle is invalid"},
		{topic, handle(other, "broker-a", time.Minute), "604 recall failed, topic not match"},
		{topic, handle(topic, "other", time.Minute), "604 recall failed, broker service not available"},
		{topic, handle(topic, "broker-a", -time.Minute), "604 recall failed, timestamp invalid"},
		{topic, handle(topic, "broker-a", 4*24*time.Hour), "604 recall failed, timestamp invalid"},
		{"none", handle("none", "broker-a", time.Minute), "17 recall failed, the topic[none] not exist"},
		{topic, handle(topic, "broker-a", time.Minute), "0 "},
	} {
		if got := call(protocol.RecallMessage, tt.topic, tt.handle); got != tt.want {
			t.Errorf("%s, want %s", got, tt.want)
		}
	}
	if got := call(protocol.CancelTimer, topic, handle(topic, "broker-a", time.Minute)); got != "604 recall failed, there is no such timed message" {
		t.Errorf("cancel: %s", got)
	}
}

// Messages that were due while the broker was down are delivered at its start. None is early, lost or doubled.
func TestTimedMessagesAfterARestart(t *testing.T) {
	t.Parallel()
	c := newClock()
	r := startWith(t, testConfig(t), c.set)
	topic := r.topic()
	const n = 200
	due := map[string]int64{}
	begin := time.Now().UnixMilli()/1000*1000 + hour
	for i := range n {
		at := begin + int64(i)*10 // every hundredth on an exact second
		due[fmt.Sprint(i)] = at
		r.send(topic, fmt.Sprint(i), props(fmt.Sprintf("TIMER_DELIVER_MS=%d", at)))
	}
	cancelled := r.send(topic, "cancelled", props(fmt.Sprintf("TIMER_DELIVER_MS=%d", begin+1500)))
	r.success(protocol.CancelTimer, ext{"topic": topic, "recallHandle": cancelled.ext("recallHandle")})
	c.pass(time.Hour)
	r.readable(topic, 0, n/4)
	r.stop()
	again := startWith(t, r.cfg, c.set)
	again.readable(topic, 0, n/2)
	again.stop()
	last := startWith(t, r.cfg, c.set)
	last.readable(topic, 0, n)
	last.until("nothing is pending", func() bool { return last.timers("").Total == 0 })
	_, end := last.Probe().Store.QueueRange(topic, 0)
	for offset := int64(0); offset < end; {
		rs := last.pull(topic, protocol.GroupTools, offset, nil).records()
		offset += int64(len(rs))
		for _, m := range rs {
			at, waits := due[string(m.Body)]
			if delete(due, string(m.Body)); !waits || m.StoreTimestamp < at {
				t.Errorf("message %s: waits %t, delivered after %d ms", m.Body, waits, m.StoreTimestamp-at)
			}
		}
	}
	if len(due) > 0 {
		t.Errorf("lost: %v", due)
	}
}

// Log files with timed messages are kept until the messages are delivered.
func TestTimedMessagesKeepTheirLogFiles(t *testing.T) {
	t.Parallel()
	c := newClock()
	r := startWith(t, testConfig(t), c.set)
	topic := r.topic()
	r.until("it is known that nothing is undelivered", func() bool { return r.Probe().State.Needs() == math.MaxInt64 })
	r.send(topic, "now", nil)
	r.send(topic, "soon", props("TIMER_DELAY_SEC=3600"))
	at := r.Probe().Store.Entries(protocol.TopicWheelTimer, 0, 0, 1)[0].PhysicalOffset
	if got := r.Probe().State.Needs(); got != at || at == 0 {
		t.Errorf("log files from %d on are kept, want %d", got, at)
	}
	c.pass(time.Hour)
	r.until("everything is delivered", func() bool { return r.Probe().State.Needs() == math.MaxInt64 })
}

func TestTimerMetrics(t *testing.T) {
	t.Parallel()
	r := start(t)
	topic := r.topic()
	r.send(topic, "soon", props("TIMER_DELAY_SEC=200"))
	r.send(topic, "later", props("TIMER_DELAY_SEC=7200"))
	r.untilSeries("rocketmq_delay_message_latency_seconds", "topic storage_medium", map[string]float64{"topic=" + topic + " storage_medium=disk": 2})
	r.untilSeries("rocketmq_timer_message_snapshot", "timer_bound_s", map[string]float64{
		"timer_bound_s=5": 0, "timer_bound_s=60": 0, "timer_bound_s=300": 1, "timer_bound_s=14400": 1, "timer_bound_s=86400": 0,
	})
	r.untilSeries("rocketmq_timer_dequeue_latency_milliseconds", "storage_type", map[string]float64{"storage_type=local": 0})
}
