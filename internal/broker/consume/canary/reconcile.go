// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package canary

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/consume/canary/split"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// roundPause is the time between two rounds while there are lanes.
	roundPause = time.Second
	// holdPause replaces roundPause while a queue waits for another group, or for the end of its leases.
	holdPause = 100 * time.Millisecond
	// retiredPause replaces roundPause while all lanes are retired.
	retiredPause = time.Minute
	// presentFor is how long a request for messages counts as a member.
	presentFor = 2 * time.Second
)

// blockedError is the reason why a change of a lane has to wait for consumers or for an operator.
type blockedError string

func (o blockedError) Error() string { return string(o) }

func blockedf(format string, args ...any) error { return blockedError(fmt.Sprintf(format, args...)) }

func isBlocked(err error) bool {
	_, ok := errors.AsType[blockedError](err)
	return ok
}

// errMore means that a step has made progress, and continues in the next round without a pause.
var errMore = errors.New("the step is not finished")

// reconciler is the task of a master that makes all changes of lanes.
type reconciler struct {
	*Service
	// unsaved has the entries of cut-overs that may not be committed, by subgroup. Their families stay paused.
	unsaved map[string]*entry
	// returns has the progress of returning messages, by lane.
	returns map[string]*returnProgress
	// ignoredSince has, by lane and topic, the time since which the lane's members have not subscribed to the topic.
	ignoredSince map[string]map[string]time.Time
}

// run takes the steps of all lanes until ctx ends.
func (s *Service) run(ctx context.Context) error {
	r := &reconciler{
		Service:      s,
		unsaved:      map[string]*entry{},
		returns:      map[string]*returnProgress{},
		ignoredSince: map[string]map[string]time.Time{},
	}
	r.start()
	defer s.divider.SetOpen(false)
	var fault faultlog.Fault
	for ctx.Err() == nil {
		pause, err := r.round(ctx)
		if err != nil && ctx.Err() == nil {
			fault.FailedBecause(s.d.Logger, slog.LevelWarn, "cannot change a consumer lane, retrying", err)
		} else if err == nil {
			fault.Resolved(s.d.Logger, "consumer lanes are changed again")
		}
		background.Wait(ctx, pause, s.wake)
	}
	return nil
}

// start finds the lanes of the last master, and lets consumers read.
func (r *reconciler) start() {
	for _, e := range r.view().entries {
		if !e.Lane.Retired {
			r.watch(e.name(), true)
		}
		// A copy of the table can be newer than the log of a new master, and a restore can leave out the log.
		if next := e.clone(); next.confine(r.logEndAtLead.Load()) {
			r.divider.Pause(e.base())
			r.unsaved[e.row.Name] = next
		}
	}
	_, groups := r.d.Groups.All()
	for _, g := range groups {
		if g.LaneOf() != "" {
			r.watch(g.GroupName, false)
		}
	}
	r.divider.SetOpen(true)
}

// round takes the next step of each lane and family, and returns the time until the next round.
func (r *reconciler) round(ctx context.Context) (pause time.Duration, err error) {
	if r.d.Term.Refusal() != nil {
		return roundPause, nil
	}
	r.changing.Lock()
	defer r.changing.Unlock()
	errs := []error{r.saveAgain()}
	pause = 24 * time.Hour
	r.mu.Lock()
	names := slices.Sorted(maps.Keys(r.watched))
	r.mu.Unlock()
	for _, name := range names {
		pause = min(pause, roundPause)
		g := r.d.Groups.Get(name)
		err := r.step(ctx, name, g)
		if errors.Is(err, errMore) {
			pause, err = 0, nil
		}
		errs = append(errs, r.noteDrained(name, g))
		r.note(name, g, err)
		if errors.Is(err, errInFlight) {
			pause = min(pause, holdPause)
		} else if err != nil && !isBlocked(err) {
			errs = append(errs, fmt.Errorf("lane %s: %w", name, err))
		}
	}
	for _, base := range slices.Sorted(maps.Keys(r.Families().ByBase)) {
		pause = min(pause, retiredPause)
		if r.divider.Paused(base) {
			pause = min(pause, roundPause)
			continue
		}
		holds, err := r.releaseHold(base)
		if holds {
			pause = min(pause, holdPause)
		}
		errs = append(errs, err, r.dropOldPeriods(base))
		if !r.d.Groups.Exists(base) && len(r.d.Offsets.TopicsOf(base)) == 0 { // RemoveGroup was interrupted
			errs = append(errs, r.dropDeletedLanesLocked(base))
		}
	}
	r.forgetOldRequests()
	return pause, errors.Join(errs...)
}

// note records the result of a step, and stops watching a group that is no lane any more.
func (r *reconciler) note(name string, definition *group.Config, fault error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	w := r.watched[name]
	if w.fault == nil {
		w.faultSince = time.Now()
	}
	w.fault = fault
	w.definition = definition
	if r.view().lanes[name] == nil && r.d.Groups.Get(name).LaneOf() == "" {
		delete(r.watched, name)
		delete(r.returns, name)
		delete(r.ignoredSince, name)
		r.scans.forget(name)
	}
}

// step takes the next step of a lane. g is the settings of its group, or nil.
func (r *reconciler) step(ctx context.Context, name string, g *group.Config) error {
	e := r.view().lanes[name]
	switch {
	case e == nil && g.LaneOf() == "":
		return nil
	case e == nil:
		return r.create(name, g.Lane())
	case r.divider.Paused(e.base()):
		return nil // saveAgain has failed, and reports the reason
	case g.LaneOf() != e.base():
		return r.stepDeleted(ctx, e)
	}
	if err := r.rememberMembers(e); err != nil {
		return err
	}
	if e.Lane.Active() {
		return r.stepActive(ctx, e, g.Lane())
	}
	return r.stepInactive(ctx, e, g.Lane())
}

// rememberMembers stores how the members of a family consume, because they may be away when it matters. It returns
// errMore if it has changed the entry.
func (r *reconciler) rememberMembers(e *entry) error {
	next := e.clone()
	next.Orderly = e.Orderly || r.readsInOrder(e.base(), e.name())
	next.Reads = r.topicsRead(e)
	if next.Orderly == e.Orderly && slices.Equal(next.Reads, e.Reads) {
		return nil
	}
	if err := r.d.Subgroups.Put(next.encode()); err != nil {
		return err
	}
	return errMore
}

func (r *reconciler) stepActive(ctx context.Context, e *entry, d protocol.LaneDefinition) error {
	if err := r.setStartOffsets(e); err != nil {
		return err
	}
	rule := ruleOf(d, e.Orderly)
	var waiting error
	if r.fallbackIsDue(e.name(), d.Fallback) {
		waiting = r.fallBack(ctx, e, rule)
	} else {
		waiting = r.leaveIgnoredTopics(ctx, e, d.Fallback)
	}
	if waiting != nil && !isBlocked(waiting) {
		return waiting
	}
	now, wanted := e.last(), r.periodFor(e, rule)
	if rule != now.Rule || !slices.Equal(wanted.Buckets, now.Buckets) || !slices.Equal(wanted.Except, now.Except) {
		return r.beginPeriod(e.clone(), rule)
	}
	return cmp.Or(r.returnLeftTopics(e), waiting, r.checkProgress(e))
}

// stepInactive returns the messages of a lane that has fallen back or was created again, and then lets it take over.
func (r *reconciler) stepInactive(ctx context.Context, e *entry, d protocol.LaneDefinition) error {
	rule := ruleOf(d, e.Orderly)
	resumes := e.Deleted || d.Fallback == 0 || r.hasMember(e.name())
	if now := e.last(); now.Open && !resumes {
		if rest := r.restOf(e, rule); rule != now.Rule || !slices.Equal(rest.Topics, now.Topics) {
			return r.stop(ctx, e, false, rest)
		}
	}
	floor, err := r.returnMessages(e)
	if !resumes || (err != nil && !isKept(err)) {
		return err
	}
	next := r.view().lanes[e.name()].clone()
	next.Lane.Floor = floor
	return r.beginPeriod(next, rule)
}

func (r *reconciler) stepDeleted(ctx context.Context, e *entry) error {
	if !e.Deleted {
		return r.stopDeleted(ctx, e)
	}
	if _, err := r.returnMessages(e); err != nil {
		return err
	}
	return r.retire(r.view().lanes[e.name()])
}

// ruleOf returns the rule for a definition.
func ruleOf(d protocol.LaneDefinition, orderly bool) split.Rule {
	if d.Filter != "" {
		return split.Rule{Filter: d.Filter}
	}
	return split.Rule{Percent: d.Percent, ByQueue: orderly}
}

// hasMember reports whether a lane has a member at this broker.
func (s *Service) hasMember(lane string) bool {
	// Members that are paused or in broadcasting mode get no messages, and do not count.
	members := s.d.Members.Consumers(lane).Active(s.d.Groups.Get(lane))
	isServed := func(c group.Client) bool {
		_, model, _ := s.d.Members.Joined(lane, c.ID)
		return model != protocol.Broadcasting
	}
	if members != nil && slices.ContainsFunc(members.Members, isServed) {
		s.sawMember(lane)
		return true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	w := s.watched[lane]
	return w != nil && time.Since(w.seen) < presentFor
}

// fallbackIsDue reports whether a lane has had no member for its fallback time. A new master also waits until the
// members of the last master have had the time to find it.
func (r *reconciler) fallbackIsDue(lane string, fallback time.Duration) bool {
	if r.hasMember(lane) || fallback == 0 {
		return false
	}
	takesOver := r.pop.TakesOver()
	r.mu.Lock()
	defer r.mu.Unlock()
	w := r.watched[lane]
	if w.inherited && w.seen.IsZero() && takesOver {
		return false
	}
	return min(time.Since(w.since), time.Since(w.seen)) >= fallback
}

// setStartOffsets gives a lane an offset in each queue of its topics in which it has none. Its messages then count as
// lag, also before a member has asked for them.
func (r *reconciler) setStartOffsets(e *entry) error {
	for _, q := range r.queuesOf(r.topicsToFinish(e)) {
		if _, ok := r.d.Offsets.Query(q.Topic, e.name(), q.QueueID); ok {
			continue
		}
		start, err := r.StartOffset(&e.Lane, q.Topic, q.QueueID)
		if err != nil {
			return err
		}
		r.d.Offsets.Start(q.Topic, e.name(), q.QueueID, start)
	}
	return nil
}
