// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mirror

import (
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ErrReadOnly is the response of a mirror to everything but read-only tools.
var ErrReadOnly = &protocol.Error{
	Code:   protocol.NoPermission,
	Remark: "this cluster is a mirror, and read-only: use its source, or promote it with 'goddard mirror promote'",
}

// Restrict returns a route that refuses its requests while the mirror follows, unless they only read. The role refuses those that need a master.
func (f *Follower) Restrict(r router.Route) router.Route {
	if onlyReads(r) {
		return r
	}
	restricted := func(handle router.HandlerFunc) router.HandlerFunc {
		if handle == nil {
			return nil
		}
		return func(x *remoting.Exchange) (*remoting.Command, error) {
			if f.Phase() == protocol.MirrorFollowing && !f.permits(r.Access, &x.Request) {
				return nil, ErrReadOnly
			}
			return handle(x)
		}
	}
	r.Inline, r.Handle = restricted(r.Inline), restricted(r.Handle)
	return r
}

func onlyReads(r router.Route) bool {
	switch r.Code {
	case protocol.QueryMessage, protocol.QueryAllTopics, protocol.ViewMessageByID, protocol.QueryConsumerOffset, protocol.GetMaxOffset, protocol.GetMinOffset,
		protocol.SearchOffsetByTimestamp, protocol.GetEarliestMsgStoreTime, protocol.GetConsumerListByGroup, protocol.UnregisterClient,
		protocol.AuthGetUser, protocol.AuthListUser, protocol.AuthGetACL, protocol.AuthListACL, protocol.ListUsers, protocol.ExplainAccess, protocol.ListRefusals,
		protocol.ReadAuditLog:
		return true
	case protocol.BeginBackup, protocol.ReadForMirror:
		return false
	}
	a := r.Access.Action
	return a == router.Get || a == router.List || a == router.Known || a == router.Open || a == router.Internal
}

// permits reports whether a mirror serves a request of a kind that can change something.
func (f *Follower) permits(a router.Access, req *remoting.Command) bool {
	if req.Code == protocol.PullMessage || req.Code == protocol.LitePullMessage {
		return req.Fields.Text("consumerGroup") == protocol.GroupTools
	}
	return a.Action == router.Manage && f.current().SourceKind != protocol.MirrorOfGoddard // the users of a Java cluster are imported
}
