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
//   - A Reader also starts at the nearest offset. But if the offset is missing in all of its queues, reading fails.
//   - [Reader.Seek] fails for that queue.
func AtOffset(offset int64) Start { return Start{kind: startOffset, offset: offset} }

// AtTime returns the position of the first message that was stored at time t or later.
func AtTime(t time.Time) Start { return Start{kind: startTime, at: t} }

// Committed returns the position after the last message that the group has consumed, or the
// beginning if the group has no stored progress.
func Committed() Start { return Start{kind: startCommitted} }

// maxClockSkew is how far the clock of this machine may be ahead of a broker's clock without messages being skipped.
//
// It matters if a client starts at the position Latest, and a queue appears later. The client must read all messages
// that this queue has received since the client started, and finds them by the broker's timestamps. To allow for a
// difference between the clocks, a client that started at 10:00 reads the queue from 9:00.
const maxClockSkew = time.Hour

// ofLaterQueues returns where to start reading a queue that appears in the route while the client is running. s is the
// client's configured start position, and startedAt is the time when the client started.
//
// The queue may be newly created, and then all its messages must be read. Or its broker was unavailable when the client
// started, and then the queue may also hold old messages. So Latest is replaced by the time maxClockSkew before the
// client's start, which includes all new messages but skips the older ones. AtOffset is replaced by Beginning. Other
// positions are returned unchanged.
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
