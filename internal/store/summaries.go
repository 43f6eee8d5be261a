// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/store/keyindex"
	"github.com/goddard-mq/goddard/internal/store/summary"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// summaryBytes is the size of the records at which a summary ends. A follower can use a summary only if it appends all
// of its records at once, so this is much less than a frame.
const summaryBytes = 64 << 10

// summaries holds the summaries of the newest records (see package summary). A master builds them when it writes the
// records, and a follower receives them. On both, the indexer uses them instead of reading the records.
type summaries struct {
	summary.Recent
	// wanted is true once a follower has asked for summaries. Without followers, the keys are hashed in the background.
	wanted atomic.Bool

	// Only the goroutine that writes the log uses these fields.
	builder summary.Builder
	item    summary.Item
}

// build summarizes new records. It implements commitlog.Config.Summarize.
func (s *summaries) build(records []byte, entries []commitlog.Entry) {
	if !s.wanted.Load() {
		return
	}
	var r message.Record
	it := &s.item
	size := 0
	for i := range entries {
		e := &entries[i]
		e.FieldChecksum = commitlog.FieldChecksum(e.Record)
		if _, err := message.DecodeRecord(e.Record, &r, false); err != nil {
			s.builder = summary.Builder{} // The followers check these records themselves, and refuse this one.
			return
		}
		it.Size = r.Size
		it.StoreTimestamp = r.StoreTimestamp
		it.FieldChecksum = e.FieldChecksum
		it.TagsCode = int32(e.TagsCode) // Only a due time is larger, and followers compute those themselves.
		it.Hashes, it.HasTags = keyindex.RecordHashes(it.Hashes[:0], &r)
		s.builder.Add(it)
		size += len(e.Record)
		if size >= summaryBytes || i == len(entries)-1 {
			s.Add(s.builder.Finish(e.PhysicalOffset+int64(r.Size)-int64(size), records[:size]))
			records = records[size:]
			size = 0
		}
	}
}

// AppendSummaries appends to dst the summaries that begin in the range [from, to) of the log, for
// Copier.AppendSummarized. They have at most 1 MiB. Only records that are written after the first call get summaries,
// and only in a store with a key index, because hashing the keys is most of the work.
func (s *Store) AppendSummaries(dst []byte, from, to int64) []byte {
	s.summaries.wanted.Store(s.index != nil)
	return s.summaries.Append(dst, from, to)
}

// summarized holds what a follower needs from verified summaries to append their records, in the order of the log.
type summarized []summarizedRecord

type summarizedRecord struct {
	physicalOffset int64
	size           int32
	tagsCode       int32
	fieldChecksum  uint32
}

// at returns the record at a physical offset, or nil if it has no summary. It forgets the records before that offset.
func (s *summarized) at(offset int64) *summarizedRecord {
	for len(*s) > 0 && (*s)[0].physicalOffset < offset {
		*s = (*s)[1:]
	}
	if len(*s) == 0 || (*s)[0].physicalOffset != offset {
		return nil
	}
	return &(*s)[0]
}

// verifySummaries verifies the encoded summaries against data, a piece of the master's log at a physical offset. It
// skips those whose records are not all in data, and keeps the others for the indexer. The result is valid until the
// next call.
func (c *Copier) verifySummaries(offset int64, data, encoded []byte) (summarized, error) {
	c.summarized = c.summarized[:0]
	var it summary.Item
	for len(encoded) > 0 {
		s, err := summary.Parse(encoded)
		if err != nil {
			return nil, err
		}
		encoded = encoded[len(s):]
		if s.Begin() < offset || s.End() > offset+int64(len(data)) {
			continue
		}
		if !s.Matches(data[s.Begin()-offset : s.End()-offset]) {
			return nil, fmt.Errorf("the checksum of the records from %d to %d differs: they were damaged on the way",
				s.Begin(), s.End())
		}
		s.Each(&it, func() {
			c.summarized = append(c.summarized, summarizedRecord{it.PhysicalOffset, it.Size, it.TagsCode, it.FieldChecksum})
		})
		c.summaries.Add(slices.Clone(s))
	}
	return c.summarized, nil
}

// collectSummariesLocked is like collectLocked, but takes the keys from summaries, as far as they continue at the
// scanner's position. It returns the physical offset at which the caller must stop reading records: end, or the start
// of the next summary.
func (i *indexer) collectSummariesLocked(end, confirmed int64) int64 {
	var it summary.Item
	for i.scanner.Pos() < end && !i.keys.Full() {
		s := i.summaries.From(i.scanner.Pos())
		if s == nil || s.End() > confirmed {
			break
		}
		if s.Begin() > i.scanner.Pos() {
			return min(end, s.Begin())
		}
		s.Each(&it, func() { i.x.CollectHashes(&i.keys, it.PhysicalOffset, it.StoreTimestamp, it.Hashes, it.HasTags) })
		i.scanner.Reset(s.End(), confirmed)
	}
	return end
}
