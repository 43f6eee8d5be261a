// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupview

// Groups with consumer lanes, and lanes: each message counts only for the group that gets it. See package split.

import (
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/canary/split"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// OtherGroups returns about how many messages in [from, end) of a queue a group does not get, because they belong to
// another lane or to the base. For a group that has lanes or is a lane, it may read the disk.
func (v *View) OtherGroups(group, topic string, id int32, from, end int64) int64 {
	family, lane := v.Divider.Of(group)
	if family == nil || from >= end || (lane == nil && !split.Divides(topic)) {
		return 0
	}
	gets := func(r *message.Record) bool { return family.Gets(lane, topic, r) }
	return end - from - v.Backlog.CountRecords(gets, topic, id, from, end)
}

// OwnProgress returns the progress of a group without the messages of its lanes or its base. It may read the disk.
// budget is the time that is left for such reads, and is reduced. When none is left, all messages count.
func (v *View) OwnProgress(group string, q Queue, budget *time.Duration) Queue {
	if family, _ := v.Divider.Of(group); family == nil || *budget <= 0 {
		return q
	}
	began := time.Now()
	q.OtherGroups = v.OtherGroups(group, q.Topic, q.ID, q.Delivered, q.End)
	if !q.Popped { // a pop leases no message of another group
		q.OtherGroupsPulled = v.OtherGroups(group, q.Topic, q.ID, q.Next, q.Delivered)
	}
	*budget -= time.Since(began)
	return q
}

// messageOfOtherGroup returns the state of a message that belongs to another group, or nil if it belongs to the group.
// A message that a lane has returned belongs to the base.
func (v *View) messageOfOtherGroup(ctx context.Context, group string, r *message.Record) (*protocol.MessageState, error) {
	family, lane := v.Divider.Of(group)
	if family == nil || !split.Divides(string(r.Topic)) {
		return nil, nil
	}
	state := &protocol.MessageState{Status: protocol.StatusOtherSide, Side: family.Base}
	state.Pops = v.Pops(group, string(r.Topic))
	owner := family.Owner(r)
	if owner == nil {
		if lane == nil {
			return nil, nil
		}
		return state, nil
	}
	returned, _, err := v.newestCopy(ctx, family.Base, r)
	switch {
	case err != nil:
		return nil, err
	case returned != nil && lane == nil:
		state.Status = v.statusOfCopy(group, returned)
		state.Side = ""
	case returned != nil:
	case owner == lane:
		return nil, nil
	default:
		state.Side = owner.Name
	}
	return state, nil
}
