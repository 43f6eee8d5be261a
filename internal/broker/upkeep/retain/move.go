// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/upkeep/diskshare"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/copyturn"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/retention"
)

const (
	// movePercent is the usage of the disk up to which a move or a rewrite may fill it. Each is followed by a removal.
	movePercent = 97
	// maxAttempts limits how often one call of Move asks what is wanted.
	maxAttempts = 6
)

// MayMove reports whether a master moves wanted messages to segments, with a value of holdUnreadMessages. Otherwise they
// keep their log file. It may block, because it asks whether the other brokers of the group can read segments.
func (s *Segments) MayMove(holdUnread bool) bool {
	return s.inUse() || (holdUnread && s.d.Format.Possible(dataformat.Full))
}

// Moves implements retention.Segments.
func (s *Segments) Moves(end int64) bool {
	if s.leads.Load() {
		return s.MayMove(s.d.Config().Retention.HoldUnread)
	}
	return s.store.Load() != nil && s.MovedBelow() >= end
}

// Urgent implements retention.Segments. A replica follows a master that moves early. No master does that with less than
// three quarters of the usage at which it cleans.
func (s *Segments) Urgent(end int64) bool {
	if s.leads.Load() {
		return s.rounds.urgent
	}
	_, clean, _ := s.d.Config().Retention.DiskLevels()
	return s.Moves(end) && (s.rounds.crowded || s.store.Load().UsedPercent() > clean*3/4)
}

// Move implements retention.Segments.
func (s *Segments) Move(ctx context.Context, end int64, round *retention.Round) (err error) {
	switch {
	case s.store.Load() == nil && s.inUse():
		return errors.New("the broker is starting")
	case s.store.Load() == nil:
		return nil
	case !s.leads.Load():
		err = s.moveAtReplica(ctx, end, round)
	case round.Moves:
		err = s.moveAtMaster(ctx, end, round)
	}
	if err == nil && s.leads.Load() {
		err = s.saveOffsets()
	}
	if err != nil || !s.inUse() {
		return err
	}
	s.rounds.logRemoved = true
	// The log file may have the only record of a change. A full disk must not keep a file without wanted messages, though.
	if err := s.flush(); err != nil && s.hasMessagesBelow(end) {
		return err
	}
	return nil
}

// saveOffsets is called at the master before messages go because groups have consumed them. Otherwise a crash or a failover
// could take back the commits, and the groups would seem to have lost these messages.
func (s *Segments) saveOffsets() error {
	if err := s.d.State.FlushOffsets(); err != nil && !vfs.Exhausted(err) { // A full disk must not keep the messages.
		return fmt.Errorf("save the consumer offsets: %w", err)
	}
	return nil
}

// beginCopy blocks until this broker has the turn to copy a log file to its disk. It keeps the turn until EndMove.
func (s *Segments) beginCopy(ctx context.Context, round *retention.Round) error {
	at, err := s.place()
	for err == nil && s.rounds.turnAt == nil {
		waiting, stop := context.WithTimeout(ctx, time.Second)
		if s.d.Disks.BeginCopy(waiting, at.target.Device) {
			s.rounds.turnAt = &at
		}
		stop()
		round.MeasureDisks()
		err = ctx.Err()
	}
	return err
}

// EndMove implements retention.Segments.
func (s *Segments) EndMove() {
	if at := s.rounds.turnAt; at != nil {
		s.rounds.turnAt = nil
		s.d.Disks.EndCopy(at.target.Device)
	}
}

// Turns returns the turns to copy a log file, which the compression of the log shares with moves.
func (s *Segments) Turns() *copyturn.Turns { return &s.d.Disks.Turns }

// Copying implements retention.Segments.
func (s *Segments) Copying(device uint64) int64 { return s.d.Disks.Copying(device) }

func (s *Segments) moveAtMaster(ctx context.Context, end int64, round *retention.Round) error {
	for range maxAttempts {
		if done, err := s.moveStep(ctx, end, round); done || err != nil {
			return err
		}
	}
	return errors.New("the wanted messages of the first log file keep changing")
}

// moveStep asks what is wanted, and moves it. done is true if there was nothing left to do.
func (s *Segments) moveStep(ctx context.Context, end int64, round *retention.Round) (done bool, err error) {
	endPlan, err := s.beginPlan()
	defer endPlan()
	if err != nil {
		return false, err
	}
	p, err := s.newPlan(ctx, round)
	if err != nil {
		return false, err
	}
	if err := p.beginMove(end); err != nil {
		return false, err
	}
	wanted := slices.ContainsFunc(p.sizes, (*diskshare.Queue).WantsFile)
	if wanted { // The format rises as late as possible, because no Java slave can join afterwards.
		if err := s.d.Format.Require(dataformat.Full); err != nil {
			return false, err
		}
	}
	if p.sizes.ToCopy() > 0 {
		if err := s.beginCopy(ctx, round); err != nil {
			return false, err
		}
	}
	if err := p.fitMove(); err != nil {
		return false, cmp.Or(p.shorten(ctx), err)
	}
	changed, grows, err := p.ranges(end)
	if err != nil {
		return false, err
	}
	if err := p.apply(ctx, changed); err != nil {
		return false, err
	}
	copied, err := s.copyFromLog(ctx, end, round)
	if err != nil {
		return false, err
	}
	if wanted && s.MovedBelow() < end {
		if err := s.commit(&change{Decided: end}); err != nil {
			return false, err
		}
		_ = s.flush() // Move reports an error. After the last question, it then has nothing to wait for.
		return false, nil
	}
	if grows || copied {
		return false, nil
	}
	p.reportGivenUp(func(q planned) span {
		if !q.WantsFile() {
			return span{}
		}
		return span{q.InLog, q.FileEnd}
	})
	return true, nil
}

// moveAtReplica copies what the catalog wants from the log file.
func (s *Segments) moveAtReplica(ctx context.Context, end int64, round *retention.Round) error {
	_, _, refuse := s.d.Config().Retention.DiskLevels()
	if s.d.MustKeepCopying() && s.store.Load().UsedPercent() > refuse-fetchMargin {
		_, _ = s.copyBelow(ctx, end, round, refuse) // It fetches the rest later, if there is room then.
		return nil
	}
	if s.d.MustKeepCopying() && s.mayWaitForMaster(round) && s.MovedBelow() < end && s.d.MasterBegin() < end {
		return errors.New("the master has not decided yet which messages of the first log file are wanted")
	}
	_, err := s.copyFromLog(ctx, end, round)
	return err
}

// mayWaitForMaster reports whether a mirror or a fixed slave is short of space, but only by a little. Its master has the
// same limits as a rule, and is about to decide the file.
func (s *Segments) mayWaitForMaster(round *retention.Round) bool {
	cfg := s.d.Config()
	if !s.MayMove(cfg.Retention.HoldUnread) {
		return false
	}
	log, derived := round.LogBytes()
	if limit, size := cfg.Retention.ReservedBytes, log+derived+s.PlainBytes(); limit > 0 && size > limit {
		return size <= limit+limit/4+2*cfg.LogFileBytes
	}
	_, clean, _ := cfg.Retention.DiskLevels()
	return s.store.Load().UsedPercent() > clean
}

// hasMessagesBelow reports whether a range has messages in the log below a physical offset.
func (s *Segments) hasMessagesBelow(end int64) bool {
	return slices.ContainsFunc(s.catalog.all(), func(r Range) bool {
		part, err := s.inLogBelow(r, end)
		return err != nil || part.from < part.to
	})
}

// inLogBelow returns the part of a range that is in the log below a physical offset. At a replica, that can reach beyond
// Range.Next: see upToLog.
func (s *Segments) inLogBelow(r Range, end int64) (span, error) {
	local := s.store.Load().Local()
	low, _ := local.Range(r.Topic, r.Queue)
	next, err := local.OffsetAt(r.Topic, r.Queue, end)
	return span{max(r.First, low), next}, err
}

// copyFromLog writes segments with the messages of all ranges that only the log below a physical offset has. It reports
// whether there were any.
func (s *Segments) copyFromLog(ctx context.Context, end int64, round *retention.Round) (bool, error) {
	return s.copyBelow(ctx, end, round, movePercent)
}

func (s *Segments) copyBelow(ctx context.Context, end int64, round *retention.Round, maxPercent int) (copied bool, err error) {
	w := s.newWriter(maxPercent, func(g *segment) {
		s.shelf.replace(nil, []*segment{g})
		s.stats.moved.Add(g.size)
		s.d.Disks.Copied(s.d.Root, s.rounds.turnAt.target.Device, g.size)
		round.MeasureDisks()
		copied = true
	})
	for _, r := range s.catalog.whole().Ranges { // In this order, a segment has few topics, so it is soon removed whole.
		part, err := s.inLogBelow(r, end)
		for _, missing := range s.shelf.missing(r.ID, part) {
			if err == nil && s.rounds.turnAt == nil {
				err = s.beginCopy(ctx, round)
			}
			if err == nil {
				err = s.copySpan(ctx, w, r, missing)
			}
		}
		if err != nil {
			return false, fmt.Errorf("move the wanted messages of queue %d of topic %s: %w", r.Queue, r.Topic, err)
		}
	}
	err = w.flush()
	return copied, err
}

// copySpan adds a span of the log to a segment. Messages that the log has lost become a hole, because another broker
// may have them.
func (s *Segments) copySpan(ctx context.Context, w *writer, r Range, rest span) error {
	o := owner{Topic: r.Topic, Queue: r.Queue, ID: r.ID}
	var records []byte
	for rest.from < rest.to {
		if err := ctx.Err(); err != nil {
			return err
		}
		var res store.ReadResult
		request := logRequest(r, rest.from)
		request.Urgent = true
		records, res = s.store.Load().Local().Read(records[:0], request)
		if res.Status == store.Unreadable {
			return res.Err
		}
		if res.Next <= rest.from { // The topic was deleted.
			return nil
		}
		var addErr error
		err := eachEntry(r.Topic, records, func(e *entry) bool {
			if e.first < rest.to && e.record.PhysicalOffset >= r.Begin { // A lagging replica may have a deleted topic of this name.
				addErr = w.addEntry(o, max(e.first, rest.from), e)
			}
			return addErr == nil && e.next < rest.to
		})
		if err = errors.Join(err, addErr); err != nil {
			return err
		}
		rest.from = res.Next
	}
	return nil
}
