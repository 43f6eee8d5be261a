// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retain

// This file has the work of each round of cleaning.

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/diskshare"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/hold"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/store/retention"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// rounds is what one round of cleaning remembers for the next.
type rounds struct {
	nextPlan time.Time
	// crowded is true if the firm backlogs on the disk have reached their limit. urgent is the result of plan.isUrgent.
	crowded, urgent bool
	// headroom is this broker's share of the free space below the level at which the disk is cleaned.
	headroom int64
	// otherBytes is the used space of the log's disk that no broker of this process can free.
	otherBytes int64
	// askedAt is when a replica has last checked whether it must ask its master for room.
	askedAt time.Time
	// turnAt is the place for which this broker has the turn to copy a log file, or nil.
	turnAt     *place
	logRemoved bool // is true if a log file may have gone since the last search for holes
	// replicaDisk is the estimated size of the replicas' disks, which are smaller than the master's. They were last full
	// at replicasFullAt.
	replicaDisk    int64
	replicasFullAt time.Time
	// recorded is the sum of the backlogs in the last usage that the master has recorded.
	recorded diskshare.Backlog

	// checked is the sum of the versions of catalog and shelf when there was last nothing to rewrite.
	// checkedSpace is the result of shortSpace at that time.
	checked, checkedSpace int64
	// unneeded has the segments that a replica would have rewritten or removed in the last round.
	unneeded map[*segment]bool
	damaged  vsync.Map // has the segments with a damaged bucket as keys; any goroutine may add one

	planFault, rewriteFault faultlog.Fault
}

func (r *rounds) markDamaged(g *segment) { r.damaged.Store(g, nil) }

const (
	// restFactor is how many times as long as a plan has taken the next one waits at least, unless a log file must go.
	// roomyRestFactor applies instead while the disk has plenty of room.
	restFactor      = 20
	roomyRestFactor = 100
	// watchPercent is the usage of the disk from which a master without ranges measures the backlogs.
	watchPercent = 50
)

// Tidy implements retention.Segments.
func (s *Segments) Tidy(ctx context.Context, round *retention.Round) {
	if s.store.Load() == nil {
		return
	}
	r := &s.rounds
	logBegin, _ := s.store.Load().LogRange()
	s.sizes.forgetBelow(logBegin)
	if r.logRemoved {
		r.logRemoved = false
		s.findHoles()
	}
	if s.leads.Load() {
		s.shorten(ctx, round)
	} else {
		s.judge(round, s.recordedBacklogs())
		s.askForRoom(ctx, round)
	}
	err := s.freeSpace(ctx, round)
	if err == nil && s.inUse() && (s.leads.Load() || s.master.Load() != nil) {
		err = s.relocate(ctx, round)
	}
	if err != nil && ctx.Err() == nil {
		r.rewriteFault.FailedBecause(s.d.Logger, slog.LevelWarn, "cannot free the space of segments, retrying", err)
	}
}

func (s *Segments) recordedBacklogs() []diskshare.Backlog {
	if u := s.catalog.usage.Load(); u != nil {
		return u.Backlogs
	}
	return nil
}

// shorten makes the ranges begin with the first message that is still wanted and has room.
func (s *Segments) shorten(ctx context.Context, round *retention.Round) {
	r := &s.rounds
	roomy := s.store.Load().UsedPercent() < watchPercent && !round.ReplicasFull && r.replicaDisk == 0
	if (roomy && !s.inUse()) || !s.MayMove(s.d.Config().Retention.HoldUnread) {
		r.urgent = false
		s.judge(round, nil)
		return
	}
	if time.Now().Before(r.nextPlan) {
		return
	}
	endPlan, err := s.beginPlan()
	defer endPlan()
	var p *plan
	if err == nil {
		began := time.Now()
		p, err = s.newPlan(ctx, round)
		rest := restFactor * time.Since(began)
		if roomy {
			rest = roomyRestFactor * time.Since(began)
		}
		r.nextPlan = time.Now().Add(rest)
	}
	if err == nil {
		err = p.shorten(ctx)
	}
	if err != nil && ctx.Err() == nil && !errors.Is(err, hold.ErrNotKnown) {
		r.planFault.FailedBecause(s.d.Logger, slog.LevelWarn, "cannot remove the messages from segments that are no longer wanted, retrying", err)
	}
}

// judge posts the backlogs of this broker, and returns the verdict for its disk.
func (s *Segments) judge(round *retention.Round, backlogs []diskshare.Backlog) *diskshare.Verdict {
	cfg := s.d.Config()
	at, err := s.place()
	if err != nil { // The store reports that.
		return s.Verdict()
	}
	claim := s.claim(round, &at, backlogs)
	claims := s.d.Disks.Post(s.d.Root, claim)
	var all diskshare.Claim
	for _, c := range claims {
		all.Bytes += c.Bytes
		all.Segments += c.Segments
	}
	s.rounds.otherBytes = at.log.Total - at.log.Free - all.Bytes
	s.shared.Store(0)
	if all.Segments > 0 {
		s.shared.Store(all.Bytes - claim.Bytes + claim.Segments)
	}
	_, clean, refuse := cfg.Retention.DiskLevels()
	disk := s.smallestDisk(round, at.log, all.Bytes)
	s.rounds.headroom = int64(float64(roomBelow(disk, clean)) * float64(claim.Bytes) / float64(max(all.Bytes, 1)))
	v := diskshare.Judge(claims, disk, refuse, s.rounds.crowded)
	if round.Compressing {
		v.Postpone(s.rounds.crowded)
	}
	s.rounds.crowded = len(v.Refused) > 0
	// Where messages cannot move, a refusal of single topics would not help the others.
	if s.rounds.crowded && !(s.leads.Load() && cfg.Retention.HoldUnread && s.MayMove(true)) {
		v.Refused = nil
	}
	s.reportRefusals(s.verdict.Swap(&v), &v)
	if s.leads.Load() {
		s.recordUsage(at.log, backlogs)
	}
	return &v
}

// replicaDiskLife is how long the estimate of the replicas' disks holds after they were last full. They may have grown.
const replicaDiskLife = time.Hour

// smallestDisk returns the disk that the backlogs must fit: the own one, or that of replicas without which no send
// succeeds. These have the same data as the master, so their size shows when they get full. bytes is the size of that data.
func (s *Segments) smallestDisk(round *retention.Round, own vfs.Usage, bytes int64) vfs.Usage {
	r := &s.rounds
	filling, clean, _ := s.d.Config().Retention.DiskLevels()
	if round.ReplicasFull && retention.UsedPercent(&own) <= min(filling, clean) {
		r.replicaDisk = bytes / int64(clean+1) * 100
		r.replicasFullAt = time.Now()
	}
	if time.Since(r.replicasFullAt) > replicaDiskLife || bytes > r.replicaDisk {
		r.replicaDisk = 0
	}
	if r.replicaDisk == 0 {
		return own
	}
	free := r.replicaDisk - bytes
	return vfs.Usage{Total: r.replicaDisk, Free: free, Available: free}
}

func (s *Segments) reportRefusals(before, now *diskshare.Verdict) {
	for _, topic := range slices.Sorted(maps.Keys(now.Refused)) {
		if _, known := before.Refused[topic]; !known {
			s.d.Logger.Error("sends to a topic are refused, because the messages that it must keep fill the disk",
				"topic", topic, "bytes", now.Refused[topic], events.Health.Attr())
		}
	}
	for _, topic := range slices.Sorted(maps.Keys(before.Refused)) {
		if _, still := now.Refused[topic]; !still {
			s.d.Logger.Info("sends to a topic are accepted again", "topic", topic, events.Health.Attr())
		}
	}
}

// usageSteps says how exact the recorded usage is: to this fraction of the disk.
const usageSteps = 500

// recordUsage tells the replicas the sizes of the backlogs, if these have changed noticeably.
func (s *Segments) recordUsage(disk vfs.Usage, backlogs []diskshare.Backlog) {
	step := disk.Usable() / usageSteps
	var total, small diskshare.Backlog
	u := new(usage)
	for _, b := range backlogs {
		b.Unclaimed = 0
		total.Add(b)
		if b.Firm+b.Optional+b.Spare > step {
			u.Backlogs = append(u.Backlogs, b)
		} else {
			small.Add(b)
		}
	}
	last := s.rounds.recorded
	difference := distance(total.Firm, last.Firm) + distance(total.Optional, last.Optional) + distance(total.Spare, last.Spare)
	inherited := last == diskshare.Backlog{} && len(s.recordedBacklogs()) > 0 // An earlier master has recorded it.
	if (difference <= step && !inherited) || s.d.State.Term().Check(statelog.Segments) != nil {
		return
	}
	if small != (diskshare.Backlog{}) {
		u.Backlogs = append(u.Backlogs, small)
	}
	s.rounds.recorded = total
	c := &change{Usage: u}
	s.changing.Lock()
	defer s.changing.Unlock()
	s.d.State.Term().Write(statelog.Segments, c.encode())
	s.catalog.apply(c)
	s.store.Load().Commit()
}

func distance(a, b int64) int64 { return max(a-b, b-a) }
