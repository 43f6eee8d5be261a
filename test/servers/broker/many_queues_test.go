// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/table/stats"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// liteConsumer is a client of the wildcard group G in the parent topic P.
type liteConsumer struct{ *running }

func packedIndex(c *broker.Config) { c.Store.QueueIndex = "packed" }

// manyLite creates P and G, and sends a message to each of some lite topics.
func (r *running) manyLite(topics int) liteConsumer {
	r.success(protocol.UpdateAndCreateTopic, topicExt("P", ext{"attributes": "+message.type=LITE,+lite.topic.expiration=20"}))
	r.group(func(c *protocol.SubscriptionGroupConfig) {
		c.GroupName, c.Attributes = "G", map[string]string{"+lite.bind.topic": "P", "+lite.sub.wildcard": "true"}
	})
	for n := range topics {
		r.sendLite("P", strconv.Itoa(n), strconv.Itoa(n))
	}
	return r.liteConsumer()
}

func (r *running) liteConsumer() liteConsumer {
	r.noError(r.Probe().Lite.Subscribe(&protocol.LiteSubscription{Action: protocol.LiteReplace, ClientID: "c", Group: "G", Topic: "P"}, nil))
	return liteConsumer{r}
}

// next pops a message whose body names its lite topic, and returns its ack.
func (c liteConsumer) next() *protocol.AckHeader {
	c.Helper()
	got, err := c.Probe().Lite.Pop(c.Context(), &protocol.PopLiteHeader{
		ClientID: "c", ConsumerGroup: "G", Topic: "P", MaxMessages: 1, InvisibleTime: longInvisible, PollTime: testTimeout.Milliseconds() / 2,
	})
	if err != nil || len(got.Messages) != 1 {
		c.Fatalf("pop: %+v, %v", got, err)
	}
	records, err := message.DecodeAll(got.Body)
	c.noError(err)
	h := got.Messages[0].Handle
	return &protocol.AckHeader{ConsumerGroup: "G", Topic: "P", LiteTopic: string(records[0].Body), Offset: h.Offset, ExtraInfo: h.String()}
}

func (c liteConsumer) ack(h *protocol.AckHeader) *protocol.AckHeader {
	c.Helper()
	c.noError(c.Pop().Ack(c.Context(), h))
	return h
}

func (c liteConsumer) lags(unread, inFlight int64) {
	c.Helper()
	if sum := c.Probe().View.LiteSum("G", "P"); sum.Unread() != unread || sum.InFlight != inFlight {
		c.Errorf("%d unread and %d in flight, want %d and %d", sum.Unread(), sum.InFlight, unread, inFlight)
	}
}

func TestIdleLiteTopicsLoseTheirPopState(t *testing.T) {
	virtual.Test(t, testIdleLiteTopicsLoseTheirPopState)
}

func testIdleLiteTopicsLoseTheirPopState(t *testing.T) {
	const topics = 1100
	disk := faultfs.NewDisk()
	r := startWith(t, testConfig(t, lightQueues, packedIndex), func(d *broker.Deps) { d.FS = disk })
	c := r.manyLite(topics)
	c.lags(topics, 0)
	held, first := c.next(), c.ack(c.next())
	for range topics - 2 {
		c.ack(c.next())
	}
	r.until("the state is dropped", func() bool { return !r.Pop().Pops("G", protocol.LiteQueue("P", first.LiteTopic)) })
	r.noError(r.Probe().State.WaitCommitted())
	r.untilSeries("rocketmq_consumer_lag_messages", "consumer_group topic", map[string]float64{"consumer_group=G topic=P": 1})
	if counters := r.Probe().Stats.Groups(stats.GroupGetNums); len(counters) != 1 || counters[0].Topic != "P" {
		t.Errorf("%d counters, want that of the parent", len(counters))
	}
	for offset := int64(1); offset <= 2; offset++ {
		c.lags(1, 1)
		c.ack(first) // a repeated ack is no error
		c.sendLite("P", first.LiteTopic, first.LiteTopic)
		if got := c.ack(c.next()); got.LiteTopic != first.LiteTopic || got.Offset != offset {
			t.Errorf("popped %+v", got)
		}
		if offset == 1 {
			c = startWith(t, r.cfg, func(d *broker.Deps) { d.FS = disk.AfterKill() }).liteConsumer()
		}
	}
	c.ack(held)
	c.lags(0, 0)
	c.success(protocol.DeleteTopicInBroker, ext{"topic": "P"})
	if left := len(c.Probe().Offsets.TopicsOf("G")) + len(c.Probe().Lite.Queues("P")); left > 0 {
		t.Errorf("%d offsets and queues outlive their parent", left)
	}
}

func TestSmallChangeOfLiteTopicsWritesLittle(t *testing.T) {
	t.Parallel()
	const topics = 400 // either file has 12 KB or more
	disk := faultfs.NewDisk()
	r := startWith(t, testConfig(t, lightQueues, packedIndex), func(d *broker.Deps) { d.FS = statefile.WithSmallBytes(disk, 8<<10) })
	c := r.manyLite(topics)
	held := c.next()
	for range topics - 1 {
		c.next()
	}
	r.noError(errors.Join(r.Probe().Offsets.Flush(), r.Probe().Format.Raise(dataformat.Reversible)))
	var written atomic.Int64
	disk.Trace(func(op faultfs.Op) {
		if strings.Contains(op.Path, "ConsumerOffset") || strings.Contains(op.Path, "popState") {
			written.Add(op.N)
		}
	})
	c.ack(held)
	r.noError(errors.Join(r.Probe().Offsets.Flush(), r.Probe().State.RemoveTopics(protocol.LiteQueue("P", held.LiteTopic))))
	if n := written.Load(); n == 0 || n > 3000 {
		t.Errorf("an ack and an expiry write %d bytes of offsets and POP state", n)
	}
	c = startWith(t, r.cfg, func(d *broker.Deps) { d.FS = disk.AfterKill() }).liteConsumer()
	c.lags(topics-1, topics-1)
	c.Probe().Lite.ExpireTopics(t.Context(), time.Now().Add(19*time.Minute))
	c.lags(topics-1, topics-1)
	c.Probe().Lite.ExpireTopics(t.Context(), time.Now().Add(21*time.Minute))
	if c.lags(0, 0); len(c.Probe().Offsets.TopicsOf("G")) > 0 {
		t.Error("offsets outlive their lite topics")
	}
	c.sendLite("P", "7", "7")
	if got := c.next(); got.LiteTopic != "7" || got.Offset != 0 {
		t.Errorf("popped %+v from a lite topic that has begun again", got)
	}
}

func TestSendToAnExpiringLiteTopicIsNotAcknowledged(t *testing.T) {
	t.Parallel()
	c := start(t, lightQueues).manyLite(1)
	code := int32(-1)
	c.Probe().State.Add(state.Component{Name: "late sends", RemoveTopic: func(string) { code = c.trySend("P", "0", props(message.PropLiteTopic+"=0")).Code }})
	if c.Probe().Lite.ExpireTopics(t.Context(), time.Now().Add(time.Hour)); code != protocol.ServiceNotAvailable {
		t.Errorf("a send during the deletion gets the code %d", code)
	}
}

func TestTimedMessageOutlastsTheExpiryOfItsLiteTopic(t *testing.T) {
	t.Parallel()
	c := start(t, lightQueues).manyLite(1)
	c.ack(c.next())
	c.Probe().State.Add(state.Component{Name: "late delivery", RemoveTopic: func(queue string) {
		c.send("P", "0", props(message.PropLiteTopic+"=0 TIMER_DELAY_MS=50"))
		c.until("the message is due", func() bool { return c.Probe().Store.Info().Failed > 0 || c.Probe().Store.NextOffset(queue, 0) > 1 })
	}})
	c.Probe().Lite.ExpireTopics(t.Context(), time.Now().Add(time.Hour))
	if got := c.next(); got.Offset != 0 {
		t.Errorf("popped %+v from a lite topic that has begun again", got)
	}
}

func TestLiteTopicRefusesMessagesUntilItsFailedDeletionIsFinished(t *testing.T) {
	t.Parallel()
	var repaired atomic.Bool
	disk, queue := faultfs.NewDisk(), protocol.LiteQueue("P", "0")
	c := startWith(t, testConfig(t, lightQueues), func(d *broker.Deps) { d.FS = disk }).manyLite(1)
	c.ack(c.next())
	disk.FailWrites(func(op faultfs.Op) error {
		if strings.Contains(op.Path, "onsumerOffset") && !repaired.Load() {
			return errors.New("the disk fails")
		}
		return nil
	})
	c.Probe().Lite.ExpireTopics(t.Context(), time.Now().Add(time.Hour))
	send := func() int32 { return c.trySend("P", "0", props(message.PropLiteTopic+"=0")).Code }
	for _, code := range []int32{send(), c.trySend("P", "0", props(message.PropMultiDispatch+"="+queue)).Code, c.trySend(queue, "0", nil).Code} {
		if code != protocol.ServiceNotAvailable {
			t.Errorf("a send during the deletion gets the code %d", code)
		}
	}
	repaired.Store(true)
	c.until("the deletion is finished", func() bool { return send() == protocol.Success })
	c.endsAt(queue, 1)
}

func TestWildcardClientNeedsNoSubscription(t *testing.T) {
	t.Parallel()
	c := start(t, lightQueues).manyLite(1)
	c.noError(c.Probe().Lite.Subscribe(&protocol.LiteSubscription{Action: protocol.LiteRemoveAll, ClientID: "c", Group: "G", Topic: "P"}, nil))
	if got := c.next(); got.LiteTopic != "0" {
		t.Errorf("popped %+v", got)
	}
}

func (r *running) widePopper(queues int32) *popper {
	p := r.popper()
	p.topicName = r.topic(func(c *protocol.TopicConfig) { c.ReadQueueNums, c.WriteQueueNums = queues, queues })
	return p
}

func TestPopFindsMessagesInDrainedQueues(t *testing.T) {
	t.Parallel()
	p := start(t).widePopper(200)
	finds := func(body string) {
		t.Helper()
		list := p.take(nil)
		if poppedBodies(list) != body {
			t.Fatalf("popped %q, want %q", poppedBodies(list), body)
		}
		p.ack(list...)
		p.gets("")
		p.gets("")
	}
	finds("")
	p.send(p.topicName, "a", ext{"e": 130})
	finds("a")
	p.Probe().Offsets.Reset(p.topicName, p.groupName, 130, 0)
	finds("a")
	p.commit(p.topicName, p.groupName, 130, 0).is(protocol.Success, "")
	finds("a")
	p.options["order"] = true
	p.send(p.topicName, "b", ext{"e": 199})
	locked := p.gets("b")
	finds("")
	p.hide(locked[0], 0)
	finds("b")
}

func BenchmarkSendPopAck(b *testing.B) {
	for _, queues := range []int32{128, 1280} {
		b.Run(fmt.Sprint(queues), func(b *testing.B) {
			p := start(b, packedIndex).widePopper(queues)
			for n := int32(0); b.Loop(); n++ {
				p.send(p.topicName, "a", ext{"e": n % queues})
				p.ack(p.gets("a")...)
			}
		})
	}
}
