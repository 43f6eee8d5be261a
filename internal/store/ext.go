// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"github.com/goddard-mq/goddard/internal/store/consumequeue"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// addExt adds to r what ConsumeQueueExt stores of the record, if the queue uses it. The filter bits are in dst, which
// it returns.
func (s *Store) addExt(q *queue, r *queueRecord, properties, dst []byte) []byte {
	if r.ext = q.HasExt(); !r.ext || s.deps.FilterBits == nil {
		return dst
	}
	if bits := s.deps.FilterBits(dst[:0], q.name().Topic, properties); len(bits) > 0 {
		r.filterBits = bits
		return bits
	}
	return dst
}

// ExtUnit returns the entry in ConsumeQueueExt of the message at an offset. ok is false if there is none.
func (s *Store) ExtUnit(topic string, queueID int32, offset int64) (x ExtUnit, ok bool) {
	q := s.queues.get(topic, queueID)
	if q == nil || q.Layout() != consumequeue.Simple {
		return ExtUnit{}, false
	}
	u, err := q.Unit(offset)
	if err != nil || !consumequeue.IsExtAddress(u.TagsCode) {
		return ExtUnit{}, false
	}
	x, err = q.ReadExtUnit(u.TagsCode)
	return x, err == nil
}

// resolveTags returns a unit with its tags code, if it has the address of an ExtUnit instead. If that is lost, the tags
// code is computed from the record.
func (s *Store) resolveTags(q *queue, u consumequeue.Unit) consumequeue.Unit {
	if !consumequeue.IsExtAddress(u.TagsCode) || q.Layout() != consumequeue.Simple {
		return u
	}
	if x, err := q.ReadExtUnit(u.TagsCode); err == nil {
		u.TagsCode = x.TagsCode
		return u
	}
	u.TagsCode = 0
	if b, err := s.log.Read(nil, u.PhysicalOffset, int(u.Size)); err == nil && checkRecord(b, u, true) == nil {
		var r message.Record
		if _, err := message.DecodeRecord(b, &r, false); err == nil {
			u.TagsCode = s.tagsCodeOf(&r)
		}
	}
	return u
}

// extBlock is how many bytes of ConsumeQueueExt are read at a time. Units that follow each other have entries that do.
const extBlock = 4 << 10

// matchesUnit reports whether the message of a unit may match the filter, judging by the queue and ConsumeQueueExt. If
// checkTags is true, the tags are not known, and must be checked in the record.
func (x *reading) matchesUnit(u consumequeue.Unit) (may, checkTags bool) {
	f := x.r.Filter
	if f == nil {
		return true, false
	}
	if !consumequeue.IsExtAddress(u.TagsCode) || x.layout != consumequeue.Simple {
		return f.MatchTags(u.TagsCode), false
	}
	ext, ok := x.ext(u.TagsCode)
	if !ok {
		return true, true
	}
	if !f.MatchTags(ext.TagsCode) {
		return false, false
	}
	if ef, ok := f.(ExtFilter); ok {
		return ef.MatchExt(u.PhysicalOffset, &ext), false
	}
	return true, false
}

// ext returns the ExtUnit at an address, from the last block if it is there.
func (x *reading) ext(address int64) (ExtUnit, bool) {
	if at := address - x.extStart; at >= 0 && at < int64(len(x.extBlock)) {
		if e, _, ok := consumequeue.DecodeExtUnit(x.extBlock[at:]); ok {
			return e, true
		}
	}
	var err error
	if x.extBlock, err = x.q.ReadExt(x.extBlock[:0], address, extBlock); err != nil {
		return ExtUnit{}, false
	}
	x.extStart = address
	if e, _, ok := consumequeue.DecodeExtUnit(x.extBlock); ok {
		return e, true
	}
	e, err := x.q.ReadExtUnit(address) // larger than the block, or damaged
	return e, err == nil
}

// matchesTags reports whether the tags of a record match the filter.
func (x *reading) matchesTags(b []byte) bool {
	var r message.Record
	if _, err := message.DecodeRecord(b, &r, false); err != nil {
		return false
	}
	return x.r.Filter.MatchTags(x.s.tagsCodeOf(&r))
}
