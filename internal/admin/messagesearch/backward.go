// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagesearch

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/parallel"
)

// backward finds the newest count matches of several queues, and all others of the same millisecond as the last one.
//
// Conditions and compaction make it impossible to compute where these matches begin. So the caller reads the windows
// that next returns, which move from the end of each queue to its start, and passes their messages to add.
type backward[T any] struct {
	count int                    // is above 0
	rest  []topicadmin.QueueSpan // holds the offsets that were in no window yet

	mu     sync.Mutex    // allows concurrent calls of add
	oldest map[int]int64 // holds the earliest store time that was read, by index in rest
	newest int64         // is the latest store time that was read
	read   int64
	hits   []hit[T] // begins with the newest after each call of next
	kept   int      // is the length of hits after the last trim
	floor  int64    // is the store time before which no match is needed
	older  bool     // messages before floor were dropped or left unread
}

type hit[T any] struct {
	stored, offset int64
	index          int
	value          T
}

type window struct {
	topicadmin.QueueSpan
	index int // is the index in backward.rest
}

func newBackward[T any](spans []topicadmin.QueueSpan, count int) *backward[T] {
	return &backward[T]{count: count, rest: slices.Clone(spans), oldest: map[int]int64{}}
}

// next returns at most width offsets of each queue that may have more of the newest matches, and the latest store time
// that a message in these windows can have.
func (b *backward[T]) next(width int64) (windows []window, latest int64) {
	b.trim()
	for i, span := range b.rest {
		switch oldest := cmp.Or(b.oldest[i], math.MaxInt64); {
		case span.Count() == 0:
		case oldest < b.floor:
			b.older = true
		default:
			span.First = max(span.First, span.End-width)
			b.rest[i].End = span.First
			windows = append(windows, window{span, i})
			latest = max(latest, oldest)
		}
	}
	return windows, latest
}

// add counts a message of the window with an index, and stores the value if the message matches.
func (b *backward[T]) add(index int, m *messageadmin.Stored, value T, matches bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.read++
	b.oldest[index] = min(cmp.Or(b.oldest[index], math.MaxInt64), m.StoreTimestamp)
	b.newest = max(b.newest, m.StoreTimestamp)
	if matches {
		b.hits = append(b.hits, hit[T]{m.StoreTimestamp, m.QueueOffset, index, value})
	}
	if len(b.hits) >= 2*max(b.count, b.kept) {
		b.trim()
	}
}

// trim sorts the hits, and drops those that are too old.
func (b *backward[T]) trim() {
	slices.SortFunc(b.hits, func(x, y hit[T]) int {
		return cmp.Or(cmp.Compare(y.stored, x.stored), cmp.Compare(x.index, y.index), cmp.Compare(y.offset, x.offset))
	})
	if n := len(b.hits); n >= b.count {
		b.floor = b.hits[b.count-1].stored
		b.hits = slices.DeleteFunc(b.hits, func(h hit[T]) bool { return h.stored < b.floor })
		b.kept = len(b.hits)
		b.older = b.older || b.kept < n
	}
}

// page returns the hits from floor on.
func (b *backward[T]) page() *Page[T] {
	p := &Page[T]{Read: b.read}
	for _, h := range b.hits {
		if h.stored >= b.floor {
			p.Rows = append(p.Rows, h.value)
		}
	}
	if b.older {
		p.Older = time.UnixMilli(b.floor)
	}
	return p
}

// These are the limits of ReadPage.
const (
	PageReaders = 8 // is the number of queues that are read at the same time
	pageWindow  = 4096
	pageTime    = 5 * time.Second
)

// PageQuery describes a page of the newest messages of several queues.
type PageQuery struct {
	Since, Until time.Time // limit the store time, as in Query
	Count        int       // is the number of rows, above 0; a page also has the rest of its last millisecond
	MaxRead      int64     // ends the page early after about this number of messages
}

// Page is the result of ReadPage.
type Page[T any] struct {
	Rows  []T       // begins with the newest message
	Read  int64     // is the number of messages that were read
	Older time.Time // is the Until of the next page, or zero if there is none
}

// ReadPage pulls the newest messages, which works with every broker, and converts them to rows.
//
// row is called concurrently, and returns false to leave a message out. Its result must not refer to the message:
// bodies have up to 4 MiB, and thousands of messages may be read.
func ReadPage[T any](
	ctx context.Context, a *admin.Conn, spans []topicadmin.QueueSpan, query PageQuery,
	row func(*messageadmin.Stored) (T, bool),
) (*Page[T], error) {
	b := newBackward[T](spans, query.Count)
	times := Query{Since: query.Since, Until: query.Until}
	for i := range b.rest {
		if err := times.narrow(ctx, a, &b.rest[i]); err != nil {
			return nil, err
		}
	}
	pull := func(w window) (err error) {
		empty := true
		for m, err := range messageadmin.Messages(ctx, a, w.QueueSpan) {
			if err != nil {
				return err
			}
			empty = false
			if m.QueueOffset >= w.First { // the window can begin inside a batch
				value, matches := row(m)
				b.add(w.index, m, value, matches)
			}
		}
		if empty { // skip the rest of a gap in a compacted queue
			b.rest[w.index].End, err = messageadmin.EndOfMessages(ctx, a, b.rest[w.index])
		}
		return err
	}
	began := time.Now()
	for width := int64(query.Count/max(len(spans), 1) + 1); ; width = min(2*width, pageWindow) {
		windows, latest := b.next(width)
		if len(windows) == 0 {
			return b.page(), nil
		}
		if latest < b.newest && (b.read > query.MaxRead || time.Since(began) > pageTime) {
			// Stop between two milliseconds, so that the next page neither repeats nor misses messages.
			b.floor, b.older = latest+1, true
			return b.page(), nil
		}
		errs := make([]error, len(windows))
		parallel.Each(PageReaders, windows, func(i int, w window) { errs[i] = pull(w) })
		if err := cmp.Or(errs...); err != nil {
			return nil, err
		}
	}
}
