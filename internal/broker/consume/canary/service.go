// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package canary

import (
	"context"
	"math"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/consume/canary/split"
	"github.com/goddard-mq/goddard/internal/broker/consume/inorder"
	"github.com/goddard-mq/goddard/internal/broker/consume/pop"
	"github.com/goddard-mq/goddard/internal/broker/consume/subgroup"
	"github.com/goddard-mq/goddard/internal/broker/deferred/delay"
	"github.com/goddard-mq/goddard/internal/broker/deferred/timer"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/retry"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/filter"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Deps holds the dependencies of a Service.
type Deps struct {
	state.Core
	Subgroups *subgroup.Table
	InOrder   *inorder.Table
	Retries   *retry.Owners
	Delay     *delay.Scheduler
	Timers    *timer.Scheduler
	Compile   func(expression string) (*filter.Expr, error)
	// StoreHost returns the address that is written into stored messages.
	StoreHost func() netip.AddrPort
	// PropertyLimit returns the maximum size of the properties of a message, in bytes.
	PropertyLimit func() int
	// Returned counts the messages that a lane has returned to its base. It must not block.
	Returned func(messages int)
}

// Service manages the consumer lanes of a broker. Its methods may be called concurrently.
type Service struct {
	d        Deps
	pop      *pop.Service
	divider  *split.Divider
	decoded  atomic.Pointer[view]
	wake     chan struct{} // has an element if a definition may have changed
	scans    scans
	requests requests

	// logEndAtLead is where the log ended when the broker became the master.
	logEndAtLead atomic.Int64

	// changing is held while entries are read and then replaced. It is taken before mu.
	changing vsync.Mutex

	mu vsync.Mutex
	// watched has the lanes that are defined or not yet retired, by name.
	watched map[string]*watch
}

// watch is what this master has observed of a lane. It is not stored.
type watch struct {
	// since is when the master began to wait for members.
	since time.Time
	// inherited is true if the lane existed before this broker became the master.
	inherited bool
	// seen is when the lane last had a member, or the zero time.
	seen time.Time
	// fault is why the last step has failed or had to wait, or nil. faultSince is when such faults began.
	fault      error
	faultSince time.Time
	// definition is the settings of the lane's group in the last step. It is nil if the group did not exist.
	definition *group.Config
	// drained is true if the lane takes 0 percent and has finished everything, and its offsets are saved.
	drained bool
}

// Open returns a Service, and adds it to the state of the broker. The table of subgroups must have been added before.
// The caller must call SetPop before it opens the state.
func Open(d Deps) *Service {
	s := &Service{d: d, wake: make(chan struct{}, 1), watched: map[string]*watch{}}
	s.divider = split.NewDivider(s)
	d.State.Add(state.Component{
		Name: protocol.PendingLanes,
		Lead: func() error {
			s.logEndAtLead.Store(d.Store.LogEnd())
			return nil
		},
		Run:         s.run,
		Needs:       s.needs,
		Pending:     s.pending,
		RemoveGroup: func(string, bool) { background.Notify(s.wake) },
	})
	return s
}

// SetPop completes the Service. The service for POP consumers is not in Deps, because it reads through Service.Divider.
func (s *Service) SetPop(p *pop.Service) { s.pop = p }

// Divider returns the filter through which consumers read.
func (s *Service) Divider() *split.Divider { return s.divider }

// Families returns the current families (split.Source).
func (s *Service) Families() *split.Families { return &s.view().families }

// StartOffset returns the first offset of a lane in a queue (split.Source).
func (s *Service) StartOffset(lane *split.Lane, topic string, queueID int32) (int64, error) {
	return s.d.Subgroups.StartOffset(topic, queueID, lane.Floor)
}

// sawMember records that a group has a member, if it is a lane.
func (s *Service) sawMember(lane string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if w := s.watched[lane]; w != nil {
		w.seen = time.Now()
	}
}

// GroupChanged is called at the master after a group was created or changed. It does not block.
func (s *Service) GroupChanged(c *group.Config) {
	if c.LaneOf() != "" {
		s.watch(c.GroupName, false)
		background.Notify(s.wake)
	}
}

func (s *Service) watch(lane string, inherited bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.watched[lane] == nil {
		s.watched[lane] = &watch{since: time.Now(), inherited: inherited}
	}
}

// inherited returns watch.inherited for a lane that is watched.
func (s *Service) inherited(lane string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.watched[lane].inherited
}

// Reserved reports whether a group must not be auto-created, because a deleted lane had its name. A member of that lane
// may still run, and would get all messages as a member of an ordinary group.
func (s *Service) Reserved(name string) bool {
	v := s.view()
	return v.lanes[name] != nil || v.retired[name]
}

// RemoveGroup is state.State.RemoveGroup for any group. A lane keeps its progress until its messages are returned, and
// then always loses it.
//
// Removing a base does not remove its lanes. They continue to exist, and keep their periods.
//
// A base can have lanes that were deleted earlier. The master keeps their periods, because the base must still skip the
// messages that those lanes took. If progress is true, removing the base drops these periods.
func (s *Service) RemoveGroup(name string, progress bool) error {
	err := s.d.State.RemoveGroup(name, progress && s.view().lanes[name] == nil)
	if err != nil || !progress || s.Families().ByBase[name] == nil {
		return err
	}
	s.changing.Lock()
	defer s.changing.Unlock()
	return s.dropDeletedLanesLocked(name)
}

// DeletesLater reports whether a topic holds the retries of a deleted lane. Tools delete a group and then its retry
// topic. That topic must stay until the retries are returned, and the Service deletes it then.
func (s *Service) DeletesLater(topic string) bool {
	if !protocol.IsRetryTopic(topic) {
		return false
	}
	for _, owner := range append(s.d.Retries.Of(topic), protocol.RetryOwner{Group: protocol.GroupOfRetryTopic(topic)}) {
		if s.view().lanes[owner.Group] != nil && !s.d.Groups.Exists(owner.Group) {
			return true
		}
	}
	return false
}

// needs returns the physical offset from which messages may still have to be returned (state.Component.Needs).
// The messages that a lane keeps can wait for ever, so they expire like the unread messages of any group.
func (s *Service) needs() int64 {
	first := int64(math.MaxInt64)
	for _, e := range s.view().lanes {
		if e.returning() && !e.Keeps {
			first = min(first, e.Lane.Floor)
		}
	}
	return first
}

// pending returns an upper limit for the number of messages that still have to be returned (state.Component.Pending).
func (s *Service) pending() (n int64) {
	for _, e := range s.view().lanes {
		if e.Lane.Active() && s.defines(e) {
			continue
		}
		queues := s.queuesOf(s.retryTopicsOf(e.name()))
		if e.Lane.Active() || e.returning() {
			queues = append(queues, s.queuesOf(s.topicsOf(e.name()))...)
			n++ // the lane may have messages in topics in which it has no offset
		}
		for _, q := range queues {
			first, end := s.d.Store.QueueRange(q.Topic, q.QueueID)
			next, _ := s.d.Offsets.Query(q.Topic, e.name(), q.QueueID)
			n += max(end-max(first, next), 0)
		}
	}
	return n
}

// defines reports whether the group of an entry is still a lane of the same base.
func (s *Service) defines(e *entry) bool { return s.d.Groups.Get(e.name()).LaneOf() == e.base() }

// settlePause is the time between two checks of Settle.
const settlePause = 10 * time.Millisecond

// Settle blocks until this master applies the present definitions of some groups, or their deletion. It returns at once
// for groups that are no lanes. The error is a *protocol.Error if a change has to wait, and otherwise that of ctx.
func (s *Service) Settle(ctx context.Context, names ...string) error {
	for _, name := range names {
		for {
			done, err := s.settled(name)
			if err != nil {
				return protocol.Errorf(protocol.SystemError,
					"the change of lane %s is saved, and takes effect later: %v", name, err)
			}
			if done {
				break
			}
			background.Wait(ctx, settlePause, nil)
			if ctx.Err() != nil {
				return ctx.Err()
			}
		}
		if e := s.view().lanes[name]; e != nil && e.Deleted {
			if err := s.checkReturn(e, s.d.Store.Released()); isKept(err) {
				return protocol.Errorf(protocol.SystemError, "the group is deleted, but %v", err)
			}
		}
	}
	return nil
}

// settled reports whether the definition of a group is in effect. err is the blockedError that the change waits for.
func (s *Service) settled(name string) (done bool, err error) {
	g := s.d.Groups.Get(name)
	e := s.view().lanes[name]
	switch {
	case e == nil:
		done = g.LaneOf() == ""
	case s.divider.Paused(e.base()): // the entry is not committed yet
	case g.LaneOf() == "":
		done = e.Deleted
	case g.LaneOf() == e.base() && !e.Deleted:
		done = !e.Lane.Active() || e.rule() == ruleOf(g.Lane(), e.Orderly)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if w := s.watched[name]; !done && w != nil && w.definition == g && isBlocked(w.fault) {
		return false, w.fault
	}
	return done, nil
}
