// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retain

// This file tells the guard for lower limits what a plan would keep with other settings.

import (
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/upkeep/diskshare"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/retention"
)

// DiskRules holds the settings that decide how much of a disk the backlogs get.
type DiskRules struct {
	HoldUnread    bool // is false if all backlogs are optional
	CleanForcibly bool
	CleanPercent  int // is the usage above which unexpired log files are removed
	RefusePercent int // is the usage above which all sends are refused
}

// RulesOf returns the rules that follow from some settings.
func RulesOf(c *store.RetentionConfig) DiskRules {
	_, clean, refuse := c.DiskLevels()
	return DiskRules{HoldUnread: c.HoldUnread, CleanForcibly: c.CleanForcibly, CleanPercent: clean, RefusePercent: refuse}
}

// Stricter reports whether r can remove messages that old keeps.
func (r DiskRules) Stricter(old DiskRules) bool {
	cleansEarlier := r.CleanForcibly && (!old.CleanForcibly || r.CleanPercent < old.CleanPercent)
	return (old.HoldUnread && !r.HoldUnread) || cleansEarlier || r.RefusePercent < old.RefusePercent
}

// Percent returns the usage of the disk from which wanted messages are removed.
func (r DiskRules) Percent() int {
	optional := r.RefusePercent * 5 / 6
	if r.CleanForcibly {
		return min(optional, r.CleanPercent-staleMargin)
	}
	return optional
}

// Forecast says from which offset on the wanted messages of each queue would outlive the log.
type Forecast struct {
	queues map[store.QueueName]*diskshare.Queue
}

// FirstKept returns the first offset of a queue that stays. inLog is the first that the log would keep. f may be nil.
func (f *Forecast) FirstKept(name store.QueueName, inLog int64) int64 {
	if f == nil || f.queues[name] == nil {
		return inLog
	}
	q := f.queues[name]
	if q.Keep > q.From {
		return q.Keep
	}
	return min(inLog, q.Keep)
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
	p.sizes.GiveUpStale(s.shortage(p.round, rules, bytes))
	if at, err := s.place(); err == nil {
		claims := s.d.Disks.With(s.d.Root, s.claim(p.round, &at, p.sizes.Backlogs()))
		p.sizes.FitDisk(diskshare.Judge(claims, at.log, rules.RefusePercent, false).Shares, rules.CleanForcibly)
	}
	p.fitSizeLimit(bytes)
	f := &Forecast{queues: make(map[store.QueueName]*diskshare.Queue, len(p.queues))}
	for _, q := range p.queues {
		f.queues[q.name] = q.Queue
	}
	return f
}

// withoutHolds leaves only the topics in a plan that have segments already, and makes their backlogs optional.
func (p *plan) withoutHolds() {
	hasSegments := p.s.topicsWithSegments()
	all := p.queues
	p.queues, p.sizes = nil, nil
	for _, q := range all {
		if hasSegments[q.Topic] && !q.Unclaimed {
			q.Firm = q.End
			p.add(q)
		}
	}
}
