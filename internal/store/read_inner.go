// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"time"

	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/store/consumequeue"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// innerSelection holds the messages of an inner batch that match a filter. The tags and properties of these messages
// are in the body of the batch's record, so neither the queue nor the record's own properties can decide.
type innerSelection struct {
	// whole is true if the batch is delivered as it is stored. Then the other fields do not count.
	whole   bool
	records []byte // has one record for each matching message
	count   int
}

func isInner(r *message.Record) bool { return r.SysFlag&innerFlags == innerFlags }

// selectInner applies a filter to each message of an inner batch. Clients do not evaluate SQL92, so a batch of which
// only a part matches is replaced by single records. If these exceed room bytes, or if the batch cannot be decoded, it
// stays whole, so that no matching message is skipped.
func selectInner(f Filter, batch *message.Record, room int) innerSelection {
	var s innerSelection
	one := *batch
	one.BodyCRC = 0
	total := 0
	err := message.EachBatchItem(batch.Body, func(it message.BatchItem) error {
		one.SysFlag = batch.SysFlag
		one.QueueOffset = batch.QueueOffset + int64(total)
		one.Flag, one.Body, one.Properties = it.Flag, it.Body, it.Properties
		total++
		if !matchesSingle(f, &one) {
			return nil
		}
		s.count++
		if len(s.records)+message.RecordSize(&one) > room || len(one.Properties) > message.MaxProperties {
			s.whole = true
			return nil
		}
		one.SysFlag &^= innerFlags
		s.records = message.AppendRecord(s.records, &one)
		return nil
	})
	s.whole = s.whole || err != nil || s.count == total
	return s
}

// matchesSingle reports whether the tags and properties of a record match a filter.
func matchesSingle(f Filter, r *message.Record) bool {
	tags, _ := message.FindProperty(r.Properties, message.PropTags)
	return f.MatchTags(message.TagsCode(tags)) && (!f.NeedsProperties() || matchRecord(f, r))
}

// Matches reports whether a filter selects the message of a record, or any message of an inner batch.
func Matches(f Filter, r *message.Record) bool {
	if isInner(r) {
		return selectInner(f, r, 0).whole // Without room, one match selects the whole batch.
	}
	return matchesSingle(f, r)
}

// filterInner applies the filter to the last record of the result, which starts at x.dst[at] and is not counted yet.
// It returns false, and changes nothing, unless that record is an inner batch.
func (x *reading) filterInner(at int, u consumequeue.Unit) bool {
	if _, err := message.DecodeRecord(x.dst[at:], &x.record, false); err != nil || !isInner(&x.record) {
		return false
	}
	began := time.Now()
	s := selectInner(x.r.Filter, &x.record, maxReadBytes-x.res.Bytes)
	x.filtering += time.Since(began)
	switch {
	case s.whole:
		x.res.Count += u.Messages()
		x.res.Bytes += int(u.Size)
	case len(s.records) > int(u.Size) && !x.reserve(len(s.records)):
		x.dst = x.dst[:at]
		x.fault = budget.ErrNoMemory
	default:
		x.dst = append(x.dst[:at], s.records...)
		x.res.Count += s.count
		x.res.Bytes += len(s.records)
	}
	return true
}
