// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package consume

// This file handles the pulls of a consumer group with the attribute deliver.to=all, in which every member must receive
// every message.

import (
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// checkDeliversToAll refuses a pull in clustering mode if the consumer group has the attribute deliver.to=all. Pulls in
// broadcasting mode are allowed.
//
// With that attribute, every member must receive every message. In clustering mode, the members divide the queues among
// themselves, so each would miss the messages in the other members' queues.
func (h *Reader) checkDeliversToAll(p *attempt, consumers *group.Consumers) *pullRefusal {
	proxiedBroadcast := p.req.RequestSource == protocol.SourceProxyBroadcast || (p.held != nil && p.held.proxied)
	if !p.group.DeliversToAll() || proxiedBroadcast {
		return nil
	}
	name := p.group.GroupName
	if _, model, _ := h.d.Members.Joined(name, consumers.OnConn(p.req.Peer.ID())); model == protocol.Broadcasting {
		return nil
	}
	return forbidPull(protocol.ForbiddenGroup,
		"group %s %s: use a gRPC, POP or HTTP consumer, or set the message model of the client to BROADCASTING",
		name, protocol.ErrDeliversToAll)
}
