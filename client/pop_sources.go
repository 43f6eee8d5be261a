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
	// await blocks until a broker may have messages, and then returns true. It returns false if the broker does not
	// respond.
	//
	// In ordered mode, a POP request whose response was lost may have locked queues. The broker reports the messages of
	// those queues only to a request with the same attempt id. So await gets that id, or "" if there is none.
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
	idle            bool   // whether the last POP request found nothing or failed
	watched         bool   // whether a goroutine is waiting for new messages at this broker
	misses          int    // number of POP requests in a row that found nothing or failed
	failedAttemptID string // the attempt id of a failed POP request in ordered mode, or ""
}

// popTurn names the broker to which the next POP request is sent.
type popTurn struct {
	broker string
	// failedAttemptID is the attempt id of an earlier POP request in ordered mode that has failed, or "" if there is
	// none. The broker may have handed out messages in a response that was lost. The next request repeats the id to get
	// those messages again. Otherwise they would block their queues until their invisible time ends.
	failedAttemptID string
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
			misses, attempt := b.misses, b.failedAttemptID
			s.watchers.Go(func() { s.watch(ctx, name, misses, attempt) })
		}
	}
	if len(ready) == 0 {
		return nil, s.changed
	}
	s.turn++
	name := ready[s.turn%len(ready)]
	t := &popTurn{broker: name, failedAttemptID: s.brokers[name].failedAttemptID}
	s.brokers[name].failedAttemptID = ""
	return t, nil
}

// watch waits until the given broker may have messages, and then lets Receive send POP requests to it again.
func (s *popSources) watch(ctx context.Context, broker string, misses int, attempt string) {
	began := time.Now()
	found := s.await(ctx, broker, attempt)
	// Pause after three or more misses (POP requests in a row that were empty or failed), to prevent a busy loop. The
	// broker may keep reporting messages that no POP request gets, for example because too many are unacknowledged.
	//
	// The pause doubles with each further miss, from 1 ms to 256 ms. The time spent in s.await counts as part of it.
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

// popped records the result of a POP request.
//
// If the request has failed in ordered mode, the caller passes its attempt id. The next request repeats that id, so
// that the broker returns the messages of a lost response again.
func (s *popSources) popped(broker string, gotMessages bool, err error, failedAttemptID string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.brokers[broker]
	if failedAttemptID != "" {
		b.failedAttemptID = failedAttemptID
	}
	switch {
	case gotMessages:
		b.misses = 0
	// With a filter, empty responses are normal, because a NOTIFICATION response also reports messages that do not
	// match. Keep the count of misses low. A high count would cause a long pause, and delay the next matching message.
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
	// Wait for a running popSources.next, which could still start a watcher. routeChanged does this by locking s.mu.
	s.routeChanged(nil)
	s.watchers.Wait()
}

// unlessClosed calls f if the consumer is still open. ctx must be the context that SimpleConsumer.Close cancels. Close
// waits for a running f.
//
// f runs with s.mu held, so it must not block.
func (s *popSources) unlessClosed(ctx context.Context, f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ctx.Err() == nil {
		f()
	}
}
