// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package canary

// The cut-overs at which a lane stops taking the messages of some or all topics.

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/canary/split"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// subscribeTime is how long the members of a lane have to subscribe to a topic that the lane has never read.
const subscribeTime = 5 * time.Second

// giveUp makes a cut-over after which a lane takes no messages of some topics, and reassigns what it can there. change
// edits the periods of the new entry.
func (r *reconciler) giveUp(
	ctx context.Context, e *entry, topics func() []string, change func(next *entry, at int64),
) error {
	// This first check needs no pause of the family. A lane can wait for days.
	if err := r.checkGiveUp(e, topics(), r.d.Store.Released()); err != nil {
		return err
	}
	next := e.clone()
	return r.cutOver(next, func(at int64) error {
		if err := r.awaitReadable(ctx, at); err != nil {
			return err
		}
		given := topics() // the base may have begun to read another topic before the pause
		if err := r.checkGiveUp(e, given, at); err != nil {
			return err
		}
		if err := r.reassign(e, next, given, at); err != nil {
			return err
		}
		change(next, at)
		return r.d.State.SaveOffsets() // After a failover, older offsets would make finished messages look unread.
	})
}

// checkGiveUp returns a blockedError if a lane must go on taking messages, because newer messages must not overtake
// those that it would keep.
func (s *Service) checkGiveUp(e *entry, topics []string, before int64) error {
	if !e.Lane.Active() || !s.d.Groups.Exists(e.base()) {
		return nil
	}
	return s.checkPassed(e, topics, before, s.whyOrdered)
}

// stop makes a lane inactive. If rest has Topics, the lane goes on taking their messages in that period.
func (r *reconciler) stop(ctx context.Context, e *entry, deleted bool, rest split.Period) error {
	topics := func() []string { return r.topicsToFinish(e) }
	err := r.giveUp(ctx, e, topics, func(next *entry, at int64) {
		next.Deleted = deleted
		next.endPeriod(at)
		known := topics()
		for i := range next.Lane.Periods {
			if p := &next.Lane.Periods[i]; !p.Limited {
				p.Limited = true
				p.Topics = known
			}
		}
		if len(rest.Topics) > 0 {
			next.startPeriod(rest, at)
		}
	})
	if err != nil {
		return err
	}
	r.d.Logger.Info("consumer lane returns its messages to the base", "lane", e.name(), "base", e.base(),
		"deleted", deleted)
	return errMore
}

// restOf returns the period of a lane after a fallback. It is limited to the topics that nobody else would consume.
func (s *Service) restOf(e *entry, rule split.Rule) split.Period {
	rest := s.periodFor(e, rule)
	rest.Limited = true
	if !rule.TakesNothing() {
		last := e.last()
		rest.Topics = slices.DeleteFunc(s.ownTopics(e), func(topic string) bool { return !last.AppliesTo(topic) })
	}
	return rest
}

// fallBack stops a lane that has no member.
func (r *reconciler) fallBack(ctx context.Context, e *entry, rule split.Rule) error {
	if !r.d.Groups.Exists(e.base()) {
		return blockedf("the lane has no member, and its base group %s does not exist: create the base, or delete "+
			"the lane", e.base())
	}
	return r.stop(ctx, e, false, r.restOf(e, rule))
}

// stopDeleted stops a deleted lane. The master that has checked the deletion knew only its own queues, so the lane may
// have messages here that newer ones must not overtake. The lane is then rolled back instead.
func (r *reconciler) stopDeleted(ctx context.Context, e *entry) error {
	err := r.stop(ctx, e, true, split.Period{})
	if isBlocked(err) && e.takes() {
		return r.beginPeriod(e.clone(), ruleOf(protocol.LaneDefinition{}, e.Orderly))
	}
	return err
}

// leaveIgnoredTopics ends the rule of an active lane in the topics that only its base reads. It returns errMore if it
// has changed the entry.
func (r *reconciler) leaveIgnoredTopics(ctx context.Context, e *entry, fallback time.Duration) error {
	topics := r.ignoredTopics(e, fallback)
	if len(topics) == 0 || e.Lane.Hold != 0 || r.checkCutOver(e.base(), false) != nil {
		return nil // checkProgress reports the messages that wait
	}
	var waiting error
	topics = slices.DeleteFunc(topics, func(topic string) bool {
		err := r.checkGiveUp(e, []string{topic}, r.d.Store.Released())
		waiting = cmp.Or(waiting, err)
		return err != nil
	})
	if len(topics) == 0 {
		return waiting
	}
	err := r.giveUp(ctx, e, func() []string { return topics }, func(next *entry, at int64) {
		p := e.last()
		p.Except = r.divided(p.Except, topics)
		next.startPeriod(p, at)
	})
	if err != nil {
		return err
	}
	r.d.Logger.Info("consumer lane leaves topics to the base, because its members do not subscribe to them",
		"lane", e.name(), "base", e.base(), "topics", topics)
	return errMore
}

// ignoredTopics returns the topics of the base that a lane still divides, although its members have not subscribed to
// them for some time. For a topic that the lane has read before, that time is the one of its fallback.
func (r *reconciler) ignoredTopics(e *entry, fallback time.Duration) (topics []string) {
	lane := e.name()
	since := map[string]time.Time{}
	for _, topic := range r.topicsToFinish(e) {
		if e.Lane.Leaves(topic) || !r.ignores(lane, topic) || !r.baseReads(e, topic) {
			continue
		}
		since[topic] = cmp.Or(r.ignoredSince[lane][topic], time.Now())
		wait := subscribeTime
		if slices.Contains(e.Reads, topic) {
			wait = fallback
			if r.inherited(lane) && r.pop.TakesOver() { // the topic's readers may still be looking for this master
				continue
			}
		}
		if wait != 0 && time.Since(since[topic]) >= wait {
			topics = append(topics, topic)
		}
	}
	r.ignoredSince[lane] = since
	return topics
}
