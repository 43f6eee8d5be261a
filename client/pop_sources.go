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
// A broker without messages gets no POP requests ("pops"). Instead, a goroutine called a watcher sends it a
// NOTIFICATION request, which waits for messages but does not fetch them.
//
// Pops never use long polling. If pops waited at several brokers, they could fetch more messages in total than the
// application has asked for, or fetch messages after Receive has returned.
//
// A broker that does not respond also gets a watcher instead of pops, so it does not delay the other brokers' messages.
type popSources struct {
	// await is a function that blocks until a broker may have messages, and then returns true. It returns false if the
	// broker does not respond.
	//
	// The last argument is "", or the attempt id of a failed POP request in ordered mode (see popTurn.attempt). The
	// broker may have executed that request and locked queues, although no response arrived. A NOTIFICATION request
	// finds the messages in those queues only if it carries the same id.
	await    func(ctx context.Context, broker, attempt string) bool
	filtered bool // the subscription does not match all messages
	watchers sync.WaitGroup

	mu      sync.Mutex
	brokers map[string]*popSource // by name
	changed chan struct{}         // closed and replaced to tell waiting callers to call popSources.next again
	turn    int
}

// popSource records the outcome of a SimpleConsumer's recent POP requests to one broker.
type popSource struct {
	idle    bool   // its last pop found nothing or failed
	watched bool   // a goroutine is waiting for new messages at this broker
	misses  int    // pops in a row that found nothing or failed
	unheard string // the attempt id of an ordered pop without a response
}

// popTurn names the broker to which the next pop is sent.
type popTurn struct {
	broker string
	// attempt is the attempt id of an earlier POP request for ordered messages that has failed, or "" if there is none.
	// The broker may have handed out messages in a response that was lost. The next request repeats the id to get those
	// messages again. Otherwise they would block their queues until their invisible time ends.
	attempt string
}

func newPopSources(await func(ctx context.Context, broker, attempt string) bool, filtered bool) *popSources {
	return &popSources{await: await, filtered: filtered, brokers: map[string]*popSource{}, changed: make(chan struct{})}
}

// next chooses the broker for the next POP request, in turn among the brokers that may have messages. If there is no
// such broker, it returns nil and a channel. When that channel is closed, the caller should call next again.
//
// For each broker without messages, next makes sure that a goroutine waits for new messages there. Canceling ctx stops
// these goroutines.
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

// watch waits until the given broker may have messages, and then lets Receive send POP requests to it again. The
// argument "misses" is the number of consecutive POP requests to that broker that were empty or failed.
func (s *popSources) watch(ctx context.Context, broker string, misses int, attempt string) {
	began := time.Now()
	found := s.await(ctx, broker, attempt)
	// Pause if three or more pops in a row were empty or failed. The pause doubles with each further one, from 1 ms to
	// 256 ms. The time spent in s.await counts as part of the pause.
	//
	// The pause prevents a busy loop. A NOTIFICATION response may report messages that the next pop does not get, for
	// example because too many messages are unacknowledged.
	if misses > 2 {
		sleep.For(ctx, time.Millisecond<<min(misses-3, 8)-time.Since(began))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.brokers[broker]
	b.watched, b.idle = false, b.idle && !found
	s.signalLocked()
}

// maxFilteredMisses caps popSource.misses after an empty POP response if the consumer has a filter. Empty responses are
// normal for such a consumer, and must not cause long pauses. With 6 misses, popSources.watch pauses for 8 ms.
const maxFilteredMisses = 6

// popped is called after each POP request, to record the result. The argument "found" is true if the response contained
// messages.
//
// The argument "unheard" is the attempt id of a request that has failed in ordered mode, and "" otherwise. The response
// to that request may have been lost. The next request repeats the id, so that the broker returns the lost messages
// again.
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
	// Cap b.misses, the count of empty or failed pops, if the consumer has a filter. Empty pops are then normal,
	// because a NOTIFICATION response also reports messages that do not match. A high count would cause a long pause,
	// and delay the next matching message.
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

// close blocks until the goroutines that wait for messages at the brokers have returned. The caller must first cancel
// the context that it has passed to popSources.next.
func (s *popSources) close() {
	// Call routeChanged only because it locks s.mu, and so waits for a running popSources.next to finish. Otherwise
	// popSources.next could start a goroutine after s.watchers.Wait has returned.
	s.routeChanged(nil)
	s.watchers.Wait()
}

// unlessClosed calls f unless the consumer is being closed. ctx must be the context that SimpleConsumer.Close cancels.
//
// The function f runs with s.mu held, so f must not block. If f is already running, Close waits until f has returned.
func (s *popSources) unlessClosed(ctx context.Context, f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ctx.Err() == nil {
		f()
	}
}
