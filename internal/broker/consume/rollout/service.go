// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package rollout

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// sweepPause is the time between two looks at the groups whose filters differ.
const sweepPause = 5 * time.Second

// Deps holds the dependencies of a Service.
type Deps struct {
	Logger  *slog.Logger
	Groups  *group.Table
	Members *group.Members
	Topics  *topic.Table
	Store   *store.Store
	// StoreHost and PropertyLimit return the broker's address and the most bytes of properties, for dead letters.
	StoreHost     func() netip.AddrPort
	PropertyLimit func() int
	// DeadLetter is called for each dead letter.
	DeadLetter func()
	// Timeout returns the setting filterRolloutTimeout.
	Timeout func() time.Duration
	// Leads reports whether the broker is the master. The queues of a slave also wait after the timeout.
	Leads func() bool
	// Filter returns the filter for an expression, or nil if all messages match.
	Filter func(group, topic, kind, expression string) (store.Filter, error)
	// Memory is nil if no filters are stored.
	Memory Memory
}

// Service tracks the consumer groups whose members have different filters. Its methods may be called concurrently.
type Service struct {
	d     Deps
	wake  chan struct{}
	jobs  chan *job
	fault faultlog.Fault

	// mu guards rollouts and their fields. No other lock is taken while it is held.
	mu       vsync.Mutex
	rollouts map[subscription]*rollout
}

type subscription struct{ group, topic string }

// rollout is a period in which the members of a group have different filters for a topic.
type rollout struct {
	since    time.Time
	timedOut bool
	waits    map[store.QueueName]Wait
	// burying has the queues with a job. buried has the offsets of each queue's last job; these sets never change.
	burying map[store.QueueName]bool
	buried  map[store.QueueName]map[int64]bool
}

// Wait is a queue that waits at a message. For POP consumers, the queue can be that of a retry topic.
type Wait struct {
	store.QueueName
	Offset int64
	Since  time.Time
}

// Mismatch is the different filters of a group for a topic, at one moment.
type Mismatch struct {
	// Left is the time after which the group makes dead letters if the filters still differ.
	Left time.Duration
	// Overdue is true if that time is over.
	Overdue bool

	service *Service
	rollout *rollout
	group   string
	filters []store.Filter // A nil element matches all messages.
}

// New returns a Service. The caller must call Run.
func New(d Deps) *Service {
	return &Service{d: d, wake: make(chan struct{}, 1), jobs: make(chan *job, maxJobs), rollouts: map[subscription]*rollout{}}
}

// Find returns the mismatch for which the queues of a group wait in a topic, or nil. While the members have equal
// subscriptions, it takes no lock and does not allocate. The receiver and g may be nil.
func (s *Service) Find(g *group.Config, topic string) *Mismatch {
	filters := s.filters(g, topic)
	if filters == nil {
		return nil
	}
	timeout := s.d.Timeout()
	key := subscription{g.GroupName, topic}
	s.mu.Lock()
	r := s.rollouts[key]
	if r == nil {
		r = &rollout{
			since:   time.Now(),
			waits:   map[store.QueueName]Wait{},
			burying: map[store.QueueName]bool{},
			buried:  map[store.QueueName]map[int64]bool{},
		}
		s.rollouts[key] = r
		background.Notify(s.wake)
		if s.d.Memory != nil {
			s.d.Memory.Begun()
		}
	}
	left := timeout - time.Since(r.since)
	timesOut := left <= 0 && !r.timedOut
	r.timedOut = left <= 0
	if timesOut {
		clear(r.waits)
	}
	s.mu.Unlock()

	if timesOut && s.d.Leads() {
		s.d.Logger.Warn("the members of a group still have different filters, so it makes dead letters from now on: "+
			"give all members the same filter, and resend the dead letters",
			"group", key.group, "topic", topic, "waited", timeout, events.Deletion.Attr())
	}
	return &Mismatch{Left: max(left, 0), Overdue: left <= 0, service: s, rollout: r, group: key.group, filters: filters}
}

// FiltersDiffer reports whether the queues of a group have a reason to wait in a topic, whatever filterRolloutTimeout is.
// g may be nil.
func (s *Service) FiltersDiffer(g *group.Config, topic string) bool {
	return s.differentFilters(g, topic) != nil
}

// filters returns the filters of the members of a group for a topic, or nil if its queues have no reason to wait.
func (s *Service) filters(g *group.Config, topic string) []store.Filter {
	if s == nil || s.d.Timeout() == 0 {
		return nil
	}
	return s.differentFilters(g, topic)
}

// differentFilters is like filters, but ignores filterRolloutTimeout.
func (s *Service) differentFilters(g *group.Config, topic string) (filters []store.Filter) {
	if g == nil {
		return nil
	}
	members := s.d.Members.Consumers(g.GroupName)
	subscriptions := members.DifferentFilters(g, topic)
	if s.d.Memory != nil && (members == nil || members.Model != protocol.Broadcasting) {
		subscriptions = append(subscriptions, s.d.Memory.Awaited(g.GroupName, topic)...)
	}
	if subscriptions == nil || g.DeliversToAll() {
		return nil
	}
	for _, sub := range subscriptions {
		// A member whose filter is refused gets no messages, so nothing waits for it.
		if f, err := s.d.Filter(g.GroupName, topic, sub.ExpressionType, sub.SubString); err == nil {
			filters = append(filters, f)
		}
	}
	if len(filters) < 2 {
		return nil
	}
	return filters
}

// Run notices when filters are equal again or time out, also in groups that read nothing. It also stores the dead
// letters, and returns when ctx ends.
func (s *Service) Run(ctx context.Context) error {
	var jobs sync.WaitGroup
	defer jobs.Wait()
	jobs.Go(func() { s.runJobs(ctx) })
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-s.wake:
		}
		for sleep.For(ctx, sweepPause) {
			if s.sweep() == 0 {
				break
			}
		}
	}
}

// subscriptions returns the keys of all rollouts.
func (s *Service) subscriptions() []subscription {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.rollouts))
}

// sweep forgets the rollouts that have ended, and returns the number of the others.
func (s *Service) sweep() (remaining int) {
	for _, key := range s.subscriptions() {
		if g := s.d.Groups.Get(key.group); s.filters(g, key.topic) != nil {
			s.Find(g, key.topic) // This logs the timeout.
			remaining++
			continue
		}
		s.mu.Lock()
		delete(s.rollouts, key)
		s.mu.Unlock()
	}
	return remaining
}

// Waits returns the queues that wait, sorted by topic and id.
func (m *Mismatch) Waits() []Wait {
	m.service.mu.Lock()
	defer m.service.mu.Unlock()
	return slices.SortedFunc(maps.Values(m.rollout.waits), func(a, b Wait) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.QueueID, b.QueueID))
	})
}

// Holds reports whether a queue waits. The receiver may be nil.
func (m *Mismatch) Holds(q store.QueueName) bool {
	if m == nil {
		return false
	}
	m.service.mu.Lock()
	defer m.service.mu.Unlock()
	_, waits := m.rollout.waits[q]
	return waits
}

// note records the offset at which a read of a queue has ended, and whether the queue waits there.
func (m *Mismatch) note(q store.QueueName, offset int64, waits bool) {
	m.service.mu.Lock()
	defer m.service.mu.Unlock()
	if known, ok := m.rollout.waits[q]; ok && known.Offset == offset {
		return
	}
	delete(m.rollout.waits, q)
	if waits {
		m.rollout.waits[q] = Wait{QueueName: q, Offset: offset, Since: time.Now()}
	}
}
