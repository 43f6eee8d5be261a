// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"fmt"
	"time"
)

// Start is a position in a queue at which reading starts. It is the argument of [StartAt] and [Reader.Seek].
type Start struct {
	kind   startKind
	offset int64
	at     time.Time
}

type startKind uint8

const (
	startBeginning startKind = iota
	startLatest
	startOffset
	startTime
	startCommitted
)

// Beginning returns the position of the oldest message that the broker still has.
func Beginning() Start { return Start{kind: startBeginning} }

// Latest returns the position after the newest message.
func Latest() Start { return Start{kind: startLatest} }

// AtOffset returns the position of the message with the given queue offset.
//
// If a queue does not contain this offset:
//   - A Consumer starts at the nearest offset that exists.
//   - A Reader does the same, but fails if none of its queues contains the offset.
//   - [Reader.Seek] fails for that queue.
//
// For example, queue A ends at offset 80, and queue B at 200. With AtOffset(100), a Reader of both queues starts at 80
// in A and at 100 in B. A Reader of A alone fails.
func AtOffset(offset int64) Start { return Start{kind: startOffset, offset: offset} }

// AtTime returns the position of the first message that was stored at time t or later.
func AtTime(t time.Time) Start { return Start{kind: startTime, at: t} }

// Committed returns the position after the last message that the group has consumed, or the
// beginning if the group has no stored progress.
func Committed() Start { return Start{kind: startCommitted} }

// maxClockSkew is a safety margin for brokers whose clock is behind the client's clock. It is used when a client has
// started with Latest, and a queue appears in the route later.
//
// For example, a client starts at 10:00, and must read everything that the queue has received since then. The
// timestamps of the messages come from the broker's clock, so the client starts at the first message with a timestamp
// of 9:00 or later. It can miss messages only if the broker's clock is more than an hour behind.
const maxClockSkew = time.Hour

// ofLaterQueues returns where to start reading a queue that appears in the route while the client is running. s is the
// client's configured start position, and startedAt is the time when the client started.
//
// The client must not skip messages that the queue has received since startedAt. The queue may also hold much older
// messages, if its broker was down when the client started. The result depends on s:
//   - For Latest(), reading starts one hour before startedAt. The extra hour (maxClockSkew) allows for a broker whose
//     clock is behind.
//   - For AtOffset(n), reading starts at the first message. In a new queue, starting at n would skip n new messages.
//   - Other positions are returned unchanged.
func (s Start) ofLaterQueues(startedAt time.Time) Start {
	switch s.kind {
	case startLatest:
		return AtTime(startedAt.Add(-maxClockSkew))
	case startOffset:
		return Beginning()
	}
	return s
}

// String returns a description such as "offset 7".
func (s Start) String() string {
	switch s.kind {
	case startLatest:
		return "latest"
	case startOffset:
		return fmt.Sprintf("offset %d", s.offset)
	case startTime:
		return "time " + s.at.Format(time.RFC3339Nano)
	case startCommitted:
		return "committed"
	}
	return "beginning"
}
