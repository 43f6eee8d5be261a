// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/sleep"
)

// popSources tracks which brokers of a topic may have messages for a SimpleConsumer.
//
// Pops never wait at a broker. Waiting pops at several brokers would take more messages than the application has asked
// for, or take them after it has stopped waiting. Instead, each broker without messages gets a watcher: a goroutine
// that waits with a NOTIFICATION request, which takes no messages.
//
// A broker that does not respond also gets a watcher instead of pops, so it does not delay the other brokers' messages.
type popSources struct {
	// await blocks until a broker may have messages, and then returns true. It returns false if the broker does not
	// respond. For the last argument, see popTurn.attempt.
	await    func(ctx context.Context, broker, attempt string) bool
	filtered bool // the subscription does not match all messages
	watchers sync.WaitGroup

	mu      sync.Mutex
	brokers map[string]*popSource // by name
	changed chan struct{}         // closed and replaced when next may have another result
	turn    int
}

// popSource is the state of one broker.
type popSource struct {
	idle    bool   // its last pop found nothing or failed
	watched bool   // a watcher runs
	misses  int    // pops in a row that found nothing or failed
	unheard string // the attempt id of an ordered pop without a response
}

// popTurn names the broker to which the next pop is sent.
type popTurn struct {
	broker string
	// attempt is the id of an earlier ordered pop without a response, or "". A pop that repeats the id gets the same messages, which
	// would otherwise block their queues for the invisible time.
	attempt string
}

func newPopSources(await func(ctx context.Context, broker, attempt string) bool, filtered bool) *popSources {
	return &popSources{await: await, filtered: filtered, brokers: map[string]*popSource{}, changed: make(chan struct{})}
}

// next returns a broker that may have messages, each of them in turn. If there is none it returns nil, and a channel that is closed
// when that may have changed. It starts watchers, which run until ctx ends.
func (s *popSources) next(ctx context.Context, r *route.Route) (*popTurn, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var ready []string
	for i, q := range r.Read {
		name := q.BrokerName
		if i > 0 && name == r.Read[i-1].BrokerName {
			continue
		}
		b := s.brokers[name]
		if b == nil {
			b = &popSource{}
			s.brokers[name] = b
		}
		switch {
		case !b.idle:
			ready = append(ready, name)
		case !b.watched && ctx.Err() == nil:
			b.watched = true
			misses, attempt := b.misses, b.unheard
			s.watchers.Go(func() { s.watch(ctx, name, misses, attempt) })
		}
	}
	if len(ready) == 0 {
		return nil, s.changed
	}
	s.turn++
	name := ready[s.turn%len(ready)]
	t := &popTurn{broker: name, attempt: s.brokers[name].unheard}
	s.brokers[name].unheard = ""
	return t, nil
}

// watch waits until a broker may have messages.
func (s *popSources) watch(ctx context.Context, broker string, misses int, attempt string) {
	began := time.Now()
	found := s.await(ctx, broker, attempt)
	// A broker may report messages and yet return none, for example when too many are unacknowledged. To avoid a busy
	// loop, pause after the third empty pop in a row. The pause doubles each time, from 1 ms to 256 ms.
	if misses > 2 {
		sleep.For(ctx, time.Millisecond<<min(misses-3, 8)-time.Since(began))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.brokers[broker]
	b.watched, b.idle = false, b.idle && !found
	s.signalLocked()
}

// maxFilteredMisses is the highest count of empty pops for a consumer with a filter. It limits the pause in
// popSources.watch to 8 ms.
const maxFilteredMisses = 6

// popped records the result of a pop at a broker. If an ordered pop has failed, unheard is its attempt id.
func (s *popSources) popped(broker string, found bool, err error, unheard string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.brokers[broker]
	if unheard != "" {
		b.unheard = unheard
	}
	switch {
	case found:
		b.misses = 0
	// With a filter, empty pops are normal, because notifications also report messages that do not match. Keep the
	// pause short, so that a matching message is not delayed.
	case s.filtered && err == nil:
		b.idle, b.misses = true, min(b.misses+1, maxFilteredMisses)
	default:
		b.idle, b.misses = true, b.misses+1
	}
}

func (s *popSources) routeChanged(*route.Route) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.signalLocked()
}

func (s *popSources) signalLocked() {
	close(s.changed)
	s.changed = make(chan struct{})
}

// close waits for the watchers. Their context must have ended.
func (s *popSources) close() {
	// Take the lock once, to wait for a call of next that may be starting a watcher right now.
	s.routeChanged(nil)
	s.watchers.Wait()
}

// unlessClosed calls f if the context of the watchers has not ended. close waits for f, which must not block.
func (s *popSources) unlessClosed(ctx context.Context, f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ctx.Err() == nil {
		f()
	}
}
