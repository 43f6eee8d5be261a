// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package consume

// Pulls of members that are paused, and pulls in groups with deliver.to=all.

import (
	"time"

	"github.com/goddard-mq/goddard/internal/broker/group"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// pausedRecheck is the interval at which the held pull of a paused member looks whether the member was resumed.
const pausedRecheck = time.Second

// isPaused reports whether the group has paused the member that sent a pull.
func (h *Reader) isPaused(p *pulling) bool {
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
func (p *pulling) proxyClient() string {
	if p.held != nil {
		return p.held.proxyClient
	}
	return string(p.req.ProxyClientID)
}

// checkDeliversToAll refuses a pull in a group with deliver.to=all, unless its sender is in broadcasting mode. Other
// members that pull would divide the queues among themselves, so each would miss messages.
func (h *Reader) checkDeliversToAll(p *pulling, consumers *group.Consumers) *pullRefusal {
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
