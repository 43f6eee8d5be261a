// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package api

// The memory budget of HTTP requests. A request reserves before it reads its body or messages, and releases when its response is written.
// Operations without messages reserve nothing, so an operator can act while memory is short.

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/messagesearch"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/budget/metered"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Brokers do not tell the size of messages in advance, so reads reserve enough for bodies of 4 MiB, the default limit.
const (
	messageMemory = 12 << 20 // one message at a time: as stored, decompressed, and as text
	SearchMemory  = messagesearch.PageReaders * 4 << 20
	bodyCopies    = 3                // of a request: as read, in the JSON decoder, and as a message
	memoryWait    = 20 * time.Second // shorter than the server's limit for reading a request
)

// Reads marks an operation that reads messages, one at a time.
func (o *Operation) Reads() *Operation {
	o.memory = messageMemory
	return o
}

// MeteredWriter is a response with the memory of its request.
type MeteredWriter struct {
	http.ResponseWriter
	conn   *metered.Conn
	memory budget.Reservation
	reads  ReadMemory // manages the field memory while the request reads messages
}

// ReadMemory is the memory of a request or job that reads messages from brokers. It implements messageadmin.Memory.
type ReadMemory struct {
	Turns       *budget.Turns
	Reservation *budget.Reservation
	resends     bool // the messages are only sent again, so they are not decompressed
	Turn        int  // bytes that are taken from turns
	Kept        int  // bytes that stay reserved during writes, because the messages are still in use
}

// grow waits for a turn, and then for the memory. It does nothing if m is nil.
func (m *ReadMemory) grow(ctx context.Context, bytes int) error {
	if m == nil {
		return nil
	}
	m.endTurn() // a caller that waited with a turn could block the others forever
	var err error
	if m.Turn, err = m.Turns.Take(ctx, bytes); err != nil {
		return err
	}
	if err := m.Reservation.GrowOrWait(ctx, m.Turn); err != nil {
		return errors.Join(err, ctx.Err())
	}
	return nil
}

// Reserve implements messageadmin.Memory.
func (m *ReadMemory) Reserve(ctx context.Context) error {
	m.Keep(nil)
	return m.grow(ctx, messageMemory)
}

// Keep implements messageadmin.Memory.
func (m *ReadMemory) Keep(msgs []*messageadmin.Stored) {
	need := 0
	for _, stored := range msgs {
		need += bodyCopies * (len(stored.Body) + len(stored.Properties))
		if stored.SysFlag&message.FlagCompressed != 0 && !m.resends {
			need = m.Turn // the size of the content is not known yet
		}
	}
	m.Kept = min(need, m.Turn)
	m.Reservation.Set(m.Kept)
	m.Turns.Return(m.Turn - m.Kept)
	m.Turn = m.Kept
}

// endTurn gives back the turn, but not the memory. It is for a request that no longer waits for a broker.
func (m *ReadMemory) endTurn() {
	if m.Turn > 0 {
		m.Turns.Return(m.Turn)
		m.Turn = 0
	}
}

// WithinBudget returns a handler that releases the memory of each request.
func WithinBudget(serve func(*MeteredWriter, *http.Request)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		conn := metered.FromContext(r.Context())
		m := &MeteredWriter{ResponseWriter: w, conn: conn, memory: conn.Reservation()}
		defer m.reads.endTurn()
		defer m.memory.Release()
		serve(m, r)
	})
}

// Write replaces the estimate of the request by what waits for the client.
func (w *MeteredWriter) Write(b []byte) (int, error) {
	w.reads.endTurn() // so that a slow client does not keep others from reading
	w.memory.Set(max(w.reads.Kept, len(b)))
	defer w.memory.Set(w.reads.Kept)
	return w.ResponseWriter.Write(b)
}

// Unwrap is for http.ResponseController.
func (w *MeteredWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// errNoMemory is the response to a request that has waited for memory for memoryWait.
var errNoMemory = apierror.Refused(http.StatusTooManyRequests, "the server's memory for messages is in use: try again later, or give the server more with --memory")

// reserve waits for memory.
func (c *Call) reserve(ctx context.Context, bytes int) error {
	if c.Memory.GrowBefore(ctx, bytes, time.Now().Add(memoryWait)) != nil {
		return errNoMemory
	}
	return nil
}

// ReserveReads waits for the memory for messages that the request will read from brokers.
func (c *Call) ReserveReads(ctx context.Context, bytes int) error {
	ctx, cancel := context.WithTimeout(ctx, memoryWait)
	defer cancel()
	if c.Reads.grow(ctx, bytes) != nil {
		return errNoMemory
	}
	return nil
}

// JobMemory returns the memory for a resend job, which outlasts its request. The job must call release at its end.
func (c *Call) JobMemory(name string) (memory *ReadMemory, release func()) {
	account := c.Budget.Open(budget.Peer{Kind: "http", Addr: name})
	if c.Users.Directory.Guard() != nil {
		account.SetUser(c.User.Name)
	}
	memory = &ReadMemory{Turns: c.Turns, Reservation: new(account.Reservation()), resends: true}
	return memory, func() {
		account.Close()
		memory.endTurn()
	}
}

// DecodeWithinBudget reserves the memory of an operation, and then reads its parameters.
func (c *Call) DecodeWithinBudget(w *MeteredWriter, r *http.Request, o *Operation) (any, error) {
	if c.Users.Directory.Guard() != nil {
		w.conn.SetUser(c.User.Name)
	}
	c.Memory = &w.memory
	w.reads = ReadMemory{Turns: c.Turns, Reservation: &w.memory}
	c.Reads = &w.reads
	body := r.ContentLength
	if body < 0 || body > o.MaxBody {
		body = o.MaxBody
	}
	need := o.memory + bodyCopies*int(body)
	var err error
	if o.memory > 0 {
		err = c.ReserveReads(r.Context(), need)
	} else if o.MaxBody != maxPlainBody || !c.Memory.GrowControl(need) {
		err = c.reserve(r.Context(), need)
	}
	if err != nil {
		return nil, err
	}
	if len(o.Media) > 0 {
		w.reads.Kept = w.reads.Turn
	}
	w.conn.Await()
	defer w.conn.EndAwait()
	now := c.Now().In(c.Zone)
	in, err := o.Decode(w.ResponseWriter, r, now)
	if o.hasTimes() {
		c.Clock = clockOf(in, nil, now)
	}
	return in, err
}
