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

// laterReply sends a result of package produce or consume as the response to a request. It is reused, so that a request allocates nothing:
// it returns to the pool when the response is written, or by release if it was not taken.
type laterReply struct {
	to      remoting.ReplyTo
	inline  bool // the request is handled on the goroutine that read it
	command remoting.Command
}

var (
	_ redelivery.Reply = (*laterReply)(nil)
	_ consume.Reply    = (*laterReply)(nil)
)

var laterReplies = sync.Pool{New: func() any { return new(laterReply) }}

func newLaterReply(x *remoting.Exchange, inline bool) *laterReply {
	r := laterReplies.Get().(*laterReply)
	r.to, r.inline = x.ReplyTo(), inline
	return r
}

func (r *laterReply) release() {
	*r = laterReply{}
	laterReplies.Put(r)
}

// Queue encodes a response without fields (redelivery.Reply).
func (r *laterReply) Queue(code int32, remark string) {
	r.command = remoting.Command{Code: code, Remark: remark}
	r.to.Queue(&r.command)
}

// Flush writes the connection (redelivery.Reply).
func (r *laterReply) Flush(many bool) {
	flush(r.to, many)
	r.release()
}

// Answer sends the response to a pull (consume.Reply).
func (r *laterReply) Answer(a *consume.Result) {
	r.command = remoting.Command{Code: a.Code, Remark: a.Remark, Header: &a.Header, EmptyFields: a.Header.Refused, Body: a.Body}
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

// flush writes the connection of a request that was answered with ReplyTo.Queue.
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

// routerError returns an error of package produce or consume as the router expects it.
func routerError(err error) error {
	if err == produce.ErrWouldBlock || err == consume.ErrWouldBlock {
		return router.ErrWouldBlock
	}
	return err
}
