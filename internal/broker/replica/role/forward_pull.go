// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

import (
	"cmp"
	"strconv"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// forwardedSuspend is how long the master may hold a forwarded pull, in milliseconds. It is well below forwardTimeout.
// Masters apply this limit themselves, except those of release 1.0.0.
const forwardedSuspend = 1000

func isPull(code int32) bool { return code == protocol.PullMessage || code == protocol.LitePullMessage }

// forwardedPull is a pull that a stopping broker forwards after it has handed over its master role.
type forwardedPull struct {
	req      *remoting.Command    // the request for the master
	original protocol.PullRequest // as the client has sent it
	conn     uint64               // the id of the client's connection
}

// newForwardedPull shortens the time for which the master may hold req, which is the copy of x for the master. It
// returns nil if the request cannot be changed.
func newForwardedPull(x *remoting.Exchange, req *remoting.Command, vouched bool) *forwardedPull {
	p := &forwardedPull{req: req, conn: x.Conn.ID()}
	if !mayChangeFields(x, vouched) || p.original.Decode(x.Request.Fields) != nil {
		return nil
	}
	setField(req, "suspendTimeoutMillis", strconv.FormatInt(min(p.original.SuspendTimeout, forwardedSuspend), 10))
	return p
}

// addSubscription puts the client's subscription into the request if the response shows that the master lacks it. That
// happens if the master has started after the client's last heartbeat. addSubscription reports whether the request
// should be sent again. p and resp may be nil.
func (p *forwardedPull) addSubscription(
	resp *remoting.Command, find func(conn uint64, group, topic string) *protocol.SubscriptionData,
) bool {
	if p == nil || resp == nil || p.original.SysFlag&protocol.PullSubscription != 0 {
		return false
	}
	if resp.Code != protocol.SubscriptionNotExist && resp.Code != protocol.SubscriptionNotLatest {
		return false
	}
	sub := find(p.conn, string(p.original.Group), string(p.original.Topic))
	if sub == nil || sub.SubVersion < p.original.SubVersion {
		return false
	}
	p.original.SysFlag |= protocol.PullSubscription
	setField(p.req, "sysFlag", strconv.Itoa(int(p.original.SysFlag)))
	setField(p.req, "subscription", sub.SubString)
	setField(p.req, "expressionType", cmp.Or(sub.ExpressionType, protocol.ExpressionTag))
	return true
}
