// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mirror

import (
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ErrReadOnly is the response of a mirror to everything but read-only tools.
var ErrReadOnly = &protocol.Error{
	Code:   protocol.NoPermission,
	Remark: protocol.MirrorReadOnly + ": use its source, or promote it with 'goddard mirror promote'",
}

// Restrict returns a route that refuses its requests while the mirror follows, unless they only read. The role refuses those that need a master.
func (f *Follower) Restrict(r router.Route) router.Route {
	if view := r.Handle; r.Code == protocol.ViewMessageByID {
		r.Handle = func(x *remoting.Exchange) (*remoting.Command, error) {
			var h protocol.ViewRequest
			if header.Decode(x.Request.Fields, &h) == nil {
				f.awaitRecord(h.Offset)
			}
			return view(x)
		}
	}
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

// awaitRecord lets a mirror that forwards copy a record whose offset a client has just got from the source. The gRPC endpoint reads the
// record to check the rights for the end of a transaction, and for a dead letter.
func (f *Follower) awaitRecord(offset int64) {
	s := f.session.Load()
	if s == nil || offset < f.m.Store.Released() || f.Phase() != protocol.MirrorForwarding {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second) // clients wait for 3 s
	defer cancel()
	_ = s.awaitLog(ctx) // after an error, the record is not found
	for offset >= f.m.Store.Released() && offset < f.m.Store.LogEnd() && ctx.Err() == nil {
		background.Wait(ctx, time.Millisecond, nil)
	}
}

func onlyReads(r router.Route) bool {
	switch r.Code {
	case protocol.QueryMessage, protocol.QueryAllTopics, protocol.ViewMessageByID, protocol.QueryConsumerOffset, protocol.GetMaxOffset, protocol.GetMinOffset,
		protocol.SearchOffsetByTimestamp, protocol.GetEarliestMsgStoreTime, protocol.GetConsumerListByGroup, protocol.UnregisterClient,
		protocol.AuthGetUser, protocol.AuthListUser, protocol.AuthGetACL, protocol.AuthListACL, protocol.ListUsers, protocol.ExplainAccess, protocol.ListRefusals,
		protocol.FindCopies, protocol.SearchMessages, protocol.ReadAuditLog, protocol.GetDiagnostics, protocol.GetServerDiagnostics,
		protocol.GetClusterActivity:
		return true
	case protocol.StartScrub: // Its repairs change nothing that clients see.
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
