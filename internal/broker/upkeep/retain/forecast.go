// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retain

// This file tells the guard for lower limits what a plan would keep with other settings.

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/upkeep/diskshare"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/retention"
)

// DiskRules holds the settings that decide how much of a disk the backlogs get.
type DiskRules struct {
	HoldUnread    bool // is false if all backlogs are optional
	CleanForcibly bool
	RefusePercent int // is the usage above which all sends are refused
}

// Stricter reports whether r can remove messages that old keeps.
func (r DiskRules) Stricter(old DiskRules) bool {
	return (old.HoldUnread && !r.HoldUnread) || (r.CleanForcibly && !old.CleanForcibly) || r.RefusePercent < old.RefusePercent
}

// Percent returns the usage of the disk from which optional messages are removed.
func (r DiskRules) Percent() int { return r.RefusePercent * 5 / 6 }

// MayMove reports whether messages would move to segments with a value of holdUnreadMessages. It may block.
func (s *Segments) MayMove(holdUnread bool) bool {
	return s.inUse() || (holdUnread && s.d.Format.Possible(dataformat.Full))
}

// Forecast says from which offset on the wanted messages of each queue would outlive the log.
type Forecast struct{ queues map[store.QueueName]*planned }

// FirstKept returns the first offset of a queue that stays. inLog is the first that the log would keep. f may be nil.
func (f *Forecast) FirstKept(name store.QueueName, inLog int64) int64 {
	if f == nil || f.queues[name] == nil {
		return inLog
	}
	q := f.queues[name]
	if q.from > q.From {
		return q.from
	}
	return min(inLog, q.from)
}

// Forecast returns what would stay with a size limit in bytes and some rules. It returns nil if nothing would move, or if
// this broker does not know what is wanted. It changes nothing, and may read the disk.
func (s *Segments) Forecast(ctx context.Context, now time.Time, bytes int64, rules DiskRules) *Forecast {
	if !s.leads.Load() || !s.MayMove(rules.HoldUnread) {
		return nil
	}
	p, err := s.askWanted(ctx, &retention.Round{Now: now, LogBytes: s.store.Load().LogBytes})
	if err != nil {
		return nil
	}
	if !rules.HoldUnread {
		p.withoutHolds()
	}
	if disk, err := s.d.FS.Usage(s.d.Root); err == nil {
		backlogs := p.backlogs()
		claims := s.d.Disks.With(s.d.Root, s.claim(p.round, disk, slices.Collect(maps.Values(backlogs))))
		p.capOptional(backlogs, diskshare.Judge(claims, disk, rules.RefusePercent, false).OptionalCap, rules.CleanForcibly)
	}
	p.fitSizeLimit(bytes)
	f := &Forecast{queues: make(map[store.QueueName]*planned, len(p.queues))}
	for _, q := range p.queues {
		f.queues[q.Queue] = q
	}
	return f
}

// withoutHolds leaves only the topics in a plan that have segments already, and makes their backlogs optional.
func (p *plan) withoutHolds() {
	hasSegments := map[string]bool{}
	for _, topic := range p.s.catalog.topics() {
		hasSegments[parentOf(topic)] = true
	}
	p.queues = slices.DeleteFunc(p.queues, func(q *planned) bool { return !hasSegments[q.Topic] })
	for _, q := range p.queues {
		q.Firm = q.End
	}
}
