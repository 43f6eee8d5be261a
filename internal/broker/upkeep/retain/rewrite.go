// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retain

// This file frees the space of the messages that have left their ranges.

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store/retention"
)

const (
	// A segment is small below 1/smallShare of the full size. The smallest joinCount are joined when there are twice as
	// many, so a message that trickles in is rewritten only a few times.
	smallShare = 4
	joinCount  = 8
	// While space is short, a segment is rewritten as soon as 1/shortShare of it is not needed. That is done only if all
	// unneeded messages together take 1/worthShare of the space, so that a consumer does not cause a rewrite in each round.
	shortShare = 16
	worthShare = 50
	// rewriteTime is the time after which a round begins no further rewrite. Log files may be waiting for their removal.
	rewriteTime = 5 * time.Second
)

// needed is a segment with the blocks that ranges still need.
type needed struct {
	*segment
	blocks []*block
	bytes  int64 // is the size of the needed messages in the file
	plain  int64 // is bytes without compression
	all    int64 // is the size of all its messages in the file
	// faulty is true if the file has a damaged part, or a block that another segment has too.
	faulty bool
}

func (s *Segments) neededOf(g *segment) *needed {
	n := &needed{segment: g}
	_, n.faulty = s.rounds.damaged.Load(g)
	for i := range g.blocks {
		b := &g.blocks[i]
		n.all += b.at.Size
		r := s.catalog.get(b.owner.Name())
		switch bytes := b.storedIn(r.First, b.Next); { // See upToLog for blocks behind r.Next.
		case r.ID != b.owner.ID || bytes == 0:
		case !s.shelf.uses(b):
			n.faulty = true
		default:
			n.blocks = append(n.blocks, b)
			n.bytes += bytes
			n.plain += b.bytesIn(r.First, b.Next)
		}
	}
	return n
}

// freeSpace removes the segments that are not needed, and rewrites those that are wasteful, faulty, small or to be compressed.
func (s *Segments) freeSpace(ctx context.Context, round *retention.Round) error {
	r := &s.rounds
	version := s.catalog.version.Load() + s.shelf.version.Load()
	// A replica trusts its catalog only after it has copied that of its master, because its file may have been lost.
	// It also waits for the master's log, unless segments from before a long absence leave no room for that.
	space := s.shortSpace(round)
	trusted := s.leads.Load() || s.master.Load() != nil || (space > 0 && s.catalog.copied.Load())
	unchanged := version == r.checked && space == r.checkedSpace && !r.hasDamaged()
	if s.Bytes() == 0 || !trusted || (unchanged && !slices.ContainsFunc(s.shelf.all(), s.awaitsCompression)) {
		return nil
	}
	var all []*needed
	var waste int64
	for _, g := range s.shelf.all() {
		n := s.neededOf(g)
		all = append(all, n)
		waste += n.all - n.bytes
	}
	share := int64(2)
	if space > 0 && waste > space/worthShare {
		share = shortShare
	}
	var unused []*segment
	var wasteful, plain, small []*needed
	before := r.unneeded
	r.unneeded = map[*segment]bool{}
	for _, n := range all {
		g := n.segment
		if n.all-n.bytes > n.all/share || n.faulty {
			// A replica waits for a round, because it may be applying old records, of which later ones take back the effect.
			r.unneeded[g] = true
			if !s.leads.Load() && !before[g] {
				continue
			}
		}
		switch {
		case len(n.blocks) == 0:
			unused = append(unused, g)
		case r.unneeded[g]:
			wasteful = append(wasteful, n)
		case s.awaitsCompression(g):
			plain = append(plain, n)
		case g.plainSize < s.d.SegmentBytes()/smallShare:
			small = append(small, n)
		}
	}
	if len(small) >= 2*joinCount {
		slices.SortFunc(small, func(a, b *needed) int { return cmp.Compare(a.plainSize, b.plainSize) })
		wasteful = append(wasteful, small[:len(small)-joinCount]...)
	}
	wasteful = append(wasteful, plain...) // They come last, because after an upgrade they can take many rounds.
	if len(r.unneeded)+len(wasteful) == 0 {
		r.checked = version
		r.checkedSpace = space
		return nil
	}
	unused, wasteful = s.spareForBackup(unused, wasteful)
	// A full disk must not keep the files. If it keeps the old catalog, the next start finds holes that nobody wants.
	if err := s.flush(); err != nil && !vfs.Exhausted(err) {
		return err
	}
	if err := s.reclaim(ctx, unused); err != nil {
		return err
	}
	if s.keepsDeleted() { // A rewrite would only take more space.
		wasteful = slices.DeleteFunc(wasteful, func(n *needed) bool { return !n.faulty })
	}
	return s.rewriteAll(ctx, round, wasteful)
}

// shortSpace returns the size limit or the size of the disk, if the store is about to exceed it, and otherwise 0.
func (s *Segments) shortSpace(round *retention.Round) int64 {
	cfg := &s.d.Config().Retention
	if cfg.ReservedBytes > 0 && s.exceeds(round, max(cfg.ReservedBytes-s.fileBytes, 1)) {
		return cfg.ReservedBytes
	}
	st := s.store.Load()
	_, clean, _ := cfg.DiskLevels()
	if disk := st.LogDisk(); disk != nil && st.UsedPercent() >= clean-staleMargin {
		return disk.Total
	}
	return 0
}

func (r *rounds) hasDamaged() bool {
	for range r.damaged.Range {
		return true
	}
	return false
}

// retire removes segments whose needed messages are in others.
func (s *Segments) retire(old []*segment) error {
	for _, g := range old {
		s.rounds.damaged.Delete(g)
	}
	return s.shelf.remove(old)
}

// reclaim is like retire, and has the store watch whether that frees space.
func (s *Segments) reclaim(ctx context.Context, old []*segment) error {
	var paths []string
	for _, g := range old {
		paths = append(paths, g.path)
	}
	return s.store.Load().Removals().Remove(ctx, paths, func() error { return s.retire(old) })
}

// keepsDeleted reports whether removing files frees no space on the disk.
func (s *Segments) keepsDeleted() bool { return s.store.Load().Removals().State().KeepsDeleted }

// rewriteAll rewrites segments in batches, each of which makes about one new segment.
func (s *Segments) rewriteAll(ctx context.Context, round *retention.Round, list []*needed) error {
	for began := time.Now(); len(list) > 0 && time.Since(began) < rewriteTime; {
		count, bytes := 1, list[0].plain
		for ; count < len(list) && bytes+list[count].plain <= s.d.SegmentBytes(); count++ {
			bytes += list[count].plain
		}
		if err := s.rewrite(ctx, list[:count]); err != nil && !errors.Is(err, errChanged) {
			return err
		}
		round.MeasureDisks()
		list = list[count:]
	}
	return nil
}

// rewrite replaces segments with new ones that have only their needed messages.
func (s *Segments) rewrite(ctx context.Context, batch []*needed) (err error) {
	var old, added []*segment
	var blocks []*block
	for _, n := range batch {
		old = append(old, n.segment)
		blocks = append(blocks, n.blocks...)
	}
	slices.SortFunc(blocks, func(a, b *block) int {
		return cmp.Or(cmp.Compare(a.owner.Topic, b.owner.Topic), cmp.Compare(a.owner.ID, b.owner.ID), cmp.Compare(a.First, b.First))
	})
	defer func() {
		if err != nil {
			err = errors.Join(err, s.shelf.remove(added))
		}
	}()
	w := s.newWriter(movePercent, func(g *segment) { added = append(added, g) })
	w.alwaysCompress = slices.ContainsFunc(old, func(g *segment) bool { return g.compressed || s.awaitsCompression(g) })
	for _, b := range blocks {
		r := s.catalog.get(b.owner.Name())
		if r.ID != b.owner.ID || b.Next <= r.First {
			continue
		}
		records, err := s.records(b)
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		if err := w.add(*b.owner, span{max(b.First, r.First), b.Next}, records); err != nil {
			return err
		}
	}
	if err := w.flush(); err != nil {
		return err
	}
	for _, g := range added {
		s.stats.rewritten.Add(g.size)
	}
	s.shelf.replace(old, added)
	added = nil
	return s.reclaim(ctx, old)
}
