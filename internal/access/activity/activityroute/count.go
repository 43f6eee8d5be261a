// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package activityroute connects the activity of users with the remoting protocol. It counts the messages of sends, reads and
// searches at the broker that serves them.
package activityroute

import (
	"bytes"
	"encoding/binary"

	"github.com/goddard-mq/goddard/internal/access/activity"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Count returns r with handlers that count its messages. The handler of a merged send counts its messages itself, because it may
// decline some, which the client then sends again.
func Count(gate router.Gate, r router.Route) router.Route {
	if gate.Guard == nil {
		return r
	}
	c := &counter{gate: gate, namesTopic: r.Access.Resource&router.Message == 0}
	switch r.Code {
	case protocol.SendMessage, protocol.SendReplyMessage:
		r.Inline = c.sends(r.Inline, "topic", "batch")
		r.Handle = c.sends(r.Handle, "topic", "batch")
	case protocol.SendMessageV2, protocol.SendBatchMessage, protocol.SendReplyMessageV2:
		r.Inline = c.sends(r.Inline, "b", "m")
		r.Handle = c.sends(r.Handle, "b", "m")
	case protocol.PullMessage, protocol.LitePullMessage, protocol.PopMessage, protocol.PopLiteMessage, protocol.PeekMessage,
		protocol.ReadConsumed, protocol.ViewMessageByID:
		return c.reads(r, activity.Read, true)
	case protocol.QueryMessage, protocol.QueryAllTopics, protocol.SearchMessages:
		return c.reads(r, activity.Search, true)
	case protocol.FindCopies:
		return c.reads(r, activity.Search, false)
	case protocol.ReadBackup, protocol.ReadForMirror, protocol.GetLog, protocol.ReadQueues, protocol.ReadCompacted, protocol.ReadSegments:
		return c.reads(r, activity.Export, false) // An administrator's key suffices for these requests of servers.
	}
	return r
}

// counter counts the requests of one route.
type counter struct {
	gate       router.Gate
	namesTopic bool // is true if the rights are checked on the topic that a request names
}

// sends wraps the handler of a send, which may be nil. It counts the messages that the handler has begun to store.
func (c *counter) sends(handle router.HandlerFunc, topicField, batchField string) router.HandlerFunc {
	if handle == nil {
		return nil
	}
	return func(x *remoting.Exchange) (*remoting.Command, error) {
		resp, err := handle(x)
		if err != nil || (resp != nil && resp.Code != protocol.Success) {
			return resp, err
		}
		messages := 1
		if bytes.EqualFold(lastField(x.Request.Fields, batchField), []byte("true")) {
			messages = max(countSized(x.Request.Body), 1) // A compressed batch counts as one message.
		}
		c.gate.Actor(x).Add(activity.Send, lastField(x.Request.Fields, topicField), messages)
		return resp, nil
	}
}

// reads returns r with a handler that counts its responses. hasRecords is true if their bodies consist of stored messages.
func (c *counter) reads(r router.Route, action activity.Action, hasRecords bool) router.Route {
	first := &r.Handle // A request that goes on to the pool keeps its observer.
	if r.Inline != nil {
		first = &r.Inline
	}
	handle := *first
	*first = func(x *remoting.Exchange) (*remoting.Command, error) {
		switch actor := c.gate.Actor(x); {
		case !actor.Records():
		case hasRecords:
			d := &delivery{actor: actor, action: action, next: x.Observer}
			if c.namesTopic {
				d.topic = bytes.Clone(lastField(x.Request.Fields, "topic"))
			}
			x.Observer = d
		default:
			actor.Add(action, nil, 0)
		}
		return handle(x)
	}
	return r
}

// delivery counts the messages of a response, which may be sent long after the request.
type delivery struct {
	actor  activity.Actor
	action activity.Action
	topic  []byte            // is nil if each message counts for its own topic
	next   remoting.Observer // may be nil
}

// Answered implements remoting.Observer.
func (d *delivery) Answered(resp *remoting.Command, a remoting.Answer) {
	if inFiles, ok := resp.File.(interface{ Records() int }); ok {
		d.actor.Add(d.action, d.topic, inFiles.Records())
	} else if d.topic != nil || len(resp.Body) == 0 {
		d.actor.Add(d.action, d.topic, countSized(resp.Body))
	} else {
		records, _ := message.DecodeAll(resp.Body) // The store has decoded them before.
		for i := range records {
			d.actor.Add(d.action, records[i].Topic, 1)
		}
	}
	if d.next != nil {
		d.next.Answered(resp, a)
	}
}

// countSized returns the number of the records or batch items in a body. Each begins with its size.
func countSized(body []byte) (n int) {
	for ; len(body) >= 4; n++ {
		size := int64(binary.BigEndian.Uint32(body))
		if size < 4 || size > int64(len(body)) {
			break
		}
		body = body[size:]
	}
	return n
}

// lastField returns the value of a field as handlers read it: if the field occurs twice, the last one counts.
func lastField(fields header.Fields, key string) []byte {
	for i := len(fields) - 1; i >= 0; i-- {
		if string(fields[i].Key) == key {
			return fields[i].Value
		}
	}
	return nil
}
