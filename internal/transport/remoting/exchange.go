// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"log/slog"
	"time"

	"github.com/goddard-mq/goddard/internal/budget"
)

// Exchange is a received request with its connection. When the handler returns, it is reused for the next request of the
// connection.
type Exchange struct {
	Conn    *Conn
	Request Command
	Arrived time.Time // when the request was read
	// Observer, if set, is notified of the response. The handler of the connection sets it for each request.
	Observer Observer
	// User is who has made the request, if the handler of the connection authenticates requests.
	User string
	// KeyID identifies the key with which User has signed, or is "".
	KeyID string
	// Large is set if memory was reserved for the request. Its connection then has a goroutine of its own, so an inline handler may wait briefly
	// to slow the sender.
	Large bool
	// Memory is for the response that a handler returns. The handler of the connection sets it, and releases it after that response.
	Memory budget.Reservation
	// Divert, if set, gets the response in place of the connection, and answers the request itself. It must not block, and must neither
	// change nor keep the response.
	Divert func(resp *Command)
	// Editor, if set, changes the response before the connection or Divert gets it. The handler of the connection sets
	// it for each request.
	Editor Editor

	response Command
}

// Observer is notified of responses, also of those that are sent after the handler has returned.
type Observer interface {
	// Answered is called before a response is sent, by the goroutine that sends it. It must not block, and does not keep resp.
	Answered(resp *Command, a Answer)
}

// Editor changes responses, also those that are sent after the handler has returned.
type Editor interface {
	// Edit returns the response to send in place of resp. It must not block, and must neither change nor keep resp. If
	// release is not nil, it is called as soon as the edited response is no longer used.
	Edit(resp *Command) (edited *Command, release func())
}

// Answer describes how a request was answered.
type Answer struct {
	Took   time.Duration // since the request was read
	Oneway bool          // the request expects no response: none is sent
	Held   bool          // see ReplyTo.Held
}

// Response returns an empty command for the response. It belongs to x and is reused, so it needs no allocation.
func (x *Exchange) Response() *Command {
	x.response = Command{}
	return &x.response
}

// clear removes the request and the response, so that an idle connection does not prevent their memory from being freed.
// The memory of the field list is kept for the next request.
func (x *Exchange) clear() {
	fields := x.Request.Fields
	clear(fields[:cap(fields)])
	x.Request, x.response, x.Observer, x.User = Command{Fields: fields[:0]}, Command{}, nil, ""
	x.Editor = nil
	x.KeyID = ""
}

// Clone returns a copy that stays valid after the handler returns.
func (x *Exchange) Clone() *Exchange {
	return &Exchange{
		Conn:     x.Conn,
		Request:  *x.Request.Clone(),
		Arrived:  x.Arrived,
		Observer: x.Observer,
		User:     x.User,
		KeyID:    x.KeyID,
		Divert:   x.Divert,
		Editor:   x.Editor,
	}
}

// ReplyTo returns a value that can be used to answer x later.
func (x *Exchange) ReplyTo() ReplyTo {
	return ReplyTo{
		conn:   x.Conn,
		opaque: x.Request.Opaque,
		serial: x.Conn.responseSerializer(x.Request.Serializer),
		oneway: x.Request.IsOneway(),

		compress: x.Conn.mayCompress(&x.Request),

		arrived:  x.Arrived,
		observer: x.Observer,
		divert:   x.Divert,
		editor:   x.Editor,
	}
}

// ReplyTo sends the response to one request. It may be copied and stored, and used once from any goroutine.
type ReplyTo struct {
	conn   *Conn
	opaque int32
	serial Serializer
	oneway bool
	held   bool

	compress bool // the peer has asked for compression, and the request permits it

	arrived  time.Time
	observer Observer
	divert   func(*Command)
	editor   Editor
}

// Send encodes the response and flushes the connection. For oneway requests it does nothing, like RocketMQ. It ignores the
// flag, opaque number, serializer, language and version of resp, so the same command may be sent to many peers. resp is not
// used after Send returns.
//
// The response is binary if the peer has sent nothing but binary headers, otherwise JSON. (RocketMQ always answers in its
// default form, JSON.)
func (r ReplyTo) Send(resp *Command) { r.answer(resp, true) }

// Queue is Send without the flush: the caller has to call Conn.Flush afterwards, except in the connection's handler.
func (r ReplyTo) Queue(resp *Command) { r.answer(resp, false) }

// Conn returns the connection of the request.
func (r ReplyTo) Conn() *Conn { return r.conn }

// Held returns a copy of r for a request that waits until there is something to answer, such as a pull without messages. Its
// time is not one that the server needs. Observers can distinguish it.
func (r ReplyTo) Held() ReplyTo {
	r.held = true
	return r
}

// Oneway reports whether the request expects no response.
func (r ReplyTo) Oneway() bool { return r.oneway }

// Skip ends a request without a response, for the few requests that RocketMQ does not answer although they are not oneway.
func (r ReplyTo) Skip() {
	if r.oneway || r.conn == nil {
		return
	}
	r.conn.out.responses.Add(1)
	r.conn.out.wake()
}

func (r ReplyTo) answer(resp *Command, flush bool) {
	if r.observer != nil {
		r.observer.Answered(resp, Answer{Took: time.Since(r.arrived), Oneway: r.oneway, Held: r.held})
	}
	if r.editor != nil {
		var release func()
		resp, release = r.editor.Edit(resp)
		if release != nil {
			defer release()
		}
	}
	if r.divert != nil {
		r.divert(resp)
		return
	}
	if r.oneway || r.conn == nil {
		return
	}
	m := r.conn.responseMeta(r.opaque, r.serial)
	if !r.compress || !r.conn.sendCompressed(resp, m) {
		r.conn.respond(resp, m, flush)
	}
}

func (c *Conn) responseMeta(id int32, s Serializer) meta {
	return meta{
		opaque:     id,
		flag:       FlagResponse,
		version:    c.cfg.Version,
		language:   c.cfg.Language,
		serializer: s,
	}
}

// respond writes a response, or an error in its place.
func (c *Conn) respond(resp *Command, m meta, flush bool) {
	if err := c.write(withShortError(resp), m, flush); err != nil {
		c.answerInstead(err, resp, m, flush)
	}
}

// Response codes that this package sends itself: for responses that cannot be encoded, for requests without memory, and for those
// to a connection without a handler.
const (
	codeSystemError  = 1
	codeSystemBusy   = 2
	codeNotSupported = 3
)

// answerInstead sends an error response if the actual response cannot be sent, so that the peer does not have to wait for its
// timeout.
func (c *Conn) answerInstead(err error, resp *Command, m meta, flush bool) {
	if c.closed.Load() {
		return
	}
	c.watchdog.unsentResponses.Failed(c.cfg.Logger, slog.LevelError, "response cannot be sent", "addr", c.RemoteAddr(), "code", resp.Code, "err", err)
	_ = c.write(&Command{Code: codeSystemError, Remark: err.Error()}, m, flush)
}

// Handler handles the requests of a connection. It answers through x.ReplyTo(), immediately or later.
//
// A Conn calls ServeCommand on the goroutine that reads the connection. A handler that runs on that goroutine is called
// an inline handler. Handlers must follow these rules:
//   - Copy any part of x.Request that you keep, because x and the request's memory are reused when ServeCommand
//     returns. string(b) makes a copy, but slicing does not. A handler on a worker of package router already has its
//     own copy (see router.HandlerFunc).
//   - To answer later, save the result of x.ReplyTo(), and send exactly one response through it. If the response is
//     never sent, a stopping server keeps waiting for it.
//   - Do not modify a response that your own code has not created. Some responses are global values that many requests
//     share, such as the broker's empty success response okAnswer.
//   - Do not block in a callback that you pass to Conn.Go or Conn.Queue. It runs on a goroutine that serves other
//     requests too.
//   - Do not block in a store.Waiter, the callback that tells a broker's handler that its message is stored. It may run
//     while a lock of the commit log is held.
type Handler interface {
	ServeCommand(x *Exchange)
}
