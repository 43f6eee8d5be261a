// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"sync"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/consume"
	"github.com/goddard-mq/goddard/internal/broker/produce"
	"github.com/goddard-mq/goddard/internal/broker/redelivery"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// laterReply sends the result of a request, as package produce or consume reports it, to the client. The result may
// arrive after the request's handler has returned.
//
// Values of this type are pooled, so that a request allocates nothing. Flush and Answer return the laterReply to
// the pool. If the request fails before Flush or Answer can be called, the handler calls release instead.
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

// Queue implements redelivery.Reply. It queues a response without header fields at the connection.
func (r *laterReply) Queue(code int32, remark string) {
	r.command = remoting.Command{Code: code, Remark: remark}
	r.to.Queue(&r.command)
}

// Flush implements redelivery.Reply. It writes the queued response to the connection.
func (r *laterReply) Flush(many bool) {
	flush(r.to, many)
	r.release()
}

// Answer implements consume.Reply. It sends the response to a pull.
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

// flush writes a response that was queued with ReplyTo.Queue to its connection. If many is true, the caller has many
// more responses to write. Another goroutine then does the write, so that the caller does not wait for a system call
// for each response.
func flush(reply remoting.ReplyTo, many bool) {
	c := reply.Conn()
	switch {
	case c == nil || reply.Oneway():
	case many:
		c.FlushSoon()
	default:
		c.Flush()
	}
}

// routerError translates the ErrWouldBlock of package produce or consume to router.ErrWouldBlock. It returns other
// errors unchanged.
func routerError(err error) error {
	if err == produce.ErrWouldBlock || err == consume.ErrWouldBlock {
		return router.ErrWouldBlock
	}
	return err
}
