// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backlog

import (
	"math"

	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/filter"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Store is the part of store.Store that an Estimator reads.
type Store interface {
	Entries(topic string, queueID int32, from int64, count int) []store.QueueEntry
	ReadProperties(buffer []byte, physicalOffset int64, r *message.Record) ([]byte, error)
}

// Estimator estimates for the groups of a broker. It is safe for concurrent use.
type Estimator struct {
	Store   Store
	Members *group.Members
	Filters *group.Filters
}

// Limits of the estimate for one queue.
const (
	maxEntries = 20_000 // compared with tags
	maxRecords = 2_000  // whose properties are read for an SQL92 expression
	samples    = 20     // into which these are divided
)

// Filter returns the filter of a group for a topic. It returns nil if the group selects all messages, or has no members that name a filter.
func (e *Estimator) Filter(groupName, topic string) *filter.Filter {
	members := e.Members.Consumers(groupName)
	if members == nil {
		return nil
	}
	switch s := members.Subscriptions[topic]; {
	case s == nil, s.ClassFilterMode:
	case s.ExpressionType == protocol.ExpressionSQL92:
		if f := e.Filters.Get(topic, groupName); f != nil && f.Compiled != nil {
			return new(filter.SQL(f.Compiled))
		}
	case s.SubString != protocol.SubscribeAll && len(s.CodeSet) > 0:
		return new(filter.Tags(s.CodeSet))
	}
	return nil
}

// Count returns about how many messages of a queue in [from, end) a filter selects. It may read from the disk. If nothing can be read, it
// returns the number of all messages.
func (e *Estimator) Count(f *filter.Filter, topic string, queue int32, from, end int64) int64 {
	limit := int64(maxEntries)
	if f.NeedsProperties() {
		limit = maxRecords
	}
	var buffer []byte
	return e.count(topic, queue, from, end, limit, func(u store.QueueEntry) bool { return e.selects(f, u, &buffer) })
}

// CountRecords is like Count for a function that examines records without their bodies. The result is exact for up to
// maxRecords messages. For more, it is at least 1, so that nobody takes a sample for the proof that no message is left.
func (e *Estimator) CountRecords(selects func(*message.Record) bool, topic string, queue int32, from, end int64) int64 {
	var buffer []byte
	var r message.Record
	n := e.count(topic, queue, from, end, maxRecords, func(u store.QueueEntry) bool {
		if u.Filler() {
			return false
		}
		var err error
		buffer, err = e.Store.ReadProperties(buffer, u.PhysicalOffset, &r)
		return err != nil || selects(&r)
	})
	if end-from > maxRecords {
		return max(n, 1)
	}
	return n
}

// count returns about how many entries in [from, end) a function selects. It examines at most limit entries.
func (e *Estimator) count(topic string, queue int32, from, end, limit int64, selects func(store.QueueEntry) bool) int64 {
	all := max(end-from, 0)
	parts, length := int64(1), all
	if all > limit {
		parts, length = samples, limit/samples
	}
	var seen, selected int64
	for i := range parts {
		first := from + i*all/parts + (all/parts-length)/2 // a sample is in the middle of its part
		for j, u := range e.Store.Entries(topic, queue, first, int(length)) {
			begin, next := u.Offsets(first + int64(j)) // an entry of a batch queue has many messages
			n := min(next, first+length) - max(begin, first)
			if n <= 0 {
				break
			}
			seen += n
			if selects(u) {
				selected += n
			}
		}
	}
	if seen == 0 {
		return all
	}
	return int64(math.Round(float64(all) * float64(selected) / float64(seen)))
}

// selects reports whether a filter selects the message of an entry. A message that cannot be read counts as selected.
func (e *Estimator) selects(f *filter.Filter, u store.QueueEntry, buffer *[]byte) bool {
	if !u.Filler() && u.Messages() > 1 { // Only the body of a batch shows which of its messages match.
		return true
	}
	if u.Filler() || !f.MatchTags(u.TagsCode) {
		return false
	}
	if !f.NeedsProperties() {
		return true
	}
	var r message.Record
	var err error
	*buffer, err = e.Store.ReadProperties(*buffer, u.PhysicalOffset, &r)
	return err != nil || f.MatchProperties(r.Properties)
}
