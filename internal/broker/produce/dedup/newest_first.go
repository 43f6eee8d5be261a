// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package dedup

import (
	"fmt"
	"slices"
	"sort"

	"github.com/goddard-mq/goddard/internal/store"
)

// newestFirst merges consume queues backwards, by physical offset.
type newestFirst struct {
	store   *store.Store
	cursors []*cursor // by their physical offsets, the newest last
	err     error     // a queue could not be read
}

// place is a record in the queue of a topic.
type place struct {
	topic  string
	offset int64 // physical
}

// cursor is at the newest record of a queue that was not taken yet.
type cursor struct {
	place
	queueID int32
	wanted  func(physicalOffset int64) bool // false ends the queue
	older   []store.QueueEntry              // the entries that were read ahead
	unread  int64                           // the queue offset at which older begins
}

// cursorEntries is the number of entries that are read from a queue at once.
const cursorEntries = 128

// add adds the records in the queues of a topic that begin before a physical offset.
func (n *newestFirst) add(topic string, end int64, wanted func(physicalOffset int64) bool) {
	for _, id := range n.store.QueueIDs(topic) {
		_, unread := n.store.Local().Range(topic, id)
		n.advance(&cursor{place: place{topic, end}, queueID: id, wanted: wanted, unread: unread})
	}
}

// take returns the next records, count at most.
func (n *newestFirst) take(count int) (places []place) {
	for len(places) < count && len(n.cursors) > 0 {
		c := n.cursors[len(n.cursors)-1]
		if n.cursors = n.cursors[:len(n.cursors)-1]; c.wanted(c.offset) {
			places = append(places, c.place)
			n.advance(c)
		}
	}
	return places
}

// advance moves a cursor to its next older record, and puts it among the others, unless its queue has ended.
func (n *newestFirst) advance(c *cursor) {
	for len(c.older) > 0 || n.readOlder(c) {
		e := c.older[len(c.older)-1]
		// In a batch queue, an entry has several offsets, so reads overlap.
		if c.older = c.older[:len(c.older)-1]; !e.Filler() && e.PhysicalOffset < c.offset {
			c.offset = e.PhysicalOffset
			i := sort.Search(len(n.cursors), func(i int) bool { return n.cursors[i].offset > c.offset })
			n.cursors = slices.Insert(n.cursors, i, c)
			return
		}
	}
}

// readOlder reads the entries before cursor.unread, and reports whether there are any.
func (n *newestFirst) readOlder(c *cursor) bool {
	low, _ := n.store.Local().Range(c.topic, c.queueID)
	from := max(low, c.unread-cursorEntries)
	if from >= c.unread {
		return false
	}
	c.older = n.store.Entries(c.topic, c.queueID, from, int(c.unread-from))
	reached := from + int64(len(c.older))
	if len(c.older) > 0 {
		last := c.older[len(c.older)-1]
		reached = max(reached, last.Base+int64(last.Count))
	}
	if reached < c.unread {
		n.err = fmt.Errorf("queue %d of topic %s cannot be read at offset %d", c.queueID, c.topic, reached)
		return false
	}
	c.unread = from
	return true
}
