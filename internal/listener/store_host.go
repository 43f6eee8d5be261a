// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package listener

// This file replaces the store host, which is the address of the broker in a message and in its offset id
// (offsetMsgId). RocketMQ's tools compare the store host with the addresses in routes, and connect to it to view or
// resend the message. With the broker's own address, they would bypass the listener.
//
// So when the listener relays a response, it normally puts its own address there. It uses the broker's group port if
// there is one, and otherwise the main port. The message on disk is not changed.

import (
	"bytes"
	"cmp"
	"net/netip"
	"slices"
	"sync"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// storeHost returns the store host for the messages of a broker group. For an unknown group, it returns the address of
// the session's own port. The result is invalid if the messages must keep the broker's own address.
func (s *session) storeHost(group string) netip.AddrPort {
	now := s.server.directory.now.Load()
	slot := s.slot
	if g := now.byName[group]; g != nil {
		slot = s.listener.slotOf(g)
	}
	// At a port that several broker groups share, an offset id with the listener's address can fit several messages.
	// Go clients have no use for that address: they never connect to a store host, and Goddard's own client and
	// commands reach the broker of an offset id through a tunnel. So they keep ids that are unique.
	language, _ := s.conn.Peer()
	if language == remoting.LanguageGo && slot == mainSlot && s.listener.sharesMainPort(now.groups) {
		return netip.AddrPort{}
	}
	return s.listener.storeHost(slot, s.localIP)
}

// sharesMainPort reports whether routes name the main port for more than one of the groups.
func (l *Listener) sharesMainPort(groups []*group) bool {
	count := 0
	for _, g := range groups {
		if l.slotOf(g) == mainSlot {
			count++
		}
	}
	return count > 1
}

// editorFor returns the editor for the response to a request with the code, or nil if that response has no store host.
func (l *link) editorFor(code int32) remoting.Editor {
	switch code {
	case protocol.SendMessage, protocol.SendMessageV2, protocol.SendBatchMessage, protocol.SendMessages,
		protocol.SendReplyMessage, protocol.SendReplyMessageV2:
		return idEditor{l}
	case protocol.PullMessage, protocol.LitePullMessage, protocol.PopMessage, protocol.PopLiteMessage,
		protocol.PeekMessage, protocol.QueryMessage, protocol.QueryAllTopics, protocol.ViewMessageByID,
		protocol.SearchMessages, protocol.ReadConsumed:
		return recordEditor{l}
	}
	return nil
}

// editedResponse holds the memory of a changed response. It is pooled, because most responses to clients are changed.
type editedResponse struct {
	command remoting.Command
	sent    protocol.SendResponse
	content []byte // the changed messages or offset ids
	file    []byte // the original messages, if the broker has left them in a file
	release func() // returns the editedResponse to the pool
}

var editedResponses sync.Pool

// maxPooledBytes limits the buffers that an editedResponse keeps in the pool.
const maxPooledBytes = 1 << 20

// newEditedResponse returns an editedResponse whose command is a shallow copy of resp.
func newEditedResponse(resp *remoting.Command) *editedResponse {
	e, _ := editedResponses.Get().(*editedResponse)
	if e == nil {
		e = new(editedResponse)
		e.release = func() {
			e.command = remoting.Command{}
			e.sent = protocol.SendResponse{}
			if cap(e.content)+cap(e.file) <= maxPooledBytes {
				editedResponses.Put(e)
			}
		}
	}
	e.command = *resp
	return e
}

// idEditor replaces the store host in the offset ids of the response to a send.
type idEditor struct{ *link }

// Edit implements remoting.Editor.
func (l idEditor) Edit(resp *remoting.Command) (*remoting.Command, func()) {
	host := l.session.storeHost(l.name)
	if !host.IsValid() {
		return resp, nil
	}
	e := newEditedResponse(resp)
	if sent, ok := resp.Header.(*protocol.SendResponse); ok {
		e.content = appendOffsetIDs(e.content[:0], sent.MessageID, host)
		e.sent = *sent
		e.sent.MessageID = e.content
		e.command.Header = &e.sent
		return &e.command, e.release
	}
	copyFields(&e.command)
	ids, _ := e.command.Fields.Get("msgId")
	e.content = appendOffsetIDs(e.content[:0], ids, host)
	replaceField(e.command.Fields, "msgId", e.content)
	return &e.command, e.release
}

// recordEditor replaces the store host of the messages in the body of a response.
type recordEditor struct{ *link }

// Edit implements remoting.Editor.
func (l recordEditor) Edit(resp *remoting.Command) (*remoting.Command, func()) {
	host := l.session.storeHost(l.name)
	if !host.IsValid() || resp.BodyLen() == 0 {
		return resp, nil
	}
	e := newEditedResponse(resp)
	records := resp.Body
	if resp.File != nil {
		e.file = slices.Grow(e.file[:0], resp.File.Len())[:resp.File.Len()]
		if err := resp.File.ReadEnd(e.file); err != nil {
			return router.RefusalOf(err), e.release
		}
		records = e.file
	}
	e.content = appendRecords(e.content[:0], records, host)
	e.command.Body = e.content
	e.command.File = nil
	return &e.command, e.release
}

// editPush replaces the store host in a request that a broker sends to a client: a transaction check, a message to
// consume directly, or a reply. It returns other requests unchanged.
func (p *port) editPush(conn *remoting.Conn, req *remoting.Command) *remoting.Command {
	isReply := req.Code == protocol.PushReplyMessageToClient
	if !isReply && req.Code != protocol.CheckTransactionState && req.Code != protocol.ConsumeMessageDirectly {
		return req
	}
	known, ok := p.sessions.Load(conn)
	if !ok || known.(*session).tunnel.Load() != nil {
		return req
	}
	own := *req
	copyFields(&own)
	host := known.(*session).storeHost(cmp.Or(own.Fields.Text("bname"), own.Fields.Text("brokerName")))
	switch {
	case !host.IsValid():
		return req
	case isReply:
		replaceField(own.Fields, "storeHost", []byte(host.String()))
	default:
		id, _ := own.Fields.Get("offsetMsgId")
		replaceField(own.Fields, "offsetMsgId", appendOffsetIDs(nil, id, host))
		own.Body = appendRecords(nil, req.Body, host)
	}
	return &own
}

// copyFields gives a command its own list of fields, which includes those of its Header.
func copyFields(c *remoting.Command) {
	var fields header.Fields
	if c.Header != nil {
		fields = header.Collect(c.Header)
	}
	c.Fields = append(fields, c.Fields...)
	c.Header = nil
}

// replaceField changes the value of a field. It has no effect if there is no such field.
func replaceField(fields header.Fields, key string, value []byte) {
	for i := range fields {
		if string(fields[i].Key) == key {
			fields[i].Value = value
		}
	}
}

// appendOffsetIDs appends a comma-separated list of offset ids to dst, with another store host. Text that is no offset
// id is appended unchanged.
func appendOffsetIDs(dst, ids []byte, host netip.AddrPort) []byte {
	for {
		id, rest, more := bytes.Cut(ids, []byte{','})
		if _, physicalOffset, err := message.ParseOffsetID(string(id)); err == nil {
			dst = message.AppendOffsetID(dst, host, physicalOffset)
		} else {
			dst = append(dst, id...)
		}
		if !more {
			return dst
		}
		dst = append(dst, ',')
		ids = rest
	}
}

// appendRecords appends encoded messages to dst, with another store host. A record that cannot be decoded is appended
// unchanged with all that follows it, so that the client reports the damage.
func appendRecords(dst, records []byte, host netip.AddrPort) []byte {
	dst = slices.Grow(dst, len(records))
	for len(records) > 0 {
		var r message.Record
		size, err := message.DecodeRecord(records, &r, false)
		if err != nil {
			return append(dst, records...)
		}
		r.StoreHost = host
		dst = message.AppendRecord(dst, &r)
		records = records[size:]
	}
	return dst
}
