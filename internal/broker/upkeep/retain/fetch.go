// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retain

// This file finds holes, and fills them from other brokers.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/compact"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/lost"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	fetchTimeout = 30 * time.Second
	fetchPause   = time.Second // lies between two attempts
	// fetchBytes is about the size of a response.
	fetchBytes = 4 << 20
	// lostAfter is how long a master waits for a silent replica that may have the messages of a hole. The consumers of
	// that queue wait, too.
	lostAfter = 10 * time.Minute
	// fetchMargin is how far a fetch stays below the usage at which all sends are refused, in percent.
	fetchMargin = 2
)

// holes has the ranges with a hole. It is safe for concurrent use.
type holes struct {
	wake      chan struct{} // has an element if there may be work
	leftovers leftovers

	mu     sync.Mutex
	ranges map[store.QueueName]Range
	since  map[store.QueueName]time.Time // has when each hole was found
	lost   map[int64][]span              // has the offsets that were given up since the start, by the id of their range
}

func (h *holes) set(q store.QueueName, r Range, has bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !has {
		delete(h.ranges, q)
		delete(h.since, q)
		return
	}
	if h.ranges == nil {
		h.ranges = map[store.QueueName]Range{}
		h.since = map[store.QueueName]time.Time{}
	}
	if _, known := h.ranges[q]; !known {
		h.since[q] = time.Now()
		background.Notify(h.wake)
	}
	h.ranges[q] = r
}

// foundAt returns since when a queue has had a hole.
func (h *holes) foundAt(q store.QueueName) time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	return cmp.Or(h.since[q], time.Now())
}

func (h *holes) queues() []store.QueueName {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Collect(maps.Keys(h.ranges))
}

// mayHave reports whether the record at a physical offset may lie in a hole.
func (h *holes) mayHave(position int64) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, r := range h.ranges {
		if r.Begin <= position && position < r.End {
			return true
		}
	}
	return false
}

// Incomplete returns an error if the broker lacks messages of a range. It does not block.
func (s *Segments) Incomplete() error {
	s.holes.mu.Lock()
	defer s.holes.mu.Unlock()
	if n := len(s.holes.ranges); n > 0 {
		return fmt.Errorf("messages in segments are missing in %d queues", n)
	}
	return nil
}

// outsideLog returns the part of a range that the log of this broker does not have.
func (s *Segments) outsideLog(r Range) span {
	if low, end := s.store.Load().Local().Range(r.Topic, r.Queue); end > 0 {
		return span{r.First, max(min(r.Next, low), r.First)}
	}
	return span{r.First, r.Next}
}

// holesOf returns the visible range of a queue, and its holes.
func (s *Segments) holesOf(q store.QueueName) (Range, []span) {
	r := s.visible(q)
	if r.empty() {
		return r, nil
	}
	return r, s.shelf.missing(r.ID, s.outsideLog(r))
}

// findHolesIn renews s.holes for the queues of some ranges.
func (s *Segments) findHolesIn(ranges []Range) {
	if s.store.Load() == nil {
		return
	}
	for _, changed := range ranges {
		r, missing := s.holesOf(changed.name())
		s.holes.set(changed.name(), r, len(missing) > 0)
	}
}

// findHoles renews s.holes.
func (s *Segments) findHoles() {
	s.findHolesIn(s.catalog.all())
	s.checkKnownHoles()
}

// checkKnownHoles removes the queues from s.holes that no longer have one.
func (s *Segments) checkKnownHoles() {
	for _, q := range s.holes.queues() {
		s.findHolesIn([]Range{{Topic: q.Topic, Queue: q.QueueID}})
	}
}

// caughtUp starts the fetches of a slave. They run beside the copying of the log, because they can take hours.
func (s *Segments) caughtUp(_ context.Context, m state.Master) error {
	s.findHoles()
	s.master.Store(&m)
	background.Notify(s.holes.wake)
	return nil
}

// fillHoles fetches missing messages until ctx ends. It runs in every role.
func (s *Segments) fillHoles(ctx context.Context) error {
	var fault faultlog.Fault
	began := time.Now()
	for ctx.Err() == nil {
		if s.Incomplete() == nil {
			select {
			case <-ctx.Done():
			case <-s.holes.wake:
			}
			continue
		}
		f := &fetcher{s: s, began: began}
		err := f.fetchAll(ctx)
		s.checkKnownHoles()
		s.dropLeftovers()
		switch {
		case err == nil:
			fault.Resolved(s.d.Logger, "the missing messages of segments are fetched")
		case ctx.Err() == nil && !errors.Is(err, errNoMaster):
			fault.FailedBecause(s.d.Logger, slog.LevelWarn, "cannot fetch the missing messages of segments, retrying", err)
		}
		if s.Incomplete() != nil {
			background.Wait(ctx, fetchPause, s.holes.wake)
		}
	}
	return nil
}

var errNoMaster = errors.New("the log has not reached the master's catalog yet")

// fetcher is one attempt to fill all holes.
type fetcher struct {
	s       *Segments
	began   time.Time        // is when the broker took its present role
	sources []compact.Master // has nil in place of each that did not answer
	// silent is the error of such a source, which may have any message.
	silent error
	w      *writer
}

func (f *fetcher) fetchAll(ctx context.Context) (err error) {
	s := f.s
	if s.leads.Load() {
		f.sources, f.silent = s.d.Others(ctx)
	} else if m := s.master.Load(); m != nil {
		f.sources = []compact.Master{*m}
	} else {
		return errNoMaster
	}
	_, _, refuse := s.d.Config().Retention.DiskLevels()
	maxPercent := refuse - fetchMargin
	if s.leads.Load() { // Consumers wait, and only they can empty the disk.
		maxPercent = movePercent
	}
	f.w = s.newWriter(maxPercent, func(g *segment) {
		s.shelf.replace(nil, []*segment{g})
		s.stats.fetched.Add(g.size)
	})
	var failed error
	for _, q := range s.holes.queues() {
		r, missing := s.holesOf(q)
		for _, hole := range missing {
			fetchErr, writeErr := f.fetch(ctx, r, hole)
			if writeErr != nil {
				return writeErr
			}
			if failed == nil && fetchErr != nil {
				failed = fmt.Errorf("queue %d of topic %s: %w", q.QueueID, q.Topic, fetchErr)
			}
		}
	}
	return errors.Join(failed, f.w.flush())
}

// fetch fills one hole.
func (f *fetcher) fetch(ctx context.Context, r Range, hole span) (fetchErr, writeErr error) {
	o := owner{Topic: r.Topic, Queue: r.Queue, ID: r.ID}
	for hole.from < hole.to {
		records, next, err := f.read(ctx, r, hole)
		if err != nil {
			waited := min(time.Since(f.began), time.Since(f.s.holes.foundAt(r.name())))
			if !f.s.leads.Load() || ctx.Err() != nil || (f.silent != nil && waited < lostAfter) {
				return err, nil
			}
			records = f.s.holes.leftovers.of(o, span{hole.from, next})
			f.s.reportLoss(r, gapsIn(r.Topic, records, span{hole.from, next}))
		}
		next = min(next, hole.to)
		if err := f.w.add(o, span{hole.from, next}, records); err != nil {
			return nil, err
		}
		hole.from = next
	}
	return nil, nil
}

// reportLoss reports the offsets of a range that the master gives up. It leaves out those that an attempt has reported
// whose segment could not be written.
func (s *Segments) reportLoss(r Range, gaps []span) {
	var parts []lost.Part
	var messages int64
	for _, gap := range gaps {
		if s.holes.noteLoss(r.ID, gap) {
			removal := store.Removal{Topic: r.Topic, QueueID: r.Queue, From: gap.from, To: gap.to}
			parts = append(parts, lost.Part{Removal: removal, Whole: r.Whole})
			messages += gap.to - gap.from
		}
	}
	if len(parts) == 0 {
		return
	}
	s.d.Logger.Error("messages in segments are lost, because no broker of the group has them; consumers skip them",
		"topic", r.Topic, "queue", r.Queue, "first", parts[0].From, "messages", messages, events.Deletion.Attr())
	s.d.Lost.Record(protocol.LostByDamage, parts...)
}

var errNobodyHas = errors.New("no other broker has the messages")

// read returns the first records of a hole from the first source that has them. After an error, next is the first offset
// that a source has offered, or the end of the hole.
func (f *fetcher) read(ctx context.Context, r Range, hole span) (records []byte, next int64, err error) {
	next = hole.to
	for i, source := range f.sources {
		if source == nil {
			continue
		}
		switch head, records, err := readFrom(ctx, source, r, hole); {
		case err != nil:
			f.silent = err
			f.sources[i] = nil
		case head.Lacks:
			next = min(next, head.Next)
		default:
			return records, head.Next, nil
		}
	}
	return nil, next, cmp.Or(f.silent, errNobodyHas)
}

func readFrom(ctx context.Context, source compact.Master, r Range, hole span) (head protocol.ReadSegmentsResponse, records []byte, err error) {
	h := &protocol.ReadSegmentsHeader{Topic: r.Topic, QueueID: r.Queue, Range: r.ID, Offset: hole.from, End: hole.to}
	resp, err := source.Call(ctx, fetchTimeout, &remoting.Command{Code: protocol.ReadSegments, Header: header.Of(h)})
	if err == nil {
		err = header.Decode(resp.Fields, &head)
	}
	if err != nil {
		return head, nil, err
	}
	if head.Next <= hole.from {
		return head, nil, fmt.Errorf("the response ends at offset %d, not behind %d", head.Next, hole.from)
	}
	var record message.Record
	for rest := resp.Body; len(rest) > 0; rest = rest[record.Size:] {
		if _, err := message.DecodeRecord(rest, &record, true); err != nil {
			return head, nil, fmt.Errorf("check a fetched message: %w", err)
		}
	}
	return head, resp.Body, nil
}

// Serve answers READ_SEGMENTS. It also reads the log, which may begin earlier here than at the broker that asks.
func (s *Segments) Serve(h *protocol.ReadSegmentsHeader) (head protocol.ReadSegmentsResponse, records []byte, err error) {
	st := s.store.Load()
	r := s.catalog.get(store.QueueName{Topic: h.Topic, QueueID: h.QueueID})
	if st == nil || r.empty() || r.ID != h.Range {
		return head, nil, protocol.Errorf(protocol.ServiceNotAvailable, "the catalog of segments at this broker does not "+
			"have that range of queue %d of topic %.255q", h.QueueID, h.Topic)
	}
	if low, _ := st.QueueRange(h.Topic, h.QueueID); h.Offset < low && s.leads.Load() {
		return protocol.ReadSegmentsResponse{Next: low}, nil, nil // The messages are no longer wanted.
	}
	head.Next = h.Offset
	for head.Next < h.End && len(records) < fetchBytes {
		more, next, err := s.readAnywhere(r, head.Next)
		// Only a master may say that messages are gone. What a slave has lost or hidden, another one may have.
		if err == nil && !s.leads.Load() && !beginsAt(r.Topic, more, head.Next) {
			err = errHole
		}
		switch {
		case err == nil:
			records = append(records, more...)
			head.Next = next
		case head.Next > h.Offset:
			return head, records, nil
		case errors.Is(err, errHole):
			return protocol.ReadSegmentsResponse{Lacks: true, Next: s.nextPresent(r, span{h.Offset + 1, h.End})}, nil, nil
		default:
			return head, nil, err
		}
	}
	return head, records, nil
}

// beginsAt reports whether the first of some records has the message at an offset.
func beginsAt(topic string, records []byte, offset int64) (begins bool) {
	_ = eachEntry(topic, records, func(e *entry) bool { // The broker that has asked decodes them, too.
		begins = e.first <= offset
		return false
	})
	return begins
}

// nextPresent returns the first offset in a span for which this broker may have a message, or the end of the span.
func (s *Segments) nextPresent(r Range, in span) int64 {
	next := in.to
	if low, end := s.store.Load().Local().Range(r.Topic, r.Queue); in.from < end {
		next = min(next, max(low, in.from))
	}
	for _, b := range s.shelf.blocksFrom(r.ID, in.from) {
		if b.positions.First >= 0 {
			return min(next, max(b.First, in.from))
		}
	}
	return next
}

// readAnywhere returns the next records of a range from a segment or from the log, and the offset behind them.
func (s *Segments) readAnywhere(r Range, offset int64) (records []byte, next int64, err error) {
	records, err = retrying(func() (records []byte, err error) {
		records, next, err = s.readBlockAt(r, offset)
		return records, err
	})
	if !errors.Is(err, errHole) {
		return records, next, err
	}
	records, res := s.store.Load().Local().Read(nil, logRequest(r, offset))
	switch {
	case res.Status == store.Unreadable:
		return nil, 0, res.Err
	case res.Status != store.Found:
		return nil, 0, errHole
	}
	// Only the messages up to the first that the log lacks count, because another broker may have that one.
	size := 0
	next = offset
	err = eachEntry(r.Topic, records, func(e *entry) bool {
		if e.first > next || e.record.PhysicalOffset < r.Begin {
			return false
		}
		size += len(e.bytes)
		next = e.next
		return true
	})
	if err == nil && size == 0 {
		err = errHole
	}
	return records[:size], next, err
}

func logRequest(r Range, offset int64) *store.ReadRequest {
	return &store.ReadRequest{Topic: r.Topic, QueueID: r.Queue, Offset: offset, MaxCount: 1024, Large: true, MaxBytes: blockBytes, Inspection: true}
}
