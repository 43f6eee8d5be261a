// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client_test

import (
	"bytes"
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/testcluster"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// markingTracer gives each message a property, and counts the stored messages.
type markingTracer struct {
	client.Tracer
	stored atomic.Int64
}

func (*markingTracer) SendStart(ctx context.Context, m *client.Message) context.Context {
	m.Properties["traced"] = "tag " + m.Tag
	return ctx
}

func (m *markingTracer) SendEnd(_ context.Context, r client.SendResult, _ error) {
	if r.Stored() {
		m.stored.Add(1)
	}
}

func TestMergedMessagesArrive(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := testcluster.Start(t, testcluster.Config{Brokers: 1})
		tracer := new(markingTracer)
		namespace := client.Namespace("test")
		p := producer(t, c, namespace, client.TraceWith(tracer))
		send(t, p, &client.Message{Topic: "T", Body: []byte("creates the topic")})
		readAll(t, c, "T", namespace)
		send(t, p, &client.Message{Topic: "T", Body: []byte("gets the offer")})

		sent := make([]*client.Message, 20)
		results := make([]client.SendResult, len(sent))
		client.Burst(t, p, func() {
			for i := range sent {
				// The longer bodies are compressed. Otherwise they would not fit into one request.
				sent[i] = &client.Message{Topic: "T", Tag: fmt.Sprint(i), Body: bytes.Repeat([]byte{'x'}, 1+1000*i)}
				p.SendAsync(t.Context(), sent[i], func(r client.SendResult, err error) {
					results[i] = r
					if err != nil {
						t.Error(err)
					}
				})
			}
		})
		if err := p.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		byID := map[string]*client.Received{}
		for _, m := range readAll(t, c, "T", namespace) {
			byID[m.ID] = m
		}
		if len(byID) != 2+len(sent) || tracer.stored.Load() != int64(len(byID)) {
			t.Fatalf("%d messages are stored, and %d are traced", len(byID), tracer.stored.Load())
		}
		for i, r := range results {
			m := byID[r.ID]
			if m == nil || !bytes.Equal(m.Body, sent[i].Body) || m.Property("traced") != "tag "+sent[i].Tag ||
				m.Queue != r.Queue || m.Offset != r.Offset || m.OffsetID() != r.OffsetID {
				t.Errorf("message %d has the result %+v, and is stored as %+.60v", i, r, m)
			}
			if r.Queue != results[0].Queue {
				t.Errorf("message %d has left the queue of its burst", i)
			}
		}
	})
}
