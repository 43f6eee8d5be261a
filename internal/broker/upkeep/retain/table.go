// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retain

// This file saves and replicates the catalog.

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/store"
)

func (s *Segments) load() (err error) {
	path := filepath.Join(s.d.Root, "config", CatalogFile)
	s.file = statefile.NewTable(statefile.TableOptions{
		FS:           s.d.FS,
		Path:         path,
		Logger:       s.d.Logger,
		AllowJournal: s.d.State.AllowJournal,
		Strict:       true, // With an older catalog, the broker would remove the segments of the ranges that it lacks.
		Encode: func(w *bufio.Writer) error {
			_, err := w.Write(s.catalog.whole().encode())
			return err
		},
	})
	apply := func(content []byte) error {
		c, err := decodeChange(content)
		if err == nil {
			s.catalog.apply(c)
		}
		return err
	}
	if s.hasFile, err = s.file.Load(apply, apply); err != nil {
		return fmt.Errorf("read the catalog of segments in %s: %w. Remove the file and its journal: the broker then "+
			"copies the catalog from its master, or rebuilds it from the segments", path, err)
	}
	return nil
}

// changeLocked makes a change in memory, and queues it for flush.
func (s *Segments) changeLocked(c *change) {
	s.catalog.apply(c)
	if len(c.Ranges) > 0 || c.Decided > 0 {
		s.file.Append((&change{Ranges: c.Ranges, Decided: c.Decided}).encode())
	}
	s.findHolesIn(c.Ranges)
}

// flush blocks until all changes of the catalog are on disk.
func (s *Segments) flush() error { return s.save(s.file.Flush) }

// save calls write, unless the store has never had a range. Earlier releases can open such a store.
func (s *Segments) save(write func() error) error {
	s.saving.Lock()
	defer s.saving.Unlock()
	s.awaitCommit()
	if !s.hasFile && !s.inUse() && s.MovedBelow() == 0 {
		return nil
	}
	s.hasFile = true
	if err := write(); err != nil {
		return fmt.Errorf("save the catalog of segments: %w", err)
	}
	return nil
}

// awaitCommit blocks while a change is being committed.
func (s *Segments) awaitCommit() {
	s.committing.Lock()
	defer s.committing.Unlock()
}

func (s *Segments) applyRecord(content []byte, _ int64) error {
	c, err := decodeChange(content)
	if err != nil {
		return fmt.Errorf("decode a change of the catalog of segments: %w", err)
	}
	s.changing.Lock()
	defer s.changing.Unlock()
	s.changeLocked(c)
	return nil
}

// changeRanges is the number of ranges in a state record or a page, which then has at most 2 MiB.
const changeRanges = 4096

// page returns the ranges of the topics that follow a name. Only the first page says what is decided, because that must
// hold for the ranges of all pages.
func (s *Segments) page(after string) (page []byte, next string) {
	s.awaitCommit()
	c := new(change)
	if after == "" {
		c.Decided = s.MovedBelow()
		c.Usage = s.catalog.usage.Load()
	}
	next = s.pager.Page(after, s.catalog.topics, func(topic string) (full bool) {
		c.Ranges = append(c.Ranges, s.catalog.of(topic)...)
		return len(c.Ranges) >= changeRanges
	})
	return c.encode(), next
}

func (s *Segments) restore(pages [][]byte) error {
	changes := make([]*change, len(pages))
	for i, page := range pages {
		var err error
		if changes[i], err = decodeChange(page); err != nil {
			return fmt.Errorf("decode the master's catalog of segments: %w", err)
		}
	}
	s.master.Store(nil) // The catalog may be ahead of the log.
	s.changing.Lock()
	defer s.changing.Unlock()
	s.catalog.replace(changes...)
	s.catalog.copied.Store(true)
	s.file.Replaced()
	s.findHoles()
	return nil
}

// removeTopic removes the ranges of a deleted topic.
func (s *Segments) removeTopic(name string) {
	s.changing.Lock()
	defer s.changing.Unlock()
	if s.deleted != nil {
		s.deleted[name] = true
	}
	removal := new(change)
	for _, r := range s.catalog.of(name) {
		removal.Ranges = append(removal.Ranges, r.removal())
	}
	if s.unsure != nil {
		for i, r := range s.unsure.Ranges {
			if r.Topic == name {
				s.unsure.Ranges[i] = r.removal()
				removal.Ranges = append(removal.Ranges, r.removal())
			}
		}
	}
	if len(removal.Ranges) == 0 {
		return
	}
	// The slaves see the deletion too. But the record of a range can follow it in the log, and a new slave does not know
	// the lite topics that go with their parent.
	s.d.State.Term().Write(statelog.Segments, removal.encode())
	s.changeLocked(removal)
}

// queuesRemoved removes the ranges that a plan has made while their topics were being deleted.
func (s *Segments) queuesRemoved(topics []string) {
	st := s.store.Load()
	for _, name := range topics {
		if st != nil && len(st.QueueIDs(name)) == 0 {
			s.removeTopic(name)
		}
	}
}

// beginPlan is called at the master before it looks at the catalog to plan a change. The caller must call end after the
// plan's last commit.
//
// A commit that has failed may still reach the replicas. beginPlan takes it back, because it may be outdated by now.
func (s *Segments) beginPlan() (end func(), err error) {
	s.changing.Lock()
	var undo *change
	if s.unsure != nil {
		undo = new(change)
		for _, r := range s.unsure.Ranges {
			undo.Ranges = append(undo.Ranges, cmp.Or(s.catalog.get(r.name()), r.removal()))
		}
	}
	s.deleted = map[string]bool{}
	s.changing.Unlock()
	end = func() {
		s.changing.Lock()
		defer s.changing.Unlock()
		s.deleted = nil
	}
	if undo != nil {
		err = s.commitPart(undo)
	}
	return end, err
}

// commit applies a change at all brokers of the group.
func (s *Segments) commit(c *change) error {
	for ranges := range slices.Chunk(c.Ranges, changeRanges) {
		if err := s.commitPart(&change{Ranges: slices.Clone(ranges)}); err != nil {
			return err
		}
	}
	if c.Decided > 0 {
		return s.commitPart(&change{Decided: c.Decided})
	}
	return nil
}

// commitPart commits one record. It leaves out the topics that were deleted during the plan.
func (s *Segments) commitPart(c *change) error {
	s.committing.Lock()
	defer s.committing.Unlock()
	term := s.d.State.Term()
	if err := term.Prepare(statelog.Segments); err != nil {
		return fmt.Errorf("change the catalog of segments: %w", err)
	}
	s.changing.Lock()
	for i, r := range c.Ranges {
		if s.deleted[r.Topic] {
			c.Ranges[i] = r.removal()
		}
	}
	s.unsure = c
	record := term.Write(statelog.Segments, c.encode())
	s.changing.Unlock()
	if err := record.Wait(); err != nil {
		return fmt.Errorf("change the catalog of segments: %w", err)
	}
	s.changing.Lock()
	defer s.changing.Unlock()
	s.unsure = nil
	s.changeLocked(c)
	return nil
}

// lead fits the catalog to the log of a broker that becomes the master. After a forced election, the log can end before
// a range, whose offsets new messages will get. No record is written, because slaves copy the tables of a new master.
func (s *Segments) lead() error {
	st := s.store.Load()
	whole := s.catalog.whole()
	changed := whole.Decided > st.LogEnd()
	if changed {
		whole.Decided = 0
	}
	for i := range whole.Ranges {
		r := &whole.Ranges[i]
		if r.End > st.LogEnd() {
			r.Next = min(r.Next, st.NextOffset(r.Topic, r.Queue))
			r.End = st.LogEnd()
			changed = true
		}
		if r.empty() || !s.d.TopicExists(r.Topic) {
			continue
		}
		// A replica that has joined after all messages of a queue had left the log may lack the queue.
		if err := st.Copier().Continue(r.Topic, r.Queue, r.Next); err != nil && !errors.Is(err, store.ErrNoTopic) {
			return fmt.Errorf("continue queue %d of topic %s behind its segments: %w", r.Queue, r.Topic, err)
		}
	}
	if changed {
		s.catalog.replace(whole)
		s.file.Replaced()
		if err := errors.Join(s.removeFrom(st.LogEnd()), s.flush()); err != nil {
			return err
		}
	}
	s.leads.Store(true)
	s.findHoles()
	return nil
}

// cut implements state.Component.Cut. An empty log has nothing that could differ from the master's. Segments beside it
// are those of a replica that has fallen behind, and are still right.
func (s *Segments) cut(end int64) error {
	if end == 0 {
		return nil
	}
	return s.removeFrom(end)
}

// removeFrom removes the blocks with messages from a physical offset on, whose queue offsets will belong to other messages.
func (s *Segments) removeFrom(end int64) (err error) {
	for _, g := range s.shelf.all() {
		if g.last < end {
			continue
		}
		n := s.neededOf(g)
		n.blocks = slices.DeleteFunc(n.blocks, func(b *block) bool { return b.positions.Last >= end })
		if s.rewrite(context.Background(), []*needed{n}) != nil {
			err = errors.Join(err, s.retire([]*segment{g}))
		}
	}
	s.findHoles()
	return err
}

// rebuild takes the ranges from the segments, at a master whose catalog is lost. Messages that were no longer wanted can
// appear again until the next round of cleaning. Purged ones stay hidden.
func (s *Segments) rebuild() error {
	st := s.store.Load()
	newest := map[store.QueueName]Range{}
	for _, r := range s.shelf.ranges() {
		if r.End > newest[r.name()].End && s.d.TopicExists(r.Topic) && r.Begin >= s.d.TopicSince(r.Topic) && r.End <= st.LogEnd() {
			newest[r.name()] = r
		}
	}
	found := new(change)
	for name, r := range newest {
		if known := s.catalog.get(name); known.empty() || (known.ID == r.ID && known.Next < r.Next) {
			found.Ranges = append(found.Ranges, r)
		}
	}
	if len(found.Ranges) > 0 {
		s.d.Logger.Warn("the catalog of segments was rebuilt from their files", "queues", len(found.Ranges))
	}
	s.catalog.apply(found)
	s.file.Replaced()
	return s.flush()
}
