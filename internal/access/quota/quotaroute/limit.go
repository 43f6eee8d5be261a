// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package quotaroute connects quotas with the remoting protocol: it applies them to the routes of a broker, and serves LIST_QUOTAS and
// CHANGE_QUOTA.
package quotaroute

import (
	"time"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/quota"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// limited applies the quotas to the requests of one route.
type limited struct {
	limiter *quota.Limiter
	gate    router.Gate
}

// Limit returns r with the quotas of l. Only the requests of producers and consumers are limited, so that no quota keeps anybody from
// changing it.
func Limit(l *quota.Limiter, gate router.Gate, r router.Route) router.Route {
	var check func(limited, *remoting.Exchange) error
	switch r.Code {
	case protocol.SendMessage, protocol.SendMessageV2, protocol.SendBatchMessage, protocol.SendReplyMessage, protocol.SendReplyMessageV2:
		check = limited.send
	case protocol.PullMessage, protocol.LitePullMessage, protocol.PopMessage, protocol.PopLiteMessage,
		protocol.SearchMessages:
		check = limited.read
	case protocol.HeartBeat:
		check = limited.connect
	default:
		return r
	}
	first := &r.Handle // a request that goes on to the pool is not counted again
	if r.Inline != nil {
		first = &r.Inline
	}
	handle, own := *first, limited{l, gate}
	*first = func(x *remoting.Exchange) (*remoting.Command, error) {
		if l.Active() {
			if err := check(own, x); err != nil {
				return nil, err
			}
		}
		return handle(x)
	}
	return r
}

func (l limited) pass(x *remoting.Exchange, topic string) quota.Pass {
	caller := l.gate.Caller(x)
	c := quota.Client{User: caller.User, Admin: caller.User != "" && l.gate.Guard.Unrestricted(auth.Caller(caller))}
	if caller.Addr == x.Conn.RemoteAddrPort() {
		c.Conn = x.Conn
	}
	return l.limiter.For(c, topic)
}

// retriesBusy is the first version of the Java client that repeats a send after SYSTEM_BUSY, 5.3.0.
const retriesBusy = protocol.V5_3_1 - 2

// refusal returns the response for an error of a quota, with a code after which the client repeats a send. err may be nil.
func refusal(x *remoting.Exchange, err error) error {
	switch {
	case err == nil:
		return nil
	case x.Request.Version >= retriesBusy:
		return &protocol.Error{Code: protocol.SystemBusy, Remark: err.Error()}
	}
	return &protocol.Error{Code: protocol.ServiceNotAvailable, Remark: err.Error()}
}

func (l limited) connect(x *remoting.Exchange) error {
	p := l.pass(x, "")
	return refusal(x, p.Connect(x.Arrived))
}

func (l limited) send(x *remoting.Exchange) error {
	var req protocol.SendRequest
	var err error
	if code := x.Request.Code; code == protocol.SendMessage || code == protocol.SendReplyMessage {
		err = req.DecodeV1(x.Request.Fields)
	} else {
		err = req.DecodeV2(x.Request.Fields)
	}
	if err != nil {
		return nil // the handler refuses the request
	}
	messages := 1
	if req.Batch {
		messages = 0
		_ = message.EachBatchItem(x.Request.Body, func(message.BatchItem) error { messages++; return nil })
	}
	p := l.pass(x, string(req.Topic))
	if err = p.Connect(x.Arrived); err == nil {
		err = p.Send(max(messages, 1), len(x.Request.Body)+len(req.Properties), x.Arrived)
	}
	return refusal(x, err)
}

// PerMessage returns two functions for the messages of the merged request x. charge applies the quotas to one message,
// as to a single send with that number of bytes. refund undoes a successful charge. Both are nil if there are no
// quotas. l may be nil.
//
// Limit leaves merged requests alone, because a quota may admit some of their messages and refuse the others.
func PerMessage(
	l *quota.Limiter, gate router.Gate, x *remoting.Exchange, topic []byte,
) (charge func(bytes int) error, refund func(bytes int)) {
	if !l.Active() {
		return nil, nil
	}
	p := limited{l, gate}.pass(x, string(topic))
	charge = func(bytes int) error {
		err := p.Connect(x.Arrived)
		if err == nil {
			err = p.Send(1, bytes, x.Arrived)
		}
		return refusal(x, err)
	}
	return charge, func(bytes int) { p.Refund(1, bytes) }
}

func (l limited) read(x *remoting.Exchange) error {
	var topic string
	for _, f := range x.Request.Fields { // as for the handler, the last one counts
		if string(f.Key) == "topic" {
			topic = string(f.Value)
		}
	}
	p := l.pass(x, topic)
	if err := p.Connect(x.Arrived); err != nil || !p.LimitsReads() {
		return refusal(x, err)
	}
	if err := p.Read(x.Arrived); err != nil {
		return &protocol.Error{Code: protocol.FlowControl, Remark: err.Error()}
	}
	x.Observer = &delivery{p, x.Observer}
	return nil
}

// delivery counts the bytes of a response, which may be sent long after the request.
type delivery struct {
	pass quota.Pass
	next remoting.Observer // may be nil
}

// Answered implements remoting.Observer.
func (d *delivery) Answered(resp *remoting.Command, a remoting.Answer) {
	d.pass.Delivered(resp.BodyLen(), time.Now())
	if d.next != nil {
		d.next.Answered(resp, a)
	}
}
