// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package consume

// This file handles two special cases of pulls: an operator has paused the consumer, or the consumer group has the
// attribute deliver.to=all, with which every member must receive every message.

import (
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// pausedRecheck is how often the broker checks, for a waiting pull of a paused consumer, whether the pause has ended.
const pausedRecheck = time.Second

// isPaused reports whether an operator has paused the consumer that sent the pull. A paused consumer stays connected,
// but gets no messages.
func (h *Reader) isPaused(p *attempt) bool {
	if !p.group.HasPausedMembers() {
		return false
	}
	consumers := h.d.Members.Consumers(p.group.GroupName)
	if id := p.proxyClient(); id != "" {
		return consumers.Paused(p.group, id)
	}
	return p.group.Pauses(consumers.OnConn(p.req.Peer.ID()), p.req.Peer.RemoteAddr())
}

// proxyClient returns the id of the client for which a proxy pulls, or "".
func (p *attempt) proxyClient() string {
	if p.held != nil {
		return p.held.proxyClient
	}
	return string(p.req.ProxyClientID)
}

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
		"group %s has deliver.to=all, so its members cannot share queues: use a gRPC, POP or HTTP consumer, "+
			"or set the message model of the client to BROADCASTING", name)
}
