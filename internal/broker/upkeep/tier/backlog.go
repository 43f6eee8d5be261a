// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tier

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// backlog describes the messages of a tiered topic that are not uploaded yet.
type backlog struct {
	queues   []int32 // that have such messages
	messages int64
	bytes    int64 // estimated from the first message of each queue
	first    int64 // physical offset of the oldest message; 0 if that is not known
	oldest   int64 // its store time, ms; 0 if that is not known
}

// backlogs returns the tiered topics that have messages which a catalog lacks.
func (t *Tier) backlogs(s *store.Store, c *catalog) map[string]*backlog {
	tiered, all := t.Topics(), map[string]*backlog{}
	if len(tiered) == 0 {
		return nil
	}
	for _, q := range s.OrdinaryQueues() {
		if _, ok := tiered[q.Topic]; !ok {
			continue
		}
		low, end := s.Local().Range(q.Topic, q.QueueID)
		from := max(low, c.end(q.Topic, q.QueueID))
		if from >= end {
			continue
		}
		b := all[q.Topic]
		if b == nil {
			b = &backlog{first: math.MaxInt64}
			all[q.Topic] = b
		}
		e := entryAt(s, q, from)
		b.queues, b.messages = append(b.queues, q.QueueID), b.messages+end-from
		b.bytes += (end - from) * int64(e.Size) / int64(e.Messages())
		if e.PhysicalOffset < b.first {
			b.first, b.oldest = e.PhysicalOffset, max(s.TimeOf(q.Topic, q.QueueID, from), 0)
		}
	}
	return all
}

// entryAt returns the entry of a message in the log. It is zero if the message is lost or its queue cannot be read, so the message counts as
// the oldest one.
func entryAt(s *store.Store, q store.QueueName, offset int64) store.QueueEntry {
	if entries := s.Local().Entries(q.Topic, q.QueueID, offset, 1); len(entries) > 0 && !entries[0].Filler() {
		return entries[0]
	}
	return store.QueueEntry{}
}

// Topics implements retention.Tier.
func (t *Tier) Topics() map[string]time.Duration { return t.d.Topics.Tiered() }

// Keeps implements retention.Tier. It makes the master upload the messages that are in the way.
func (t *Tier) Keeps(end int64) (err error) {
	defer func() { t.keeping.Store(err != nil) }()
	s := t.store.Load()
	if s == nil {
		return errors.New("the broker is starting")
	}
	c := t.catalog.Load()
	for name, b := range t.backlogs(s, c) {
		if b.first >= end {
			continue
		}
		t.uploads.urgent.Store(end)
		background.Notify(t.uploads.wake)
		if fault := t.fault(); fault != nil {
			return fmt.Errorf("messages of the tiered topic %s are not uploaded: %w", name, fault)
		}
		return fmt.Errorf("messages of the tiered topic %s are not uploaded yet", name)
	}
	begin, _ := s.LogRange()
	if err := t.checkPresent(c, begin, end); err != nil {
		return fmt.Errorf("they have messages of tiered topics: %w", err)
	}
	return t.Flush() // the log may have the only record of an upload
}

// Keeping reports whether retention waits for the tiered store. It does not block.
func (t *Tier) Keeping() bool { return t.keeping.Load() }

// Releases implements retention.Tier.
func (t *Tier) Releases(end int64, age time.Duration) bool {
	s, tiered := t.store.Load(), t.Topics()
	if s == nil || t.cache.ctx.Err() != nil {
		return false
	}
	shortest := time.Duration(math.MaxInt64)
	for _, local := range tiered {
		shortest = min(shortest, local)
	}
	if age < shortest {
		return false
	}
	for _, q := range s.Queues() {
		if local, ok := tiered[q.Topic]; ok && age >= local || protocol.OnlyForDelivery(q.Topic) {
			continue
		}
		if low, high := s.Local().Range(q.Topic, q.QueueID); low < high && entryAt(s, q, low).PhysicalOffset < end {
			return false
		}
	}
	return t.d.Offsets.FlushUpTo(end) // the file can be so new that it has the only record of a POP lease
}
