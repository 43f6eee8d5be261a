// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package outlet

import (
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"

	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/budget/metered"
)

// Response is the response stream of one call.
type Response struct {
	stream   grpc.ServerStream
	conn     *metered.Conn
	memory   *budget.Reservation // of all messages; nil after SendLast
	queued   []*release
	complete bool
}

// Begin returns a response, which takes over the memory of its messages. memory may be nil. The caller must call End.
func Begin(stream grpc.ServerStream, conn *metered.Conn, memory *budget.Reservation) *Response {
	// Package grpc would compress like the client, into buffers that nobody tracks. Every client accepts this encoding.
	_ = grpc.SetSendCompressor(stream.Context(), encoding.Identity)
	return &Response{stream: stream, conn: conn, memory: memory}
}

// Send queues a part, and blocks while earlier parts wait for the client. It takes over memory that only this part needs, which may be nil.
func (r *Response) Send(p Part, memory *budget.Reservation) error {
	r.conn.Await()
	defer r.conn.EndAwait()
	if memory == nil || memory.Used() == 0 {
		return r.stream.SendMsg(tracked{Part: p})
	}
	pool := &release{conn: r.conn, memory: memory}
	r.queued = append(r.queued, pool)
	r.conn.Await()
	err := r.stream.SendMsg(tracked{p, pool})
	if err == nil {
		pool.mark(sent)
	}
	return err
}

// SendLast queues the last part. When that is written, the memory of the response is released.
func (r *Response) SendLast(p Part) error {
	err := r.Send(p, r.memory)
	r.memory, r.complete = nil, err == nil
	return err
}

// End releases the memory of a response that has failed. Package grpc drops the parts of a cancelled call, not always through their pools, and
// only when it is not blocked in a write.
func (r *Response) End() {
	if r.complete && r.stream.Context().Err() == nil {
		return
	}
	r.conn.AfterWrite(func() {
		for _, pool := range r.queued {
			pool.mark(sent | freed)
		}
		if r.memory != nil {
			r.memory.Release()
		}
	})
}

// Conditions of a release. The buffer of a failed send is freed at once, while earlier parts may still wait.
const (
	sent = 1 << iota
	freed
)

// release is the pool of one buffer (mem.BufferPool).
type release struct {
	conn   *metered.Conn
	memory *budget.Reservation
	state  atomic.Int32
}

func (*release) Get(n int) *[]byte { return new(make([]byte, n)) }
func (r *release) Put(*[]byte)     { r.mark(freed) }

// mark records conditions, and releases the memory when both are met for the first time.
func (r *release) mark(conditions int32) {
	if before := r.state.Or(conditions); before != sent|freed && before|conditions == sent|freed {
		r.memory.Release()
		r.conn.EndAwait()
	}
}
