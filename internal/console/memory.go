// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

// The memory budget of HTTP requests. A request reserves before it reads its body or messages, and releases when its response is written.
// Operations without messages reserve nothing, so an operator can act while memory is short.

import (
	"context"
	"net/http"
	"time"

	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/budget/metered"
)

// Brokers do not tell the size of messages in advance, so reads reserve enough for bodies of 4 MiB, the default limit.
const (
	messageMemory = 12 << 20 // one message at a time: as stored, decompressed, and as text
	searchMemory  = searchQueues * 4 << 20
	bodyCopies    = 3                // of a request: as read, in the JSON decoder, and as a message
	memoryWait    = 20 * time.Second // shorter than the server's limit for reading a request
)

// reads marks an operation that reads messages, one at a time.
func (o *operation) reads() *operation {
	o.memory = messageMemory
	return o
}

// meteredWriter is a response with the memory of its request.
type meteredWriter struct {
	http.ResponseWriter
	conn   *metered.Conn
	memory budget.Reservation
	kept   int // bytes that stay reserved during writes, because the operation goes on reading messages
}

// withinBudget returns a handler that releases the memory of each request.
func withinBudget(serve func(*meteredWriter, *http.Request)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		conn := metered.FromContext(r.Context())
		m := &meteredWriter{ResponseWriter: w, conn: conn, memory: conn.Reservation()}
		defer m.memory.Release()
		serve(m, r)
	})
}

// Write replaces the estimate of the request by what waits for the client.
func (w *meteredWriter) Write(b []byte) (int, error) {
	w.memory.Set(max(w.kept, len(b)))
	return w.ResponseWriter.Write(b)
}

// Unwrap is for http.ResponseController.
func (w *meteredWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// reserve waits for memory.
func (c *call) reserve(ctx context.Context, bytes int) error {
	if c.memory.GrowBefore(ctx, bytes, time.Now().Add(memoryWait)) != nil {
		return refused(http.StatusTooManyRequests, "the server's memory for messages is in use: try again later, or give the server more with --memory")
	}
	return nil
}

// decodeWithinBudget reserves the memory of an operation, and then reads its parameters.
func (c *call) decodeWithinBudget(w *meteredWriter, r *http.Request, o *operation) (any, error) {
	if c.users.directory.Guard() != nil {
		w.conn.SetUser(c.user.Name)
	}
	c.memory = &w.memory
	body := r.ContentLength
	if body < 0 || body > o.maxBody {
		body = o.maxBody
	}
	need := o.memory + bodyCopies*int(body)
	if control := o.memory == 0 && o.maxBody == maxPlainBody; !control || !c.memory.GrowControl(need) {
		if err := c.reserve(r.Context(), need); err != nil {
			return nil, err
		}
	}
	if len(o.media) > 0 {
		w.kept = o.memory
	}
	w.conn.Await()
	defer w.conn.EndAwait()
	return o.decode(w.ResponseWriter, r, c.cfg.Now().In(c.zone))
}
