// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagesearch

import (
	"cmp"
	"context"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
)

// Tail holds the newest matches of a search.
type Tail struct {
	Messages []*messageadmin.Stored // begins with the oldest message
	count    int
	queues   map[queue]*tailQueue
}

// tailQueue is what a Tail knows about one queue.
type tailQueue struct {
	start, end int64                // are the offsets that were searched
	oldest     *messageadmin.Stored // is the oldest match, or nil
}

// Tail is an alternative to Run that returns the newest count matches. The query must have no Max and no Duration.
//
// Conditions and compaction make it impossible to compute where these matches begin. So Tail searches a window at the
// end of each queue, and widens the window for as long as the queue may have more of the newest matches.
func (s *Search) Tail(ctx context.Context, a *admin.Conn, target admin.Target, count int) (*Tail, error) {
	scans, err := s.plan(ctx, a, target)
	if err != nil {
		return nil, err
	}
	t := &Tail{count: count, queues: map[queue]*tailQueue{}}
	for _, c := range scans {
		for _, span := range c.planned {
			t.queues[queue{c.broker.Name, span.QueueID}] = &tailQueue{start: span.End, end: span.End}
		}
	}
	for count > 0 && t.widen(scans) {
		if err := s.runScans(ctx, scans, t.add); err != nil {
			return nil, err
		}
		t.trim()
		if len(s.Report().Gaps) > 0 { // do not wait for a failed broker again in each window
			for _, c := range scans {
				c.patience = 0
			}
		}
	}
	return t, nil
}

// End returns the offset of a queue that follows the tail, or false if the queue was not searched.
func (t *Tail) End(broker string, queueID int32) (int64, bool) {
	if q := t.queues[queue{broker, queueID}]; q != nil {
		return q.end, true
	}
	return 0, false
}

// widen gives the scans the next window of each queue that may have more of the newest matches. It reports whether
// there is such a queue.
func (t *Tail) widen(scans []*scan) (more bool) {
	for _, c := range scans {
		var windows []topicadmin.QueueSpan
		for _, span := range c.planned {
			q := t.queues[queue{c.broker.Name, span.QueueID}]
			enough := len(t.Messages) == t.count && q.oldest != nil && compareAge(q.oldest, t.Messages[0]) <= 0
			if enough || q.start <= span.First {
				continue
			}
			width := max(4*(q.end-q.start), int64(t.count/len(t.queues)+2))
			span.First = max(q.end-width, span.First)
			span.End = q.start
			q.start = span.First
			windows = append(windows, span)
			more = true
		}
		c.search.mu.Lock()
		c.spans = windows
		c.search.mu.Unlock()
	}
	return more
}

func (t *Tail) add(m *messageadmin.Stored) error {
	q := t.queues[queue{m.Broker, m.QueueID}]
	if q != nil && (q.oldest == nil || m.QueueOffset < q.oldest.QueueOffset) {
		q.oldest = m
	}
	t.Messages = append(t.Messages, m)
	if len(t.Messages) >= 2*t.count {
		t.trim()
	}
	return nil
}

// trim sorts the messages, and keeps the newest.
func (t *Tail) trim() {
	slices.SortFunc(t.Messages, compareAge)
	t.Messages = slices.Delete(t.Messages, 0, max(len(t.Messages)-t.count, 0))
}

// compareAge orders messages by store time, and within one millisecond by their place in a broker's log.
func compareAge(a, b *messageadmin.Stored) int {
	return cmp.Or(
		cmp.Compare(a.StoreTimestamp, b.StoreTimestamp),
		cmp.Compare(a.Broker, b.Broker),
		cmp.Compare(a.PhysicalOffset, b.PhysicalOffset),
		cmp.Compare(a.QueueOffset, b.QueueOffset),
	)
}
