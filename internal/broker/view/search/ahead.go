// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package search

import (
	"context"
	"slices"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// maxAheadBytes limits the length of SearchRequest.Ahead.
const maxAheadBytes = 128 * protocol.MaxSearchAhead

// parseAhead decodes SearchRequest.Ahead.
func parseAhead(text string) (ranges []protocol.SearchAhead, err error) {
	if text == "" {
		return nil, nil
	}
	invalid := func(r protocol.SearchAhead) bool { return r.QueueID < 0 || r.Offset < 0 || r.End < r.Offset }
	decoded := len(text) <= maxAheadBytes && javajson.UnmarshalUntrusted([]byte(text), &ranges) == nil
	if !decoded || len(ranges) > protocol.MaxSearchAhead || slices.ContainsFunc(ranges, invalid) {
		return nil, protocol.Errorf(protocol.InvalidParameter,
			"ahead: want a JSON list of at most %d ranges, with 0 <= queueId and 0 <= offset <= end",
			protocol.MaxSearchAhead)
	}
	return ranges, nil
}

// sweepAhead searches the next records of the step's own queue and of the queues ahead, in the order of the log. It
// passes only records that do not match. It returns false if the step must read its own queue alone instead.
func (s *step) sweepAhead(ctx context.Context) bool {
	own := len(s.ahead) // is the index of the step's own queue in the sweep
	if s.sweep == nil && own > 0 {
		s.sweep = s.store.Local().NewSweep(s.req.Topic, own+1)
		s.searchedAhead = make([]protocol.SearchedAhead, own)
		for i, r := range s.ahead {
			s.sweep.SetRange(i, r.QueueID, r.Offset, r.End)
		}
	}
	running := func(r protocol.SearchedAhead) bool { return !r.Stopped }
	if s.sweepEnded || !slices.ContainsFunc(s.searchedAhead, running) {
		return false
	}
	if !s.sweeping {
		s.sweep.SetRange(own, s.req.QueueID, s.resp.Next, s.req.End)
	}
	s.sweeping = !s.sweep.Stopped(own) && s.memory.Grow(store.SweepBytes)
	if !s.sweeping {
		return false
	}
	defer s.memory.Shrink(store.SweepBytes)
	s.buffer = slices.Grow(s.buffer[:0], store.SweepBytes)
	read := s.sweep.Next(s.buffer, func(i int, r *message.Record, messages int) bool {
		return s.passRecord(ctx, i, r, int64(messages))
	})
	s.work += read
	if !s.sweepEnded {
		for i := range s.searchedAhead {
			s.searchedAhead[i].Stopped = s.sweep.Stopped(i)
		}
	}
	// Read a record at which the own queue has stopped at once. If the step ended first, the next might do the same.
	s.sweeping = !s.sweep.Stopped(own) || s.resp.Next == s.req.End
	return s.sweeping
}

// passRecord counts a record of the queue with an index in the sweep, and returns true, if the record does not match.
func (s *step) passRecord(ctx context.Context, index int, r *message.Record, messages int64) bool {
	if s.sweepEnded || s.work >= stepBytes {
		s.sweepEnded = true
		return false
	}
	before := s.work
	matches, err := s.matchesRecord(ctx, r)
	if !matches && err == nil {
		s.countSwept(index, messages, r.StoreTimestamp)
		return true
	}
	s.sweepEnded = err != nil // a failure may have taken long, and so may the next
	if index < len(s.ahead) {
		s.searchedAhead[index].Stopped = true
	} else {
		s.work = before // the record counts when it is read again
	}
	return false
}

// countSwept counts messages that do not match, for the queue with an index in the sweep.
func (s *step) countSwept(index int, messages, stored int64) {
	if index == len(s.ahead) {
		s.resp.Count(messages, stored)
		s.resp.Next += messages
		return
	}
	r := &s.searchedAhead[index]
	if r.Searched == 0 {
		r.Oldest = stored
	}
	r.Newest = stored
	r.Searched += messages
}
