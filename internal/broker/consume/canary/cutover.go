// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package canary

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/consume/canary/split"
	"github.com/goddard-mq/goddard/internal/broker/consume/subgroup"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// cutOver changes the rules of a family at the end of the log. It calls change with the physical offset of the
// cut-over. change modifies next, which is then stored.
//
// Delivery to the whole family is paused during the change. Consumers read under the new rules only after these rules
// are on disk and on the replicas.
func (r *reconciler) cutOver(next *entry, change func(at int64) error) error {
	base := next.base()
	// If consumers could read while the new rule is being stored, a message could be lost:
	//  1. The new rule gives a message to a lane, so the base skips the message.
	//  2. The master fails. The new master has the message, but not the new rule.
	//  3. The message belongs to the base again, but the base has already moved past it.
	r.divider.Pause(base)
	before := r.d.Subgroups.Get(next.row.Name)
	err := change(r.d.Subgroups.LogEnd())
	if err == nil {
		err = r.d.Subgroups.Put(next.encode())
	}
	if err != nil && r.d.Subgroups.Get(next.row.Name) != before {
		r.unsaved[next.row.Name] = next // the next master may have the old rules or the new ones
		return err
	}
	r.divider.Resume(base)
	return err
}

// saveAgain stores the entries whose cut-overs may not be committed, and resumes their families.
func (r *reconciler) saveAgain() error {
	if len(r.unsaved) == 0 {
		return nil
	}
	var rows []subgroup.Subgroup
	for _, name := range slices.Sorted(maps.Keys(r.unsaved)) {
		rows = append(rows, r.unsaved[name].encode())
	}
	if err := r.d.Subgroups.Put(rows...); err != nil {
		return err
	}
	for _, row := range rows {
		r.divider.Resume(row.Base)
	}
	clear(r.unsaved)
	return nil
}

// create starts a new lane.
func (r *reconciler) create(name string, d protocol.LaneDefinition) error {
	if r.divider.Paused(d.Base) {
		return nil // saveAgain has failed, and reports the reason
	}
	e := &entry{row: subgroup.Subgroup{Name: name, Base: d.Base, Kind: subgroup.Lane}}
	e.Lane.Name = name
	e.Orderly = r.readsInOrder(d.Base, name)
	e.Lane.Exact = r.hasExactShares(d.Base)
	e.Lane.Folds = r.foldsFor(d.Base)
	return r.beginPeriod(e, ruleOf(d, e.Orderly))
}

// periodFor returns the period that a lane would get for a rule now, without its place in the log.
func (s *Service) periodFor(e *entry, rule split.Rule) split.Period {
	p := split.Period{Rule: rule, Buckets: s.bucketsFor(e, rule)}
	if !e.Deleted {
		wanted := func(topic string) bool { return s.wants(e.name(), topic) }
		p.Except = slices.DeleteFunc(slices.Clone(e.last().Except), wanted)
	}
	return p
}

// beginPeriod gives a lane a new rule. It modifies next, which is the entry of a new, active or inactive lane.
func (r *reconciler) beginPeriod(next *entry, rule split.Rule) error {
	if !next.isRollback(rule) {
		if err := r.checkCutOver(next.base(), next.Orderly); err != nil {
			return err
		}
	}
	isNew := next.Deleted || r.view().lanes[next.name()] == nil
	err := r.cutOver(next, func(at int64) error {
		if isNew {
			next.row.Start = at
		}
		if isNew && !next.Deleted {
			next.Lane.Floor = at
		}
		if movesKeys := next.takes() || !rule.TakesNothing(); next.Orderly && movesKeys {
			next.addHold(at)
		}
		next.startPeriod(r.periodFor(next, rule), at)
		next.Deleted = false
		next.Keeps = false
		return nil
	})
	if err != nil {
		return err
	}
	delete(r.returns, next.name())
	if isNew {
		r.mu.Lock()
		r.watched[next.name()].since = time.Now()
		r.mu.Unlock()
	}
	r.d.Logger.Info("consumer lane takes messages", "lane", next.name(), "base", next.base(),
		"takes", protocol.LaneDefinition{Filter: rule.Filter, Percent: rule.Percent}.Takes())
	return errMore
}

// checkCutOver returns a blockedError if a lane of a family cannot get a new rule now.
func (s *Service) checkCutOver(base string, orderly bool) error {
	f := s.Families().ByBase[base]
	switch {
	case f == nil:
		return nil
	case f.Periods() >= maxPeriods:
		return blockedf("group %s and its lanes have not yet read the messages of %d earlier rules: "+
			"let them catch up, or reset their offsets", base, maxPeriods)
	case !orderly:
		return nil
	case f.Hold != 0:
		return blockedf("group %s is orderly, and the messages from before the last change of its lanes are not "+
			"finished: let the group and its lanes catch up, or skip these messages", base)
	}
	// A lane that does not read its messages would keep the base waiting at the cut-over.
	for _, e := range s.view().lanesOf(base) {
		topics := slices.DeleteFunc(s.topicsToFinish(e), func(topic string) bool { return s.reads(e.name(), topic) })
		topic, err := s.unreadTopic(e.name(), topics, s.d.Store.Released())
		if err != nil {
			return err
		}
		if topic != "" {
			return blockedf("group %s is orderly, and no member of its lane %s reads the lane's messages in topic "+
				"%s: start a member, or roll the lane back with --lane-percent 0", base, e.name(), topic)
		}
	}
	return nil
}

// readableTimeout limits how long a paused family waits for the replicas to confirm messages.
const readableTimeout = 5 * time.Second

// awaitReadable blocks until all messages below a physical offset are readable.
func (r *reconciler) awaitReadable(ctx context.Context, end int64) error {
	ctx, cancel := context.WithTimeout(ctx, readableTimeout)
	defer cancel()
	r.d.Store.Commit()
	for r.d.Store.Released() < end {
		if ctx.Err() != nil {
			return errors.New("the newest messages are not confirmed by the replicas")
		}
		background.Wait(ctx, settlePause, nil)
	}
	return nil
}
