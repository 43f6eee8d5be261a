// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import (
	"net/netip"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/consume/broadcast"
	"github.com/goddard-mq/goddard/internal/broker/consume/canary/split"
	"github.com/goddard-mq/goddard/internal/broker/consume/firstgroup"
	"github.com/goddard-mq/goddard/internal/broker/consume/newqueue"
	"github.com/goddard-mq/goddard/internal/broker/consume/permit"
	"github.com/goddard-mq/goddard/internal/broker/consume/workers"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/table/retry"
	"github.com/goddard-mq/goddard/internal/broker/table/stats"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Deps holds the dependencies of a Service. The Service calls the functions each time it needs their values, so the
// values may change.
type Deps struct {
	state.Core
	FS        vfs.FS
	Root      string // the data directory
	Retries   *retry.Owners
	Stats     *stats.Set
	Permits   *permit.Rules
	Divider   *split.Divider // nil if there are no consumer lanes
	NewQueues *newqueue.Starter
	First     *firstgroup.Rule
	Broadcast *broadcast.Service
	Homes     *workers.Homes
	Config    func() *Config
	Broker    func() Broker
	Now       func() int64 // returns the current time in Unix milliseconds
	// StoresHolders reports whether the cluster's data format allows storing which client holds a lease. It may
	// block.
	StoresHolders func() bool
	// Filter returns the filter of a subscription, or nil if all messages match.
	Filter func(group, topic, kind, expression string) (store.Filter, error)
	// Copied counts a message that was copied to a retry or dead-letter topic. It must not block.
	// failed is false if the copy is neither a further attempt nor a dead letter, as for a forwarded message.
	Copied func(group, topic string, m *store.Message, failed bool)
	Traces Traces
}

// Traces receives the events of topics that have the attribute trace=true. poptrace.Recorder implements it.
type Traces interface {
	// Add must not block.
	Add(Event)
}

// Broker describes the broker in which a Service runs.
type Broker struct {
	Cluster, Name, IP string
	Host              netip.AddrPort // the address that is written into stored messages
	Readable          bool
	PropertyLimit     int  // the maximum size of a message's properties, in bytes
	QuickRetries      bool // see protocol.QuickRetriesKey
}

// Peer is the sender of a request.
type Peer interface {
	String() string // returns the address of the peer, for error messages
	// Gone reports whether the peer has stopped waiting for a response. It does not block.
	Gone() bool
}

// localPeer is a Peer for a caller in this process. The caller is gone when the channel is closed.
type localPeer <-chan struct{}

func (localPeer) String() string { return "local" }

func (p localPeer) Gone() bool {
	select {
	case <-p:
		return true
	default:
		return false
	}
}

// Service serves POP consumers. All methods may be called concurrently. Errors that are meant for clients have the
// type *protocol.Error.
type Service struct {
	startingMembers atomic.Int32 // requests that wait for the start of a member, see maxStarting

	d         Deps
	polls     polls
	workers   *workers.Set
	available vsync.Pointer[func(group, topic string)]

	// started is true once Term.Prepare has succeeded.
	started atomic.Bool
	// moved is true if a queue has restarted at an offset from the offset table, which saveMoved must then save.
	moved atomic.Bool
	// moveAt is the time, in Unix milliseconds, at which the expiry task next looks for retry topics that several
	// owners share.
	moveAt atomic.Int64
	// rescan wakes the expiry task when a lease ends before sleepsUntil.
	rescan chan struct{}
	// revived signals that a message has arrived in the revive topic, which holds a Java broker's POP checkpoints.
	revived chan struct{}
	// crowded signals that the table has more than maxIdle idle lite topics.
	crowded chan struct{}

	ready    readySets
	snapshot snapshot
	popping  watchedGroups // the groups that pop at present
	pulling  watchedGroups // the groups that have POP retries, and may pull instead

	mu         vsync.Mutex
	table      *table
	journal    journal
	leading    bool  // whether the broker is the master
	leadsSince int64 // when the broker became the master, in Unix milliseconds
	// pulledBefore holds the subscriptions whose offsets were set by pull consumers rather than by pops. See
	// findPulledLocked.
	pulledBefore map[name]bool
	// sleepsUntil is the time, in Unix milliseconds, at which the expiry task next looks at the table.
	sleepsUntil int64
}

// Open returns a Service with the state from its last snapshot. The caller must then pass the state records that
// follow the snapshot to Apply.
func Open(d Deps) (*Service, error) {
	s := &Service{
		d:       d,
		rescan:  make(chan struct{}, 1),
		revived: make(chan struct{}, 1),
		crowded: make(chan struct{}, 1),
		table:   newTable(),
	}
	s.polls.init(s.try)
	s.workers = workers.NewSet(d.Homes, func(group, topic string) { s.polls.wake(topic, group) })
	return s, s.load()
}

// Homes returns Deps.Homes.
func (s *Service) Homes() *workers.Homes { return s.d.Homes }

// Started reports whether Term.Prepare has succeeded. From then on, requests that change the state do not block. Only
// the first requests after the start of the broker may block.
func (s *Service) Started() bool { return s.started.Load() }

// admit returns an error if the POP state cannot be changed now. It may block if Started reports false.
func (s *Service) admit() error {
	if err := s.d.Term.Refusal(); err != nil {
		return err
	}
	if s.started.Load() {
		return nil
	}
	if err := s.d.Term.Prepare(statelog.POP); err != nil {
		return protocol.Errorf(protocol.ServiceNotAvailable, "POP consumption is not available yet: %v", err)
	}
	s.mu.Lock()
	s.started.Store(true)
	s.unlock()
	return nil
}

// OnAvailable sets a function that is called when an ordered queue may have become unlocked. The function must not
// block.
func (s *Service) OnAvailable(f func(group, topic string)) { s.available.Store(&f) }

// unlocked wakes the requests that wait for messages of the group and topic n, after a queue may have become
// available.
func (s *Service) unlocked(n name) {
	s.polls.wake(n.topic, n.group)
	if f := s.available.Load(); f != nil {
		(*f)(n.group, n.topic)
	}
}

// Arrived wakes the requests that wait for the topic. The broker calls it after one or more messages have become
// readable in a queue. It does not block.
func (s *Service) Arrived(topic string, queueID int32) {
	s.ready.arrived(topic, queueID)
	s.polls.wake(topic, "")
	if isReviveTopic(topic) {
		background.Notify(s.revived)
	}
}

// Wake makes the requests that wait for a topic check for messages again. The broker calls it after the settings of
// the topic or the offsets of a group have changed.
func (s *Service) Wake(topic string) { s.polls.wake(topic, "") }

// EndPolls answers all requests that are waiting for messages, and keeps later requests from waiting. The broker
// calls it when it begins to stop.
func (s *Service) EndPolls() {
	s.polls.close()
	s.workers.Close()
}

// EndPollsOf answers the waiting requests of the peers for which selected returns true. selected must not block.
func (s *Service) EndPollsOf(selected func(Peer) bool) {
	s.polls.cancelIf(func(p *poll) bool { return selected(p.peer) })
}
