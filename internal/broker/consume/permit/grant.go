// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package permit

import (
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/canary/split"
	"github.com/goddard-mq/goddard/internal/broker/consume/growth"
	"github.com/goddard-mq/goddard/internal/broker/consume/rollout"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/store"
)

// Verdict says whether a reader may get messages now, or why not.
type Verdict uint8

const (
	// Allowed means that the reader may get up to Grant.Count messages.
	Allowed Verdict = iota
	// Paused means that an operator has paused the member.
	Paused
	// Moved means that the reader must continue at Grant.Offset.
	Moved
	// Limited means that the consumer group has used up its rate.
	Limited
	// LanesChanging means that the group is a lane that takes no messages at this broker now, or that the rules which
	// divide the messages between the group and its lanes are not settled.
	LanesChanging
)

// Grant is the result of Rules.Decide. It is valid for one attempt to serve a request.
type Grant struct {
	Verdict Verdict
	// RetryAfter is when a reader that is held back should be tried again, because no new message announces the end of
	// its wait. It is 0 for Allowed and Moved.
	RetryAfter time.Duration
	// Offset is set with the verdict Moved.
	Offset int64
	// Count is the number of messages that the group's rate allows. It is 0 for Paused, Moved and Limited.
	Count int
	// HasRate is true if the group's rate limit was applied. Backlog is then the result of Reader.Backlog. Without a
	// backlog, the limit does not lower Count.
	HasRate bool
	Backlog int64

	rules  *Rules
	group  *group.Config
	reader growth.Reader
	// mismatch is nil unless the queues wait for members with other filters. unfiltered is from Reader.Subscription.
	mismatch   *rollout.Mismatch
	unfiltered bool
}

func (g Grant) holdBack(v Verdict, retryAfter time.Duration) Grant {
	g.Verdict = v
	g.RetryAfter = retryAfter
	return g
}

// Recheck returns 0 if the reader may still get messages, and otherwise the time after which it should be tried again.
// Lanes can begin to change at any time, so call it before delivering messages that do not come from Read.
func (g *Grant) Recheck() (retryAfter time.Duration) {
	if g.RetryAfter == 0 && g.rules.Divider.Waits(g.group) {
		return split.Pause
	}
	return g.RetryAfter
}

// Read is store.Store.Read for a reader with the verdict Allowed. It passes over the messages that belong to another
// lane or to the base, and ends before one that only another member wants. It returns nothing from a new queue whose
// ancestors the reader must finish first. The caller keeps the sum of its reads within Count.
//
// If retryAfter is not 0, the result says that there is no new message, although there may be one. The reader should
// be tried again after that time.
func (g *Grant) Read(dst []byte, r *store.ReadRequest) (records []byte, res store.ReadResult, retryAfter time.Duration) {
	if g.waitsForParent(r) {
		first, end := g.rules.Store.QueueRange(r.Topic, r.QueueID)
		return dst, store.ReadResult{Status: store.OffsetOverflowOne, Next: r.Offset, Min: first, Max: end}, growth.Pause
	}
	read := func() (res store.ReadResult) {
		var waits bool
		records, res, waits = g.rules.Divider.Read(g.rules.Store, dst, g.group, r)
		if waits {
			retryAfter = split.Pause
		}
		return res
	}
	if g.mismatch == nil {
		res = read()
		return records, res, retryAfter
	}
	res, waits := g.mismatch.Read(r, g.unfiltered, read)
	if waits {
		retryAfter = g.mismatch.Pause()
	}
	return records, res, retryAfter
}

// MayWait reports whether Read may return nothing although a queue has messages, because the queue waits for a lane,
// for its base, for its parent or for a member with another filter.
func (g *Grant) MayWait(q store.QueueName) bool {
	return g.rules.Divider.Holds(g.group.GroupName, q.Topic, q.QueueID) || g.mismatch.Holds(q) || g.BehindParent(q)
}

// Delivered counts the messages that the reader has got against the rate of its group.
func (g *Grant) Delivered(messages int) {
	if g.HasRate {
		g.rules.Rates.Delivered(g.group.GroupName, messages)
	}
}
