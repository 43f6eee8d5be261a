// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retain

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/upkeep/tier"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/recordblocks"
)

// errHole is the error for a message that this broker has yet to fetch.
var errHole = errors.New("the message is missing in the segments of this broker, which is fetching it from another one")

// errChanged is the error for a read whose block went out of use. The read should begin again.
var errChanged = errors.New("the segment was rewritten or found damaged during the read")

// retrying repeats a read after errChanged.
func retrying[T any](read func() (T, error)) (result T, err error) {
	for range 3 {
		if result, err = read(); !errors.Is(err, errChanged) {
			break
		}
	}
	return result, err
}

// visible returns the range of a queue without the purged and hidden messages, as far as that is known without reading.
// The master shortens the range itself in its next round, and reads leave out the rest until then.
func (s *Segments) visible(q store.QueueName) Range {
	r := s.catalog.get(q)
	st := s.store.Load()
	if r.empty() || st == nil {
		return r
	}
	r = s.upToLog(r)
	hidden := st.HiddenInQueue(q.Topic, q.QueueID)
	if hidden <= r.Begin {
		return r
	}
	if logBegin, _ := st.LogRange(); hidden >= min(logBegin, r.End) {
		return Range{}
	}
	if purge := st.Purges()[q.Topic]; purge.Below(q.QueueID) > r.Begin {
		r.First = max(r.First, purge.KeptFrom[q.QueueID])
	}
	return r
}

// upToLog extends a range to the first message in this broker's log. That log can begin later than the master's. The
// messages in between must be in segments too, because readers would skip a gap.
func (s *Segments) upToLog(r Range) Range {
	st := s.store.Load()
	if low, _ := st.Local().Range(r.Topic, r.Queue); !r.empty() && low > r.Next {
		logBegin, _ := st.LogRange()
		r.Next = low
		r.End = max(r.End, logBegin)
	}
	return r
}

func (s *Segments) hiddenBelow(topic string, queueID int32) int64 {
	if st := s.store.Load(); st != nil {
		return st.HiddenInQueue(topic, queueID)
	}
	return 0
}

// readBlockAt returns the visible records of a range from an offset to the end of its block, and where the next block
// begins.
func (s *Segments) readBlockAt(r Range, offset int64) (records []byte, next int64, err error) {
	blocks := s.shelf.blocksFrom(r.ID, offset)
	if len(blocks) == 0 || blocks[0].First > offset {
		return nil, 0, errHole
	}
	b := blocks[0]
	hidden := s.hiddenBelow(r.Topic, r.Queue)
	if b.positions.Last < hidden {
		return nil, b.Next, nil
	}
	if records = s.bookmarks.find(b, offset); records == nil {
		if records, err = s.records(b); err != nil {
			return nil, 0, err
		}
	}
	skipped := 0
	err = eachEntry(r.Topic, records, func(e *entry) bool {
		if e.next > offset && e.record.PhysicalOffset >= hidden {
			return false
		}
		skipped += len(e.bytes)
		return true
	})
	if err == nil && len(records) <= blockBytes { // A larger block has one record.
		s.bookmarks.put(bookmark{b, offset, records[skipped:]})
	}
	return records[skipped:], b.Next, err
}

// read returns one or more records of a range from an offset on, or none if the rest of the range has no message.
func (s *Segments) read(r Range, offset int64) ([]byte, error) {
	return retrying(func() (records []byte, err error) {
		for next := offset; len(records) == 0 && err == nil && next < r.Next; {
			records, next, err = s.readBlockAt(r, next)
		}
		return records, err
	})
}

// timeOf returns the store time of the message at an offset of a range in ms, or -1.
func (s *Segments) timeOf(r Range, offset int64) int64 {
	blocks := s.shelf.blocksFrom(r.ID, offset)
	if len(blocks) == 0 || blocks[0].First > offset || blocks[0].positions.First < 0 {
		return -1
	}
	b := blocks[0]
	ms := b.FirstTime
	switch {
	case offset == b.First || b.FirstTime == b.LastTime:
	case offset == b.Next-1:
		ms = b.LastTime
	default:
		records, _ := s.read(r, offset) // After an error, the time of an earlier message will do.
		_ = eachEntry(r.Topic, records, func(e *entry) bool {
			ms = e.record.StoreTimestamp
			return false
		})
	}
	return ms
}

// seek returns the first offset in a span of a range whose message has reached a store time and a physical offset. It
// returns the end of the span if there is none, and the start of a hole that comes first.
func (s *Segments) seek(r Range, in span, ms, position int64) (int64, error) {
	return retrying(func() (int64, error) {
		offset := in.from
		for _, b := range s.shelf.blocksFrom(r.ID, offset) { // This is no binary search, because a clock may have been set back.
			if b.First > offset || offset >= in.to {
				break
			}
			if b.FirstTime >= ms && b.positions.First >= position {
				break
			}
			if b.LastTime < ms || b.positions.Last < position {
				offset = b.Next
				continue
			}
			records, err := s.records(b)
			if err == nil {
				err = eachEntry(r.Topic, records, func(e *entry) bool {
					reached := e.record.StoreTimestamp >= ms && e.record.PhysicalOffset >= position
					if !reached {
						offset = max(offset, e.next)
					}
					return !reached
				})
			}
			return min(offset, in.to), err
		}
		return min(offset, in.to), nil
	})
}

// eachWithHash calls use for the visible records of a segment that may have a hash, and for others in their blocks. A
// record can come twice, because lite topics have copies. load reads a block, or the part of it that matters.
func (s *Segments) eachWithHash(g *segment, hash uint32, load func(*block) ([]byte, error), use func(e *entry)) error {
	bucket, err := s.shelf.read(g, recordblocks.BucketOf(g.buckets, hash))
	numbers := recordblocks.BlocksIn(bucket, hash, len(g.blocks))
	switch {
	case err != nil && !s.shelf.has(g):
		return errChanged
	case isDamage(err): // The blocks themselves show what the bucket would have.
		s.rounds.markDamaged(g)
		for n := range g.blocks {
			numbers = append(numbers, n)
		}
	case err != nil:
		return fmt.Errorf("read the segment %s: %w", g.path, err)
	}
	for _, n := range numbers {
		b := &g.blocks[n]
		r := s.visible(b.owner.Name())
		if r.ID != b.owner.ID || b.bytesIn(r.First, r.Next) == 0 {
			continue
		}
		if !s.shelf.uses(b) {
			if !s.shelf.has(g) {
				return errChanged
			}
			continue
		}
		records, err := load(b)
		if err != nil {
			return err
		}
		if err := s.eachVisible(r, records, use); err != nil {
			return err
		}
		s.recent.add(b, records)
	}
	return nil
}

// record returns the record that was at a physical offset, or store.ErrNoMessage.
func (s *Segments) record(physicalOffset int64) ([]byte, error) {
	if !s.inUse() {
		return nil, store.ErrNoMessage
	}
	if found := s.recentRecord(physicalOffset); found != nil {
		return found, nil
	}
	load := func(b *block) ([]byte, error) { return s.recordsNear(b, physicalOffset) }
	return retrying(func() (found []byte, err error) {
		for _, g := range s.shelf.around(physicalOffset) {
			fault := s.eachWithHash(g, recordblocks.PositionHash(physicalOffset), load, func(e *entry) {
				if e.record.PhysicalOffset == physicalOffset {
					found = slices.Clone(e.bytes)
				}
			})
			if found != nil {
				return found, nil
			}
			err = cmp.Or(err, fault)
		}
		if err == nil && s.holes.mayHave(physicalOffset) {
			err = errHole // A caller that took the message for lost would drop its retry.
		}
		return nil, cmp.Or(err, store.ErrNoMessage)
	})
}

// has reports whether a segment has messages of a topic, or should have them.
func (s *Segments) has(topic string) bool {
	return s.inUse() && (slices.ContainsFunc(s.shelf.all(), func(g *segment) bool { return g.topics[topic] }) || s.holes.inTopic(topic))
}

// match is a record that a query has found.
type match struct {
	position int64
	record   []byte
}

// query is like tier.Tier.Query. oldest is the physical offset of the first record, or q.Before if there is none.
func (s *Segments) query(q tier.Query) (records []byte, count int, oldest int64, more bool, err error) {
	matches, err := retrying(func() ([]match, error) { return s.matches(q) })
	if err == nil && len(matches) < q.Count && s.holes.inTopic(q.Topic) {
		err = errHole
	}
	oldest = q.Before
	for ; count < len(matches) && count < q.Count && len(matches[count].record) <= q.Bytes; count++ {
		q.Bytes -= len(matches[count].record)
		oldest = matches[count].position
	}
	for _, m := range slices.Backward(matches[:count]) {
		records = append(records, m.record...)
	}
	return records, count, oldest, err != nil || count < len(matches) || count >= q.Count, err
}

// matches returns the newest records that match a query, the newest first. It stops when they exceed a limit of the query.
func (s *Segments) matches(q tier.Query) (matches []match, err error) {
	segments := slices.DeleteFunc(s.shelf.all(), func(g *segment) bool { return !g.topics[q.Topic] || g.first >= q.Before })
	slices.SortFunc(segments, func(a, b *segment) int { return cmp.Compare(b.last, a.last) })
	hash := recordblocks.KeyHash([]byte(q.Key))
	for full := false; len(segments) > 0; segments = segments[1:] {
		if full && segments[0].last < matches[len(matches)-1].position {
			break
		}
		err = s.eachWithHash(segments[0], hash, s.records, func(e *entry) {
			r := &e.record
			inTime := q.Begin <= r.StoreTimestamp && r.StoreTimestamp <= q.End
			if inTime && r.PhysicalOffset < q.Before && string(r.Topic) == q.Topic && recordblocks.HasKey(r, q.Key) {
				matches = append(matches, match{r.PhysicalOffset, slices.Clone(e.bytes)})
			}
		})
		if err != nil {
			return nil, err
		}
		slices.SortFunc(matches, func(a, b match) int { return cmp.Compare(b.position, a.position) })
		matches = slices.CompactFunc(matches, func(a, b match) bool { return a.position == b.position })
		bytes := 0
		for i, m := range matches {
			if bytes += len(m.record); i+1 >= q.Count || bytes > q.Bytes {
				matches, full = matches[:i+1], true
				break
			}
		}
	}
	return matches, nil
}
