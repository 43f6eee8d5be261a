// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// BenchmarkConsume measures the way of a message from the connection through the handler. The broker, which answers each pull
// with the same 32 messages of 1 KiB, needs little of the time.
func BenchmarkConsume(b *testing.B) {
	const perPull = 32
	const properties = "KEYS\x01order-4711\x02TAGS\x01created\x02UNIQ_KEY\x017F000001000000000000000000000001\x02WAIT\x01true\x02region\x01north"
	var body []byte
	for i := range perPull {
		body = message.AppendRecord(body, &message.Record{
			Topic: []byte("T"), QueueOffset: int64(i), Body: make([]byte, 1024), Properties: []byte(properties),
		})
	}
	s := newScripted(b, "a")
	s.brokers["a"].on(protocol.PullMessage, func(x *remoting.Exchange) {
		var h protocol.PullRequest
		if _ = h.Decode(x.Request.Fields); string(h.Topic) == "T" && h.QueueID == 0 {
			x.ReplyTo().Send(&remoting.Command{Header: &protocol.PullResponse{MaxOffset: 1 << 40, NextBeginOffset: h.QueueOffset + perPull}, Body: body})
		}
	})
	var n atomic.Int64
	done, count := make(chan struct{}), int64(b.N)
	b.ReportAllocs()
	b.ResetTimer()
	s.consumer(func(context.Context, *Received) error {
		if n.Add(1) == count {
			close(done)
		}
		return nil
	}, CachedSpan(1<<30)) // the offsets in the messages do not increase
	<-done
}
