// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retain

// This file looks for damaged and deleted segments. A damaged block becomes a hole, which is then fetched. The rest of
// its segment is rewritten in the next round of cleaning, and so is a segment with a damaged bucket or index.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/segmentfile"
)

const (
	// checkBytes is the part of a segment that Check reads between two pauses.
	checkBytes = 1 << 20
	// repairPatience is how long Check waits for its repairs, besides two rounds of cleaning.
	repairPatience = time.Minute
	repairPoll     = 200 * time.Millisecond
)

// fault is a damaged part of a segment.
type fault struct {
	segment *segment
	block   *block // is nil if no message is missing
}

// Check reads all segments for scrubbing, and waits for the repair of what is damaged.
func (s *Segments) Check(ctx context.Context, p store.CheckProgress) error {
	var faults []fault
	for _, g := range s.shelf.all() {
		for from := int64(0); from < g.size && s.shelf.has(g); from += checkBytes {
			found, err := s.checkPart(g, from, from+checkBytes)
			if err != nil {
				return err
			}
			faults = append(faults, found...)
			if err := p.Checked(ctx, min(checkBytes, g.size-from)); err != nil {
				return err
			}
		}
	}
	deadline := time.Now().Add(repairPatience + 2*s.d.Config().Retention.Interval)
	for time.Now().Before(deadline) && slices.ContainsFunc(faults, s.awaitsRepair) {
		if !sleep.For(ctx, repairPoll) {
			return ctx.Err()
		}
	}
	for _, f := range faults {
		if s.awaitsRepair(f) || s.holes.isLost(f.block) {
			p.Unrepaired()
		} else {
			p.Repaired()
		}
	}
	// The holes that a read has found earlier count, too.
	for _, q := range s.holes.queues() {
		if !slices.ContainsFunc(faults, func(f fault) bool { return f.block != nil && f.block.owner.Name() == q }) {
			p.Unrepaired()
		}
	}
	return nil
}

// checkPart verifies the blocks and buckets that begin between two positions in a segment, and with the last byte also
// the index. It begins the repair of those that are damaged.
func (s *Segments) checkPart(g *segment, from, to int64) (faults []fault, err error) {
	var damage error // is that of a bucket or the index
	note := func(readErr error) {
		if isDamage(readErr) {
			damage = readErr
		} else if readErr != nil {
			err = fmt.Errorf("read the segment %s: %w", g.path, readErr)
		}
	}
	inPart := func(at archive.Span) bool { return from <= at.Offset && at.Offset < to }
	for i := range g.blocks {
		b := &g.blocks[i]
		if !inPart(b.at) {
			continue
		}
		switch _, mended, readErr := s.readBlock(b); {
		case mended:
			faults = append(faults, fault{segment: g})
		case errors.Is(readErr, errChanged): // That has taken the block out of use.
			faults = append(faults, fault{g, b})
		default:
			note(readErr)
		}
	}
	for _, at := range g.buckets {
		if inPart(at) {
			_, readErr := s.shelf.read(g, at)
			note(readErr)
		}
	}
	if from < g.size && g.size <= to {
		_, readErr := s.shelf.load(g.number, g.path)
		note(readErr)
	}
	if !s.shelf.has(g) { // It was removed during the check.
		return nil, nil
	}
	if damage != nil {
		s.d.Logger.Warn("a segment is damaged outside its messages, and is rewritten", "file", g.path, "err", damage)
		faults = append(faults, fault{segment: g})
	}
	if len(faults) > 0 {
		s.rounds.markDamaged(g)
	}
	return faults, err
}

// awaitsRepair reports whether a damaged file still exists, or messages of its block are still missing.
func (s *Segments) awaitsRepair(f fault) bool {
	if s.shelf.has(f.segment) {
		return true
	}
	if f.block == nil {
		return false
	}
	r, missing := s.holesOf(f.block.owner.Name())
	return r.ID == f.block.owner.ID && slices.ContainsFunc(missing, f.block.overlaps)
}

// noteLoss remembers that the master has given up some offsets of a range, and reports whether that is new.
func (h *holes) noteLoss(id int64, gone span) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.lost == nil {
		h.lost = map[int64][]span{}
	}
	if slices.Contains(h.lost[id], gone) {
		return false
	}
	h.lost[id] = append(h.lost[id], gone)
	return true
}

// isLost reports whether the master has given up messages of a block, which may be nil.
func (h *holes) isLost(b *block) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return b != nil && slices.ContainsFunc(h.lost[b.owner.ID], b.overlaps)
}

func (b *block) overlaps(s span) bool { return b.First < s.to && s.from < b.Next }

// ReplaceDeleted looks for segments that another program has deleted, and has their messages fetched from another
// broker. It reads no segment, and reports each deletion once.
func (s *Segments) ReplaceDeleted() {
	for _, g := range s.deletedSegments() {
		var queues []Range
		for i := range g.blocks {
			if b := &g.blocks[i]; s.shelf.discard(b) {
				queues = append(queues, Range{Topic: b.owner.Topic, Queue: b.owner.Queue})
			}
		}
		if len(queues) == 0 {
			continue
		}
		s.stats.damaged.Add(int64(len(queues)))
		s.rounds.markDamaged(g)
		s.d.Logger.Error("a segment was deleted by another program; its messages are fetched if another broker has them",
			"file", g.path, events.Health.Attr())
		s.findHolesIn(slices.Compact(queues))
	}
}

// deletedSegments returns the segments that had no file although they were in use. The broker may have removed one itself
// since then, but that has no block in use.
func (s *Segments) deletedSegments() []*segment {
	segments := s.shelf.all() // first, because a file is written before it is used
	if len(segments) == 0 {
		return nil
	}
	paths, err := segmentfile.List(s.d.FS, s.shelf.dirs...)
	if err != nil {
		return nil // Scrubbing reports the error if it lasts.
	}
	return slices.DeleteFunc(segments, func(g *segment) bool {
		_, exists := slices.BinarySearch(paths, g.path)
		return exists
	})
}
