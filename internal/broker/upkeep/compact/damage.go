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
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/compactfile"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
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
	return fmt.Errorf("%w. The broker fetches the messages from another broker of its group. If there is none, put a copy of the file back. "+
		"To go on without its %d messages, create the file %s", err, s.Count, c.d.Files.Path(s.Name+skipSuffix))
}

// isDamaged reports whether a queue has a segment that is known to be damaged.
func (c *Compactor) isDamaged(name store.QueueName) bool {
	return len(c.catalog.damagedIn(c.get(name))) > 0
}

const (
	// fetchPatience is how long Check waits for a slave to fetch a damaged queue from its master.
	fetchPatience = time.Minute
	fetchPoll     = 200 * time.Millisecond
)

// Check reads all segments for scrubbing, and has the queues with damaged segments fetched from another broker.
func (c *Compactor) Check(ctx context.Context, p store.CheckProgress) error {
	damage := map[store.QueueName]error{}
	for name, q := range c.catalog.all() {
		for _, s := range q.Segments {
			if err := c.checkSegment(ctx, name, &s); errors.Is(err, compactfile.ErrDamaged) {
				damage[name] = err
			} else if err != nil {
				return err
			}
			if err := p.Checked(ctx, s.Size); err != nil {
				return err
			}
		}
	}
	unreplaced := c.replaceDamaged(ctx)
	deadline := time.Now().Add(fetchPatience)
	for name, err := range damage {
		for !c.leads.Load() && c.isDamaged(name) && time.Now().Before(deadline) {
			if !sleep.For(ctx, fetchPoll) {
				return ctx.Err()
			}
		}
		if c.isDamaged(name) {
			c.d.Logger.Error("a file of a compacted topic is damaged, and was not replaced", "err", errors.Join(err, unreplaced))
			p.Unrepaired()
		} else {
			p.Repaired()
		}
	}
	return nil
}

// checkSegment reads a segment, unless its queue no longer has it.
func (c *Compactor) checkSegment(ctx context.Context, name store.QueueName, s *segment) error {
	c.working.Lock()
	defer c.working.Unlock()
	q := c.get(name)
	if q == nil || !slices.ContainsFunc(q.Segments, func(other segment) bool { return other.Name == s.Name }) {
		return nil
	}
	_, err := c.load(ctx, s)
	return err
}

// replaceDamaged makes a master fetch its damaged queues from other brokers. A slave does that in Fetch.
func (c *Compactor) replaceDamaged(ctx context.Context) error {
	if !c.leads.Load() || c.d.Others == nil {
		return nil
	}
	var errs []error
	for name := range c.catalog.all() {
		if c.isDamaged(name) {
			errs = append(errs, c.replaceQueue(ctx, name))
		}
	}
	return errors.Join(errs...)
}

// replaceQueue replaces all segments of a queue by the messages of the first other broker that has them. Replacing only
// the damaged segment could bring back a deleted key, because each broker merges its segments at other times.
func (c *Compactor) replaceQueue(ctx context.Context, name store.QueueName) error {
	others, err := c.d.Others(ctx)
	if err != nil {
		return fmt.Errorf("find the other brokers of the group: %w", err)
	}
	var errs []error
	for _, other := range others {
		err := c.replaceFrom(ctx, other, name)
		if err == nil {
			return c.Flush()
		}
		errs = append(errs, fmt.Errorf("fetch queue %d of topic %s from another broker: %w", name.QueueID, name.Topic, err))
	}
	return errors.Join(errs...)
}

func (c *Compactor) replaceFrom(ctx context.Context, other Master, name store.QueueName) error {
	c.working.Lock()
	defer c.working.Unlock()
	if !c.isDamaged(name) {
		return nil
	}
	existing, err := c.segmentFiles()
	if err != nil {
		return err
	}
	h := protocol.ReadCompactedHeader{Topic: name.Topic, QueueID: name.QueueID, End: c.next(name), Repair: true}
	w := c.newWriter(name, 0)
	w.reset(w.q.CreatedAt)
	defer w.discard(existing)
	from := &source{master: other}
	count, next, err := from.each(ctx, h, w.add)
	switch {
	case err != nil:
		return err
	case from.pulls:
		return errors.New("that broker does not keep compacted topics")
	case next < h.End:
		return fmt.Errorf("that broker has the queue only up to offset %d, not %d", next, h.End)
	}
	c.d.Logger.Warn("the damaged files of a compacted topic were replaced by the messages of another broker",
		"topic", name.Topic, "queue", name.QueueID, "messages", count)
	return w.commit(next)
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
		if c.leads.Load() {
			c.d.Lost.Add(protocol.LostByDamage, name.Topic, int64(s.Count))
		}
	}
	return damage
}

// lacks reports whether a queue has a gap or a damaged segment.
func (c *Compactor) lacks(name store.QueueName) bool {
	from, to := c.gap(name)
	return from < to || c.isDamaged(name)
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
