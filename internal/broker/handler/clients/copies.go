// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// FIND_COPIES (900820).

package clients

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Limits of one search for copies.
const (
	copiesTime  = 3 * time.Second
	copiesBytes = 2 << 20 // of the texts in the response, which JSON can make six times as long
	// entryBytes is what a copy or a reader counts against copiesBytes, in addition to its texts.
	entryBytes = 64
)

// Copies serves protocol.FindCopies. It leaves out what the caller may not see, so it needs no right itself.
func (h *QueryHandler) Copies(x *remoting.Exchange) (*remoting.Command, error) {
	return handler.AnswerQuery(x, func(req *protocol.FindCopiesHeader) (*protocol.CopyList, error) {
		connected, cancel := handler.WhileConnected(x.Conn)
		defer cancel()
		ctx, stop := context.WithTimeout(connected, copiesTime)
		defer stop()
		s := &copySearch{QueryHandler: h, req: req, caller: auth.Caller(h.Gate.Caller(x)), memory: &x.Memory}
		if err := s.run(ctx); err != nil && ctx.Err() == nil {
			return nil, err
		}
		s.list.Cut = s.list.Cut || s.hasGaps || ctx.Err() != nil
		return &s.list, nil
	})
}

// copySearch is the state of one request.
type copySearch struct {
	*QueryHandler
	req    *protocol.FindCopiesHeader
	caller auth.Caller
	memory *budget.Reservation

	list  protocol.CopyList
	bytes int
	// hasGaps is true if a topic could not be searched to its end. The other topics are still searched.
	hasGaps bool
}

func (s *copySearch) run(ctx context.Context) error {
	var origins []*protocol.TopicConfig
	others := []string{protocol.TopicWheelTimer, protocol.TopicTransHalf, protocol.TopicTransCheckMax, protocol.TopicSchedule}
	_, all := s.Topics.All()
	for _, t := range all {
		switch name := t.TopicName; {
		case protocol.IsRetryTopic(name) || protocol.IsDeadLetterTopic(name):
			others = append(others, name)
		case !s.Topics.IsSystem(name) && s.selects(name):
			origins = append(origins, &t.TopicConfig)
		}
	}
	s.list.Topics = int32(len(origins))
	s.list.NoIndex = !s.Config.Load().Store.Index.Enable
	var names []string
	for _, t := range origins {
		names = append(names, t.TopicName)
	}
	for _, name := range append(names, others...) {
		if err := s.search(ctx, name); err != nil || s.list.Cut {
			return err
		}
	}
	if s.req.Expiry && len(s.list.Copies) == 0 {
		s.list.Expiry = s.expiry(ctx, origins)
	}
	return nil
}

// selects reports whether the request is about the messages that were sent to a topic, and the caller may read them.
func (s *copySearch) selects(origin string) bool {
	return origin == cmp.Or(s.req.Origin, origin) && namespace.Contains(s.req.Within, origin) &&
		s.Gate.Guard.May(s.caller, auth.Sub, auth.Topic, origin)
}

func (s *copySearch) maySee(group string) bool {
	return namespace.Contains(s.req.Within, group) && s.Gate.Guard.May(s.caller, auth.Get|auth.Sub, auth.Group, group)
}

// search adds the copies in one topic, the newest first.
func (s *copySearch) search(ctx context.Context, topic string) error {
	before := int64(math.MaxInt64)
	query := &protocol.QueryRequest{
		Topic:          topic,
		Key:            s.req.Key,
		MaxNum:         math.MaxInt32, // The store has its own limit.
		BeginTimestamp: s.req.Begin,
		EndTimestamp:   s.req.End,
		Before:         &before,
	}
	for left := s.req.Max; ctx.Err() == nil; {
		found, err := s.find(ctx, s.memory, query)
		if err != nil && s.Tier.Has(topic) && !errors.Is(err, protocol.ErrTierFetching) {
			s.hasGaps = true
			return nil
		}
		if err != nil {
			return err
		}
		reserved := len(found.Records)
		records, err := message.DecodeAll(found.Records)
		if err != nil {
			return err
		}
		for i := len(records) - 1; i >= 0 && left >= 0 && !s.list.Cut; i-- {
			r := &records[i]
			before = min(before, r.PhysicalOffset)
			c := protocol.CopyOf(r)
			if s.Topics.Outlives(r) || !s.selects(c.Origin) || (c.Group != "" && !s.maySee(c.Group)) {
				continue
			}
			left--
			if left >= 0 {
				s.add(c, r)
			}
		}
		s.memory.Shrink(reserved)
		s.list.More = s.list.More || left < 0
		s.hasGaps = s.hasGaps || (found.More && len(records) == 0)
		if left < 0 || s.list.Cut || !found.More || len(records) == 0 {
			return nil
		}
	}
	return ctx.Err()
}

func (s *copySearch) add(c protocol.MessageCopy, r *message.Record) {
	if c.Topic == protocol.TopicSchedule {
		c.Due = c.Stored + s.Levels().Delay(int(c.QueueID)+1).Milliseconds()
		for _, e := range s.Store.Entries(c.Topic, c.QueueID, c.Offset, 1) { // The level may have had another delay.
			if e.PhysicalOffset == c.PhysicalOffset {
				c.Due = e.TagsCode
			}
		}
	}
	if s.req.Readers {
		c.Readers = s.Groups.ReadersOf(&c, r)
	}
	c.Hide(s.maySee)
	s.bytes += entryBytes + len(c.ID) + len(c.Topic) + len(c.Origin) + len(c.Tag) + len(c.Keys) + len(c.Reason) + len(c.Member) + len(c.ReturnedBy)
	over := slices.IndexFunc(c.Readers, func(r protocol.MessageReader) bool {
		s.bytes += entryBytes + len(r.Group) + len(r.Member) + len(r.Filter) + len(r.Holder) + len(r.OnlyMember)
		return s.bytes > copiesBytes
	})
	if over >= 0 {
		c.Readers = c.Readers[:over]
	}
	s.list.Copies = append(s.list.Copies, c)
	s.list.Cut = s.bytes > copiesBytes
}

// expiry returns which messages of some topics have been removed, or nil if the time is over.
func (s *copySearch) expiry(ctx context.Context, topics []*protocol.TopicConfig) *protocol.Expiry {
	var all protocol.Expiry
	for _, t := range topics {
		for id := range handler.QueueIDs(ctx, max(t.ReadQueueNums, t.WriteQueueNums)) {
			var queue protocol.Expiry
			first, end := s.Store.QueueRange(t.TopicName, id)
			if first < end {
				queue.Oldest = max(s.Store.TimeOf(t.TopicName, id, first), 0)
			}
			if first > 0 || protocol.IsCompacted(t.Attributes) {
				queue.CompleteFrom = time.Now().UnixMilli()
			}
			if first > 0 && queue.Oldest > 0 && !protocol.IsCompacted(t.Attributes) {
				queue.CompleteFrom = queue.Oldest
			}
			all.Add(queue)
		}
	}
	if ctx.Err() != nil {
		return nil
	}
	return &all
}
