// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package listener

import (
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// isJava4 reports whether a request is from a 4.x version of RocketMQ's Java client.
func isJava4(req *remoting.Command) bool {
	return req.Language == remoting.LanguageJava && req.Version > 0 && req.Version < protocol.V5_0_0
}

// guardOffsetQuery returns the exchange to use in place of x. It changes only the offset queries of Java 4.x.
//
// That client takes any error response for "the group has no offset", and by default starts at the end of the queue. So
// a query during a failover would skip messages. A success without an offset makes the client ask again later.
func guardOffsetQuery(x *remoting.Exchange) *remoting.Exchange {
	if x.Request.Code != protocol.QueryConsumerOffset || !isJava4(&x.Request) {
		return x
	}
	reply := x.ReplyTo()
	return diverted(x, func(resp *remoting.Command) {
		switch resp.Code {
		case protocol.ServiceNotAvailable, protocol.SystemBusy, protocol.SlaveNotAvailable:
			reply.Send(&remoting.Command{Remark: resp.Remark})
		default:
			reply.Send(detach(resp))
		}
	})
}
