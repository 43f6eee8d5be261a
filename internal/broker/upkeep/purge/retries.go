// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package purge

import (
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

const retryBatch = 256 // is the number of retries that are read at a time

// purgeRetries purges a POP retry topic up to the first retry of a message that the original topic keeps, so that the
// earlier retries no longer count as lag. Behind that point, package pop passes over the retries of purged messages.
func (s *Service) purgeRetries(original, retryTopic string) (err error) {
	// Store.Readable would include retries that are not in their queues yet. They would be purged without a check.
	end := s.d.Store.Released()
	for _, id := range s.d.Store.QueueIDs(retryTopic) {
		if end, err = s.firstKeptRetry(original, retryTopic, id, end); err != nil {
			return err
		}
	}
	plan, err := planBelow(s.d.Store, retryTopic, end)
	if err != nil || plan.Position == 0 {
		return err
	}
	return s.remove(retryTopic, plan)
}

// firstKeptRetry returns the physical offset of the first retry in a queue that must stay, but at most end.
func (s *Service) firstKeptRetry(original, retryTopic string, id int32, end int64) (int64, error) {
	position := s.d.Store.Purges()[original].Position
	b, err := findBoundary(s.d.Store, retryTopic, id, func(r *message.Record) bool { return r.PhysicalOffset < position })
	if err != nil {
		return 0, err
	}
	for offset := b.KeptFrom; ; {
		records, err := read(s.d.Store, retryTopic, id, offset, retryBatch)
		if err != nil || len(records) == 0 {
			return end, err
		}
		for i := range records {
			r := &records[i]
			if r.PhysicalOffset >= end || !s.d.Pop.RetriesPurged(original, r) {
				return min(r.PhysicalOffset, end), nil
			}
			_, offset = store.OffsetsOf(r)
		}
	}
}
