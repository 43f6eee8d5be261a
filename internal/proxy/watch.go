// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"errors"
	"hash/crc32"
	"maps"
	"slices"
	"sync"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// This file lets the receives (ReceiveMessage calls) of simple consumers wait at all broker groups of a topic at once.
// It uses two requests: a pop leases messages, and a notification request waits until the broker has a message, without
// leasing it.

const (
	maxWatches  = 100_000
	maxCredit   = 256
	watchUnused = time.Minute // an unused watch is removed after this time; no receive waits that long
)

// watchKey identifies a set of receives (ReceiveMessage calls) that wait for the same messages.
type watchKey struct {
	group, topic string
	liteClient   string // the client id if the receives are for lite topics, otherwise ""
	// filter is a checksum of the filter, or 0 if all messages match. Each filter has its own watch, so that a filter
	// which the broker refuses does not fail the receives that have other filters.
	filter  uint32
	ordered bool
}

// watch tracks which broker groups may have messages for the receives that share one watchKey.
//
// The receives share a watch so that they can share notification requests. A receive often ends because one broker
// group has a message, while its notification requests to the other broker groups still wait and cannot be
// canceled. The next receive uses these requests instead of sending new ones. Otherwise requests would pile up at
// every broker group that has no messages.
type watch struct {
	watchKey
	notify  notifier
	changed chan struct{} // wakes one waiting receive when the method claim may have a new result
	used    time.Time     // when a receive last joined; watches.mu guards this field

	mu      sync.Mutex
	route   *topicRoute
	sources []*source
	turn    int
}

// notifier is a function that sends a notification request to a source in the background, and passes the result to
// w.notified. It passes the result no earlier than after the duration shortest.
//
// If wait is false, the request does not wait for messages. It only checks that the broker responds, and makes the
// broker set the start offsets of a new consumer group.
type notifier func(w *watch, from *source, wait bool, shortest time.Duration)

// source is the state of a watch for the master of one broker group. watch.mu guards all fields except master.
type source struct {
	master *remote
	// credit is the number of pop requests that may still be sent to this master. A notification allows one pop, and
	// each pop that finds messages allows two more. So a single message wakes only a few of the waiting receives. With
	// a backlog, every pop finds messages, and the credit soon grows enough for all receives.
	credit   int
	pops     int   // the number of pops in progress
	asked    bool  // at least one pop or notification request was sent
	watched  bool  // a notification request is in progress
	slow     bool  // set by stalled when a pop takes too long; cleared when any pop ends
	misses   int   // the number of requests in a row that have failed or found no message
	err      error // the error of the last request, or nil
	failedAt time.Time
}

// visit is the state of one ReceiveMessage call while that call waits in a watch.
type visit struct {
	began time.Time
	// repeats is true if the receive may be the retry of an earlier ordered receive. A pop then returns the messages of
	// the earlier receive again. No notification reports these messages, because they are already leased. So the
	// receive pops once from each source without waiting for a notification.
	repeats bool
	tried   []*source
}

// watches holds the watches of a server. The zero value is empty.
type watches struct {
	mu    sync.Mutex
	byKey map[watchKey]*watch
}

// join returns the watch for a receive, and creates the watch if it does not exist yet.
func (all *watches) join(r *receiving, notify notifier) (*watch, error) {
	key := watchKey{group: r.pop.ConsumerGroup, topic: r.pop.Topic, ordered: r.pop.Order}
	if r.lite {
		key.liteClient = r.from.id
	}
	if len(r.tags) > 0 || r.pop.ExpType == protocol.ExpressionSQL92 {
		key.filter = crc32.ChecksumIEEE([]byte(r.pop.ExpType + r.pop.Exp))
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	w := all.byKey[key]
	if w == nil {
		if len(all.byKey) >= maxWatches {
			return nil, refuse(pb.Code_TOO_MANY_REQUESTS,
				"this server waits for %d subscriptions: use another server, or fewer groups and filters", maxWatches)
		}
		if all.byKey == nil {
			all.byKey = map[watchKey]*watch{}
		}
		w = &watch{watchKey: key, notify: notify, changed: make(chan struct{}, 1)}
		all.byKey[key] = w
	}
	w.used = time.Now()
	return w, nil
}

func (all *watches) forgetUnused(now time.Time) {
	all.mu.Lock()
	defer all.mu.Unlock()
	maps.DeleteFunc(all.byKey, func(_ watchKey, w *watch) bool { return now.Sub(w.used) > watchUnused })
}

func (w *watch) signal() {
	select {
	case w.changed <- struct{}{}:
	default:
	}
}

// followLocked updates the sources to match a route. A new source is allowed one pop without a notification, because
// that pop also sets the start offsets of a new consumer group.
func (w *watch) followLocked(route *topicRoute) {
	if route == w.route {
		return
	}
	old := w.sources
	w.route = route
	w.sources = nil
	for _, g := range route.groups {
		if g.read == 0 || g.master == nil {
			continue
		}
		sameMaster := func(s *source) bool { return s.master.name == g.name && s.master.addr == g.master.addr }
		if i := slices.IndexFunc(old, sameMaster); i >= 0 {
			w.sources = append(w.sources, old[i])
		} else {
			w.sources = append(w.sources, &source{master: g.master, credit: 1})
		}
	}
}

// claim returns a source that may have messages, or nil if there is none. The sources take turns. The caller must pop
// from the returned source and then call popped. claim also starts a notification request at each source that needs
// one. It returns an error if all brokers have refused the receive.
func (w *watch) claim(route *topicRoute, v *visit) (claimed *source, err error) {
	if !slices.ContainsFunc(route.groups, func(g brokerGroup) bool { return g.read > 0 }) {
		return nil, errNotReadable
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.followLocked(route)
	accepts := func(s *source) bool { return !s.refusedSince(v.began) }
	if len(w.sources) > 0 && !slices.ContainsFunc(w.sources, accepts) {
		return nil, w.sources[0].err
	}
	first := w.turn
	for i := range w.sources {
		at := (first + i) % len(w.sources)
		s := w.sources[at]
		owed := v.repeats && s.err == nil && !s.slow && !slices.Contains(v.tried, s)
		if claimed == nil && (s.credit > 0 || owed) {
			claimed = s
			w.turn = at + 1
			s.credit = max(s.credit-1, 0)
			s.pops++
			if owed {
				v.tried = append(v.tried, s)
			}
		}
		// Send at least one request to every broker, even if this receive gets its messages from another broker. A
		// broker reports the lag of a consumer group only after it has learned of the group, and there may be no later
		// receive to tell it.
		if !s.asked && s != claimed {
			s.watched = true
			w.notify(w, s, false, 0)
		}
		s.asked = true
		if s.credit > 0 {
			w.signal()
		} else if s.pops == 0 && !s.watched {
			s.watched = true
			w.notify(w, s, s.err == nil, w.pause(s))
		}
	}
	return claimed, nil
}

// pause returns the minimum time until the next pop at a source. The pause prevents a busy loop if the broker keeps
// failing, or keeps reporting messages that a pop does not find. Each such request is a miss. There is no pause for
// the first few misses in a row. After that, the pause doubles with each miss, up to 256 ms.
//
// With a filter, empty pops are normal. The pause then grows only to 8 ms, so that it does not delay a matching
// message by much.
func (w *watch) pause(s *source) time.Duration {
	const usualMisses = 4
	switch {
	case s.misses <= usualMisses:
		return 0
	case w.filter != 0 && s.err == nil:
		return time.Millisecond << min(s.misses-usualMisses, 3)
	}
	return time.Millisecond << min(s.misses-usualMisses, 8)
}

// refusedSince reports whether the broker has refused a request at or after the time t. An error does not count as
// a refusal if the request may succeed at the next master after a failover; see repeatable.
func (s *source) refusedSince(t time.Time) bool {
	_, answered := errors.AsType[*protocol.Error](s.err)
	return answered && !repeatable(s.err) && !s.failedAt.Before(t)
}

// failure returns the error for a receive that ends without messages. There is an error if any broker has refused the
// receive, or if the requests to all brokers have failed. Otherwise failure returns nil.
func (w *watch) failure(since time.Time) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if i := slices.IndexFunc(w.sources, func(s *source) bool { return s.refusedSince(since) }); i >= 0 {
		return w.sources[i].err
	}
	switch {
	case len(w.sources) == 0:
		return errors.New("no broker group of the topic has a master")
	case slices.ContainsFunc(w.sources, func(s *source) bool { return s.err == nil }):
		return nil
	}
	return w.sources[0].err
}

// popped records the result of a pop.
func (w *watch) popped(s *source, found bool, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s.pops--
	s.slow = false
	if found {
		s.credit = min(s.credit+2, maxCredit)
		s.misses = 0
		s.err = nil
	} else {
		s.missed(err)
	}
	w.signal()
}

// missed records a request that has returned no messages. err is nil if the request itself has succeeded.
func (s *source) missed(err error) {
	s.credit = 0
	s.misses++
	s.err = err
	s.failedAt = time.Now()
}

// stalled records that a pop is taking too long. No new pop starts at the source until a pop in progress has ended.
func (w *watch) stalled(s *source) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if s.pops > 0 {
		s.credit = 0
		s.slow = true
	}
}

// notified records the end of a notification request. err is nil if the broker has responded.
func (w *watch) notified(s *source, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s.watched = false
	if err == nil {
		s.credit = max(s.credit, 1)
	} else {
		s.missed(err)
	}
	w.signal()
}
