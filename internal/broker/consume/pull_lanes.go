// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package consume

// Pulls of consumer groups that have consumer lanes, or are lanes. See package split.

import (
	"github.com/goddard-mq/goddard/internal/broker/consume/canary/split"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// checkLaneMember refuses a pull in broadcasting mode from a lane. Such a client commits no offset, so the lane would
// never become empty, and would return messages that it has handled.
func (h *Reader) checkLaneMember(p *attempt) *pullRefusal {
	if p.group.LaneOf() == "" {
		return nil
	}
	name := p.group.GroupName
	_, model, _ := h.d.Members.Joined(name, h.d.Members.Consumers(name).OnConn(p.req.Peer.ID()))
	if model != protocol.Broadcasting && p.req.RequestSource != protocol.SourceProxyBroadcast {
		return nil
	}
	return forbidPull(protocol.ForbiddenBroadcast,
		"group %s is a lane, so its members must commit offsets: set the message model of the client to CLUSTERING",
		name)
}

// admitFamily prepares the read of a group that has lanes, or is a lane.
func (h *Reader) admitFamily(p *attempt) {
	h.d.Permits.Asked(p.group, p, p.topic.TopicName)
	family, lane := h.d.Divider.Of(p.group.GroupName)
	p.inCanary = family != nil
	if p.inCanary && lane == nil && p.topic.IsRetry() && protocol.GroupOfRetryTopic(p.topic.TopicName) == family.Base {
		p.read.Filter = &returnedFilter{reader: h, group: family.Base, next: p.read.Filter}
	}
}

// filtersRecords reports whether only a read shows if a new message is for the pull.
func (p *attempt) filtersRecords() bool { return p.inCanary || p.filter.NeedsProperties() }

// returnedFilter applies the subscriptions of a group to the messages that its lanes have returned to its retry topic.
// Clients filter nothing in that topic. It implements store.Filter.
type returnedFilter struct {
	reader *Reader
	group  string
	next   store.Filter // the filter of the pull; may be nil
}

func (f *returnedFilter) NeedsProperties() bool { return true }

func (f *returnedFilter) MatchTags(code int64) bool { return f.next == nil || f.next.MatchTags(code) }

func (f *returnedFilter) MatchProperties(properties []byte) bool {
	if _, returned := message.FindProperty(properties, split.PropReturnedBy); returned && !f.subscribes(properties) {
		return false
	}
	return f.next == nil || !f.next.NeedsProperties() || f.next.MatchProperties(properties)
}

// subscribes reports whether the group wants a returned message. It returns true if that is not known.
func (f *returnedFilter) subscribes(properties []byte) bool {
	d := &f.reader.d
	origin, found := message.FindProperty(properties, message.PropRetryTopic)
	consumers := d.Members.Consumers(f.group)
	if !found || consumers == nil || len(consumers.Subscriptions) == 0 {
		return true
	}
	if mismatch := d.Permits.Rollouts.Find(d.Groups.Get(f.group), string(origin)); mismatch != nil {
		return mismatch.Wants(properties)
	}
	sub := consumers.Subscription(origin)
	if sub == nil { // a group with offsets in the topic may have members that are not connected at the moment
		return len(d.Offsets.Offsets(string(origin), f.group)) > 0
	}
	wanted, err := d.Filters.Subscribed(f.group, sub.Topic, sub, 0)
	if err != nil {
		return true
	}
	tags, _ := message.FindProperty(properties, message.PropTags)
	return wanted.MatchTags(message.TagsCode(tags)) && wanted.MatchProperties(properties)
}
