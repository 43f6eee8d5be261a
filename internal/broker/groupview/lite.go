// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupview

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// maxTimeReading limits how long an answer reads the store times of lite topics, which may be on disk.
const maxTimeReading = time.Second

// LiteSum returns the progress of a lite group as that of one queue, see protocol.AllLiteTopics.
func (v *View) LiteSum(group, parent string) Queue {
	sum := Queue{Topic: parent, ID: protocol.AllLiteTopics, Popped: true}
	for q := range v.Queues(group, parent) {
		sum.First += q.First
		sum.End += q.End
		sum.Next += q.Next
		sum.Delivered += q.Delivered
		sum.InFlight += q.InFlight
	}
	sum.Committed = sum.Next
	return sum
}

// OldestUnread returns the store time in ms of the oldest unread message that it finds within maxTimeReading, or 0.
func (v *View) OldestUnread(group, topic string) (ms int64) {
	began := time.Now()
	for q := range v.Queues(group, topic) {
		if q.Unread() == 0 {
			continue
		}
		if at := v.Store.TimeOf(q.Topic, q.ID, q.Next); at > 0 && (ms == 0 || at < ms) {
			ms = at
		}
		if time.Since(began) > maxTimeReading {
			break
		}
	}
	return ms
}

// LiteTopics returns the lite topics of a parent topic that have the most unread messages.
func (v *View) LiteTopics(h *protocol.ListLiteTopicsHeader) (*protocol.LiteTopicList, error) {
	if err := v.Lite.Check(h.Topic, h.Group); err != nil {
		return nil, err
	}
	groups := []string{h.Group}
	if h.Group == "" {
		groups = v.Lite.Groups(h.Topic)
	}
	var all []protocol.LiteTopicState
	for _, queue := range v.Lite.Queues(h.Topic) {
		_, name, _ := protocol.SplitLiteQueue(queue)
		if !strings.HasPrefix(name, h.Prefix) {
			continue
		}
		first, end := v.Store.QueueRange(queue, 0)
		s := protocol.LiteTopicState{Name: name, Messages: end - first}
		if len(groups) == 0 {
			s.Unread = s.Messages
		}
		for _, group := range groups {
			if q := v.Queue(group, queue, 0); q.Unread() > s.Unread {
				s.Unread, s.InFlight = q.Unread(), q.InFlight
			}
		}
		all = append(all, s)
	}
	slices.SortFunc(all, protocol.LiteTopicState.Compare)
	list := &protocol.LiteTopicList{Total: int64(len(all)), Topics: all[:min(len(all), int(max(h.Max, 0)), protocol.MaxLiteTopicsListed)]}
	began := time.Now()
	for i := range list.Topics {
		s := &list.Topics[i]
		s.Subscribers = v.Lite.Subscribers(h.Topic, s.Name, h.Group)
		queue := protocol.LiteQueue(h.Topic, s.Name)
		if first, end := v.Store.QueueRange(queue, 0); first < end && time.Since(began) < maxTimeReading {
			s.LastStored = max(v.Store.TimeOf(queue, 0, end-1), 0)
		}
	}
	return list, nil
}

// PlanLiteMove returns the new offsets of a lite group by the name of the queue, and their effect. Queues in which nothing changes are left out.
func (v *View) PlanLiteMove(ctx context.Context, h *protocol.LiteMoveHeader) (map[string]int64, *protocol.LiteMove, error) {
	if err := cmp.Or(v.Lite.Check(h.Topic, h.Group), v.Lite.Check(h.Topic, h.Source)); err != nil {
		return nil, nil, err
	}
	offsets, sum := map[string]int64{}, &protocol.LiteMove{}
	for q := range v.Queues(h.Group, h.Topic) {
		if err := ctx.Err(); err != nil {
			return nil, nil, err
		}
		to := q.End
		if h.Source != "" {
			to = v.Queue(h.Source, q.Topic, 0).Next
		} else if h.Timestamp >= 0 {
			to = max(v.Store.OffsetByTime(q.Topic, 0, h.Timestamp, false), q.First)
		}
		if to != q.Next || to != q.Delivered {
			offsets[q.Topic] = to
		}
		more := q.End - to - q.Unread()
		sum.From, sum.To = sum.From+q.Next, sum.To+to
		sum.Again, sum.Skipped = sum.Again+max(more, 0), sum.Skipped+max(-more, 0)
	}
	return offsets, sum, nil
}
