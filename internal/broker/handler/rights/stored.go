// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file has the access control for requests that refer to a stored message by its physical offset. The caller's
// rights are checked on the topic of that message, even if the request names another topic. storedAccesses lists the
// right that each request needs.
//
// To find the topic of a stored message, the broker may have to read the message from disk. The normal access check
// (router.Gate) must not read from disk. So the check in this file runs later, just before the handler.

package rights

import (
	"errors"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/consume/pop"
	"github.com/goddard-mq/goddard/internal/broker/deferred/transaction"
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/retry"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// storedAccess describes the permission check for a request that names a stored message by its physical offset, such as
// a request to view that message.
type storedAccess struct {
	// actions is the right that the caller needs on the topic of the stored message. For example, a request that
	// returns or copies the message needs auth.Sub, the right to consume.
	actions auth.Actions
	// offset returns the physical offset of the message. It decodes the request in the same way as the handler.
	offset func(header.Fields) (int64, error)
}

// storedAccesses lists, by request code, the requests that refer to a stored message by its physical offset.
//
// QUERY_ALL_TOPICS and FIND_COPIES, which search many topics for a message, are not listed. Their handlers check the
// caller's rights themselves, and skip the topics that the caller may not read.
var storedAccesses = map[int32]storedAccess{
	protocol.ViewMessageByID: {auth.Sub, func(f header.Fields) (int64, error) {
		var h protocol.ViewRequest
		err := header.Decode(f, &h)
		return h.Offset, err
	}},
	protocol.ConsumerSendMsgBack: {auth.Sub, func(f header.Fields) (int64, error) {
		var h protocol.SendBackRequest
		err := header.Decode(f, &h)
		return h.Offset, err
	}},
	protocol.EndTransaction: {auth.Pub, func(f header.Fields) (int64, error) {
		var h protocol.EndTransactionRequest
		err := h.Decode(f)
		return h.CommitLogOffset, err
	}},
	protocol.ResumeCheckHalfMessage: {auth.Update, handler.ResumedOffset},
	protocol.ConsumeMessageDirectly: {auth.Sub, func(f header.Fields) (int64, error) {
		var h protocol.ConsumerClientHeader
		if err := header.Decode(f, &h); err != nil {
			return 0, err
		}
		_, offset, err := message.ParseOffsetID(h.MsgID)
		return offset, err
	}},
}

// Enforcer adds access control to the routes of a broker.
type Enforcer struct {
	Gate         router.Gate
	Store        *store.Store
	Groups       *group.Table
	Transactions *transaction.Manager
	Topics       *topic.Table
	Retries      *retry.Owners
	Pop          *pop.Service
}

// WithRights adds access control to the broker's table of request handlers. In each entry (a router.Route), it sets the
// rights that the request needs.
//
// Some requests refer to a stored message by its offset. WithRights wraps their handlers with a check that the caller
// may access the topic and the namespace of that message.
func (e Enforcer) WithRights(routes []router.Route) []router.Route {
	rights := requestRights()
	for i := range routes {
		r := &routes[i]
		if found, ok := rights[r.Code]; ok {
			r.Rights = found
		}
		r.Resolve = e.resolverOf(r)
		access, refers := storedAccesses[r.Code]
		if !refers {
			continue
		}
		c := &storedCheck{
			storedAccess: access,
			gate:         e.Gate,
			store:        e.Store,
			topics:       e.Topics,
			locate:       e.Transactions.Locate,
			request:      protocol.CodeName(r.Code),
		}
		r.Handle = c.withinNamespace(r.Handle, false)
		r.Inline = c.withinNamespace(r.Inline, true)
		if e.Gate.Guard == nil {
			continue
		}
		if _, unchecked := e.Gate.Guard.ExemptCode(r.Code); unchecked {
			continue
		}
		r.Handle = c.before(r.Handle, false)
		if r.Inline != nil {
			r.Inline = c.before(r.Inline, true)
		}
	}
	return routes
}

// storedCheck checks the caller's rights on the topic of the stored message that a request refers to. Each request code
// has its own storedCheck.
type storedCheck struct {
	storedAccess
	gate   router.Gate
	store  *store.Store
	topics *topic.Table
	// locate translates the physical offset in a request to the message's current physical offset. The two differ only
	// for the half message of an open transaction, which the broker may have copied to a later position in the log.
	locate  func(physicalOffset int64) int64
	request string
}

func (c *storedCheck) before(handle router.HandlerFunc, inline bool) router.HandlerFunc {
	return func(x *remoting.Exchange) (*remoting.Command, error) {
		if err := c.check(x, inline); err != nil {
			return nil, err
		}
		return handle(x)
	}
}

func (c *storedCheck) check(x *remoting.Exchange, inline bool) error {
	guard := c.gate.Guard
	caller := auth.Caller(c.gate.Caller(x))
	// A client can forge a record inside a message body. So a request that returns or copies a message (auth.Sub) must
	// refer to a record that is in a consume queue. This rule applies even to a caller with all rights, such as the
	// gRPC endpoint, which passes on offsets that ordinary clients have chosen.
	//
	// The rule is off in log-only mode, in which access control logs missing rights but allows the request.
	mustBeQueued := c.actions == auth.Sub && !guard.LogOnly()
	if !mustBeQueued && guard.Unrestricted(caller) {
		return nil
	}
	offset, err := c.offset(x.Request.Fields)
	if err != nil {
		return err
	}
	offset = c.locate(offset)
	if inline && !c.store.RecordInMemory(offset) {
		return router.ErrWouldBlock
	}
	encoded, err := c.store.View(offset)
	var record message.Record
	if err == nil {
		_, err = message.DecodeRecord(encoded, &record, false)
	}
	switch {
	// IsQueued detects a forged record, because no consume queue lists it. With a forged record, a client could read
	// other topics:
	//  1. The client sends a message whose body looks like the header of a long record.
	//  2. The client asks for the record at the offset of that body.
	//  3. The broker returns this forged record. It includes the next messages in the log, whatever their topics.
	//
	// An offset before the log is read from segments or the tiered store, which return only real records. That is checked
	// last, because the log file may be removed at any time.
	case err == nil && (!mustBeQueued || c.store.IsQueued(encoded) || c.hasLeftLog(offset)):
		k := guard.Begin(caller, c.request)
		k.Message(c.actions, &record)
		own := k.Confinement()
		err := k.End()
		foreign := protocol.HasCode(err, protocol.NoPermission) && !namespace.Holds(own, &record)
		if own != "" && (foreign || c.readsDeleted(&record)) {
			// The usual refusal would name a topic of another tenant.
			return protocol.Errorf(protocol.NoPermission, "you are confined to the namespace %s, which has no message at the offset %d", own, offset)
		}
		return err
	case err != nil && guard.May(caller, c.actions, auth.Topic, ""):
		// The message cannot be read. This caller is allowed to make the request for every topic, so the error reveals
		// nothing secret. Let the handler run and report the exact error.
		return nil
	case err != nil && c.hasLeftLog(offset) && !errors.Is(err, store.ErrNoMessage):
		return unreadableNow(offset)
	}
	// No stored message starts at this offset, so there is no topic on which to check the caller's rights. Refuse the
	// request here, and do not rely on its handler to find nothing. A new message could be stored at this offset just
	// before the handler runs, and the caller would get that message without any check.
	return protocol.Errorf(protocol.SystemError, "%s, %d", protocol.ErrNoMessageAt, offset)
}

// hasLeftLog reports whether a physical offset lies before the log.
func (c *storedCheck) hasLeftLog(offset int64) bool {
	logBegin, _ := c.store.LogRange()
	return offset >= 0 && offset < logBegin
}

// unreadableNow returns the error for a message that has left the log, and cannot be read at present. It leaves out the
// cause, whose text may reveal the name of the archive or of a topic that the caller may not see.
func unreadableNow(offset int64) error {
	return protocol.Errorf(protocol.SystemError,
		"%s %d: cannot read it from its segment or the tiered store now, try again", protocol.ErrViewFailed, offset)
}

// WithRightToParent adds an access check to the handler of GetLiteClientInfo or GetLiteGroupInfo.
//
// These requests return the names of the lite topics that a consumer group reads. All of those belong to one parent
// topic, which is set in the group's attribute lite.bind.topic. So the caller needs the permission auth.Get or auth.Sub
// on that parent topic.
func (e Enforcer) WithRightToParent(handle router.HandlerFunc) router.HandlerFunc {
	return func(x *remoting.Exchange) (*remoting.Command, error) {
		var req protocol.LiteInfoHeader
		if err := header.Decode(x.Request.Fields, &req); err != nil {
			return nil, err
		}
		g := e.Groups.Get(req.Group)
		if g != nil && g.LiteParent() != "" &&
			!e.Gate.Guard.May(auth.Caller(e.Gate.Caller(x)), auth.Get|auth.Sub, auth.Topic, g.LiteParent()) {
			return nil, protocol.Errorf(protocol.NoPermission,
				"the lite topics of group %s need the right Get or Sub on the group's parent topic", g.GroupName)
		}
		return handle(x)
	}
}
