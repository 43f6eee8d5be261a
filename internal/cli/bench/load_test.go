// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package bench

import (
	"bytes"
	"context"
	"io"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func produceOn(b *broker) ProduceConfig {
	c := DefaultProduceConfig()
	c.network = b.dial
	c.Broker, c.Topic, c.Connections, c.Depth, c.Size = b.addr, "T", 2, 4, 50
	c.WarmUp, c.Duration, c.Progress = 20*time.Millisecond, 400*time.Millisecond, 0
	return c
}

func (b *broker) stored() (n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, q := range b.queues {
		n += len(q)
	}
	return n
}

func TestClosedLoop(t *testing.T) { virtual.Test(t, testClosedLoop) }

func testClosedLoop(t *testing.T) {
	b := startBroker(t, &broker{})
	c := produceOn(b)
	c.Batch, c.Progress = 3, 50*time.Millisecond
	var lines bytes.Buffer
	r, err := RunProduce(context.Background(), c, &lines)
	if err != nil {
		t.Fatal(err)
	}
	stored := int64(b.stored())
	if r.Messages == 0 || r.Messages > stored || r.Messages%3 != 0 || r.Bytes != 50*r.Messages {
		t.Errorf("%d messages of %d bytes measured, %d stored", r.Messages, r.Bytes, stored)
	}
	if r.Lost != 0 || r.Failed != nil || r.Reconnects != 0 {
		t.Errorf("troubles out of nothing: %+v", r)
	}
	if r.Latency == nil || r.Latency.Count*3 < r.Messages || r.Latency.P50 <= 0 || r.Latency.Max < r.Latency.P99 {
		t.Errorf("latency %+v", r.Latency)
	}
	if len(b.queues) != 2 && len(b.queues) != c.Queues {
		t.Errorf("%d queues used", len(b.queues))
	}
	if n := strings.Count(lines.String(), "msg/s"); n < 3 || !strings.Contains(lines.String(), "(warm-up)") {
		t.Errorf("progress:\n%s", lines.String())
	}
}

// Every half message is committed, also those that are stored at the end, and both requests count as one message.
func TestTransactions(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		situation string
		binary    bool
		rate      float64
	}{{"closed loop", false, 0}, {"closed loop, binary", true, 0}, {"open loop", false, 2000}} {
		virtual.Run(t, test.situation, func(t *testing.T) {
			b := startBroker(t, &broker{})
			c := produceOn(b)
			c.Transactions, c.Binary, c.Rate, c.Connections = true, test.binary, test.rate, 1
			r, err := RunProduce(context.Background(), c, io.Discard)
			if err != nil {
				t.Fatal(err)
			}
			stored, committed := int64(b.stored()), b.committed.Load()
			if r.Messages == 0 || r.Messages > committed || stored != committed || r.Lost != 0 || r.Failed != nil || b.faults.Load() != 0 {
				t.Errorf("%d messages measured, %d stored, %d committed, %d of them wrong, %+v", r.Messages, stored, committed, b.faults.Load(), r)
			}
		})
	}
}

// Delivery times are spread evenly over the given time.
func TestTimedMessages(t *testing.T) { virtual.Test(t, testTimedMessages) }

func testTimedMessages(t *testing.T) {
	b := startBroker(t, &broker{})
	c := produceOn(b)
	c.Delay, c.DelaySpread = time.Hour, 10*time.Hour
	if r, err := RunProduce(context.Background(), c, io.Discard); err != nil || r.Messages == 0 {
		t.Fatal(err, r)
	}
	perHour, total := map[int64]int{}, 0
	for _, q := range b.queues {
		for _, record := range q {
			var r message.Record
			if _, err := message.DecodeRecord(record, &r, false); err != nil {
				t.Fatal(err)
			}
			at, err := strconv.ParseInt(message.ParseProperties(r.Properties)[message.PropTimerDeliverMs], 10, 64)
			if err != nil {
				t.Fatal(err)
			}
			perHour[(at-r.BornTimestamp)/time.Hour.Milliseconds()]++
			total++
		}
	}
	for hour := int64(1); hour <= 10; hour++ {
		if n := perHour[hour]; n < total/20 || n > total/5+2 {
			t.Errorf("%d of %d messages in hour %d", n, total, hour)
		}
	}
}

// A broker that stands still for a while answers few requests meanwhile; all that
// should have gone in that time must show how long they would have waited.
func TestOpenLoopIncludesStallInLatency(t *testing.T) {
	virtual.Test(t, testOpenLoopIncludesStallInLatency)
}

func testOpenLoopIncludesStallInLatency(t *testing.T) {
	const stall = 300 * time.Millisecond
	var until time.Time
	b := startBroker(t, &broker{onSend: func(n int64, _ *remoting.Exchange) {
		if n == 50 {
			until = time.Now().Add(stall)
			time.Sleep(stall)
		}
	}})
	c := produceOn(b)
	c.Connections, c.Depth, c.Rate = 1, 2, 1000
	c.WarmUp, c.Duration = 0, 800*time.Millisecond
	r, err := RunProduce(context.Background(), c, io.Discard)
	if err != nil || until.IsZero() {
		t.Fatal(err)
	}
	// Of the 800 due requests those of the 300 ms waited 300, 299, ... 0 ms: a
	// quarter of all waited longer than 100 ms. Without the
	// schedule two did.
	if r.Latency.P90 < 100 || r.Latency.Max < 280 {
		t.Errorf("latency %+v", *r.Latency)
	}
	// Requests that were due within sendMargin of the end are not counted, nor those without a response yet.
	if n, least := r.Messages+r.Unsent, 800-int64(c.Rate*sendMargin.Seconds())-int64(c.Depth); n < least {
		t.Errorf("%d messages and %d unsent of 800 due, want at least %d in total", r.Messages, r.Unsent, least)
	}
}

func TestOpenLoopCountsUnsentMessages(t *testing.T) {
	virtual.Test(t, testOpenLoopCountsUnsentMessages)
}

func testOpenLoopCountsUnsentMessages(t *testing.T) {
	b := startBroker(t, &broker{onSend: func(int64, *remoting.Exchange) { time.Sleep(10 * time.Millisecond) }})
	c := produceOn(b)
	c.Connections, c.Depth, c.Rate, c.WarmUp, c.Duration = 1, 1, 1000, 0, 150*time.Millisecond
	r, err := RunProduce(context.Background(), c, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	if r.Unsent < 100 || r.Messages > 20 {
		t.Errorf("%d messages, %d unsent, of 150 due and 15 possible", r.Messages, r.Unsent)
	}
}

func TestFailuresAreCountedByCode(t *testing.T) { virtual.Test(t, testFailuresAreCountedByCode) }

func testFailuresAreCountedByCode(t *testing.T) {
	b := startBroker(t, &broker{})
	b.refused.Store(protocol.SystemBusy)
	r, err := RunProduce(context.Background(), produceOn(b), io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	if r.Messages != 0 || r.Failed["SYSTEM_BUSY (2)"] == 0 || r.FirstFailure != "not now" {
		t.Errorf("%+v", r)
	}
	var text strings.Builder
	if err := r.WriteText(&text); err != nil || !strings.Contains(text.String(), "SYSTEM_BUSY (2)") {
		t.Errorf("%v %s", err, text.String())
	}
}

func TestReconnect(t *testing.T) { virtual.Test(t, testReconnect) }

func testReconnect(t *testing.T) {
	b := startBroker(t, &broker{onSend: func(n int64, x *remoting.Exchange) {
		if n == 20 {
			_ = x.Conn.Close()
		}
	}})
	c := produceOn(b)
	c.Connections, c.Duration = 1, 2*time.Second
	r, err := RunProduce(context.Background(), c, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	if r.Reconnects != 1 || r.Lost == 0 || r.Lost > int64(c.Depth) || r.Messages <= 20 {
		t.Errorf("%+v", r)
	}
}

func TestStartErrors(t *testing.T) { virtual.Test(t, testStartErrors) }

func testStartErrors(t *testing.T) {
	b := startBroker(t, &broker{})
	nobody := produceOn(b)
	nobody.Broker = "127.0.0.1:1"
	unnamed := produceOn(b)
	unnamed.Broker, unnamed.Depth, unnamed.Batch = "", 0, -1
	for _, row := range []struct {
		c    ProduceConfig
		says []string
	}{
		{nobody, []string{"127.0.0.1:1"}},
		{unnamed, []string{"no name servers or broker", "depth 0", "batch -1"}},
	} {
		_, err := RunProduce(context.Background(), row.c, io.Discard)
		for _, says := range row.says {
			if err == nil || !strings.Contains(err.Error(), says) {
				t.Errorf("error %v, want one that says %q", err, says)
			}
		}
	}
	c := consumeOn(b)
	if _, err := RunConsume(context.Background(), c, io.Discard); err == nil || !strings.Contains(err.Error(), "does not exist") {
		t.Errorf("reading what is not there: %v", err)
	}
}

func TestInterruptedRunReturnsResult(t *testing.T) { virtual.Test(t, testInterruptedRunReturnsResult) }

func testInterruptedRunReturnsResult(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	b := startBroker(t, &broker{onSend: func(n int64, _ *remoting.Exchange) {
		if n == 100 {
			cancel()
		}
	}})
	c := produceOn(b)
	c.WarmUp, c.Duration = 0, 0
	r, err := RunProduce(ctx, c, io.Discard)
	if err != nil || r.Messages == 0 {
		t.Errorf("%v %+v", err, r)
	}
}

func consumeOn(b *broker) ConsumeConfig {
	c := DefaultConsumeConfig()
	c.network = b.dial
	c.Broker, c.Topic, c.Progress, c.WarmUp, c.Duration, c.Max = b.addr, "T", 0, 0, time.Minute, 7
	return c
}

func TestConsumeUntilEnd(t *testing.T) { virtual.Test(t, testConsumeUntilEnd) }

func testConsumeUntilEnd(t *testing.T) {
	for _, binary := range []bool{false, true} {
		b := startBroker(t, &broker{known: true})
		p := produceOn(b)
		if _, err := RunProduce(context.Background(), p, io.Discard); err != nil {
			t.Fatal(err)
		}
		c := consumeOn(b)
		c.UntilEnd, c.Binary = true, binary
		r, err := RunConsume(context.Background(), c, io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		if r.Messages != int64(b.stored()) || r.Messages == 0 || r.Connections != 2 || r.Latency != nil || r.Seconds > 50 {
			t.Errorf("%d stored, read %+v", b.stored(), r)
		}
	}
}

func TestConsumeFollow(t *testing.T) { virtual.Test(t, testConsumeFollow) }

func testConsumeFollow(t *testing.T) {
	b := startBroker(t, &broker{known: true, holds: true})
	p := produceOn(b)
	if _, err := RunProduce(context.Background(), p, io.Discard); err != nil {
		t.Fatal(err)
	}
	before := b.stored()
	c := consumeOn(b)
	c.Follow, c.Duration = true, 0
	ctx, stop := context.WithCancel(context.Background())
	go func() {
		defer stop()
		b.caughtUp(t, 2)
		p := produceOn(b)
		p.Rate = 500
		if _, err := RunProduce(ctx, p, io.Discard); err != nil {
			t.Error(err)
		}
		b.caughtUp(t, 2)
	}()
	r, err := RunConsume(ctx, c, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	if fresh := int64(b.stored() - before); r.Messages != fresh || fresh == 0 {
		t.Errorf("%d came, %d read", fresh, r.Messages)
	}
	if r.Latency == nil || r.Latency.Count != r.Messages || r.Latency.Max > 60_000 {
		t.Errorf("latency %+v", r.Latency)
	}
}

// The consumer waits between pulls if the broker does not hold them.
func TestConsumeWithoutHoldingBroker(t *testing.T) { virtual.Test(t, testConsumeWithoutHoldingBroker) }

func testConsumeWithoutHoldingBroker(t *testing.T) {
	b := startBroker(t, &broker{known: true})
	c := consumeOn(b)
	c.Follow, c.Duration = true, 700*time.Millisecond
	r, err := RunConsume(context.Background(), c, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	if r.EmptyPulls == 0 || r.EmptyPulls > 2*9 {
		t.Errorf("%d empty pulls of 2 queues in 700 ms", r.EmptyPulls)
	}
}
