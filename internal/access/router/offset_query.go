// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package router

import (
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// IsJava4 reports whether a request is from a 4.x version of RocketMQ's Java client.
func IsJava4(req *remoting.Command) bool {
	return req.Language == remoting.LanguageJava && req.Version > 0 && req.Version < protocol.V5_0_0
}

// GuardOffsetQuery returns the exchange to use in place of x. It changes only the offset queries of Java 4.x, and only
// at the server to which the client is connected.
//
// That client takes any error response for "the group has no offset", and by default starts at the end of the queue. So
// a query during a failover would skip messages. A success without an offset makes the client ask again later.
func GuardOffsetQuery(x *remoting.Exchange) *remoting.Exchange {
	if x.Request.Code != protocol.QueryConsumerOffset || !IsJava4(&x.Request) {
		return x
	}
	if x.Divert != nil || IsForwarded(&x.Request) || isRelayed(x.Conn) {
		return x
	}
	x.Observer = nil // It belongs to the previous request.
	reply := x.ReplyTo()
	answer := func(resp *remoting.Command) {
		switch resp.Code {
		case protocol.ServiceNotAvailable, protocol.SystemBusy, protocol.SlaveNotAvailable:
			reply.Send(&remoting.Command{Remark: resp.Remark})
		default:
			reply.Send(resp)
		}
	}
	return &remoting.Exchange{Conn: x.Conn, Request: x.Request, Arrived: x.Arrived, Large: x.Large, Divert: answer}
}

// isRelayed reports whether the listener of another server has opened a connection.
func isRelayed(conn *remoting.Conn) bool {
	origin := conn.Origin()
	return origin != nil && origin.Relay != ""
}
