// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package consume

// Offsets of clients in broadcasting mode. The clients store them, but a client that moves from a proxy to the broker or back
// would lose its own. So the broker follows their pulls and returns the offset to continue at (enableBroadcastOffsetStore).

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// setPuller sets the puller of a pull in broadcasting mode: the client that a proxy names, or the member on the connection.
func (h *Reader) setPuller(p *attempt, consumers *group.Consumers, conn Peer) {
	switch {
	case p.req.RequestSource == protocol.SourceProxyBroadcast:
		p.puller.Client, p.puller.Proxied = string(p.req.ProxyClientID), true
	case consumers != nil && consumers.Model == protocol.Broadcasting && consumers.Type == protocol.ConsumePassively:
		if i := slices.IndexFunc(consumers.Members, func(c group.Client) bool { return c.Conn.ID() == conn.ID() }); i >= 0 {
			p.puller.Client = consumers.Members[i].ID
		}
	}
	if p.puller.Client != "" {
		p.puller.Topic, p.puller.Group, p.puller.Queue = p.topic.TopicName, p.group.GroupName, p.req.QueueID
	}
}

// broadcastStart returns the offset at which a client in broadcasting mode must continue. ok is false if it is the requested one.
func (h *Reader) broadcastStart(p *attempt) (offset int64, ok bool) {
	if p.puller.Client == "" || p.held != nil {
		return 0, false
	}
	return h.d.Broadcast.Begin(&p.puller, p.req.QueueOffset)
}

// recordBroadcast stores the offset of a client in broadcasting mode. The client has the messages before it.
func (h *Reader) recordBroadcast(p *attempt) {
	if p.puller.Client == "" {
		return
	}
	at := p.requested()
	if p.answer.Code == protocol.PullOffsetMoved {
		at = p.result.Next
	}
	h.d.Broadcast.Pulled(&p.puller, at)
	// Java 4 forgets the correction, and would ask for the same offset for ever. It does follow a result without messages.
	outside := p.answer.Code == protocol.PullOffsetMoved && p.result.Status != store.OffsetReset
	if outside && h.d.Broadcast.Correct(&p.puller, p.requested()) {
		p.answer.Code = protocol.PullRetryImmediately
	}
}

// startsLate sets a result without messages that makes a client in the mode BROADCASTING go back, if it has begun at the
// end of a new queue. "Offset moved" would not work: Java's client would forget the queue, and begin at its end again.
func (h *Reader) startsLate(p *attempt) bool {
	if !h.d.NewQueues.AwaitsBroadcasters() {
		return false
	}
	client := protocol.Broadcaster{Group: p.group.GroupName}
	client.Client, _ = p.Identity()
	start, missed := h.d.NewQueues.MissedStart(client, p.topic.TopicName, p.req.QueueID, p.req.QueueOffset)
	if missed {
		h.setMoved(p, start)
		p.result.Status = store.NoMatchedMessage
	}
	return missed
}
