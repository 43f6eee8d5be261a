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
	// unchosen is true for the default of consumers, with which a topic's first group gets the stored messages.
	unchosen bool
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

// defaultStart is the position of a consumer without the option StartAt.
var defaultStart = Start{kind: startLatest, unchosen: true}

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

// maxClockSkew is how far a broker's clock may be behind the client's clock without the client missing messages. It
// applies if the start position is Latest, and a queue appears while the client is running. The client then asks for
// all messages that the queue has stored since one hour before the client started. For example:
//  1. A client starts at 10:00.
//  2. A new queue gets a message at 10:05. The broker's clock is 20 minutes behind, so it records the time 9:45.
//  3. The client reads the queue from 9:00, one hour before its start, and so receives the message.
const maxClockSkew = time.Hour

// ofLaterQueues returns the start position for a queue that appears in the route while the client is running. s is the
// position that the application has configured, and startedAt is the time when the client started.
//
// Such a queue may receive messages before the client notices it. Latest and AtOffset could skip these messages, so
// they are replaced by an earlier position. Any other position stays as it is.
func (s Start) ofLaterQueues(startedAt time.Time) Start {
	switch s.kind {
	case startLatest:
		// Read the messages that were stored since the client started. Subtract maxClockSkew from that time, because
		// the broker's clock may be behind.
		//
		// Do not return Beginning() here. The queue may be an old one that was missing from the route while its broker
		// was down, and the client would then get all its old messages.
		return AtTime(startedAt.Add(-maxClockSkew))
	case startOffset:
		// AtOffset(n) would skip the first n messages of a new queue.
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
