// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package compact

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sort"

	"github.com/goddard-mq/goddard/internal/broker/upkeep/tier"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/compactfile"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// search selects records of a queue. segment and block rule out the parts that need not be read; block may be nil.
type search struct {
	segment func(*segment) bool
	block   func(compactfile.Block) bool
	record  func(*message.Record) bool
}

// find returns the first selected record that has a message at an offset or behind it, followed by the rest of its block, or nil.
func (c *Compactor) find(ctx context.Context, name store.QueueName, offset int64, by search) ([]byte, error) {
	q := c.get(name)
	if q == nil {
		return nil, nil
	}
	for i := q.segmentAt(offset); i < len(q.Segments); i++ {
		s := &q.Segments[i]
		if !by.segment(s) {
			continue
		}
		switch records, err := c.findIn(ctx, s, offset, c.undeleted(name.Topic, by)); {
		case errors.Is(err, compactfile.ErrDamaged) && c.get(name) != q: // a merge has removed the file
			return c.find(ctx, name, offset, by)
		case err != nil || records != nil:
			return records, c.failed(s, err)
		}
	}
	return nil, nil
}

// SkipRemoved returns the end of the compacted part of a queue if that part has no message at an offset or behind it, as when tombstones
// were removed there. Otherwise it returns the offset. It does not read the disk.
func (c *Compactor) SkipRemoved(topic string, queueID int32, offset int64) int64 {
	name := store.QueueName{Topic: topic, QueueID: queueID}
	q := c.get(name)
	if q == nil || q.segmentAt(offset) < len(q.Segments) {
		return offset
	}
	low, _ := c.local(name) // from here on, consumers still read the log
	return max(offset, min(q.Next, low))
}

// segmentAt returns the index of the first segment that has a message at an offset or behind it.
func (q *queue) segmentAt(offset int64) int {
	return sort.Search(len(q.Segments), func(i int) bool { return q.Segments[i].Last >= offset })
}

func (c *Compactor) findIn(ctx context.Context, s *segment, offset int64, by search) ([]byte, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	blocks, err := c.d.Files.Index(s)
	for _, b := range blocks {
		if b.Last < offset || by.block != nil && !by.block(b) {
			continue
		}
		records, err := c.d.Files.ReadBlock(s, b)
		if err != nil {
			return nil, err
		}
		for _, r := range compactfile.Records(records) {
			if compactfile.LastOffset(r) >= offset && by.record(r) {
				return records, nil
			}
			records = records[r.Size:]
		}
	}
	return nil, err
}

// read returns records from a queue offset on.
func (c *Compactor) read(ctx context.Context, name store.QueueName, offset int64) ([]byte, error) {
	return c.find(ctx, name, offset, search{segment: func(*segment) bool { return true }, record: func(*message.Record) bool { return true }})
}

// record returns the record that had a physical offset, or store.ErrNoMessage.
func (c *Compactor) record(ctx context.Context, at int64) (found []byte, err error) {
	err = store.ErrNoMessage
	for name := range c.catalog.all() {
		records, fault := c.find(ctx, name, 0, search{
			segment: func(s *segment) bool { return s.MinPhysical <= at && at <= s.MaxPhysical },
			block:   func(b compactfile.Block) bool { return b.MinPhysical <= at && at <= b.MaxPhysical },
			record:  func(r *message.Record) bool { return r.PhysicalOffset == at },
		})
		switch {
		case fault != nil:
			err = fault
		case records == nil:
		case found != nil: // the hashes of two imported queues are equal: see setImportedPosition
			return nil, store.ErrNoMessage
		default:
			if found, _ = firstOf(records); at < store.BeyondLog {
				return found, nil
			}
		}
	}
	if found == nil {
		return nil, err
	}
	return found, nil
}

// firstOf returns the first record in a result of find.
func firstOf(records []byte) ([]byte, *message.Record) {
	r := new(message.Record)
	size, _ := message.DecodeRecord(records, r, false) // find has decoded it
	return records[:size], r
}

// firstAt returns the queue offset of the first message that was stored at ms or later, or -1.
func (c *Compactor) firstAt(ctx context.Context, name store.QueueName, ms int64) (int64, error) {
	records, err := c.find(ctx, name, 0, search{
		segment: func(s *segment) bool { return s.Newest >= ms },
		record:  func(r *message.Record) bool { return r.StoreTimestamp >= ms },
	})
	if records == nil {
		return -1, err
	}
	_, r := firstOf(records)
	return r.QueueOffset, nil
}

// query is like tier.Tier.Query. Segments have no index of keys, so it reads all that lie in the time range.
func (c *Compactor) query(ctx context.Context, q tier.Query) (records []byte, more bool, err error) {
	key := []byte(q.Key)
	by := search{
		segment: func(s *segment) bool { return s.Newest >= q.Begin && s.Oldest <= q.End },
		record: func(r *message.Record) bool {
			return q.Begin <= r.StoreTimestamp && r.StoreTimestamp <= q.End && logOrder(r.PhysicalOffset) < logOrder(q.Before) && hasKey(r, key)
		},
	}
	type match struct {
		order  int64
		record []byte
	}
	var matches []match // the oldest first
	size := 0
	for name := range c.catalog.all() {
		low, end := c.local(name)
		for offset := int64(0); name.Topic == q.Topic && err == nil; {
			var found []byte
			if found, err = c.find(ctx, name, offset, by); found == nil {
				break
			}
			record, r := firstOf(found)
			if end > 0 && r.QueueOffset >= low { // the key index finds it
				break
			}
			m := match{logOrder(r.PhysicalOffset), bytes.Clone(record)}
			matches = slices.Insert(matches, sort.Search(len(matches), func(i int) bool { return matches[i].order > m.order }), m)
			for size += len(record); len(matches) > 0 && (len(matches) > q.Count || size > q.Bytes); matches = matches[1:] {
				size, more = size-len(matches[0].record), true
			}
			offset = compactfile.LastOffset(r) + 1
		}
	}
	for _, m := range matches {
		records = append(records, m.record...)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		err = errors.New("the topic has too many compacted messages to search: choose a shorter time range")
	}
	return records, more || err != nil, err
}

func hasKey(r *message.Record, key []byte) bool {
	if !bytes.Contains(r.Properties, key) {
		return false
	}
	keys, _ := message.FindProperty(r.Properties, message.PropKeys)
	id, _ := message.FindProperty(r.Properties, message.PropUniqueKey)
	return slices.ContainsFunc(append(bytes.Split(keys, []byte{' '}), id), func(k []byte) bool { return bytes.Equal(k, key) })
}
