// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package compact

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/compactfile"
)

// skipSuffix ends the name of a file with which an operator gives up a damaged segment.
const skipSuffix = ".skip"

// load returns the records of a segment. c.working is held, so the file is not removed meanwhile.
func (c *Compactor) load(ctx context.Context, s *segment) ([]byte, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	content, err := c.d.Files.Content(s)
	if err != nil {
		return nil, c.failed(s, err)
	}
	return content[:s.RecordBytes], nil
}

// failed records that a segment of the catalog is damaged, if a read error says so, and adds the remedy to the error.
func (c *Compactor) failed(s *segment, err error) error {
	if !errors.Is(err, compactfile.ErrDamaged) {
		return err
	}
	if c.catalog.setDamaged(s.Name, true) {
		background.Notify(c.wake)
	}
	return fmt.Errorf("%w. A replica fetches the messages again, so make another broker the master, or put a copy of the file back. "+
		"To go on without its %d messages, create the file %s", err, s.Count, c.d.Files.Path(s.Name+skipSuffix))
}

const (
	scrubInterval = 24 * time.Hour
	scrubBytes    = 16 << 20 // in each round
)

// scrub is a pass that reads all segments. Nobody else reads those of a replica, which would notice damage only as the master.
type scrub struct {
	began time.Time
	read  map[string]bool // by name of the segment; nil: the pass is complete
}

// continueScrub reads the next segments. A pass begins at the start, and then after each scrubInterval.
func (c *Compactor) continueScrub(ctx context.Context, pass *scrub) {
	if pass.read == nil {
		if time.Since(pass.began) < scrubInterval {
			return
		}
		*pass = scrub{time.Now(), map[string]bool{}}
	}
	c.working.Lock()
	defer c.working.Unlock()
	var size int64
	for _, q := range c.catalog.all() {
		for _, s := range q.Segments {
			if pass.read[s.Name] {
				continue
			}
			_, _ = c.load(ctx, &s) // it records damage, which the next round reports
			if pass.read[s.Name], size = true, size+s.Size; size >= scrubBytes {
				return
			}
		}
	}
	pass.read = nil
}

// repair looks whether the damaged segments of a queue were put back or given up. It returns an error for the others.
func (c *Compactor) repair(name store.QueueName) (damage error) {
	for _, s := range c.catalog.damagedIn(c.get(name)) {
		_, err := c.load(context.Background(), &s)
		if err == nil {
			c.catalog.setDamaged(s.Name, false)
			continue
		}
		if _, missing := c.d.Files.FS.Stat(c.d.Files.Path(s.Name + skipSuffix)); missing != nil {
			damage = err
			continue
		}
		c.d.Logger.Warn("a damaged segment of a compacted topic is given up", "topic", name.Topic, "queue", name.QueueID, "messages", s.Count)
		w := c.newWriter(name, 0)
		w.q.Segments = slices.DeleteFunc(w.q.Segments, func(other segment) bool { return other.Name == s.Name })
		if err := w.commit(0); err != nil {
			return err
		}
	}
	return damage
}

// lacks reports whether a queue has a gap or a damaged segment.
func (c *Compactor) lacks(name store.QueueName) bool {
	from, to := c.gap(name)
	return from < to || len(c.catalog.damagedIn(c.get(name))) > 0
}

// Incomplete returns an error if a replica has to fetch messages before it can replace its master.
func (c *Compactor) Incomplete() error {
	if c.leads.Load() {
		return nil
	}
	notKept := c.notKept.Load()
	for name := range c.queues() {
		if notKept != nil && (*notKept)[name] {
			return fmt.Errorf("old messages of the compacted topic %s are missing, and %w", name.Topic, errNotKept)
		}
		if c.lacks(name) {
			return fmt.Errorf("old messages of the compacted topic %s are missing", name.Topic)
		}
	}
	return nil
}
