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

// Tail is an alternative to Run that returns the newest count matches, the oldest first, and the offsets among which it
// has searched. The query must have no Max and no Duration.
func (s *Search) Tail(
	ctx context.Context, a *admin.Conn, target admin.Target, count int,
) (found []*messageadmin.Stored, spans []topicadmin.QueueSpan, err error) {
	scans, err := s.plan(ctx, a, target)
	if err != nil {
		return nil, nil, err
	}
	var scanOf []*scan // has the same indexes as spans
	indexOf := map[queue]int{}
	for _, c := range scans {
		c.spans = nil
		for _, span := range c.planned {
			indexOf[queue{c.broker.Name, span.QueueID}] = len(spans)
			spans = append(spans, span)
			scanOf = append(scanOf, c)
		}
	}
	b := newBackward[*messageadmin.Stored](spans, count)
	add := func(m *messageadmin.Stored) error {
		index, known := indexOf[queue{m.Broker, m.QueueID}]
		if !known {
			index = -1 // the message must not end the search of another queue
		}
		b.add(index, m, m, true)
		return nil
	}
	for width := int64(count/max(len(spans), 1) + 2); count > 0; width *= 4 {
		windows, _ := b.next(width)
		if len(windows) == 0 {
			break
		}
		s.mu.Lock()
		for _, w := range windows {
			c := scanOf[w.index]
			c.spans = append(c.spans, w.QueueSpan)
		}
		s.mu.Unlock()
		if err := s.runScans(ctx, scans, add); err != nil {
			return nil, nil, err
		}
		if len(s.Report().Gaps) > 0 { // do not wait for a failed broker again in each window
			for _, c := range scans {
				c.patience = 0
			}
		}
	}
	found = b.page().Rows
	slices.SortFunc(found, compareAge)
	return found[max(len(found)-count, 0):], spans, nil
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
