// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retain

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/broker/upkeep/diskshare"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/segmentfile"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

// Range is the entry of a queue in the catalog.
type Range segmentfile.Range

func (r Range) name() store.QueueName { return store.QueueName{Topic: r.Topic, QueueID: r.Queue} }

func (r Range) empty() bool { return r.First >= r.Next }

// removal returns the change that removes a range.
func (r Range) removal() Range { return Range{Topic: r.Topic, Queue: r.Queue, ID: r.ID} }

// change is a part of a catalog, as JSON. State records, pages for slaves and the file are all changes. Applying one
// again, and then all that follow it, gives the same catalog.
type change struct {
	Ranges []Range `json:"ranges,omitempty"`
	// Decided is the physical offset below which the ranges have all wanted messages. 0 leaves it as it is.
	Decided int64 `json:"decided,omitempty"`
	// Usage is not saved. The brokers that share a disk with a replica need it for their verdicts.
	Usage *usage `json:"usage,omitempty"`
}

// usage holds the sizes of the backlogs as the master has last recorded them.
type usage struct {
	Backlogs []diskshare.Backlog `json:"backlogs,omitempty"`
}

func (c *change) encode() []byte { return javajson.Marshal(c, javajson.Standard) }

func decodeChange(b []byte) (*change, error) {
	c := new(change)
	if err := javajson.Unmarshal(b, c); err != nil {
		return nil, err
	}
	for _, r := range c.Ranges {
		if err := segmentfile.Range(r).Check(); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// catalog holds the ranges of a broker group. It is safe for concurrent use.
type catalog struct {
	count   atomic.Int64 // is the number of topics; while it is 0, readers need no lock
	decided atomic.Int64
	version atomic.Int64 // counts the changes of the ranges
	usage   vsync.Pointer[usage]
	copied  atomic.Bool // is true once a master has sent its catalog

	mu      sync.RWMutex
	byTopic map[string][]Range // each sorted by queue
}

func byQueue(r Range, id int32) int { return cmp.Compare(r.Queue, id) }

// get returns the range of a queue. It is empty if the queue has none.
func (c *catalog) get(q store.QueueName) Range {
	if c.count.Load() == 0 {
		return Range{}
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	ranges := c.byTopic[q.Topic]
	if i, found := slices.BinarySearchFunc(ranges, q.QueueID, byQueue); found {
		return ranges[i]
	}
	return Range{}
}

// of returns the ranges of a topic.
func (c *catalog) of(topic string) []Range {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return slices.Clone(c.byTopic[topic])
}

// topics returns the names of the topics, in no order.
func (c *catalog) topics() []string {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return slices.Collect(maps.Keys(c.byTopic))
}

// all returns the ranges of all topics, in no order.
func (c *catalog) all() (list []Range) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, ranges := range c.byTopic {
		list = append(list, ranges...)
	}
	return list
}

// whole returns the catalog as one change.
func (c *catalog) whole() *change {
	decided := c.decided.Load() // first, because it speaks for the ranges
	ranges := c.all()
	slices.SortFunc(ranges, func(a, b Range) int { return cmp.Or(cmp.Compare(a.Topic, b.Topic), byQueue(a, b.Queue)) })
	return &change{Ranges: ranges, Decided: decided}
}

func (c *catalog) apply(ch *change) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.applyLocked(ch)
}

// replace makes a list of changes the whole content.
func (c *catalog) replace(changes ...*change) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.byTopic = nil
	c.decided.Store(0)
	c.usage.Store(nil)
	all := new(change)
	for _, ch := range changes {
		all.Ranges = append(all.Ranges, ch.Ranges...)
		all.Decided = cmp.Or(all.Decided, ch.Decided)
		all.Usage = cmp.Or(all.Usage, ch.Usage)
	}
	c.applyLocked(all)
	c.version.Add(1)
}

func (c *catalog) applyLocked(ch *change) {
	if c.byTopic == nil {
		c.byTopic = map[string][]Range{}
	}
	for _, r := range ch.Ranges {
		ranges := c.byTopic[r.Topic]
		switch i, found := slices.BinarySearchFunc(ranges, r.Queue, byQueue); {
		case found && r.empty():
			ranges = slices.Delete(ranges, i, i+1)
		case found:
			ranges[i] = r
		case !r.empty():
			ranges = slices.Insert(ranges, i, r)
		}
		c.byTopic[r.Topic] = ranges
		if len(ranges) == 0 {
			delete(c.byTopic, r.Topic)
		}
	}
	c.count.Store(int64(len(c.byTopic)))
	c.version.Add(int64(len(ch.Ranges)))
	c.decided.Store(max(c.decided.Load(), ch.Decided))
	if ch.Usage != nil {
		c.usage.Store(ch.Usage)
	}
}
