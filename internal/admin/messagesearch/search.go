// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagesearch

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/wire/match"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Query describes a search.
type Query struct {
	match.Conditions
	Topic  string
	Queues []string // limits the search to these queues, each given as BROKER:NUMBER
	// Since and Until limit the store time. Until is exclusive, and the zero time means no limit.
	Since, Until time.Time
	// FromOffset and UntilOffset limit the offsets in each queue. UntilOffset is exclusive, and nil means no limit.
	FromOffset  int64
	UntilOffset *int64
	Cursor      string // is Report.Cursor of the search to continue, or ""

	Max      int64         // stops the search after this number of matches; 0 means no limit
	Duration time.Duration // stops the search at the first step that ends after this time; 0 means no limit
	Patience time.Duration // is how long a failed step is repeated, for example during a failover
}

// parallelBrokers is the number of broker groups that are searched at the same time.
const parallelBrokers = 8

// Search is one run of a Query.
type Search struct {
	query   Query
	matcher *match.Matcher
	queues  []queue
	resume  cursor // is nil unless the search continues an earlier search
	// seenAll is set if seen also covers the earlier parts of the search, and these had no match.
	seenAll bool

	// mu guards the fields below, and the spans of the scans.
	mu     sync.Mutex
	scans  []*scan
	report Report
	seen   match.Seen
	found  func(*messageadmin.Stored) error
	err    error // ends the search
}

// New checks a query, and sends no request. The error wraps admin.ErrInvalid.
func New(q Query) (*Search, error) {
	switch {
	case protocol.IsLMQ(q.Topic):
		return nil, admin.Invalid("%s is a light message queue: search the topic to which its messages were sent", q.Topic)
	case q.Max < 0:
		return nil, admin.Invalid("the limit of %d messages is negative", q.Max)
	case q.FromOffset < 0 || (q.UntilOffset != nil && *q.UntilOffset < q.FromOffset):
		return nil, admin.Invalid("an offset cannot be negative, and the end cannot be before the start")
	}
	s := &Search{query: q}
	var err error
	if s.matcher, err = match.Compile(q.Conditions); err != nil {
		return nil, admin.Invalid("%w", err)
	}
	for _, text := range q.Queues {
		parsed, ok := parseQueue(text)
		if !ok {
			return nil, admin.Invalid("invalid queue %.80q: want BROKER:NUMBER, such as broker-a:0", text)
		}
		s.queues = append(s.queues, parsed)
	}
	if s.resume, err = parseCursor(q.Cursor); err != nil {
		return nil, err
	}
	s.resume, s.seen, s.seenAll = s.resume.cutSeen()
	return s, nil
}

// Run searches, and calls found for one matching message at a time. found must not call Report.
//
// Run returns an error if the search cannot begin, if found fails, or if ctx ends. Messages that cannot be read are no
// error: Report lists them as gaps.
func (s *Search) Run(ctx context.Context, a *admin.Conn, t admin.Target, found func(*messageadmin.Stored) error) error {
	scans, err := s.plan(ctx, a, t)
	if err != nil {
		return err
	}
	return s.runScans(ctx, scans, found)
}

// runScans searches the remaining spans of the scans.
func (s *Search) runScans(ctx context.Context, scans []*scan, found func(*messageadmin.Stored) error) error {
	s.mu.Lock()
	s.scans = scans
	s.found = found
	s.mu.Unlock()

	running, stop := context.WithCancel(ctx)
	defer stop()
	began := time.Now()
	parallel.Each(parallelBrokers, scans, func(_ int, c *scan) {
		for len(c.spans) > 0 && running.Err() == nil {
			if more := c.advance(running); !more {
				stop()
			}
			if s.query.Duration > 0 && time.Since(began) >= s.query.Duration {
				return
			}
		}
	})
	if s.err != nil {
		return s.err
	}
	return ctx.Err()
}

// Report returns how far the search has come. It may be called during Run.
func (s *Search) Report() Report {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.report
	r.Gaps = slices.Clone(r.Gaps)
	r.Notes = slices.Clone(r.Notes)
	var rest cursor
	for _, c := range s.scans {
		for i, span := range c.spans {
			if i == 0 {
				rest = append(rest, span.At(span.First))
			}
			r.Remaining += span.Count()
		}
	}
	for _, c := range s.scans {
		rest = rest.withAhead(c.placesAheadLocked())
	}
	if len(rest) > 0 && s.seenAll && r.Matches == 0 && s.matcher.NeedsBody() {
		rest = rest.withSeen(s.seen)
	}
	r.Cursor = rest.String()
	return r
}

// wantsMoreLocked reports whether the search takes another matching message.
func (s *Search) wantsMoreLocked() bool {
	return s.err == nil && (s.query.Max == 0 || s.report.Matches < s.query.Max)
}

// note adds a note to the report, unless the report has that note already.
func (s *Search) note(n Note) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.Contains(s.report.Notes, n) {
		s.report.Notes = append(s.report.Notes, n)
	}
}
