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
	r.sides.Pause(base)
	before := r.d.Subgroups.Get(next.row.Name)
	err := change(r.d.Subgroups.LogEnd())
	if err == nil {
		err = r.d.Subgroups.Put(next.encode())
	}
	if err != nil && r.d.Subgroups.Get(next.row.Name) != before {
		r.unsaved[next.row.Name] = next // the next master may have the old rules or the new ones
		return err
	}
	r.sides.Resume(base)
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
		r.sides.Resume(row.Base)
	}
	clear(r.unsaved)
	return nil
}

// create starts a new lane.
func (r *reconciler) create(name string, d protocol.LaneDefinition) error {
	if r.sides.Paused(d.Base) {
		return nil // saveAgain has failed, and reports the reason
	}
	e := &entry{row: subgroup.Subgroup{Name: name, Base: d.Base, Kind: subgroup.Lane}}
	e.Lane.Name = name
	e.Orderly = r.readsInOrder(d.Base, name)
	return r.beginPeriod(e, ruleOf(d, e.Orderly))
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
		if next.Orderly {
			next.addHold(at)
		}
		next.Deleted = false
		next.endPeriod(at)
		period := split.Period{Rule: rule, Rank: next.row.Start, From: at, Open: true}
		next.Lane.Periods = append(next.Lane.Periods, period)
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

// checkCutOver returns an obstacle if a lane of a family cannot get a new rule now.
func (s *Service) checkCutOver(base string, orderly bool) error {
	f := s.Families().ByBase[base]
	switch {
	case f == nil:
		return nil
	case f.Periods() >= maxPeriods:
		return obstaclef("group %s and its lanes have not yet read the messages of %d earlier rules: "+
			"let them catch up, or reset their offsets", base, maxPeriods)
	case !orderly:
		return nil
	case f.Hold != 0:
		return obstaclef("group %s is orderly, and the messages from before the last change of its lanes are not "+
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
			return obstaclef("group %s is orderly, and no member of its lane %s reads the lane's messages in topic "+
				"%s: start a member, or roll the lane back with --lane-percent 0", base, e.name(), topic)
		}
	}
	return nil
}

// fallBack stops a lane that has no member, unless its base cannot take the lane's unread messages.
func (r *reconciler) fallBack(ctx context.Context, e *entry) error {
	if !r.d.Groups.Exists(e.base()) {
		return obstaclef("the lane has no member, and its base group %s does not exist: create the base, or delete "+
			"the lane", e.base())
	}
	// This first check needs no pause of the family. A lane can wait for days.
	if err := r.checkReturn(e, r.d.Store.Released()); err != nil {
		return err
	}
	return r.stop(ctx, e, false)
}

// checkReturn returns an obstacle if a lane has messages that it cannot return: unread messages below a physical
// offset, or retries.
func (s *Service) checkReturn(e *entry, before int64) error {
	reason := s.whyNoReturn(e)
	if reason == "" {
		return nil
	}
	topic, err := s.unreadTopic(e.name(), s.topicsToFinish(e), before)
	if err != nil {
		return err
	}
	if topic == "" {
		return s.checkReturnOfRetries(e)
	}
	return obstaclef("lane %s has unread messages in topic %s, which cannot go to the base, because %s: "+
		"let a member of the lane consume them, or skip them with 'goddard offset reset'", e.name(), topic, reason)
}

// checkReturnOfRetries returns an obstacle if a lane has retries, and its base reads no retry topic.
func (s *Service) checkReturnOfRetries(e *entry) error {
	if !s.readsNoRetries(e) {
		return nil
	}
	topic, err := s.topicWithRetries(e)
	if err != nil || topic == "" {
		return err
	}
	return obstaclef("lane %s has retries in topic %s, and the members of group %s read no retries: when the retries "+
		"are due, let a member of the lane consume them, or skip them with 'goddard offset reset'",
		e.name(), topic, e.base())
}

// whyNoReturn returns why the base cannot take the unread messages of a lane, or "" if it can. The messages would go to
// the retry topic of the base, which does not work in two cases:
//   - The base or one of its lanes consumes in order. The retry topic would deliver the messages out of order.
//   - The base's consumers read no retry topic, as with lite pull or broadcasting.
//
// In these cases, the lane stays active until one of its consumers reads the messages, or an operator skips them.
func (s *Service) whyNoReturn(e *entry) string {
	switch {
	case e.Orderly || s.readsInOrder(e.base(), e.name()):
		return "group " + e.base() + " consumes in order"
	case s.readsNoRetries(e):
		return "the members of group " + e.base() + " are lite pull or broadcasting consumers, and read no retries"
	}
	return ""
}

// readsNoRetries reports whether the members of a lane's base read no retry topic. While the base has no members, the
// result is that for its last members.
func (s *Service) readsNoRetries(e *entry) bool {
	members := s.d.Members.Consumers(e.base())
	switch {
	case members == nil:
		return e.NoRetries
	case members.Model == protocol.Broadcasting:
		return true
	}
	return members.Type == protocol.ConsumeActively && members.Subscriptions[protocol.RetryTopic(e.base())] == nil
}

// stopDeleted stops a deleted lane. The master that has checked the deletion knew only its own queues, so the lane may
// have unread messages here that it cannot return. The lane is then rolled back, and keeps these messages.
func (r *reconciler) stopDeleted(ctx context.Context, e *entry) error {
	var err error
	if r.mustBeEmpty(e) { // this first check needs no pause of the family
		err = r.checkReturn(e, r.d.Store.Released())
	}
	if err == nil {
		err = r.stop(ctx, e, true)
	}
	switch {
	case !isObstacle(err):
		return err
	case !e.rule().TakesNothing():
		return r.beginPeriod(e.clone(), ruleOf(protocol.LaneDefinition{}, e.Orderly))
	}
	return obstaclef("%v. Before that, run 'goddard group create %s --lane-of %s --lane-percent 0'",
		err, e.name(), e.base())
}

// mustBeEmpty reports whether a lane can stop only if it has no unread message.
func (s *Service) mustBeEmpty(e *entry) bool {
	return e.Lane.Active() && s.d.Groups.Exists(e.base()) && s.whyNoReturn(e) != ""
}

// stop ends the period of a lane that falls back or was deleted.
func (r *reconciler) stop(ctx context.Context, e *entry, deleted bool) error {
	next := e.clone()
	next.Deleted = deleted
	err := r.cutOver(next, func(at int64) error {
		if r.mustBeEmpty(e) {
			if err := r.awaitReadable(ctx, at); err != nil {
				return err
			}
			if err := r.checkReturn(e, at); err != nil {
				return err
			}
			// After a failover, older offsets would make the finished messages look unread.
			if err := r.d.State.SaveOffsets(); err != nil {
				return err
			}
		}
		if !e.Lane.Active() {
			return nil
		}
		next.endPeriod(at)
		topics := r.topicsToReturn(e)
		for i := range next.Lane.Periods {
			if p := &next.Lane.Periods[i]; !p.Limited {
				p.Limited = true
				p.Topics = topics
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	r.d.Logger.Info("consumer lane returns its messages to the base", "lane", e.name(), "base", e.base(),
		"deleted", deleted)
	return errMore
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
