// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package namespace

import (
	"cmp"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// pushEditor gives short names to the requests that a broker sends to one client: transaction checks, changes of a
// group's members, offset resets, replies and the questions of administration tools. Each heartbeat creates a new
// pushEditor, which is not modified afterwards.
type pushEditor struct {
	namespace string
	// fullGroups is the set of the groups whose full name the client has written itself. The client would not find
	// such a group by its short name.
	fullGroups map[string]bool
}

// maxFullGroups limits the memory of a pushEditor. No real client has as many groups.
const maxFullGroups = 4096

// noteGroup records how the client has written the name of a producer group or consumer group.
func (p *pushEditor) noteGroup(name string) {
	if !Contains(p.namespace, name) || len(name) > protocol.MaxRetryTopicLength || len(p.fullGroups) >= maxFullGroups {
		return
	}
	if p.fullGroups == nil {
		p.fullGroups = map[string]bool{}
	}
	p.fullGroups[name] = true
}

// EditPushes prepares the connection of x for the pushes of a group, until the connection's first heartbeat. x is a
// request that has named the group, and group is the full name.
func EditPushes(x *remoting.Exchange, group string) {
	t, translated := x.Editor.(*translation)
	if !translated {
		return
	}
	pushes := &pushEditor{namespace: t.namespace}
	if t.keepFull {
		pushes.noteGroup(group)
	}
	x.Conn.SetRequestEditor(pushes.edit)
}

// edit returns the request to send in place of req.
func (p *pushEditor) edit(req *remoting.Command) *remoting.Command {
	own := *req
	own.Header = nil
	own.Fields = nil
	if req.Header != nil {
		own.Fields = header.Collect(req.Header)
	}
	own.Fields = append(own.Fields, req.Fields...)
	if p.fullGroups[groupOfPush(&own)] {
		return req
	}
	for i := range own.Fields {
		switch f := &own.Fields[i]; usualFields[string(f.Key)] {
		case notName:
		case properties:
			f.Value = appendProperties(nil, f.Value, p.namespace, Short)
		default:
			f.Value = []byte(Short(p.namespace, string(f.Value)))
		}
	}
	switch req.Code {
	case protocol.CheckTransactionState, protocol.ConsumeMessageDirectly:
		own.Body = appendShortRecords(nil, req.Body, p.namespace)
	case protocol.ResetConsumerClientOffset:
		// Only the C++ client gets another kind of body, and that client cannot name a namespace.
		if body, err := inResponse(shortOffsets)(&translation{namespace: p.namespace}, req.Body); err == nil {
			own.Body = body
		}
	}
	return &own
}

// groupOfPush returns the full name of the group that a push is for, or "".
func groupOfPush(req *remoting.Command) string {
	if req.Code != protocol.CheckTransactionState {
		return cmp.Or(req.Fields.Text("consumerGroup"), req.Fields.Text("group"))
	}
	var half message.Record
	if _, err := message.DecodeRecord(req.Body, &half, false); err != nil {
		return ""
	}
	group, _ := message.FindProperty(half.Properties, message.PropProducerGroup)
	return string(group)
}
