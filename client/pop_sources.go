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

// popSources tracks which brokers of a topic are likely to have messages for a SimpleConsumer.
//
// The consumer sends POP requests only to those brokers. For a broker that has no messages or does not respond, a
// goroutine (a watcher) waits in the background. It uses a NOTIFICATION request, which waits for messages but does not
// fetch them. So such a broker does not delay the messages of other brokers.
//
// The POP requests themselves never wait for messages (no long polling). If they waited at several brokers, they could
// fetch more messages in total than the application has asked for, or fetch messages after Receive has returned.
type popSources struct {
	// await waits for new messages at a broker, and reports whether the broker has responded. A response does not
	// guarantee that there are messages. SimpleConsumer.awaitMessages implements it, and describes attemptID.
	await    func(ctx context.Context, broker, attemptID string) bool
	filtered bool // whether the consumer has a filter that excludes some messages
	watchers sync.WaitGroup

	mu      sync.Mutex
	brokers map[string]*popSource // by name
	// changed wakes the calls of Receive that have found no broker to ask for messages, so that they look again. It is
	// closed and replaced after the topic's route changes, and after a NOTIFICATION request (a long poll for new
	// messages) ends for any reason.
	changed chan struct{}
	turn    int
}

// popSource records the outcome of a SimpleConsumer's recent POP requests to one broker.
type popSource struct {
	idle            bool   // whether the last POP request found nothing or failed
	watched         bool   // whether a goroutine is waiting for new messages at this broker
	misses          int    // number of POP requests in a row that found nothing or failed
	failedAttemptID string // id of a failed POP request in ordered mode, to be reused by its retry; or ""
}

// popTurn says which broker gets the next POP request. A SimpleConsumer asks the brokers of a topic in turn, one broker
// per request.
type popTurn struct {
	broker string
	// failedAttemptID is used only in ordered (FIFO) mode. It is the attempt id of an earlier POP request to this
	// broker that has failed, or "" if there is none.
	//
	// The broker may have answered that request with messages that never arrived. Sending the same id again makes the
	// broker return those messages again. With a new id, they would block their queues until their invisible time ends.
	failedAttemptID string
}

func newPopSources(await func(ctx context.Context, broker, attemptID string) bool, filtered bool) *popSources {
	return &popSources{await: await, filtered: filtered, brokers: map[string]*popSource{}, changed: make(chan struct{})}
}

// next chooses the broker for the next POP request, by round robin.
//
// It skips each broker whose last POP request found nothing or failed. It makes sure that a goroutine waits for new
// messages at such a broker (see popSources.watch). Canceling ctx stops these goroutines.
//
// If all brokers are skipped, next returns nil and a channel. The caller should wait until that channel is closed, and
// then call next again.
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
			misses, attemptID := b.misses, b.failedAttemptID
			s.watchers.Go(func() { s.watch(ctx, name, misses, attemptID) })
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

// watch waits for new messages at a broker whose last POP request found nothing or failed. It sends a NOTIFICATION
// request, which is a long poll that fetches no messages. The consumer sends no POP requests to that broker until the
// broker answers a NOTIFICATION request. Any answer is enough, even "no messages".
func (s *popSources) watch(ctx context.Context, broker string, misses int, attemptID string) {
	began := time.Now()
	found := s.await(ctx, broker, attemptID)
	// Pause to prevent a busy loop. A broker can answer every NOTIFICATION request with "there are messages" although
	// POP requests get none, for example because too many messages are unacknowledged.
	//
	// The pause is 1 ms after 3 empty or failed POP requests in a row, 2 ms after 4, and so on up to 256 ms. The time
	// already spent in s.await is subtracted.
	if misses > 2 {
		sleep.For(ctx, time.Millisecond<<min(misses-3, 8)-time.Since(began))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.brokers[broker]
	b.watched, b.idle = false, b.idle && !found
	s.signalLocked()
}

// maxFilteredMisses limits the backoff of a consumer that has a filter.
//
// A consumer counts the empty POP responses in a row (popSource.misses), and pauses longer as the count grows. With a
// filter, empty responses are normal, so the count stops at this value. The pause is then at most 8 ms.
const maxFilteredMisses = 6

// popped records the result of a POP request to the given broker.
//
// If the request has failed in ordered (FIFO) mode, the caller passes its attempt id as failedAttemptID. The next
// request reuses that id, so that the broker repeats any messages whose response was lost.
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
	// With a filter, an empty POP response is normal:
	//  1. The consumer waits for messages with a NOTIFICATION request, and the broker answers that one has arrived.
	//  2. The consumer sends a POP request. It gets nothing, because the message does not match the filter.
	//
	// The pause between POP requests grows with b.misses. Limit that count, so that a long pause does not delay the
	// next message that does match.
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
	// The route has not changed: routeChanged is called only because it locks and unlocks s.mu. That waits for a
	// running call of s.next, which holds s.mu and may still add a goroutine to s.watchers.
	s.routeChanged(nil)
	s.watchers.Wait()
}

// ifOpen calls f if the consumer is still open, and makes SimpleConsumer.Close wait for f before it closes the session.
// Use it for a call such as session.refreshSoon, which must not run during or after session.close.
//
// ctx must be the context that Close cancels. f runs with s.mu held, so it must not block.
func (s *popSources) ifOpen(ctx context.Context, f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ctx.Err() == nil {
		f()
	}
}
