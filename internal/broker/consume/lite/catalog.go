// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lite

import (
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// catalog lists the lite topics of a master. It is read from the store at its first use, and follows the changes from then on. Each lite topic
// has a slot in a block of 64, so that a group needs only a few bits for it, and sums are computed again only for the blocks that have changed.
type catalog struct {
	reading vsync.Mutex // held while the catalog is filled, slots are freed, or sums are computed

	mu      vsync.Mutex
	parents map[string]*family // nil until the first use
}

// put adds a lite topic, or notes that its messages have changed. It ignores other queues.
func (c *catalog) put(queue string, end, stored int64) {
	parent, _, ok := protocol.SplitLiteQueue(queue)
	if !ok {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.parents == nil {
		return
	}
	f := c.parents[parent]
	if f == nil {
		f = newFamily()
		c.parents[parent] = f
	}
	n, ok := f.find(queue)
	if !ok {
		n = f.allocate(queue)
	}
	b := f.blocks[n/blockSlots]
	at := &b.slots[n%blockSlots]
	f.end += max(end-at.end, 0)
	at.end, at.stored, b.oldest = max(at.end, end), stored, min(b.oldest, stored)
	f.markStale(n)
}

// with calls use with c.mu held, if the catalog has a queue.
func (c *catalog) with(queue string, use func(parent string, f *family, n int32)) {
	parent, _, _ := protocol.SplitLiteQueue(queue)
	c.mu.Lock()
	defer c.mu.Unlock()
	if f := c.parents[parent]; f != nil {
		if n, ok := f.find(queue); ok {
			use(parent, f, n)
		}
	}
}

func (c *catalog) remove(queue string) {
	c.with(queue, func(parent string, f *family, n int32) {
		if f.release(n); f.count() == 0 {
			delete(c.parents, parent)
		}
	})
}

// read calls use with c.reading and c.mu held, if a parent topic has lite topics. A slave loses queues without notice, so it fills a new
// catalog for each call.
func (s *Service) read(parent string, use func(c *catalog, f *family)) {
	c := s.catalog
	if !s.d.Leads() {
		c = new(catalog)
	}
	c.reading.Lock()
	defer c.reading.Unlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.parents == nil {
		c.parents = map[string]*family{} // first, so that no arrival is missed
		c.unlocked(func() {
			for _, q := range s.d.Store.Queues() {
				_, end := s.d.Store.QueueRange(q.Topic, 0)
				c.put(q.Topic, end, 0)
			}
		})
	}
	if f := c.parents[parent]; f != nil {
		use(c, f)
	}
}

// unlocked releases c.mu during a call.
func (c *catalog) unlocked(do func()) {
	c.mu.Unlock()
	defer c.mu.Lock()
	do()
}

// Queues returns the names of the queues that store the lite topics of a parent topic.
func (s *Service) Queues(parent string) (names []string) {
	s.read(parent, func(_ *catalog, f *family) {
		names = make([]string, 0, f.count())
		for _, b := range f.blocks {
			for i := range eachBit(b.used) {
				names = append(names, b.slots[i].queue)
			}
		}
	})
	return names
}

// Arrived is called for each message that became readable. It does not block.
func (s *Service) Arrived(a store.Arrival) {
	s.catalog.put(a.Topic, a.Next, a.StoreTimestamp)
	s.Available("", a.Topic)
}

// Progressed is called after each change of the offsets of a group in a lite topic. It does not block.
func (s *Service) Progressed(queue, group string) {
	s.catalog.with(queue, func(_ string, f *family, n int32) {
		if g := f.groups[group]; g != nil {
			g.markStale(n)
		}
	})
}

// Expired is called after retention has removed messages.
func (s *Service) Expired(removals []store.Removal, _ store.Cause) {
	for _, r := range removals {
		s.catalog.with(r.Topic, func(_ string, f *family, n int32) {
			if b := f.blocks[n/blockSlots]; r.To >= b.slots[n%blockSlots].end {
				b.slots[n%blockSlots].stored, b.oldest = 0, 0
			}
			f.markStale(n)
		})
	}
}

// QueuesRemoved is called after the queues of topics were deleted. A lite topic may have new messages already.
func (s *Service) QueuesRemoved(topics []string) {
	c := s.catalog
	c.reading.Lock()
	defer c.reading.Unlock()
	for _, queue := range topics {
		c.remove(queue)
		if _, end := s.d.Store.QueueRange(queue, 0); end > 0 {
			c.put(queue, end, 0)
		}
	}
}

// RemoveGroup is called when a group is deleted.
func (s *Service) RemoveGroup(name string, _ bool) {
	c := s.catalog
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, f := range c.parents {
		delete(f.groups, name)
	}
}
