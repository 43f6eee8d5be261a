// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package clientotel connects producers and consumers with OpenTelemetry.
//
//	tracer := clientotel.New(nil, nil)
//	producer, err := client.NewProducer(client.TraceWith(tracer), ...)
//
// Each message that is sent or handled gets a span. The trace context is carried in the properties of the message,
// so the span of the handler belongs to the same trace as the span of the sender. The span attributes follow
// version 1.44 of OpenTelemetry's semantic conventions.
package clientotel

import (
	"context"
	"strconv"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	semconv "go.opentelemetry.io/otel/semconv/v1.44.0"
	"go.opentelemetry.io/otel/trace"

	"github.com/goddard-mq/goddard/client"
)

const scope = "github.com/goddard-mq/goddard/client/clientotel"

// New returns a tracer for [client.TraceWith] that creates OpenTelemetry spans with provider, and writes the trace
// context into messages with propagator. If either argument is nil, New uses the global value from package otel,
// which applications usually set at startup. One tracer can serve many clients.
func New(provider trace.TracerProvider, propagator propagation.TextMapPropagator) client.Tracer {
	if provider == nil {
		provider = otel.GetTracerProvider()
	}
	if propagator == nil {
		propagator = otel.GetTextMapPropagator()
	}
	return tracer{provider.Tracer(scope, trace.WithSchemaURL(semconv.SchemaURL)), propagator}
}

type tracer struct {
	spans      trace.Tracer
	propagator propagation.TextMapPropagator
}

// SendStart starts the span of a message and adds its context to the properties.
func (t tracer) SendStart(ctx context.Context, m *client.Message) context.Context {
	ctx, _ = t.spans.Start(ctx, "send "+m.Topic, trace.WithSpanKind(trace.SpanKindProducer),
		trace.WithAttributes(attributes(semconv.MessagingOperationTypeSend, m.Topic, m.Tag, m.Keys, len(m.Body))...))
	t.propagator.Inject(ctx, propagation.MapCarrier(m.Properties))
	return ctx
}

// SendEnd ends the span.
func (t tracer) SendEnd(ctx context.Context, r client.SendResult, err error) {
	span := trace.SpanFromContext(ctx)
	if r.Stored() {
		span.SetAttributes(semconv.MessagingMessageID(r.ID), semconv.MessagingDestinationPartitionID(strconv.Itoa(r.Queue.ID)))
	}
	end(span, err)
}

// HandleStart starts the span of a handler as a part of the sender's trace.
func (t tracer) HandleStart(ctx context.Context, m *client.Received) context.Context {
	ctx = t.propagator.Extract(ctx, propagation.MapCarrier(m.Properties()))
	ctx, _ = t.spans.Start(ctx, "process "+m.Topic, trace.WithSpanKind(trace.SpanKindConsumer),
		trace.WithAttributes(append(attributes(semconv.MessagingOperationTypeProcess, m.Topic, m.Tag, m.Keys(), len(m.Body)),
			semconv.MessagingMessageID(m.ID), semconv.MessagingDestinationPartitionID(strconv.Itoa(m.Queue.ID)),
			attribute.Int("messaging.message.delivery_attempt", m.Attempt))...))
	return ctx
}

// HandleEnd ends the span.
func (t tracer) HandleEnd(ctx context.Context, err error) { end(trace.SpanFromContext(ctx), err) }

func end(span trace.Span, err error) {
	if err != nil {
		span.RecordError(err)
		span.SetAttributes(semconv.ErrorType(err))
		span.SetStatus(codes.Error, err.Error())
	}
	span.End()
}

// attributes returns the attributes defined by OpenTelemetry's conventions for messaging.
func attributes(operation attribute.KeyValue, topic, tag string, keys []string, size int) []attribute.KeyValue {
	all := []attribute.KeyValue{
		semconv.MessagingSystemRocketMQ, operation, semconv.MessagingOperationName(operation.Value.AsString()),
		semconv.MessagingDestinationName(topic), semconv.MessagingMessageBodySize(size),
	}
	if tag != "" {
		all = append(all, semconv.MessagingRocketMQMessageTag(tag))
	}
	if len(keys) > 0 {
		all = append(all, semconv.MessagingRocketMQMessageKeys(keys...))
	}
	return all
}
