// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package search

import (
	"context"
	"errors"
	"runtime"
	"time"

	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/match"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// These are the limits of a step. A step searches at least one record, however large that record is.
const (
	stepTime    = 50 * time.Millisecond
	stepBytes   = 16 << 20  // the bytes that are read or decompressed
	resultBytes = 256 << 10 // the bytes of the matching records
	readBytes   = 256 << 10 // the bytes of one read from the store
)

// step is the state of one request.
type step struct {
	store     *store.Store
	memory    *budget.Reservation
	matcher   *match.Matcher
	req       protocol.SearchRequest
	compacted bool // the topic is compacted
	ahead     []protocol.SearchAhead

	resp    protocol.SearchResponse
	seen    match.Seen
	found   []byte // holds the matching records
	matches int64  // is the number of records in found
	work    int    // is the number of bytes that count against stepBytes
	full    bool   // the response takes no more records
	buffer  []byte // holds the records of the current read

	searchedAhead []protocol.SearchedAhead // has the same indexes as ahead
	sweep         *store.Sweep
	sweeping      bool // the sweep is at resp.Next in the step's own queue
	sweepEnded    bool // the sweep has reached a limit, so the queues ahead continue only in the next step
}

// run searches until it reaches the requested end, a limit or a gap. It sets s.resp and s.found.
func (s *step) run(ctx context.Context) {
	s.resp.Next = s.req.Offset
	for began := time.Now(); !s.done() && ctx.Err() == nil; {
		if !s.sweepAhead(ctx) && !s.done() {
			s.read(ctx)
		}
		if time.Since(began) >= stepTime {
			return
		}
		runtime.Gosched() // let the requests of clients run, also on a single processor
	}
}

func (s *step) done() bool {
	return s.resp.Next >= s.req.End || s.resp.Gap != "" || s.full || s.work >= stepBytes
}

// read reads the next records from the store, and searches them.
func (s *step) read(ctx context.Context) {
	var res store.ReadResult
	s.buffer, res = s.store.Read(s.buffer[:0], &store.ReadRequest{
		Topic:      s.req.Topic,
		QueueID:    s.req.QueueID,
		Offset:     s.resp.Next,
		MaxCount:   int(min(s.req.End-s.resp.Next, store.MaxLargeCount)),
		MaxBytes:   readBytes,
		Large:      true,
		Inspection: true,
		Memory:     s.memory,
	})
	defer s.memory.Shrink(res.Bytes)
	switch {
	case errors.Is(res.Err, budget.ErrNoMemory) && s.memory.Missing() > 0:
		if s.awaitMemory(ctx) {
			s.read(ctx) // at once, because the wait may have used up the time of the step
		}
	case res.Status == store.Unreadable:
		end := s.req.End
		if local := s.localStart(); s.resp.Next < local {
			end = local // only the tier has failed, and the log can still be searched
		}
		s.gap(protocol.GapUnavailable, end, res.Err)
	case res.Next <= s.resp.Next:
		s.gap(protocol.GapMissing, s.req.End, nil)
	default:
		s.searchRecords(ctx, s.buffer)
		if !s.done() {
			s.skipTo(res.Next)
		}
	}
}

// awaitMemory waits for the memory that a read has lacked, and leaves that memory reserved for the next read. If the
// wait fails, awaitMemory records a gap and returns false.
func (s *step) awaitMemory(ctx context.Context) bool {
	missing := s.memory.Missing()
	if err := s.reserve(ctx, missing); err != nil {
		s.gap(protocol.GapUnavailable, s.req.End, err)
		return false
	}
	s.memory.Shrink(missing)
	return true
}

// reserve adds bytes to the memory of the request. The error wraps budget.ErrNoMemory.
func (s *step) reserve(ctx context.Context, bytes int) error {
	if s.memory.Grow(bytes) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, remoting.MemoryWait)
	defer cancel()
	return s.memory.GrowOrWait(ctx, bytes)
}

func (s *step) searchRecords(ctx context.Context, records []byte) {
	var r message.Record
	for len(records) > 0 && !s.done() {
		size, err := message.DecodeRecord(records, &r, false)
		if err != nil {
			s.gap(protocol.GapDamaged, s.resp.Next+1, err)
			return
		}
		first, next := store.OffsetsOf(&r)
		s.skipTo(first)
		if s.done() {
			return
		}
		s.work += size
		matches, err := s.matchesRecord(ctx, &r)
		if matches && err == nil {
			err = s.keep(ctx, &r, records[:size])
		}
		switch {
		case err == nil:
			next = min(max(next, s.resp.Next), s.req.End)
			s.resp.Count(next-s.resp.Next, r.StoreTimestamp)
			s.resp.Next = next
		case errors.Is(err, budget.ErrNoMemory):
			s.gap(protocol.GapUnavailable, next, err)
		default:
			s.gap(protocol.GapUndecodable, next, err)
		}
		records = records[size:]
	}
}

// keep adds a matching record to the response.
func (s *step) keep(ctx context.Context, r *message.Record, encoded []byte) error {
	if err := s.reserve(ctx, len(encoded)); err != nil {
		return err
	}
	s.found = append(s.found, encoded...)
	s.matches++
	// The client decompresses all batches of a response at once, so a response has at most one batch.
	s.full = s.matches == s.req.MaxMatches || len(s.found) >= resultBytes || isBatch(r)
	return nil
}

// skipTo accounts for the offsets from s.resp.Next up to next, for which the store has returned no message.
func (s *step) skipTo(next int64) {
	if next <= s.resp.Next {
		return
	}
	first, _ := s.store.QueueRange(s.req.Topic, s.req.QueueID)
	next = min(next, s.req.End)
	if s.compacted { // Before the start of the log, compaction leaves offsets without a message.
		s.resp.Next = max(s.resp.Next, min(next, s.localStart()))
	}
	switch {
	case s.resp.Next == next:
	case s.resp.Next < first:
		s.gap(protocol.GapRemoved, min(next, first), nil)
	default:
		s.gap(protocol.GapDamaged, next, nil)
	}
}

// localStart returns the first offset of the queue that is in the log, and not only in a tier.
func (s *step) localStart() int64 {
	low, end := s.store.Local().Range(s.req.Topic, s.req.QueueID)
	if end == 0 { // A new replica has no local queue if all messages are in the tier.
		return s.req.End
	}
	return low
}

func (s *step) gap(reason string, end int64, cause error) {
	s.resp.SetGap(reason, min(end, s.req.End), cause)
}
