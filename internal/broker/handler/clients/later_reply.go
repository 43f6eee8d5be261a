// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clients

import (
	"sync"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/consume"
	"github.com/goddard-mq/goddard/internal/broker/deferred/redelivery"
	"github.com/goddard-mq/goddard/internal/broker/produce"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// laterReply answers a pull, a request to end a transaction, or a consumer's request to retry a message. Its methods
// are called when the result is ready, which may be after the request's handler has returned.
//
// To avoid an allocation for each request, laterReply values come from a pool. Flush and Answer return the value to the
// pool. If the request fails before either is called, the handler must call release instead.
type laterReply struct {
	to      remoting.ReplyTo
	inline  bool // true if the request is handled on the goroutine that read it
	command remoting.Command
}

var (
	_ redelivery.Reply = (*laterReply)(nil)
	_ consume.Reply    = (*laterReply)(nil)
)

var laterReplies = sync.Pool{New: func() any { return new(laterReply) }}

func newLaterReply(x *remoting.Exchange, inline bool) *laterReply {
	r := laterReplies.Get().(*laterReply)
	r.to = x.ReplyTo()
	r.inline = inline
	return r
}

func (r *laterReply) release() {
	*r = laterReply{}
	laterReplies.Put(r)
}

// Queue adds a response with the given code and remark to the connection's outgoing data. The method Flush then sends
// it. The response has no header fields. Queue implements redelivery.Reply.
func (r *laterReply) Queue(code int32, remark string) {
	r.command = remoting.Command{Code: code, Remark: remark}
	r.to.Queue(&r.command)
}

// Flush writes the queued response to the connection, and returns r to the pool. It implements redelivery.Reply.
//
// If the caller has many more responses to write, it sets manyResponses. Another goroutine then does the write, which
// saves the caller a system call.
func (r *laterReply) Flush(manyResponses bool) {
	flush(r.to, manyResponses)
	r.release()
}

// Answer sends the result of a pull to the client, and returns r to the pool. It implements consume.Reply.
func (r *laterReply) Answer(a *consume.Result) {
	r.command = remoting.Command{
		Code:        a.Code,
		Remark:      a.Remark,
		Header:      &a.Header,
		EmptyFields: a.Header.Refused,
		Body:        a.Body,
	}
	if a.InPlace != nil {
		r.command.File = a.InPlace
	}
	switch {
	case a.Waited:
		r.to.Held().Send(&r.command)
	case r.inline && !a.Resumed:
		r.to.Queue(&r.command)
	default:
		r.to.Send(&r.command)
	}
	r.release()
}

// flush writes to the connection a response that was queued with ReplyTo.Queue.
//
// If the caller has many more responses to write, it sets manyResponses. Another goroutine then does the write, which
// saves the caller a system call.
func flush(reply remoting.ReplyTo, manyResponses bool) {
	c := reply.Conn()
	switch {
	case c == nil || reply.Oneway():
	case manyResponses:
		c.FlushSoon()
	default:
		c.Flush()
	}
}

// routerError translates produce.ErrWouldBlock and consume.ErrWouldBlock to router.ErrWouldBlock, which makes the
// router run the request again on a worker goroutine, where it may block. Other errors are returned unchanged.
func routerError(err error) error {
	if err == produce.ErrWouldBlock || err == consume.ErrWouldBlock {
		return router.ErrWouldBlock
	}
	return err
}
