// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// windowed creates a topic with two queues and a deduplication window of an hour. more are further changes of attributes.
func (r *running) windowed(by, more string) string {
	r.Helper()
	topic := name("T")
	r.success(protocol.UpdateAndCreateTopic, topicExt(topic, ext{"attributes": "+dedup.window=1h,+dedup.by=" + by + more, "readQueueNums": 2, "writeQueueNums": 2}))
	return topic
}

// sendPatiently repeats a send while the window is loaded, or the first message is not committed.
func (r *running) sendPatiently(topic, body string, more ext) (a answer) {
	r.Helper()
	r.until("the send is answered", func() bool { a = r.trySend(topic, body, more); return a.Code != protocol.ServiceNotAvailable })
	if a.Code != protocol.Success {
		r.Fatalf("send: %d %s", a.Code, a.Remark)
	}
	return a
}

// repeats checks that an answer is that to the first send of the message.
func repeats(t testing.TB, first, again answer) {
	t.Helper()
	for _, field := range []string{"msgId", "queueId", "queueOffset", "transactionId", "recallHandle"} {
		if first.ext(field) != again.ext(field) {
			t.Errorf("%s of the duplicate is %q, want %q", field, again.ext(field), first.ext(field))
		}
	}
	if again.ext("duplicates") == "" {
		t.Error("the answer does not say that the message is a duplicate")
	}
}

func isNew(t testing.TB, a answer) {
	t.Helper()
	if a.ext("duplicates") != "" {
		t.Errorf("the message was taken for a duplicate: %s", a.ext("duplicates"))
	}
}

func TestWhatIsADuplicate(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, by      string
		first, second string // body and properties; + is a space in a value
		more          ext    // of the second send
		duplicate     bool
	}{
		{"the same id and content", "id", "a UNIQ_KEY=U TAGS=t x=1", "a x=1 TAGS=t UNIQ_KEY=U", nil, true},
		{"to another queue", "id", "a UNIQ_KEY=U", "a UNIQ_KEY=U", ext{"e": 1}, true},
		{"another attempt of a gRPC client", "id", "a UNIQ_KEY=U BORN_TIMESTAMP=1 __BORNHOST=a", "a UNIQ_KEY=U BORN_TIMESTAMP=2 __BORNHOST=b", nil, true},
		{"with a delay level", "id", "a UNIQ_KEY=U DELAY=18", "a UNIQ_KEY=U DELAY=18", ext{"e": 1}, true},
		{"timed", "id", "a UNIQ_KEY=U TIMER_DELAY_SEC=3600", "a UNIQ_KEY=U TIMER_DELAY_SEC=3600", ext{"e": 1}, true},
		{"another id", "id", "a UNIQ_KEY=U KEYS=k", "a UNIQ_KEY=V KEYS=k", nil, false},
		{"the same id with another body", "id", "a UNIQ_KEY=U", "b UNIQ_KEY=U", nil, false},
		{"the same id with another property", "id", "a UNIQ_KEY=U x=1 y=2", "a UNIQ_KEY=U x=2 y=1", nil, false},
		{"the same id with another flag", "id", "a UNIQ_KEY=U", "a UNIQ_KEY=U", ext{"h": 1}, false},
		{"no id", "id", "a x=1", "a x=1", nil, false},
		{"read from a broker and sent again", "id", "a UNIQ_KEY=U", "a UNIQ_KEY=U CLUSTER=c", nil, false},
		{"retried by a consumer", "key", "a UNIQ_KEY=U KEYS=k", "a UNIQ_KEY=U KEYS=k", ext{"j": 1}, false},
		{"the same key", "key", "a UNIQ_KEY=U KEYS=k", "b UNIQ_KEY=V KEYS=k", nil, true},
		{"the same key, and only the first is timed", "key", "a UNIQ_KEY=U KEYS=k TIMER_DELAY_SEC=3600", "b UNIQ_KEY=V KEYS=k", nil, true},
		{"the same keys in another order", "key", "a UNIQ_KEY=U KEYS=l+k", "b UNIQ_KEY=V KEYS=k+l", nil, true},
		{"the same key with a space after it", "key", "a UNIQ_KEY=U KEYS=k", "b UNIQ_KEY=V KEYS=k+", nil, true},
		{"one key more", "key", "a UNIQ_KEY=U KEYS=k", "a UNIQ_KEY=U KEYS=k+l", nil, false},
		{"resent with a new id", "key", "a UNIQ_KEY=U KEYS=k", "a UNIQ_KEY=V KEYS=k CLUSTER=resend-new-id", nil, false},
		{"another attempt to resend", "key", "a UNIQ_KEY=V KEYS=k CLUSTER=resend-new-id", "a UNIQ_KEY=V KEYS=k CLUSTER=resend-new-id", nil, true},
		{"resent with a colliding id", "key", "a UNIQ_KEY=V KEYS=k", "b UNIQ_KEY=V KEYS=k CLUSTER=resend-new-id", nil, false},
		{"another key", "key", "a UNIQ_KEY=U KEYS=k", "a UNIQ_KEY=U KEYS=l", nil, false},
		{"no key, the same id", "key", "a UNIQ_KEY=U", "a UNIQ_KEY=U", nil, true},
		{"no key, another id", "key", "a UNIQ_KEY=U", "a UNIQ_KEY=V", nil, false},
	} {
		for _, restart := range []bool{false, true} {
			t.Run(fmt.Sprint(c.name, ", restart ", restart), func(t *testing.T) {
				t.Parallel()
				r := start(t)
				props := func(pairs string) ext { return ext{"i": strings.ReplaceAll(string(propertyText(pairs)), "+", " ")} }
				topic, other := r.windowed(c.by, ""), r.windowed(c.by, "")
				body, pairs, _ := strings.Cut(c.first, " ")
				first := r.sendPatiently(topic, body, props(pairs))
				isNew(t, r.sendPatiently(other, body, props(pairs)))
				if restart {
					r.stop()
					r = startWith(t, r.cfg)
				}
				body, pairs, _ = strings.Cut(c.second, " ")
				more, before := props(pairs), r.Probe().Store.LogEnd()
				maps.Copy(more, c.more)
				second := r.sendPatiently(topic, body, more)
				if stored := r.Probe().Store.LogEnd() > before; stored == c.duplicate {
					t.Errorf("stored: %t", stored)
				}
				if c.duplicate {
					repeats(t, first, second)
				} else {
					isNew(t, second)
				}
			})
		}
	}
}

// The messages of a window are older than the part of the log that a restart has to read, and a copy that was delivered does not begin the window again.
func TestWindowEnds(t *testing.T) {
	t.Parallel()
	c := newClock()
	r := startWith(t, testConfig(t), c.set)
	topic, filler := r.windowed("key", ""), r.topic()
	fill := func() {
		for range 5 {
			r.send(filler, strings.Repeat("x", 1<<20), nil)
		}
	}
	r.sendPatiently(topic, "old", props("KEYS=old"))
	r.sendPatiently(topic, "timed", props("KEYS=timed TIMER_DELAY_SEC=60"))
	fill()
	c.pass(40 * time.Minute)
	r.readable(topic, 0, 2)
	young := r.send(topic, "young", props("KEYS=young"))
	fill()
	c.pass(30 * time.Minute)
	isNew(t, r.send(topic, "old", props("KEYS=old")))
	r.stop()
	r = startWith(t, r.cfg, c.set)
	repeats(t, young, r.sendPatiently(topic, "young", props("KEYS=young")))
	isNew(t, r.send(topic, "timed", props("KEYS=timed")))
	c.pass(2 * time.Hour)
	r.until("the window is empty", func() bool { return r.Probe().Windows.Status(topic).IDs == 0 })
}

func TestWindowFollowsItsTopic(t *testing.T) {
	t.Parallel()
	r := start(t)
	topic := r.topic()
	set := func(changes string) answer {
		return r.call(protocol.UpdateAndCreateTopic, topicExt(topic, ext{"attributes": changes}))
	}
	r.send(topic, "a", props("UNIQ_KEY=U"))
	last := r.send(topic, "a", props("UNIQ_KEY=U"))
	isNew(t, last)
	for _, wrong := range []string{"+dedup.window=10", "+dedup.window=1ms", "+dedup.by=tag"} {
		if set(wrong).Code == protocol.Success {
			t.Errorf("%s is accepted", wrong)
		}
	}
	set("+dedup.window=1h")
	repeats(t, last, r.sendPatiently(topic, "a", props("UNIQ_KEY=U")))
	set("+dedup.window=0")
	isNew(t, r.send(topic, "a", props("UNIQ_KEY=U")))
	r.success(protocol.DeleteTopicInBroker, ext{"topic": topic})
	set("+dedup.window=1h")
	isNew(t, r.sendPatiently(topic, "a", props("UNIQ_KEY=U")))
}

func TestConcurrentDuplicatesAreStoredOnce(t *testing.T) {
	t.Parallel()
	r := start(t, syncFlush)
	topic := r.windowed("id", "")
	var senders sync.WaitGroup
	var offsets [6][]string
	for i := range offsets {
		senders.Go(func() {
			for n := range 30 {
				offsets[i] = append(offsets[i], r.sendPatiently(topic, "a", props(fmt.Sprint("UNIQ_KEY=U", n))).ext("queueOffset"))
			}
		})
	}
	senders.Wait()
	for i := range offsets {
		if !slices.Equal(offsets[i], offsets[0]) {
			t.Errorf("senders got different offsets: %v and %v", offsets[i], offsets[0])
		}
	}
	if n, s := r.Probe().Store.NextOffset(topic, 0), r.Probe().Windows.Status(topic); n != 30 || s.Duplicates != 150 || s.IDs != 30 {
		t.Errorf("%d messages are stored; %+v", n, s)
	}
}

func TestDuplicatesInBatches(t *testing.T) {
	t.Parallel()
	r := start(t)
	sendBatch := func(topic string, items ...message.BatchItem) answer {
		return r.sendPatiently(topic, batchOf(items...), ext{"m": true, "i": string(propertyText("UNIQ_KEY=B"))})
	}
	topic := r.windowed("key", "")
	a, b, c, d := item("a", "UNIQ_KEY=A KEYS=a"), item("b", "UNIQ_KEY=B KEYS=b"), item("c", "UNIQ_KEY=C KEYS=c"), item("d", "x=1")
	first := sendBatch(topic, a, b)
	repeats(t, first, sendBatch(topic, a, b))
	mixed := sendBatch(topic, b, c, item("c again", "UNIQ_KEY=E KEYS=c"), d, d)
	if got, want := mixed.ext("duplicates"), "0:1:B,0:2,0:2:C,0:3,0:4"; got != want {
		t.Errorf("places are %q, want %q", got, want)
	}
	r.readable(topic, 0, 5)
	stored := r.pull(topic, protocol.GroupTools, 0, nil)
	var ids []string
	for _, i := range []int{1, 2, 2, 3, 4} {
		m := stored.records()[i]
		ids = append(ids, string(message.AppendOffsetID(nil, m.StoreHost, m.PhysicalOffset)))
	}
	if got := mixed.ext("msgId"); got != strings.Join(ids, ",") || len(stored.records()) != 5 {
		t.Errorf("ids are %s, want %v; stored: %s", got, ids, stored.bodies())
	}

	inner := r.windowed("id", ",+queue.type=BatchCQ")
	first = sendBatch(inner, a, b)
	r.stop()
	r = startWith(t, r.cfg)
	repeats(t, first, sendBatch(inner, a, b))
	if got := sendBatch(inner, a, c).ext("duplicates"); got != "0:0:A,0:2" {
		t.Errorf("places in a topic with batch queues: %q", got)
	}
	// Java gives a list of messages a new id each time that it is sent.
	if got := r.sendPatiently(inner, batchOf(a, b), ext{"m": true, "i": string(propertyText("UNIQ_KEY=B2"))}).ext("duplicates"); got != "0:0:A,0:1:B" {
		t.Errorf("places of the same messages in a batch with another id: %q", got)
	}
	if got := sendBatch(topic, c, a).ext("duplicates"); got != "0:2:C,0:0:A" {
		t.Errorf("places after a restart: %q", got)
	}
}

func TestDuplicateTransactions(t *testing.T) {
	t.Parallel()
	for _, restart := range []bool{false, true} {
		r := start(t)
		topic := r.windowed("key", "")
		r.sendPatiently(topic, "plain", props("KEYS=c"))
		committed, undone, open := r.sendHalf(topic, "P", "c", "UNIQ_KEY=C KEYS=c"), r.sendHalf(topic, "P", "r", "UNIQ_KEY=R KEYS=r"), r.sendHalf(topic, "P", "o", "UNIQ_KEY=O KEYS=o")
		r.endTransaction(committed, commit, nil)
		r.endTransaction(undone, rollback, nil)
		if restart {
			r.stop()
			r = startWith(t, r.cfg)
			r.sendPatiently(topic, "plain", props("KEYS=c"))
		}
		if again := r.sendHalf(topic, "P", "o", "UNIQ_KEY=O KEYS=o"); again != open {
			t.Errorf("pending transaction: got %+v, want %+v", again, open)
		}
		if a := r.trySend(topic, "o", props("TRAN_MSG=true PGROUP=P UNIQ_KEY=O2 KEYS=o")); a.Code != protocol.SystemError || !strings.Contains(a.Remark, "has not ended") {
			t.Errorf("another transaction with the key of a pending one: %d %s", a.Code, a.Remark)
		}
		if again := r.sendHalf(topic, "P", "c", "UNIQ_KEY=C2 KEYS=c"); again != committed {
			t.Errorf("committed transaction: got %+v, want %+v", again, committed)
		}
		r.endTransaction(committed, commit, nil)
		again := r.sendHalf(topic, "P", "r", "UNIQ_KEY=R KEYS=r")
		if again == undone || r.endTransaction(again, commit, nil).Code != protocol.Success {
			t.Error("a message that was rolled back cannot be sent again")
		}
		if n := r.Probe().Store.NextOffset(topic, 0); n != 3 {
			t.Errorf("%d messages are delivered, want 3", n)
		}
	}
}

func TestDuplicateOfRecalledMessageIsNotDelivered(t *testing.T) {
	t.Parallel()
	r := start(t, func(c *broker.Config) { c.Timer.Recall = true })
	topic := r.windowed("id", "")
	property, _ := inMs(hour)
	first := r.sendPatiently(topic, "a", props("UNIQ_KEY=U "+property))
	r.success(protocol.RecallMessage, ext{"topic": topic, "producerGroup": "P", "recallHandle": first.ext("recallHandle")})
	r.stop()
	r = startWith(t, r.cfg)
	before := r.Probe().Store.NextOffset(protocol.TopicWheelTimer, 0)
	repeats(t, first, r.sendPatiently(topic, "a", props("UNIQ_KEY=U "+property)))
	if r.Probe().Store.NextOffset(protocol.TopicWheelTimer, 0) != before {
		t.Error("the message waits again")
	}
}

func TestWindowShrinks(t *testing.T) {
	t.Parallel()
	r := start(t, func(c *broker.Config) { c.Send.DedupIDs = 40 })
	small, large := r.windowed("id", ""), r.windowed("id", "")
	kept := r.sendPatiently(small, "a", props("UNIQ_KEY=U"))
	var last answer
	for i := range 100 {
		last = r.sendPatiently(large, "a", props(fmt.Sprint("UNIQ_KEY=U", i)))
	}
	if s := r.Probe().Windows.Status(large); s.IDs > 39 || s.IDs < 29 || s.Shrinks == 0 || s.EffectiveMillis >= s.WindowMillis {
		t.Errorf("status: %+v", s)
	}
	if !strings.Contains(r.log.String(), "raise dedupMaxIds") {
		t.Error("no warning")
	}
	repeats(t, kept, r.send(small, "a", props("UNIQ_KEY=U")))
	repeats(t, last, r.send(large, "a", props("UNIQ_KEY=U99")))
	r.untilSeries("goddard_broker_duplicate_sends_total", "topic", map[string]float64{"topic=" + small: 1, "topic=" + large: 1})
	status := r.Probe().Windows.Status(large)
	r.untilSeries("goddard_broker_dedup_ids", "topic", map[string]float64{"topic=" + small: 1, "topic=" + large: float64(status.IDs)})
	r.untilSeries("goddard_broker_dedup_shrinks_total", "topic", map[string]float64{"topic=" + small: 0, "topic=" + large: float64(status.Shrinks)})
	if s := r.series("goddard_broker_dedup_window_seconds", "topic"); s["topic="+small] != 3600 || s["topic="+large] >= 3600 {
		t.Errorf("lengths of the windows: %v", s)
	}
	isNew(t, r.send(large, "a", props("UNIQ_KEY=U0")))
}

func TestWindowSurvivesFailover(t *testing.T) { virtual.Test(t, testWindowSurvivesFailover) }

func testWindowSurvivesFailover(t *testing.T) {
	g := startReplicas(t, 2)
	old, next := g.replicas[0], g.replicas[1]
	old.success(protocol.UpdateAndCreateTopic, topicExt(g.topic, ext{"attributes": "+dedup.window=1h"}))
	early := old.sendPatiently(g.topic, "a", props("UNIQ_KEY=A"))
	next.until("the slave follows its log", func() bool { s := next.server.Broker().Probe().Windows.Status(g.topic); return s != nil && s.IDs == 1 })
	late := old.send(g.topic, "b", props("UNIQ_KEY=B"))
	g.isolate(old.id, true)
	g.elect(next.id)
	g.accepts(next, "c")
	repeats(t, early, next.sendPatiently(g.topic, "a", props("UNIQ_KEY=A")))
	repeats(t, late, next.sendPatiently(g.topic, "b", props("UNIQ_KEY=B")))
	g.has(next, "a", "b", "c")
}

// A duplicate must not be acknowledged while the first message can still be lost.
func TestDuplicateWaitsForTheFirstMessage(t *testing.T) {
	t.Parallel()
	g, hang, release := startHanging(t, func(c *broker.Config) {
		answeringStatuses(c)
		c.Replication.MinInSync = 2
	})
	master := g.replicas[0]
	master.success(protocol.UpdateAndCreateTopic, topicExt(g.topic, ext{"attributes": "+dedup.window=1h"}))
	g.accepts(master, "a")
	hang()
	first := make(chan answer, 1)
	go func() { first <- master.trySend(g.topic, "b", props("UNIQ_KEY=B")) }()
	master.until("the first message is in the log", func() bool { return master.server.Broker().Probe().Store.NextOffset(g.topic, 0) == 2 })
	if a := master.trySend(g.topic, "b", props("UNIQ_KEY=B")); a.Code == protocol.Success {
		t.Error("the duplicate of a message that the slave lacks is acknowledged")
	}
	release()
	var again answer
	master.until("the duplicate is acknowledged", func() bool {
		again = master.trySend(g.topic, "b", props("UNIQ_KEY=B"))
		return again.Code == protocol.Success
	})
	repeats(t, <-first, again)
	g.has(master, "a", "b")
}

// Compare the two results: each op is 32 sends of 1 KiB with new ids.
func BenchmarkSendWithWindow(b *testing.B) {
	for _, window := range []string{"0", "10m"} {
		b.Run(window, func(b *testing.B) {
			r := start(b, func(c *broker.Config) {
				c.Store.Flush, c.Store.LogFileBytes, c.Store.Index = store.AsyncFlush, 256<<20, broker.DefaultConfig().Store.Index
			})
			topic := r.topic(func(c *protocol.TopicConfig) { c.Attributes = map[string]string{protocol.AttrDedupWindow: window} })
			r.sendPatiently(topic, "a", nil)
			const depth, counter = 32, "#########"
			w := newWire(b, r.addr, &remoting.Command{
				Code: protocol.SendMessageV2, Version: protocol.CurrentVersion, Body: []byte(strings.Repeat("x", 1024)),
				Fields: sendExt(topic, props("UNIQ_KEY=FD0000000000000000000000000000020CBF5FFD2B27979"+counter+" WAIT=true TAGS=TagA")).fields(),
			}, depth)
			var ids [][]byte
			for text, at := string(w.frames), 0; len(ids) < depth; at += len(counter) {
				at += strings.Index(text[at:], counter)
				ids = append(ids, w.frames[at:at+len(counter)])
			}
			b.ReportAllocs()
			for n := 0; b.Loop(); w.round() {
				for _, id := range ids {
					n++
					for i := range id {
						id[i] = "0123456789ABCDEF"[n>>(4*i)&15]
					}
				}
			}
			perRequest(b, depth)
		})
	}
}
