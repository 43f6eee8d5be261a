// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package consume

// This file describes a pull to package permit, which decides what the pull may get.

import (
	"github.com/goddard-mq/goddard/internal/broker/consume/grouprate"
	"github.com/goddard-mq/goddard/internal/broker/consume/growth"
)

// Identity returns the client for which a proxy pulls, or otherwise the member on the connection (permit.Member).
func (p *attempt) Identity() (clientID, addr string) {
	consumers := p.reader.d.Members.Consumers(p.group.GroupName)
	clientID = p.proxyClient()
	if clientID == "" {
		return consumers.OnConn(p.req.Peer.ID()), p.req.Peer.RemoteAddr()
	}
	if consumers != nil {
		if member, found := consumers.Find(clientID); found {
			addr = member.Conn.RemoteAddr()
		}
	}
	return clientID, addr
}

// proxyClient returns the id of the client for which a proxy pulls, or "".
func (p *attempt) proxyClient() string {
	if p.held != nil {
		return p.held.proxyClient
	}
	return string(p.req.ProxyClientID)
}

// Moved returns the offset of a reset, or that at which a client in broadcasting mode continues (permit.Reader).
func (p *attempt) Moved() (offset int64, moved bool) {
	h := p.reader
	offset, moved = h.d.Offsets.ResetForPull(p.req.Topic, p.req.Group, p.req.QueueID, h.pullAt(p, p.req.QueueOffset))
	if moved {
		return offset, true
	}
	return h.broadcastStart(p)
}

// Backlog returns the number of messages from the pull's offset to the end of its queue (permit.Reader).
func (p *attempt) Backlog() (grouprate.Queue, int64) {
	_, end := p.reader.d.Store.QueueRange(p.read.Topic, p.read.QueueID)
	return grouprate.Queue{Topic: p.read.Topic, ID: p.read.QueueID}, end - p.read.Offset
}

// Subscription returns the topic of the pull, and whether its client has to filter the messages (permit.Reader).
func (p *attempt) Subscription() (topic string, unfiltered bool) {
	return p.topic.TopicName, p.filter.unknown
}

// Progress returns the group of the pull, and whether its client keeps the offsets (permit.Reader).
func (p *attempt) Progress() (name string, mode growth.Mode) {
	if p.puller.Client != "" {
		return p.group.GroupName, growth.Broadcasts
	}
	return p.group.GroupName, growth.Pulls
}
