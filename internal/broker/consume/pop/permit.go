// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

// This file describes a pop or a notification to package permit, which decides what the request may get.

import (
	"github.com/goddard-mq/goddard/internal/broker/consume/grouprate"
	"github.com/goddard-mq/goddard/internal/broker/consume/growth"
	"github.com/goddard-mq/goddard/internal/broker/consume/permit"
)

// decide returns what a request may get in this attempt.
func (s *Service) decide(p *poll, c settings) permit.Grant {
	grant := s.d.Permits.Decide(c.group, &reader{request: p.request, service: s, settings: c}, p.wanted())
	if grant.HasRate && grant.Backlog == 0 {
		grant.Count = 0 // the rate was not asked, so a message that arrives now waits for the next attempt
	}
	return grant
}

// Identity returns the client id and the address of the sender (permit.Member).
func (r *request) Identity() (clientID, addr string) {
	switch {
	case r.member.MemberID == "" && !r.takes:
		// A NOTIFICATION request without a client id only asks whether there are messages, and a proxy sends it for
		// many clients at once. If the proxy's IP address matched a pause, all these clients would stall.
		return "", ""
	case r.client != "":
		return r.member.MemberID, r.client
	}
	return r.member.MemberID, r.peer.String()
}

// reader is a request during one attempt. It implements permit.Reader.
type reader struct {
	*request
	service  *Service
	settings settings
}

// Moved returns false, because the sender has no offset that it would have to correct. A reset moves the group's cursor
// when the queue is opened, see Service.currentLocked.
func (*reader) Moved() (int64, bool) { return 0, false }

// Backlog returns about how many messages the request could take from all its sources.
func (r *reader) Backlog() (queue grouprate.Queue, messages int64) {
	for from := range r.service.sources(r.request, r.settings) {
		messages += r.service.backlog(from, r.request, r.settings)
	}
	return grouprate.Queue{Topic: r.topic, ID: r.queueID}, messages
}

// Subscription returns the topic of the request. A pop always carries its filter.
func (r *reader) Subscription() (topic string, unfiltered bool) { return r.topic, false }

// Progress returns the group or the member whose offsets the request uses, and whether it asks for order.
func (r *reader) Progress() (name string, mode growth.Mode) {
	if r.ordered {
		return r.group, growth.PopsInOrder
	}
	return r.group, growth.Pops
}
