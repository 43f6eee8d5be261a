// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagesearch

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// plan returns a scan for each broker group that responds, and adds the other groups to the report as gaps.
func (s *Search) plan(ctx context.Context, a *admin.Conn, t admin.Target) ([]*scan, error) {
	absent, err := a.AbsentWith(ctx, t, s.query.Topic)
	if err != nil {
		absent = a.Absent(t) // any of these groups may have the topic
	}
	brokers, err := a.MastersOfTopic(ctx, t, s.query.Topic)
	if err != nil && len(absent) == 0 {
		return nil, err
	}
	if err != nil {
		return nil, fmt.Errorf("%w; %w", &admin.AbsentError{Groups: absent}, err)
	}
	for _, place := range s.resume {
		absent = append(absent, place.Broker) // the group may have left the route since the cursor was made
	}
	for _, name := range absent {
		if !hasBroker(brokers, name) {
			brokers = append(brokers, admin.Broker{Name: name})
		}
	}
	for _, q := range s.queues {
		if !hasBroker(brokers, q.broker) {
			return nil, s.noQueue(q)
		}
	}
	var scans []*scan
	for _, b := range brokers {
		if s.covers(b.Name) {
			scans = append(scans, &scan{search: s, conn: a, broker: b, patience: s.query.Patience})
		}
	}
	errs := make([]error, len(scans))
	parallel.Each(parallelBrokers, scans, func(i int, c *scan) {
		if c.broker.Addr == "" { // no broker of the group runs, so there is no failover to wait for
			c.patience = 0
		}
		errs[i] = c.retry(ctx, func() error { return c.plan(ctx) })
	})
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	for i, c := range scans {
		switch err := errs[i]; {
		case isPermanent(err):
			return nil, err
		case err != nil:
			s.report.addGap(Gap{Broker: c.broker.Name, Reason: GapUnreachable, Detail: err.Error()})
		case c.atReplica:
			s.report.addGap(Gap{Broker: c.broker.Name, Reason: GapNoMaster})
		}
	}
	return scans, nil
}

func hasBroker(brokers []admin.Broker, name string) bool {
	return slices.ContainsFunc(brokers, func(b admin.Broker) bool { return b.Name == name })
}

// covers reports whether the queues and the cursor of the query leave anything to search at a broker group.
func (s *Search) covers(broker string) bool {
	_, unfinished := s.resume.start(broker)
	named := slices.ContainsFunc(s.queues, func(q queue) bool { return q.broker == broker })
	return unfinished && (named || len(s.queues) == 0)
}

func (s *Search) noQueue(q queue) error {
	return admin.UnknownName("topic %s has no queue %s:%d", s.query.Topic, q.broker, q.id)
}

// locate asks a name server which broker of the group serves reads now.
func (c *scan) locate(ctx context.Context) error {
	topic := c.search.query.Topic
	data, err := c.conn.TopicRoute(ctx, topic)
	if err != nil {
		return err
	}
	for _, b := range route.New(topic, data).Brokers {
		if addr := b.Addr(protocol.MasterID); b.Name == c.broker.Name && addr != "" {
			c.broker.Addr = addr
			c.atReplica = addr != b.Master()
			return nil
		}
	}
	return &admin.AbsentError{Groups: []string{c.broker.Name}}
}

// plan sets c.spans to the ranges of offsets that the query selects at the broker group.
func (c *scan) plan(ctx context.Context) error {
	s := c.search
	if err := c.locate(ctx); err != nil {
		return err
	}
	spans, err := topicadmin.RangesAt(ctx, c.conn, c.broker, s.query.Topic)
	if err != nil {
		return err
	}
	for _, q := range s.queues {
		if q.broker == c.broker.Name && int(q.id) >= len(spans) {
			return s.noQueue(q)
		}
	}
	start, _ := s.resume.start(c.broker.Name)
	if start.QueueID > 0 && int(start.QueueID) >= len(spans) {
		return s.noQueue(queue{c.broker.Name, start.QueueID})
	}
	spans = slices.DeleteFunc(spans, func(span topicadmin.QueueSpan) bool {
		named := slices.Contains(s.queues, queue{c.broker.Name, span.QueueID})
		return span.QueueID < start.QueueID || (len(s.queues) > 0 && !named)
	})
	c.extent = extent{}
	for _, span := range spans {
		c.extent.add(extent{span.Count(), span.End, span.Newest})
	}
	c.ahead = map[int32]aheadPlace{}
	for _, place := range s.resume {
		if place.Broker == c.broker.Name {
			c.ahead[place.QueueID] = aheadPlace{offset: place.Offset}
		}
	}
	errs := make([]error, len(spans))
	parallel.For(parallelQueues, len(spans), func(i int) {
		errs[i] = s.query.narrow(ctx, c.conn, &spans[i])
		if place, ok := c.ahead[spans[i].QueueID]; ok {
			spans[i].First = place.offset // if this offset has expired meanwhile, the broker reports a gap
		}
	})
	if err := cmp.Or(errs...); err != nil {
		return err
	}
	c.planned = slices.Clone(spans)
	c.spans = slices.DeleteFunc(spans, func(span topicadmin.QueueSpan) bool { return span.Count() == 0 })
	return nil
}

// parallelQueues is the number of queues of one broker whose offsets are looked up at the same time.
const parallelQueues = 4

// narrow limits a span to the offsets and the times of the query.
func (q *Query) narrow(ctx context.Context, a *admin.Conn, span *topicadmin.QueueSpan) error {
	span.First = max(span.First, q.FromOffset)
	if q.UntilOffset != nil {
		span.End = min(span.End, *q.UntilOffset)
	}
	if span.Count() > 0 && !q.Since.IsZero() {
		first, err := offsetAt(ctx, a, *span, q.Since)
		if err != nil {
			return err
		}
		span.First = max(span.First, first)
	}
	if span.Count() > 0 && !q.Until.IsZero() {
		end, err := offsetAt(ctx, a, *span, q.Until)
		if err != nil {
			return err
		}
		span.End = min(span.End, end)
	}
	return nil
}

// offsetAt returns the offset of the first message that was stored at a time or later.
func offsetAt(ctx context.Context, a *admin.Conn, span topicadmin.QueueSpan, at time.Time) (int64, error) {
	offset, err := topicadmin.OffsetAt(ctx, a, &span, at)
	if err != nil || !at.After(span.Newest) {
		return offset, err
	}
	// For a time after its last message, a batch queue returns the offset of its last batch, and not its end. The time
	// span.Newest can be too early for tiered messages, so the messages themselves decide.
	span.First = max(span.First, offset)
	for m, err := range messageadmin.Messages(ctx, a, span) {
		if err != nil {
			return 0, err
		}
		if m.StoreTimestamp >= at.UnixMilli() {
			return m.QueueOffset, nil
		}
	}
	return span.End, nil
}
