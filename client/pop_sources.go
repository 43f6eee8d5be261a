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
	// In ordered (FIFO) mode, each POP request has an attempt id, and locks the queues from which it takes messages. If
	// its response is lost, the broker reports the messages of those queues only to a request with the same id. So the
	// last argument is the attempt id of the failed POP request, or "" if there is none.
	await    func(ctx context.Context, broker, attempt string) bool
	filtered bool // whether the consumer has a filter that excludes some messages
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
	failedAttemptID string // id of a failed POP request in ordered mode, to be reused by its retry; or ""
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
	// Prevent a busy loop. A broker can keep reporting new messages although POP requests get none, for example because
	// too many messages are unacknowledged.
	//
	// So pause for 1 ms after three POP requests in a row were empty or failed. The pause doubles with each further
	// such request, up to 256 ms. The time spent in s.await counts as part of the pause.
	if misses > 2 {
		sleep.For(ctx, time.Millisecond<<min(misses-3, 8)-time.Since(began))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.brokers[broker]
	b.watched, b.idle = false, b.idle && !found
	s.signalLocked()
}

// maxFilteredMisses keeps the pause between POP requests short for a consumer with a filter. The pause grows with
// popSource.misses, the number of empty or failed requests in a row. With a filter, empty responses are normal, so an
// empty response leaves that number at 6 at most. popSources.watch then pauses for 8 ms.
const maxFilteredMisses = 6

// popped records the result of a POP request.
//
// In ordered (FIFO) mode, each POP request has an attempt id. If the request has failed, the caller passes that id. The
// broker may have handed out messages in a response that was lost. The next request uses the same id, so that the
// broker returns those messages again.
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
	// With a filter, empty POP responses are normal, because the broker also announces new messages that do not match.
	// So limit b.misses, which determines the pause before the next POP request. A long pause would delay the next
	// matching message.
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
	// A running call of popSources.next could still start a watcher goroutine, so wait for that call first. next holds
	// s.mu, and routeChanged blocks until it gets s.mu.
	s.routeChanged(nil)
	s.watchers.Wait()
}

// unlessClosed calls f only if the consumer is still open, and makes SimpleConsumer.Close wait until f has returned.
// Use it for calls that must not run during or after the closing of the session, such as session.refreshSoon. ctx must
// be the context that Close cancels.
//
// f runs with s.mu held, so it must not block.
func (s *popSources) unlessClosed(ctx context.Context, f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ctx.Err() == nil {
		f()
	}
}
