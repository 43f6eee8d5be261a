// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package clientprom exports metrics of producers and consumers to Prometheus.
//
//	metrics, err := clientprom.New(prometheus.DefaultRegisterer)
//	...
//	producer, err := client.NewProducer(client.TraceWith(metrics), ...)
//
// The histogram goddard_client_send_seconds measures the time to send a message, and goddard_client_handle_seconds
// measures the time to handle a message. Both have the labels topic and code. The code is 0 for success, and
// otherwise the value of [client.CodeOf].
package clientprom

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/client"
)

// New returns a tracer for [client.TraceWith] that updates Prometheus metrics, and registers these metrics with
// registry. Use one tracer for all clients of a process, because the metrics can be registered only once.
func New(registry prometheus.Registerer) (client.Tracer, error) {
	histogram := func(name, help string) *prometheus.HistogramVec {
		return prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: name, Help: help, Buckets: prometheus.ExponentialBuckets(0.0005, 4, 9), // to 33 s
		}, []string{"topic", "code"})
	}
	t := tracer{
		sent:    histogram("goddard_client_send_seconds", "Time to send a message, including retries."),
		handled: histogram("goddard_client_handle_seconds", "Time to handle a message."),
	}
	for _, h := range []*prometheus.HistogramVec{t.sent, t.handled} {
		if err := registry.Register(h); err != nil {
			return nil, fmt.Errorf("register metrics of the client: %w", err)
		}
	}
	return t, nil
}

type tracer struct{ sent, handled *prometheus.HistogramVec }

// started is the context key of a message's start.
type started struct{}

type start struct {
	topic string
	at    time.Time
}

// SendStart stores the start time in the context.
func (t tracer) SendStart(ctx context.Context, m *client.Message) context.Context {
	return context.WithValue(ctx, started{}, start{m.Topic, time.Now()})
}

// SendEnd updates goddard_client_send_seconds.
func (t tracer) SendEnd(ctx context.Context, _ client.SendResult, err error) {
	observe(ctx, t.sent, err)
}

// HandleStart stores the start time in the context.
func (t tracer) HandleStart(ctx context.Context, m *client.Received) context.Context {
	return context.WithValue(ctx, started{}, start{m.Topic, time.Now()})
}

// HandleEnd updates goddard_client_handle_seconds.
func (t tracer) HandleEnd(ctx context.Context, err error) { observe(ctx, t.handled, err) }

func observe(ctx context.Context, h *prometheus.HistogramVec, err error) {
	if s, ok := ctx.Value(started{}).(start); ok {
		h.WithLabelValues(s.topic, strconv.Itoa(int(client.CodeOf(err)))).Observe(time.Since(s.at).Seconds())
	}
}
