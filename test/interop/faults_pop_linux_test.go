// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
	"github.com/goddard-mq/goddard/test/interop/rig"
)

// popLoad is a topic with a producer and POP consumers. They use the protocol directly, because the checks need the outcome of each ack.
// Each request goes to any server of the group.
type popLoad struct {
	f       *faults
	topic   string
	group   string // of brokers
	ordered bool
	client  *remoting.Client
	enough  atomic.Bool // no more messages are sent
	stop    func()

	mu       sync.Mutex
	pending  map[string]bool      // messages that were stored, and for which no ack was sent
	handled  map[string]bool      // an ack was sent
	timely   map[string]time.Time // when an ack succeeded within the invisible time
	offsets  map[place]bool       // an ack was sent
	received int
}

const popInvisible = 4000 // ms

func (f *faults) startPop(topic, group string, ordered bool) *popLoad {
	f.t.Helper()
	rig.Goddard(f.t, "topic", "create", topic, "-n", f.NameServer(), "--broker", group, "--queues", "2")
	rig.Goddard(f.t, "group", "create", topic+"Group", "-n", f.NameServer(), "--retry-max", "1000000")
	l := &popLoad{f: f, topic: topic, group: group, ordered: ordered, client: remoting.NewClient(nil, nil, remoting.DefaultConfig()),
		pending: map[string]bool{}, handled: map[string]bool{}, timely: map[string]time.Time{}, offsets: map[place]bool{}}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	for _, step := range []func(context.Context){l.send, l.consume, l.consume, l.consume} {
		running.Go(func() {
			for ; ctx.Err() == nil; pause(20) {
				step(ctx)
			}
		})
	}
	l.stop = func() { cancel(); running.Wait(); _ = l.client.Close() }
	f.t.Cleanup(l.stop)
	return l
}

// call returns the response to a request if it has succeeded, else nil.
func (l *popLoad) call(ctx context.Context, cmd *remoting.Command) *remoting.Command {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	resp, err := l.client.Call(ctx, l.f.Broker(rand.IntN(3), l.group), cmd)
	if err != nil || resp.Code != protocol.Success {
		return nil
	}
	return resp
}

func (l *popLoad) send(ctx context.Context) {
	body := message.NewUniqueID()
	var fields header.Fields
	for name, value := range map[string]any{"a": "Pop", "b": l.topic, "c": "none", "d": 2, "e": rand.IntN(2), "f": 0, "g": time.Now().UnixMilli(), "h": 0} {
		fields.Add(name, fmt.Sprint(value))
	}
	if l.enough.Load() || l.call(ctx, &remoting.Command{Code: protocol.SendMessageV2, Fields: fields, Body: []byte(body)}) == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.handled[body] {
		l.pending[body] = true
	}
}

// consume pops messages and acknowledges most of them.
func (l *popLoad) consume(ctx context.Context) {
	began := time.Now()
	resp := l.call(ctx, &remoting.Command{Code: protocol.PopMessage, Header: header.Of(&protocol.PopHeader{ConsumerGroup: l.topic + "Group",
		Topic: l.topic, QueueID: protocol.AnyQueue, MaxMessages: 32, InvisibleTime: popInvisible, PollTime: 500, Order: l.ordered})})
	if resp == nil {
		return
	}
	var head protocol.PopResponse
	records, err := message.DecodeAll(resp.Body)
	if err == nil {
		err = header.Decode(resp.Fields, &head)
	}
	if err != nil {
		l.f.t.Errorf("%s: %v", l.topic, err)
		return
	}
	l.checkDelivery(records, began)
	for _, r := range records {
		own, _ := message.FindProperty(r.Properties, message.PropPopCK)
		if m, err := head.Handle(l.group, protocol.NotRetried, r.QueueID, r.QueueOffset, string(own)); err != nil {
			l.f.t.Errorf("%s: %v", l.topic, err)
		} else {
			l.handle(ctx, string(r.Body), m.Handle)
		}
	}
}

func (l *popLoad) checkDelivery(records []message.Record, began time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := map[place]bool{}
	for _, r := range records {
		l.received++
		if at, ok := l.timely[string(r.Body)]; ok && at.Before(began) {
			l.f.t.Errorf("%s: message %s is delivered %v after its ack", l.topic, r.Body, began.Sub(at))
		}
		if !l.ordered {
			continue
		}
		for before := (place{l.topic, int(r.QueueID), r.QueueOffset - 1}); before.offset >= max(r.QueueOffset-64, 0); before.offset-- {
			if !l.offsets[before] && !now[before] {
				l.f.t.Errorf("%s: offset %d is delivered before %v is acknowledged", l.topic, r.QueueOffset, before)
			}
		}
		now[place{l.topic, int(r.QueueID), r.QueueOffset}] = true
	}
}

// handle acknowledges a message, or gives it back, or forgets it.
func (l *popLoad) handle(ctx context.Context, body string, h protocol.ReceiptHandle) {
	group := l.topic + "Group"
	ack := protocol.AckHeader{ConsumerGroup: group, Topic: h.StoredTopic(group, l.topic), QueueID: h.QueueID, Offset: h.Offset, ExtraInfo: h.String()}
	switch n := rand.IntN(200); {
	case n == 0:
		return
	case n < 10:
		l.call(ctx, &remoting.Command{Code: protocol.ChangeMessageInvisibleTime, Header: header.Of(&protocol.ChangeInvisibleHeader{AckHeader: ack})})
		return
	}
	l.mu.Lock()
	l.handled[body], l.offsets[place{l.topic, int(h.QueueID), h.Offset}] = true, true
	delete(l.pending, body)
	l.mu.Unlock()
	for time.Now().UnixMilli() < h.VisibleAt() && ctx.Err() == nil {
		if l.call(ctx, &remoting.Command{Code: protocol.AckMessage, Header: header.Of(&ack)}) == nil {
			pause(50)
			continue
		}
		l.mu.Lock()
		if now := time.Now(); now.UnixMilli() < h.VisibleAt() {
			l.timely[body] = now
		}
		l.mu.Unlock()
		return
	}
}

// check ends the load when all messages are consumed.
func (l *popLoad) check() {
	t := l.f.t
	t.Helper()
	l.enough.Store(true)
	missing := 0
	eventually(t, 4*time.Minute, func() string { return fmt.Sprintf("%s: %d messages are missing", l.topic, missing) }, func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		missing = len(l.pending)
		return missing == 0 && len(l.timely) > 0
	})
	l.stop()
	t.Logf("%s: %d messages in %d deliveries, none lost; %d acknowledged in time", l.topic, len(l.handled), l.received, len(l.timely))
}
