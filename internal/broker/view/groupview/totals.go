// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupview

import "github.com/goddard-mq/goddard/internal/wire/protocol"

// Totals returns how many messages of a topic a group has passed, and how many wait for its members. It does not read
// the disk, so both numbers include the messages that a filter or a consumer lane will skip.
//
// The lag leaves out what no member has asked for: lite topics without a subscriber, and queues in which a pull
// consumer has never committed an offset.
func (v *View) Totals(group, topic string) (consumed, lag int64) {
	if v.IsLite(group, topic) {
		sum := v.LiteSum(group, topic)
		return sum.End - sum.Unread(), v.Lite.SubscribedUnread(group, topic)
	}
	members := v.Members.Consumers(group)
	choosesQueues := members != nil && members.Type == protocol.ConsumeActively
	for q := range v.Queues(group, topic) {
		if choosesQueues && !q.Popped && q.Committed == 0 {
			continue
		}
		consumed += q.End - q.Unread()
		lag += q.Unread()
	}
	return consumed, lag
}

// MemberTotal is the progress of a member of a broadcasting group in all queues of a topic.
type MemberTotal struct {
	Client    string
	Delivered int64   // the sum of Queue.Delivered
	Ready     int64   // the number of messages that the member has not received
	Queues    []int32 // the queues that have such messages
}

// MemberTotals returns the progress of the members that read a topic now. It is empty unless the group has
// deliver.to=all.
func (v *View) MemberTotals(group, topic string) (totals []MemberTotal) {
	for _, r := range v.Readers.Members(group, topic) {
		if !r.Counts() {
			continue
		}
		total := MemberTotal{Client: r.Member.Client}
		for q := range v.Queues(r.Name, topic) {
			total.Delivered += q.Delivered
			total.Ready += q.Ready()
			if q.Ready() > 0 {
				total.Queues = append(total.Queues, q.ID)
			}
		}
		totals = append(totals, total)
	}
	return totals
}
