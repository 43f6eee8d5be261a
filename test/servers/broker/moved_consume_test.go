// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

// These tests consume messages that have moved from the log to segments.

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// startMoving runs a broker with the default holds, whose store has room for only a few log files.
func startMoving(t *testing.T, change ...func(*broker.Config)) *running {
	t.Helper()
	limited := func(c *broker.Config) { c.Store.Retention.ReservedBytes = 12 * smallLogFile }
	r := startMaster(t, slices.Concat([]func(*broker.Config){holding, limited}, change)...)
	r.Probe().Format.Finish(dataformat.Full)
	return r
}

// leaveLog adds other messages until retention has removed all that the log has now. It checks that queue 0 of each
// topic still has messages, and that none of them is in the log.
func (r *running) leaveLog(topics ...string) {
	r.Helper()
	st := r.Probe().Store
	end := r.startLogFile()
	r.until("the old log files are removed", func() bool {
		r.startLogFile()
		time.Sleep(200 * time.Millisecond)
		begin, _ := st.LogRange()
		return begin >= end
	})
	for _, topic := range topics {
		first, next := st.QueueRange(topic, 0)
		if inLog, _ := st.Local().Range(topic, 0); first >= next || inLog != next {
			r.Fatalf("topic %s has the offsets %d to %d, and the log has them from %d on", topic, first, next, inLog)
		}
	}
}

// unreadTopic returns a topic and a group that has committed offset 0 in it.
func (r *running) unreadTopic(change ...func(*protocol.TopicConfig)) (topic, group string) {
	r.Helper()
	topic, group = r.topic(change...), r.group()
	r.commit(topic, group, 0, 0).is(protocol.Success, "")
	return topic, group
}

// sendSpaced sends messages a second apart, and returns their records. The key and the id of each is its body.
func (r *running) sendSpaced(topic string, bodies ...string) (records []message.Record) {
	r.Helper()
	for _, body := range bodies {
		time.Sleep(time.Second)
		offset := r.Probe().Store.NextOffset(topic, 0)
		r.send(topic, body, props("KEYS="+body+" UNIQ_KEY=id-"+body))
		r.readable(topic, 0, offset+1)
		records = append(records, r.pull(topic, protocol.GroupTools, offset, nil).records()[0])
	}
	return records
}

func (a answer) hasBodies(want string) {
	a.t.Helper()
	if got := a.bodies(); got != want {
		a.t.Errorf("got %q with %s %q, want %q", got, protocol.ResponseName(a.Code), a.Remark, want)
	}
}

func TestMovedMessagesArePulledUnchanged(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := startMoving(t, filtering)
		topic, group := r.unreadTopic()
		r.fillWith(topic, "TAGS=a n=1", "TAGS=b n=2", "TAGS=a n=3")
		before := r.pull(topic, group, 0, nil)
		r.leaveLog(topic)
		for range 2 {
			after := r.pull(topic, group, 0, nil)
			if d := cmp.Diff(before.Body, after.Body); d != "" || status(before) != status(after) {
				t.Errorf("the pull has the status %s, and had %s: %s", status(after), status(before), d)
			}
			r.pull(topic, group, 0, ext{"subscription": "a"}).hasBodies("TAGS=a n=1 TAGS=a n=3")
			r.pull(topic, group, 0, sql("n >= 2")).hasBodies("TAGS=b n=2 TAGS=a n=3")
			if a := r.pull(topic, group, 1, sql("n = 1")); len(a.Body) > 0 || a.ext("nextBeginOffset") != "3" {
				t.Errorf("a pull without a match has the status %s", status(a))
			}
			r.stop()
			r = startWith(t, r.cfg)
		}
		r.send(topic, "new", nil)
		r.readable(topic, 0, 4)
		r.pull(topic, group, 3, nil).hasBodies("new")
	})
}

func TestMovedMessagesArePoppedRetriedAndGivenUp(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := startMoving(t).popper(func(c *protocol.SubscriptionGroupConfig) { c.RetryMaxTimes = 1 })
		retries, dead := protocol.RetriedV1.Topic(p.groupName, p.topicName), protocol.DeadLetterTopic(p.groupName)
		p.sends("a b")
		inFlight := p.gets("a b")
		p.sends("c")
		p.leaveLog(p.topicName)
		p.ack(inFlight[0])
		p.ack(p.gets("c")...)
		p.hide(inFlight[1], 0)
		p.readable(retries, 0, 1)
		p.leaveLog(retries)
		retry := p.gets("b")[0]
		if retry.ReconsumeTimes != 1 || string(retry.Topic) != p.topicName {
			t.Errorf("the retry has %d attempts and the topic %s", retry.ReconsumeTimes, retry.Topic)
		}
		p.hide(retry, 0)
		p.readable(dead, 0, 1)
		p.leaveLog(dead)
		p.pull(dead, protocol.GroupTools, 0, nil).hasBodies("b")
		p.gets("")
		p.hasOffset(3)
	})
}

func TestMovedMessageIsSentBack(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := startMoving(t)
		topic, group := r.unreadTopic()
		sent := r.sendSpaced(topic, "a", "b")
		retries, dead := protocol.RetryTopic(group), protocol.DeadLetterTopic(group)
		r.leaveLog(topic)
		r.sendBack(&sent[1], group, 1, protocol.CurrentVersion, nil).is(protocol.Success, "")
		retry := r.first(retries, 0)
		if origin := propertiesOf(&retry)[message.PropOriginID]; origin != message.OffsetID(sent[1].StoreHost, sent[1].PhysicalOffset) {
			t.Errorf("the retry %q names the original %s", retry.Body, origin)
		}
		hasState := func(want string) {
			t.Helper()
			var state protocol.MessageState
			r.success(protocol.GetMessageState, ext{"group": group, "topic": topic, "queueId": 0, "offset": 1}).decode(&state)
			if state.Status != want {
				t.Errorf("the message has the status %q, want %q", state.Status, want)
			}
		}
		r.commit(topic, r.group(), 0, 0) // This group keeps the originals.
		r.commit(topic, group, 0, 2)
		r.leaveLog(topic, retries)
		hasState(protocol.StatusWaiting)
		r.sendBack(&retry, group, -1, protocol.CurrentVersion, nil).is(protocol.Success, "")
		r.readable(dead, 0, 1)
		r.leaveLog(topic, dead)
		r.pull(dead, protocol.GroupTools, 0, nil).hasBodies("b")
		hasState(protocol.StatusDeadLetter)
	})
}

func TestMovedMessagesArePoppedInOrder(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := startMoving(t).popper()
		p.options = ext{"order": true}
		p.sends("a b c")
		first := p.gets("a")[0]
		p.leaveLog(p.topicName)
		p.sends("d")
		p.gets("") // The first message still locks the queue.
		p.hide(first, 0)
		for _, body := range []string{"a", "b", "c", "d"} {
			m := p.gets(body)
			p.gets("")
			p.ack(m...)
		}
		p.hasOffset(4)
	})
}

func TestMovedMessagesAreDividedByAnEarlierLane(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := startMoving(t).family(false)
		topic := f.base.topicName
		f.base.gets("")
		f.sends("c0 a0")
		f.define(nil)
		f.sends("c1 a1 a2")
		f.lane.gets("c1")
		f.sends("c2")
		f.leaveLog(topic)
		time.Sleep(2 * time.Second)
		if base := f.lag(f.base); base != 4 {
			t.Errorf("the base has a lag of %d, want 4", base)
		}
		f.pulls(f.base, topic, "c0 a0 a1 a2")
		f.pulls(f.lane, topic, "c1 c2")
		f.base.ack(f.base.gets("c0 a0 a1 a2")...)
		f.lane.ack(f.lane.gets("c2")...)
		f.base.gets("")
	})
}

func TestLaneBeginsBehindMovedMessages(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := startMoving(t).family(false)
		f.base.gets("")
		f.sends("c0 a0")
		f.leaveLog(f.base.topicName)
		f.define(nil)
		f.sends("c1 a1")
		f.leaveLog(f.base.topicName)
		f.committed(f.base.topicName, f.lane.groupName, 0, nil).offset("2")
		f.lane.ack(f.lane.gets("c1")...)
		f.lane.gets("")
		f.base.ack(f.base.gets("c0 a0 a1")...)
		f.base.gets("")
	})
}

func TestResetDividesMovedMessagesByAnEndedFilter(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := startMoving(t).family(false)
		topic := f.base.topicName
		f.commit(topic, f.group(), 0, 0) // This group keeps the messages.
		f.base.gets("")
		f.define(nil)
		f.sends("c1 a1")
		f.define(map[string]string{"+lane.filter": "TAGS = 'a2'"})
		f.sends("c2 a2")
		f.base.ack(f.base.gets("a1 c2")...)
		f.lane.ack(f.lane.gets("c1 a2")...)
		f.leaveLog(topic)
		time.Sleep(2 * time.Minute)
		f.pulls(f.base, topic, "a1 c2")
		f.pulls(f.lane, topic, "c1 a2")
	})
}

func TestDeletedLaneReturnsMovedMessages(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := startMoving(t).family(false)
		retries := protocol.RetriedV1.Topic(f.lane.groupName, f.base.topicName)
		f.base.gets("")
		f.define(nil)
		f.sends("c-flight c-retried")
		f.lane.hide(f.lane.gets("c-flight c-retried")[1], 0)
		f.readable(retries, 0, 1)
		f.sends("c-unread")
		f.base.gets("")
		f.leaveLog(f.base.topicName, retries)
		f.deleteLane()
		time.Sleep(5 * time.Second)
		f.baseGetsInAnyOrder("c-flight", "c-retried", "c-unread")
	})
}

// The lane has finished the original of its retry, so only the retry has moved.
func TestLaneKeepsAMovedRetryWhoseOriginalIsGone(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := startMoving(t).family(false)
		retries := protocol.RetriedV1.Topic(f.lane.groupName, f.base.topicName)
		f.base.gets("")
		f.define(nil)
		f.sends("c-retried")
		f.lane.hide(f.lane.gets("c-retried")[0], 0)
		f.readable(retries, 0, 1)
		f.base.gets("")
		f.leaveLog(retries)
		f.refused(f.tryDelete(f.lane.groupName), "does not have the original")
		f.lane.ack(f.lane.gets("c-retried")...)
		f.deleteLane()
	})
}

func (f *family) baseGetsInAnyOrder(want ...string) {
	f.Helper()
	var got []string
	for _, m := range f.base.take(ext{"pollTime": 5000}) {
		got = append(got, string(m.Body))
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		f.Errorf("the base gets %q, want %q", got, want)
	}
}

func TestMovedMessagesAreDeliveredToAllMembers(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		p := startMoving(t).popper(deliverToAll)
		fast, slow := p.begins("a@1"), p.begins("b@1")
		p.sends("m n")
		fast.ack(fast.gets("m")...)
		p.leaveLog(p.topicName)
		late := p.begins("c@1")
		fast.ack(fast.gets("n")...)
		both := slow.gets("m n")
		slow.ack(both[0])
		slow.hide(both[1], 0)
		slow.ack(slow.gets("n")...)
		for _, member := range []*popper{fast, slow, late} {
			member.gets("")
		}
	})
}

func TestMovedLiteTopicsAreConsumedAndReset(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := startMoving(t, lightQueues)
		c := r.manyLite(1)
		c.ack(c.next())
		time.Sleep(time.Second)
		r.sendLite("P", "1", "1")
		time.Sleep(time.Second)
		second := nowMillis()
		r.sendLite("P", "1", "1")
		r.leaveLog(protocol.LiteQueue("P", "1"))
		c.lags(2, 0)
		inFlight := c.next()
		for at, want := range map[int64]int64{1: 0, second: 1, second + 100: 2} {
			offsets, effect, err := r.Probe().View.PlanLiteMove(t.Context(), &protocol.LiteMoveHeader{Topic: "P", Group: "G", Timestamp: at})
			if err != nil || offsets[protocol.LiteQueue("P", "1")] != want || effect.Skipped != want {
				t.Errorf("a reset to the time %d: %v, %+v, %v; want offset %d", at, offsets, effect, err, want)
			}
		}
		if first, second := c.ack(inFlight), c.ack(c.next()); first.Offset != 0 || second.Offset != 1 {
			t.Errorf("the messages have the offsets %d and %d", first.Offset, second.Offset)
		}
		c.lags(0, 0)
	})
}

func TestMovedBatchesKeepTheirOffsets(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := startMoving(t)
		topic, group := r.unreadTopic(batchQueues)
		r.sendBatch(topic, "abc", "UNIQ_KEY=FIRST")
		r.sendBatch(topic, "def", "UNIQ_KEY=SECOND")
		time.Sleep(time.Second)
		later := nowMillis()
		r.send(topic, "g", nil)
		r.readable(topic, 0, 7)
		r.commit(topic, group, 0, 4)
		describe := func() string {
			a := r.pull(topic, group, 4, nil)
			found := r.success(protocol.SearchOffsetByTimestamp, ext{"topic": topic, "queueId": 0, "timestamp": later})
			return fmt.Sprint(outline(a.records()), a.ext("nextBeginOffset"), r.Probe().Store.Entries(topic, 0, 4, 9), found.ext("offset"),
				outline(r.query(topic, "SECOND", nil).records()))
		}
		before := describe()
		r.leaveLog(topic)
		if after := describe(); after != before {
			t.Errorf("the queue has\n%s, and had\n%s", after, before)
		}
	})
}

func TestResetToMovedMessages(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := startMoving(t)
		topic, _ := r.unreadTopic()
		sent := r.sendSpaced(topic, "a", "b", "c")
		r.leaveLog(topic)
		sent = append(sent, r.sendSpaced(topic, "d", "e")...)
		st, group := r.Probe().Store, r.group()
		r.commit(topic, group, 0, 5)
		for i, m := range sent {
			for _, c := range []struct{ ms, lower, upper int64 }{
				{m.StoreTimestamp - 1, int64(i), int64(max(i-1, 0))},
				{m.StoreTimestamp, int64(i), int64(i)},
				{m.StoreTimestamp + 1, int64(i + 1), int64(i)},
			} {
				r.reset(topic, group, ext{"timestamp": c.ms}).is(protocol.Success, "")
				r.committed(topic, group, 0, nil).offset(fmt.Sprint(c.lower))
				r.call(protocol.SearchOffsetByTimestamp, ext{"topic": topic, "queueId": 0, "timestamp": c.ms, "boundaryType": "UPPER"}).
					offset(fmt.Sprint(c.upper))
				if lower, upper := st.OffsetByTime(topic, 0, c.ms, false), st.OffsetByTime(topic, 0, c.ms, true); lower != c.lower || upper != c.upper {
					t.Errorf("the store finds the offsets %d and %d, want %+v", lower, upper, c)
				}
			}
		}
		r.reset(topic, group, ext{"queueId": 0, "offset": 1}).is(protocol.Success, "")
		r.committed(topic, group, 0, nil).offset("1")
		(&popper{r, topic, group, nil}).gets("b c d e")
	})
}
