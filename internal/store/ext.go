// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"github.com/goddard-mq/goddard/internal/store/consumequeue"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// extBlock is how many bytes of ConsumeQueueExt are read at a time. Units that follow each other have entries that do.
const extBlock = 4 << 10

// matchesUnit reports whether the message of a unit may match the filter, judging by the queue and ConsumeQueueExt. If
// checkTags is true, the tags are not known, and must be checked in the record.
func (x *reading) matchesUnit(u consumequeue.Unit) (may, checkTags bool) {
	f := x.r.Filter
	if f == nil {
		return true, false
	}
	if x.layout == consumequeue.Batch { // The unit lacks the tags of the messages in an inner batch.
		return true, true
	}
	if !consumequeue.IsExtAddress(u.TagsCode) {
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
	return x.r.Filter.MatchTags(x.local.units.tagsCodeOf(&r))
}
