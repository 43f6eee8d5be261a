// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"maps"
)

// Tracer observes the messages of a producer or consumer, for tracing and metrics. Package clientotel provides a Tracer
// for OpenTelemetry, and package clientprom provides one for Prometheus. Use the option [TraceWith] to add a Tracer to
// a client.
//
// The methods are called concurrently and must not block.
type Tracer interface {
	// SendStart is called before a message is sent. m is a copy of the application's message. The tracer may add
	// properties to m, and consumers receive them. The returned context is passed to SendEnd.
	SendStart(ctx context.Context, m *Message) context.Context
	// SendEnd is called with the result of the send. For a transactional message, it is called after the local
	// transaction. For a request-reply call ([Producer.Request]), it is called after the reply.
	SendEnd(ctx context.Context, r SendResult, err error)
	// HandleStart is called for each message before a handler receives it. The returned context is passed to HandleEnd.
	//
	// A handler that is called with one message gets the returned context too. A handler that is called with several
	// messages gets the original context, without the changes of any tracer.
	HandleStart(ctx context.Context, m *Received) context.Context
	// HandleEnd is called with the context returned by HandleStart and the result of the handler.
	HandleEnd(ctx context.Context, err error)
}

// TraceWith adds tracers, which observe every message that the client sends or handles.
func TraceWith(t ...Tracer) TraceOption { return tracersOption(t) }

type tracersOption []Tracer

func (o tracersOption) applyProducer(c *producerConfig) { c.tracers = append(c.tracers, o...) }
func (o tracersOption) applyConsumer(c *consumerConfig) { c.tracers = append(c.tracers, o...) }

type tracers []Tracer

// sendStart calls SendStart of each tracer, and returns the message to send. That message is a copy of m, so that the
// tracers can add properties without changing the application's message. Without tracers, it is m itself.
func (t tracers) sendStart(ctx context.Context, m *Message) (context.Context, *Message) {
	if len(t) == 0 || m == nil {
		return ctx, m
	}
	own := *m
	own.Properties = map[string]string{}
	maps.Copy(own.Properties, m.Properties)
	for _, tracer := range t {
		ctx = tracer.SendStart(ctx, &own)
	}
	return ctx, &own
}

func (t tracers) sendEnd(ctx context.Context, m *Message, r SendResult, err error) {
	if m == nil {
		return
	}
	for _, tracer := range t {
		tracer.SendEnd(ctx, r, err)
	}
}

// handleStart tells each tracer that a handler is about to receive the messages in batch. It returns the context to
// pass to the handler, and a function that the caller must call with the handler's result.
func (t tracers) handleStart(ctx context.Context, batch []*Received) (handler context.Context, end func(error)) {
	if len(t) == 0 {
		return ctx, func(error) {}
	}
	started := make([]context.Context, len(batch))
	for i, m := range batch {
		started[i] = ctx
		for _, tracer := range t {
			started[i] = tracer.HandleStart(started[i], m)
		}
	}
	if len(batch) == 1 {
		ctx = started[0]
	}
	return ctx, func(err error) {
		for i := range started {
			for _, tracer := range t {
				tracer.HandleEnd(started[i], errorOf(err, i))
			}
		}
	}
}
