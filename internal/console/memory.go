// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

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
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Brokers do not tell the size of messages in advance, so reads reserve enough for bodies of 4 MiB, the default limit.
const (
	messageMemory = 12 << 20 // one message at a time: as stored, decompressed, and as text
	searchMemory  = messagesearch.PageReaders * 4 << 20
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
	reads  readMemory // manages the field memory while the request reads messages
}

// readMemory is the memory of a request or job that reads messages from brokers. It implements messageadmin.Memory.
type readMemory struct {
	turns       *budget.Turns
	reservation *budget.Reservation
	resends     bool // the messages are only sent again, so they are not decompressed
	turn        int  // bytes that are taken from turns
	kept        int  // bytes that stay reserved during writes, because the messages are still in use
}

// grow waits for a turn, and then for the memory. It does nothing if m is nil.
func (m *readMemory) grow(ctx context.Context, bytes int) error {
	if m == nil {
		return nil
	}
	m.endTurn() // a caller that waited with a turn could block the others forever
	var err error
	if m.turn, err = m.turns.Take(ctx, bytes); err != nil {
		return err
	}
	if err := m.reservation.GrowOrWait(ctx, m.turn); err != nil {
		return errors.Join(err, ctx.Err())
	}
	return nil
}

// Reserve implements messageadmin.Memory.
func (m *readMemory) Reserve(ctx context.Context) error {
	m.Keep(nil)
	return m.grow(ctx, messageMemory)
}

// Keep implements messageadmin.Memory.
func (m *readMemory) Keep(msgs []*messageadmin.Stored) {
	need := 0
	for _, stored := range msgs {
		need += bodyCopies * (len(stored.Body) + len(stored.Properties))
		if stored.SysFlag&message.FlagCompressed != 0 && !m.resends {
			need = m.turn // the size of the content is not known yet
		}
	}
	m.kept = min(need, m.turn)
	m.reservation.Set(m.kept)
	m.turns.Return(m.turn - m.kept)
	m.turn = m.kept
}

// endTurn gives back the turn, but not the memory. It is for a request that no longer waits for a broker.
func (m *readMemory) endTurn() {
	if m.turn > 0 {
		m.turns.Return(m.turn)
		m.turn = 0
	}
}

// withinBudget returns a handler that releases the memory of each request.
func withinBudget(serve func(*meteredWriter, *http.Request)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		conn := metered.FromContext(r.Context())
		m := &meteredWriter{ResponseWriter: w, conn: conn, memory: conn.Reservation()}
		defer m.reads.endTurn()
		defer m.memory.Release()
		serve(m, r)
	})
}

// Write replaces the estimate of the request by what waits for the client.
func (w *meteredWriter) Write(b []byte) (int, error) {
	w.reads.endTurn() // so that a slow client does not keep others from reading
	w.memory.Set(max(w.reads.kept, len(b)))
	defer w.memory.Set(w.reads.kept)
	return w.ResponseWriter.Write(b)
}

// Unwrap is for http.ResponseController.
func (w *meteredWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// errNoMemory is the response to a request that has waited for memory for memoryWait.
var errNoMemory = refused(http.StatusTooManyRequests, "the server's memory for messages is in use: try again later, or give the server more with --memory")

// reserve waits for memory.
func (c *call) reserve(ctx context.Context, bytes int) error {
	if c.memory.GrowBefore(ctx, bytes, time.Now().Add(memoryWait)) != nil {
		return errNoMemory
	}
	return nil
}

// reserveReads waits for the memory for messages that the request will read from brokers.
func (c *call) reserveReads(ctx context.Context, bytes int) error {
	ctx, cancel := context.WithTimeout(ctx, memoryWait)
	defer cancel()
	if c.reads.grow(ctx, bytes) != nil {
		return errNoMemory
	}
	return nil
}

// jobMemory returns the memory for a resend job, which outlasts its request. The job must call release at its end.
func (c *call) jobMemory(name string) (memory *readMemory, release func()) {
	account := c.cfg.Memory.Open(budget.Peer{Kind: "http", Addr: name})
	if c.users.directory.Guard() != nil {
		account.SetUser(c.user.Name)
	}
	memory = &readMemory{turns: c.turns, reservation: new(account.Reservation()), resends: true}
	return memory, func() {
		account.Close()
		memory.endTurn()
	}
}

// decodeWithinBudget reserves the memory of an operation, and then reads its parameters.
func (c *call) decodeWithinBudget(w *meteredWriter, r *http.Request, o *operation) (any, error) {
	if c.users.directory.Guard() != nil {
		w.conn.SetUser(c.user.Name)
	}
	c.memory = &w.memory
	w.reads = readMemory{turns: c.turns, reservation: &w.memory}
	c.reads = &w.reads
	body := r.ContentLength
	if body < 0 || body > o.maxBody {
		body = o.maxBody
	}
	need := o.memory + bodyCopies*int(body)
	var err error
	if o.memory > 0 {
		err = c.reserveReads(r.Context(), need)
	} else if o.maxBody != maxPlainBody || !c.memory.GrowControl(need) {
		err = c.reserve(r.Context(), need)
	}
	if err != nil {
		return nil, err
	}
	if len(o.media) > 0 {
		w.reads.kept = w.reads.turn
	}
	w.conn.Await()
	defer w.conn.EndAwait()
	return o.decode(w.ResponseWriter, r, c.cfg.Now().In(c.zone))
}
