// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package purge

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

const (
	// retryRounds limits how often one purge searches a retry topic. A lease can end during a search, which copies a
	// purged message to the end of the retry topic once more.
	retryRounds = 3
	retryBatch  = 256 // is the number of retries that are read at a time
)

// purgeRetries removes the retries of purged messages from a POP retry topic, up to the first retry of a message that
// is kept. position is that of the purge of the original topic.
func (s *Service) purgeRetries(retryTopic string, position int64) error {
	search := retrySearch{store: s.d.Store, topic: retryTopic, position: position, purged: map[int32][]int64{}}
	for range retryRounds {
		end := s.d.Store.Readable()
		for _, id := range s.d.Store.QueueIDs(retryTopic) {
			var err error
			if end, err = search.firstKept(id, end); err != nil {
				return err
			}
		}
		plan, err := planBelow(s.d.Store, retryTopic, end)
		if err != nil || plan.Position == 0 {
			return err
		}
		if err := s.remove(retryTopic, plan); err != nil {
			return err
		}
	}
	return nil
}

// retrySearch finds the retries of purged messages in a retry topic.
type retrySearch struct {
	store    *store.Store
	topic    string
	position int64             // is the physical offset below which the original messages are purged
	purged   map[int32][]int64 // holds, by queue id, the ascending physical offsets of the retries that were found
}

// firstKept returns the physical offset of the first retry in a queue that must stay, but at most end.
func (s *retrySearch) firstKept(id int32, end int64) (int64, error) {
	b, err := findBoundary(s.store, s.topic, id, func(r *message.Record) bool { return r.PhysicalOffset < s.position })
	if err != nil {
		return 0, err
	}
	for offset := b.KeptFrom; ; {
		records, err := read(s.store, s.topic, id, offset, retryBatch)
		if err != nil || len(records) == 0 {
			return end, err
		}
		for i := range records {
			r := &records[i]
			if r.PhysicalOffset >= end || !s.copiesPurged(r) {
				return min(r.PhysicalOffset, end), nil
			}
			if at, found := slices.BinarySearch(s.purged[id], r.PhysicalOffset); !found {
				s.purged[id] = slices.Insert(s.purged[id], at, r.PhysicalOffset)
			}
			_, offset = store.OffsetsOf(r)
		}
	}
}

// copiesPurged reports whether a record is the copy of a purged message, or of a retry of such a message. Package pop
// sets PreparedOffset to the physical offset of the copied record plus 1.
func (s *retrySearch) copiesPurged(r *message.Record) bool {
	source := r.PreparedOffset - 1
	_, isPurgedRetry := slices.BinarySearch(s.purged[r.QueueID], source)
	return isPurgedRetry || (source >= 0 && source < s.position)
}
