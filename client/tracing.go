// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
	"github.com/goddard-mq/goddard/internal/wire/trace"
)

// TraceOption is an option of [NewProducer] and [NewConsumer].
type TraceOption interface {
	ProducerOption
	ConsumerOption
}

type traceOption string

func (o traceOption) applyProducer(c *producerConfig) { c.traceTopic = string(o) }
func (o traceOption) applyConsumer(c *consumerConfig) { c.traceTopic = string(o) }

// Trace makes the client record an event in a trace topic for every message that it sends or handles. Tools such as
// 'goddard message trace' read these events. By default, no trace is recorded. The option corresponds to enableMsgTrace
// and customizedTraceTopic in RocketMQ's Java client.
//
// An empty topic name selects RMQ_SYS_TRACE_TOPIC. Brokers create that topic if they have the setting
// traceTopicEnable=true.
//
// Trace events are sent in the background, so sends and handlers never wait for them. Events that cannot be sent in
// time are dropped, and their number is logged.
func Trace(topic string) TraceOption {
	if topic == "" {
		topic = protocol.TopicTrace
	}
	return traceOption(topic)
}

const (
	traceGroup = "_INNER_TRACE_PRODUCER"
	// traceBuffer is the maximum number of waiting events. Further events are dropped.
	traceBuffer = 2048
	// traceBatch is the number of waiting trace events that makes the tracer send them at once.
	traceBatch = 64
	// traceBytes and traceKeyBytes limit the body and the keys of one trace message. When either is reached, the next
	// event begins a new message.
	traceBytes    = 64 << 10
	traceKeyBytes = 16 << 10
	// traceInterval is how long an event waits for more events before it is sent.
	traceInterval = time.Second
	// traceCloseTimeout limits the time for sending the waiting events when the client is closed.
	traceCloseTimeout = 3 * time.Second
)

// tracer records events of messages and sends them to the trace topic. A nil tracer does nothing.
type tracer struct {
	topic, group string
	p            *Producer
	events       chan trace.Event
	dropped      atomic.Int64
	stop, done   chan struct{}
}

// newTracer returns a tracer that sends the events of a producer or consumer group to the given trace topic. An empty
// topic means that tracing is off, and the result is then nil.
func newTracer(cluster clusterConfig, topic, group string) (*tracer, error) {
	if topic == "" {
		return nil, nil
	}
	cfg := defaultProducer()
	cfg.cluster, cfg.group = cluster, traceGroup
	cfg.cluster.namespace = ""
	if cfg.cluster.instance != "" {
		cfg.cluster.instance += "-trace" // client ids must be unique
	}
	p, err := newProducer(cfg)
	if err != nil {
		return nil, err
	}
	t := &tracer{
		topic: topic, group: group, p: p,
		events: make(chan trace.Event, traceBuffer), stop: make(chan struct{}), done: make(chan struct{}),
	}
	go t.run()
	return t, nil
}

// close sends the waiting events, for at most traceCloseTimeout.
func (t *tracer) close() {
	if t == nil {
		return
	}
	close(t.stop)
	<-t.done
	_ = t.p.Close()
}

// add queues a trace event for sending. It does not block: if the buffer is full, it drops the event.
func (t *tracer) add(e trace.Event) {
	select {
	case t.events <- e:
	default:
		t.dropped.Add(1)
	}
}

func (t *tracer) run() {
	defer close(t.done)
	var waiting []trace.Event
	flush := func(ctx context.Context) {
		t.flush(ctx, waiting)
		waiting = waiting[:0]
	}
	timer := time.NewTimer(traceInterval)
	defer timer.Stop()
	for {
		select {
		case e := <-t.events:
			if waiting = append(waiting, e); len(waiting) == 1 {
				timer.Reset(traceInterval)
			}
			if len(waiting) == traceBatch {
				flush(context.Background())
			}
		case <-timer.C:
			flush(context.Background())
		case <-t.stop:
			ctx, cancel := context.WithTimeout(context.Background(), traceCloseTimeout)
			defer cancel()
			for n := len(t.events); n > 0; n-- {
				if waiting = append(waiting, <-t.events); len(waiting) == traceBatch {
					flush(ctx)
				}
			}
			flush(ctx)
			return
		}
	}
}

// flush sends events in as few messages as possible.
func (t *tracer) flush(ctx context.Context, events []trace.Event) {
	if dropped := t.dropped.Swap(0); dropped > 0 {
		t.p.s.cfg.logger.Warn("trace events dropped: too many waiting", "topic", t.topic, "group", t.group, "count", dropped)
	}
	for len(events) > 0 {
		m, n := &Message{Topic: t.topic}, 0
		known := map[string]bool{}
		for keyBytes := 0; n < len(events) && len(m.Body) < traceBytes && keyBytes < traceKeyBytes; n++ {
			e := &events[n]
			m.Body = trace.Append(m.Body, e)
			for _, key := range append(message.SplitKeys(e.Keys, ""), e.MessageID) {
				if key != "" && !known[key] {
					known[key] = true
					m.Keys = append(m.Keys, key)
					keyBytes += len(key) + 1
				}
			}
		}
		if _, err := t.p.Send(ctx, m); err != nil {
			t.p.s.cfg.logger.Warn("trace events dropped: cannot send them", "topic", t.topic, "group", t.group, "count", n, "err", err)
		}
		events = events[n:]
	}
}

// sendEvent returns the trace event that records the sending of m. The fields that are known only after the send, such
// as its duration, are left for tracer.messageSent to fill in.
func sendEvent(m *Message, id string) trace.Event {
	e := trace.Event{Kind: trace.Pub, Topic: m.Topic, MessageID: id, Tags: m.Tag, Keys: strings.Join(m.Keys, " "), Bytes: int64(len(m.Body)), HasSuccess: true}
	if !m.Delivery.Immediate() {
		e.Type = trace.Delay
	}
	return e
}

// messageSent records a trace event for each message of the send request o, which a broker has stored. It records
// nothing if that broker has tracing turned off. As in the Java client, failed sends are not traced.
func (t *tracer) messageSent(o *outgoing, addr string, took time.Duration, resp *remoting.Command, res *SendResult) {
	if t == nil || o.topic == t.topic || resp.Fields.Text(message.PropTraceOn) == "false" {
		return
	}
	// The response has one id for each message of a batch. If the broker has stored the whole batch as a single record
	// (an inner batch), there is only one id, which all messages share.
	ids := strings.Split(res.OffsetID, ",")
	for i, e := range o.events {
		e.Time, e.Region, e.Group, e.StoreHost = time.Now().Add(-took).UnixMilli(), res.Region, t.group, addr
		e.Cost, e.Success, e.OffsetID = took.Milliseconds(), resp.Code == protocol.Success, ids[min(i, len(ids)-1)]
		t.add(e)
	}
}

// handlerStarted records the trace event for passing m to a handler. It returns that event, or nil if tracing is off
// for the consumer or for m. The caller must pass the result to handlerFinished.
func (t *tracer) handlerStarted(m *Received) *trace.Event {
	if t == nil || m.Property(message.PropTraceOn) == "false" {
		return nil
	}
	e := trace.Event{
		Kind: trace.SubBefore, Time: time.Now().UnixMilli(), Region: m.Property(message.PropRegion), Group: t.group,
		RequestID: message.NewUniqueID(), MessageID: m.ID, Retries: int32(m.Attempt - 1), Keys: m.Property(message.PropKeys),
	}
	t.add(e)
	return &e
}

// handlerFinished records a trace event with err, the result of a handler. The first argument is the event that
// handlerStarted has returned. Nothing is recorded for ErrUnfinished, which means neither success nor failure.
func (t *tracer) handlerFinished(before *trace.Event, err error) {
	if before == nil || errors.Is(err, ErrUnfinished) {
		return
	}
	e := *before
	e.Kind, e.Time, e.Success, e.HasSuccess, e.HasCode = trace.SubAfter, time.Now().UnixMilli(), err == nil, true, true
	e.Cost = max(e.Time-before.Time, 0)
	switch {
	case errors.Is(err, errPanic):
		e.ReturnCode = trace.Threw
	case errors.Is(err, context.DeadlineExceeded):
		e.ReturnCode = trace.TimedOut
	case err != nil:
		e.ReturnCode = trace.Failed
	}
	t.add(e)
}
