// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tier

import (
	"container/heap"
	"fmt"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// collectBytes is the memory for the records that were read from all queues of a topic, but are not added to the object yet.
const collectBytes = 8 << 20

// collect adds the messages of a topic that a catalog lacks to an object, until that has limit bytes. It merges the queues in the order of
// the log, so each record of an object is older than all of the next one. It returns the new ends of the queues that have advanced.
func collect(s *store.Store, c *catalog, topic string, b *builder, limit int64) (ends []queueEnd, err error) {
	below := s.Released() // before the queues are looked at: they have all messages below it
	ids := s.QueueIDs(topic)
	all, waiting := make([]cursor, len(ids)), cursors{}
	for i, id := range ids {
		all[i] = cursor{local: s.Local(), next: c.end(topic, id), request: store.ReadRequest{
			Topic: topic, QueueID: id, MaxCount: 1024, MaxBytes: collectBytes / len(ids), Inspection: true,
		}}
		if found, err := all[i].load(); err != nil {
			return nil, err
		} else if found {
			waiting = append(waiting, &all[i])
		}
	}
	heap.Init(&waiting)
	for len(waiting) > 0 && waiting[0].record.PhysicalOffset < below && b.size() < limit {
		q := waiting[0]
		b.add(q.request.QueueID, q.rest[:q.record.Size], &q.record)
		_, q.next = store.OffsetsOf(&q.record)
		q.rest = q.rest[q.record.Size:]
		if found, err := q.load(); err != nil {
			return nil, err
		} else if found {
			heap.Fix(&waiting, 0)
		} else {
			heap.Pop(&waiting)
		}
	}
	for i, id := range ids {
		if all[i].next > c.end(topic, id) {
			ends = append(ends, queueEnd{id, all[i].next})
		}
	}
	return ends, nil
}

// cursor reads a queue in the log.
type cursor struct {
	local   *store.Local
	request store.ReadRequest
	next    int64 // queue offset; all messages before it are added, expired or lost

	buffer, rest []byte
	record       message.Record // the first one in rest
}

// load sets record to the next one. found is false at the end of the queue.
func (c *cursor) load() (found bool, err error) {
	for len(c.rest) == 0 {
		var res store.ReadResult
		c.request.Offset = c.next
		c.buffer, res = c.local.Read(c.buffer[:0], &c.request)
		switch c.rest = c.buffer; {
		case res.Status == store.Unreadable:
			return false, fmt.Errorf("read queue %d at offset %d: %w", c.request.QueueID, c.next, res.Err)
		case res.Status == store.Found:
		case res.Next <= c.next:
			return false, nil
		default:
			c.next = min(res.Next, res.Max)
		}
	}
	_, err = message.DecodeRecord(c.rest, &c.record, false)
	return err == nil, err
}

// cursors is a heap with the cursor first whose record is the oldest.
type cursors []*cursor

func (h cursors) Len() int           { return len(h) }
func (h cursors) Less(i, j int) bool { return h[i].record.PhysicalOffset < h[j].record.PhysicalOffset }
func (h cursors) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *cursors) Push(c any)        { *h = append(*h, c.(*cursor)) }

func (h *cursors) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
