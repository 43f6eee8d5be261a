// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupview

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/lite"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// maxTimeReading limits how long an answer reads the store times of lite topics, which may be on disk.
const maxTimeReading = time.Second

// LiteProgress implements lite.Deps.Progress.
func (v *View) LiteProgress(group, queue string) lite.Progress {
	q := v.Queue(group, queue, 0)
	return lite.Progress{Next: q.Next, Delivered: q.Delivered, End: q.End, InFlight: q.InFlight}
}

// LiteSum returns the progress of a lite group as that of one queue, see protocol.AllLiteTopics. First is 0.
func (v *View) LiteSum(group, parent string) Queue {
	l := v.Lite.Lag(group, parent, time.Time{})
	return Queue{Topic: parent, ID: protocol.AllLiteTopics, Popped: true, End: l.End, Committed: l.Next, Next: l.Next, Delivered: l.Delivered, InFlight: l.InFlight}
}

// OldestUnread returns the store time in ms of the oldest unread message of a lite group that it finds within maxTimeReading, or 0.
// The parent may also be protocol.AllLightQueues, for any group.
func (v *View) OldestUnread(group, parent string) (ms int64) {
	if parent == protocol.AllLightQueues {
		return v.oldestLight(group)
	}
	return v.Lite.Lag(group, parent, time.Now().Add(maxTimeReading)).OldestUnread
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
	list, most := new(protocol.LiteTopicList), min(int(max(h.Max, 0)), protocol.MaxLiteTopicsListed)
	keepFirst := func() {
		slices.SortFunc(list.Topics, protocol.LiteTopicState.Compare)
		list.Topics = list.Topics[:min(len(list.Topics), most)]
	}
	behind := map[string][]string{} // groups by queue
	for _, group := range groups {
		for _, queue := range v.Lite.Behind(group, h.Topic) {
			behind[queue] = append(behind[queue], group)
		}
	}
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
		for _, group := range behind[queue] {
			if q := v.Queue(group, queue, 0); q.Unread() > s.Unread {
				s.Unread, s.InFlight = q.Unread(), q.InFlight
			}
		}
		list.Total++
		if list.Topics = append(list.Topics, s); len(list.Topics) > 2*most {
			keepFirst()
		}
	}
	keepFirst()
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
