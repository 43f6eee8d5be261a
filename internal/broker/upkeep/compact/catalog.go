// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package compact

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/compactfile"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

type segment = compactfile.Segment

// queue is an entry of the catalog. It is immutable once the catalog has it.
type queue struct {
	compactfile.Queue
	rewrites int // how often messages were removed since the start
}

// catalog is the catalog in memory.
type catalog struct {
	files compactfile.Files
	used  atomic.Bool // there has been an entry. Until then, reads of other topics take no lock

	saving       vsync.Mutex
	saved, swept int // values of changes

	mu      vsync.RWMutex
	queues  map[store.QueueName]*queue
	damaged map[string]bool // by name of the segment. Segment.Damaged is used only in the file
	changes int
}

func (c *catalog) load() error {
	queues, err := c.files.ReadCatalog()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.swept = -1 // a crash may have left garbage
	for _, q := range queues {
		c.queues[store.QueueName{Topic: q.Topic, QueueID: q.ID}] = &queue{Queue: *q}
		c.used.Store(true)
		for _, s := range q.Segments {
			if info, err := c.files.FS.Stat(c.files.Path(s.Name)); s.Damaged || err != nil || info.Size() < s.Size {
				c.damaged[s.Name] = true
			}
		}
	}
	return err
}

func (c *catalog) get(name store.QueueName) *queue {
	if !c.used.Load() {
		return nil
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.queues[name]
}

func (c *catalog) all() map[store.QueueName]*queue {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return maps.Clone(c.queues)
}

// replace sets the entry of a queue, and reports true, if the entry is still old. nil stands for no entry.
func (c *catalog) replace(name store.QueueName, old, next *queue) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.queues[name] != old {
		return false
	}
	if c.queues[name] = next; next == nil {
		delete(c.queues, name)
	}
	c.changes++
	c.used.Store(true)
	return true
}

func (c *catalog) removeTopic(topic string) (found bool) {
	if protocol.IsLMQ(topic) { // a deletion can have a million of them
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for name := range c.queues {
		if name.Topic == topic {
			delete(c.queues, name)
			c.changes, found = c.changes+1, true
		}
	}
	return found
}

// setDamaged records whether a segment is damaged, and reports whether that is a change.
func (c *catalog) setDamaged(name string, damaged bool) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.damaged[name] == damaged {
		return false
	}
	if c.damaged[name] = true; !damaged {
		delete(c.damaged, name)
	}
	c.changes++
	return true
}

// damagedIn returns the damaged segments of a queue, which may be nil.
func (c *catalog) damagedIn(q *queue) []segment {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if q == nil || len(c.damaged) == 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(q.Segments), func(s segment) bool { return !c.damaged[s.Name] })
}

// snapshot returns the entries for the file, unless there is no change since an earlier result.
func (c *catalog) snapshot(since int) (queues []*compactfile.Queue, changes int) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if c.changes == since {
		return nil, since
	}
	for _, q := range c.queues {
		entry := q.Queue
		entry.Segments = slices.Clone(q.Segments)
		for i, s := range q.Segments {
			entry.Segments[i].Damaged = c.damaged[s.Name]
		}
		queues = append(queues, &entry)
	}
	slices.SortFunc(queues, func(a, b *compactfile.Queue) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.ID, b.ID))
	})
	return queues, c.changes
}

func (c *catalog) flush() error {
	c.saving.Lock()
	defer c.saving.Unlock()
	return c.writeLocked(c.snapshot(c.saved))
}

func (c *catalog) writeLocked(queues []*compactfile.Queue, changes int) error {
	if changes == c.saved {
		return nil
	}
	if err := vfs.ReplaceFile(c.files.FS, c.files.CatalogPath(), compactfile.EncodeCatalog(queues)); err != nil {
		return fmt.Errorf("save the catalog of compacted topics: %w", err)
	}
	c.saved = changes
	return nil
}

// removeGarbage writes the catalog, and removes the files that it does not list. wrote is true if there may be new files without a change of
// the catalog. No segment may be written meanwhile.
func (c *catalog) removeGarbage(wrote bool) error {
	c.saving.Lock()
	defer c.saving.Unlock()
	if wrote {
		c.swept = -1
	}
	queues, changes := c.snapshot(c.swept)
	if changes == c.swept {
		return nil
	}
	if err := c.writeLocked(queues, changes); err != nil {
		return err
	}
	listed := map[string]bool{}
	for _, q := range queues {
		for _, s := range q.Segments {
			listed[s.Name], listed[s.Name+skipSuffix] = true, true
		}
	}
	entries, err := c.files.FS.ReadDir(c.files.Dir())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, e := range entries {
		if stem := strings.TrimSuffix(strings.TrimSuffix(e.Name(), ".tmp"), skipSuffix); compactfile.ValidName(stem) && !listed[e.Name()] {
			if err := c.files.FS.Remove(c.files.Path(e.Name())); err != nil {
				return err
			}
		}
	}
	c.swept = changes
	return nil
}
