// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

// This file has the access control for requests that refer to a stored message by its physical offset. The caller
// needs the right on the topic of the stored message, even if the request names another topic. To find that topic,
// the broker may have to read the message from disk. router.Gate must not read the disk, so this check runs later,
// just before the handler.

import (
	"errors"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/group"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// storedAccess describes how a request refers to a stored message.
type storedAccess struct {
	// actions are the rights that the caller needs on the topic of the message. A request that returns or copies the
	// message needs auth.Sub.
	actions auth.Actions
	// offset returns the physical offset of the message. It decodes the request in the same way as the handler.
	offset func(header.Fields) (int64, error)
}

// storedAccesses lists the requests whose router.Rights.Stored is set, by request code. QUERY_ALL_TOPICS is not listed,
// because its handler selects the allowed topics itself.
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
	protocol.ResumeCheckHalfMessage: {auth.Update, resumedOffset},
	protocol.ConsumeMessageDirectly: {auth.Sub, func(f header.Fields) (int64, error) {
		var h protocol.ConsumerClientHeader
		if err := header.Decode(f, &h); err != nil {
			return 0, err
		}
		_, offset, err := message.ParseOffsetID(h.MsgID)
		return offset, err
	}},
}

// withRights sets the Rights of the routes, and wraps the handlers of requests that refer to a stored message in a
// storedCheck.
func (b *Broker) withRights(routes []router.Route) []router.Route {
	rights := requestRights()
	for i := range routes {
		r := &routes[i]
		if found, ok := rights[r.Code]; ok {
			r.Rights = found
		}
		access, refers := storedAccesses[r.Code]
		if !refers || b.gate.Guard == nil {
			continue
		}
		if _, unchecked := b.gate.Guard.ExemptCode(r.Code); unchecked {
			continue
		}
		c := &storedCheck{
			storedAccess: access,
			gate:         b.gate,
			store:        b.store,
			locate:       b.transactions.Locate,
			request:      protocol.CodeName(r.Code),
		}
		r.Handle = c.before(r.Handle, false)
		if r.Inline != nil {
			r.Inline = c.before(r.Inline, true)
		}
	}
	return routes
}

// storedCheck checks that the caller has the needed permission on the topic of the stored message that a request
// refers to. Each request code has its own storedCheck.
type storedCheck struct {
	storedAccess
	gate  router.Gate
	store *store.Store
	// locate returns the current physical offset of a half message (the uncommitted message of a transaction) that has
	// been moved in the log.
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
	// A client could send a message whose body looks like the start of a long record, and then ask for the offset of
	// that body. The fake record would extend over the following messages in the log, which may belong to other topics.
	// So a request that returns or copies a record must point at a real record: one that has an entry in its queue.
	// The rule also applies to callers that have all rights. The gRPC endpoint is such a caller: it passes on the
	// requests of its clients with the rights of a server.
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
	// The local log starts at the offset logBegin. Older records are read from the tiered store, which never mistakes a
	// message body for a record. So those records need no check for a queue entry.
	logBegin, _ := c.store.LogRange()
	encoded, err := c.store.View(offset)
	var record message.Record
	if err == nil {
		_, err = message.DecodeRecord(encoded, &record, false)
	}
	switch {
	case err == nil && (!mustBeQueued || offset < logBegin || c.store.IsQueued(encoded)):
		k := guard.Begin(caller, c.request)
		k.Message(c.actions, &record)
		return k.End()
	case err != nil && guard.May(caller, c.actions, auth.Topic, ""):
		return nil // the caller may use all topics, so let the handler report the exact error
	// Do not return err. Its text may name the archive, or a topic that the caller is not allowed to see.
	case err != nil && offset >= 0 && offset < logBegin && !errors.Is(err, store.ErrNoMessage):
		return protocol.Errorf(protocol.SystemError,
			"cannot read the message at the offset %d from the tiered store now, try again", offset)
	}
	// There is no real record at this offset, so no topic could be checked. Do not run the handler: by the time it
	// reads, a new message of any topic could be at this offset, and the caller would get it unchecked.
	return protocol.Errorf(protocol.SystemError, "can not find message by the offset, %d", offset)
}

// withRightToParent wraps the handler of a request about a lite group, a consumer group that reads the lite topics of
// one parent topic. The wrapper refuses the request unless the caller may see the group's parent topic, because the
// response contains the names of that topic's lite topics.
func (b *Broker) withRightToParent(handle router.HandlerFunc) router.HandlerFunc {
	return func(x *remoting.Exchange) (*remoting.Command, error) {
		var req protocol.LiteInfoHeader
		if err := header.Decode(x.Request.Fields, &req); err != nil {
			return nil, err
		}
		g := b.groups.Get(req.Group)
		if g != nil && g.LiteParent() != "" &&
			!b.gate.Guard.May(auth.Caller(b.gate.Caller(x)), auth.Get|auth.Sub, auth.Topic, g.LiteParent()) {
			return nil, protocol.Errorf(protocol.NoPermission,
				"the lite topics of group %s need the right Get or Sub on the group's parent topic", g.GroupName)
		}
		return handle(x)
	}
}

// mayCheck reports whether a producer may receive transaction checks for a topic. A transaction check contains the
// uncommitted (half) message, and any user can join any producer group. Without this test, a user could join a group to
// read the messages of other users' topics.
func (b *Broker) mayCheck(producer group.Peer, topic string) bool {
	p, remote := producer.(connPeer)
	return !remote || b.gate.Guard.MayReceive(p.Conn, auth.Pub, topic)
}

// Routes returns the routes of the main port. The reference documentation is generated from them.
func (b *Broker) Routes() []router.Route { return b.ports.main.Routes() }
