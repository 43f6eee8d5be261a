// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package split

import (
	"cmp"
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Span is a part of a queue. Its end is a physical offset, so it has no message of a topic that is created again later.
type Span struct {
	QueueID int32 `json:"queue"`
	From    int64 `json:"from"`   // the first queue offset
	Before  int64 `json:"before"` // the physical offset at which the span ends
}

// Reassigned has the spans that a lane has reassigned to its base, by topic. Each list is sorted by queue. A Reassigned
// is never modified.
type Reassigned map[string][]Span

// in returns the spans of one queue in a sorted list, and the index at which they begin.
func in(spans []Span, queueID int32) (found []Span, begin int) {
	begin, _ = slices.BinarySearchFunc(spans, queueID, func(s Span, id int32) int { return cmp.Compare(s.QueueID, id) })
	end := begin
	for end < len(spans) && spans[end].QueueID == queueID {
		end++
	}
	return spans[begin:end], begin
}

func (s Span) covers(other Span) bool {
	return s.QueueID == other.QueueID && s.From <= other.From && s.Before >= other.Before
}

func (c Reassigned) has(r *message.Record) bool {
	spans, _ := in(c[string(r.Topic)], r.QueueID)
	return slices.ContainsFunc(spans, func(s Span) bool { return r.QueueOffset >= s.From && Position(r) < s.Before })
}

// With returns c with further spans in a topic. They replace the spans that they contain.
func (c Reassigned) With(topic string, added ...Span) Reassigned {
	if len(added) == 0 {
		return c
	}
	spans := slices.Clone(c[topic])
	for _, s := range added {
		if slices.ContainsFunc(spans, func(old Span) bool { return old.covers(s) }) {
			continue
		}
		spans = slices.DeleteFunc(spans, s.covers)
		_, at := in(spans, s.QueueID)
		spans = slices.Insert(spans, at, s)
	}
	next := Reassigned{}
	maps.Copy(next, c)
	next[topic] = spans
	return next
}

// Within returns c for the part [begin, end) of the log. It drops earlier spans, and shortens later ones.
func (c Reassigned) Within(begin, end int64) Reassigned {
	var next Reassigned
	for topic, spans := range c {
		for _, s := range spans {
			if s.Before <= begin {
				continue
			}
			if next == nil {
				next = Reassigned{}
			}
			s.Before = min(s.Before, end)
			next[topic] = append(next[topic], s)
		}
	}
	return next
}

// Len returns the number of spans.
func (c Reassigned) Len() (n int) {
	for _, spans := range c {
		n += len(spans)
	}
	return n
}
