// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package diskshare

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/store/retention"
)

// InSegment is Piece.File for messages that have left the log.
const InSegment = -1

// Piece is the measured size of the messages at the queue offsets [From, To). They lie in one file, and take a few MiB at
// most unless there is only one. So little depends on how the bytes are spread within a piece.
type Piece struct {
	From, To, Bytes int64
	File            int64 // is the physical offset at which the log file begins, or InSegment
}

// within returns the part of a piece that lies in the offsets [from, to).
func (p Piece) within(from, to int64) Piece {
	part := Piece{From: max(p.From, from), To: min(p.To, to), File: p.File}
	if part.From < part.To {
		part.Bytes = int64(float64(p.Bytes) * (float64(part.To-part.From) / float64(p.To-p.From)))
	}
	return part
}

// Parts divides the wanted messages of a queue. Its offsets are in this order:
//
//	From      Held         Firm     End
//	| spare   | optional   | firm   |
type Parts struct {
	From, Held, Firm, End int64
	// Unexpired is the first offset that has not expired. It lies between From and Firm.
	Unexpired int64
	// Unclaimed is true if no group reads the topic. All its messages are spare.
	Unclaimed bool
	// Undecided is true if the parts below Firm may be wrong.
	Undecided bool
	// Endless is true if the messages are firm because they never expire.
	Endless bool
}

// Queue is a queue with wanted messages.
type Queue struct {
	Topic string
	Parts
	InLog  int64   // is the first offset in the log
	Pieces []Piece // is in the order of the offsets
	// FileEnd is the offset at which the queue leaves the log file that is to be removed. Copied is the first offset in
	// the log that no segment has. Both are set only for a move.
	FileEnd, Copied int64

	// Keep is the first offset that stays. It begins as From, and rises if space is short. Cause then says why.
	Keep  int64
	Cause retention.Cause
	// large is not empty if the queue is unclaimed, and its topic too large to be copied. It names the space that is short.
	large retention.Cause
}

// Bytes returns the size of the offsets [from, to).
func (q *Queue) Bytes(from, to int64) (bytes int64) {
	for _, p := range q.Pieces {
		bytes += p.within(from, to).Bytes
	}
	return bytes
}

// part selects the offsets [from, to) of a queue.
type part func(*Queue) (from, to int64)

func stale(q *Queue) (from, to int64) { return q.Keep, min(q.Held, q.Unexpired) }

// spare leaves out the stale messages, and the unclaimed ones in the log.
func spare(q *Queue) (from, to int64) {
	if q.Unclaimed {
		return q.Keep, q.InLog
	}
	return q.ifDecided(q.firstFresh(), q.Held)
}

func optional(q *Queue) (from, to int64) { return q.ifDecided(max(q.Keep, q.Held), q.Firm) }
func firm(q *Queue) (from, to int64)     { return max(q.Keep, q.Firm), q.End }

// firstFresh returns the first offset that stays, and is not stale.
func (q *Queue) firstFresh() int64 { return max(q.Keep, min(q.Held, q.Unexpired)) }

// ifDecided returns some offsets, or none if the queue is undecided.
func (q *Queue) ifDecided(from, to int64) (int64, int64) {
	if q.Undecided {
		return to, to
	}
	return from, to
}

// keepNewest gives up the oldest messages of the offsets [from, to), so that at most some bytes of them stay.
func (q *Queue) keepNewest(from, to, bytes int64, cause retention.Cause) {
	for _, p := range slices.Backward(q.Pieces) {
		p = p.within(from, to)
		if p.Bytes > bytes {
			q.Keep = p.To - (p.To-p.From)*bytes/p.Bytes
			q.Cause = cause
			return
		}
		bytes -= p.Bytes
	}
}

// WantsFile reports whether the log file that is to be removed has wanted messages, even if they are given up.
func (q *Queue) WantsFile() bool { return q.large == "" && max(q.From, q.InLog) < q.FileEnd }
