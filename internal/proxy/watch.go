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

// This file lets a ReceiveMessage call of a simple consumer wait at all broker groups of a topic at once. The proxy
// sends two kinds of requests to the masters:
//   - A notification request is a long poll. It returns when the master has a message, but does not take the message.
//   - A pop takes messages, and makes them invisible to other consumers.

const (
	maxWatches = 100_000
	maxCredit  = 256
	// watchUnused is how long the proxy keeps an unused watch (the long polls that several ReceiveMessage calls share).
	// It counts from the start of the latest call. Every call is shorter than this, so a watch in use is never removed.
	watchUnused = time.Minute
)

// watchKey identifies a set of receives (ReceiveMessage calls) that wait for the same messages.
type watchKey struct {
	group, topic string
	// liteClient is the client id if the ReceiveMessage calls read lite topics, otherwise "". Each client subscribes to
	// its own set of lite topics, so such clients cannot share their long polls.
	liteClient string
	// member gives one client a watch of its own, so that it shares no long polls with other clients. It is set only in
	// these two cases:
	//   - The consumer group's settings pause delivery to this client. Other clients may still get messages.
	//   - The consumer group delivers every message to all its clients (the group attribute deliver.to=all).
	member caller
	// since is when the client first asked for messages of the topic. A broker that does not know the client yet
	// delivers the messages that were stored from then on. It is set only for a group with deliver.to=all.
	since time.Time
	// filter gives consumers with different filters different watches. It is a checksum of the filter expression, or 0
	// if all messages match.
	//
	// When a broker rejects a request, all calls that wait on the watch can get the error. So in a shared watch, one
	// consumer's invalid filter would make the calls of other consumers fail.
	filter  uint32
	ordered bool
}

// watch tracks which broker groups may have messages for one subscription (consumer group, topic and filter). All
// ReceiveMessage calls that wait for that subscription share the watch.
//
// The calls share a watch so that their long polls do not pile up at the brokers. A call needs one long poll (a
// notification request) at each broker group, and returns as soon as one group has a message. The polls at the other
// groups cannot be canceled, and stay open. The watch remembers these open polls, so the next call reuses them and does
// not send new ones.
type watch struct {
	watchKey
	notify notifier
	// changed is a channel that wakes one waiting ReceiveMessage call for each value. That call then checks again
	// whether a broker may have messages.
	changed chan struct{}
	// used is the last time that a ReceiveMessage call began to use this watch. A watch that stays unused for a minute
	// is removed. watches.mu guards this field.
	used time.Time

	mu      sync.Mutex
	route   *topicRoute
	sources []*source
	turn    int
}

// notifier is a function that sends a notification request to a master, in the background. The master responds when it
// has a message, and the notifier then calls w.notified.
//
// The argument "shortest" slows down retries: the notifier lets at least this much time pass between sending the
// request and calling w.notified. If it is 8 ms and the master responds after 1 ms, the notifier waits another 7 ms.
//
// If the argument "wait" is false, the master answers at once, even if it has no message. Such a request has two uses.
// It tests whether the master responds, and it makes the master set the start offsets of a new consumer group.
type notifier func(w *watch, from *source, wait bool, shortest time.Duration)

// source tracks whether one master may have messages for one subscription, and which requests to that master are in
// progress. A subscription has one source for each master from which its topic can be read. watch.mu guards all fields
// except "master".
type source struct {
	master *remote
	// credit is the number of pop requests that may be sent to this master now. Without this limit, one new message
	// would make all waiting ReceiveMessage calls send a pop, and all but one would find nothing.
	//
	// The credit changes as follows:
	//   - When the master reports a new message, the credit becomes at least 1.
	//   - Sending a pop costs 1.
	//   - A pop that finds messages earns 2, so more pops can run in parallel while there is a backlog.
	//   - A pop that finds nothing resets the credit to 0.
	credit int
	pops   int // the number of pops in progress
	// asked is true if at least one request has been sent to this master.
	asked   bool
	watched bool // a notification request is in progress
	// slow is true while the watch avoids this master because a pop there has had no response for Timings.Stall, by
	// default 300 ms. It is cleared as soon as the slow pop, or another pop of this watch at this master, ends.
	slow bool
	// misses counts the consecutive requests to this master that have failed or found no message.
	misses   int
	err      error // the error of the last request, or nil
	failedAt time.Time
}

// visit is the state of one ReceiveMessage call while that call waits for messages from several masters.
type visit struct {
	began time.Time
	// repeats is true if this call may be the retry of a call whose response was lost. That applies to every call that
	// asks for ordered messages and has an attempt id.
	//
	// Such a call sends one pop to each master that is neither failing nor slow, without waiting for a report of new
	// messages. It must get the messages of the lost response again, and no master would report those as new.
	repeats bool
	tried   []*source
}

// watches holds all watches of a server. A watch lets the ReceiveMessage calls that wait for the same messages share
// their long polls at the brokers. The zero value is empty.
type watches struct {
	mu    sync.Mutex
	byKey map[watchKey]*watch
}

// join returns the watch for the ReceiveMessage call r, and creates the watch if it does not exist yet. A watch lets
// all calls that wait for the same messages share their long polls at the brokers.
func (all *watches) join(r *receiving, notify notifier) (*watch, error) {
	key := watchKey{group: r.pop.ConsumerGroup, topic: r.pop.Topic, ordered: r.pop.Order}
	if r.lite {
		key.liteClient = r.from.id
	}
	if r.alone {
		key.member, key.since = r.from, r.since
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

// followLocked updates w.sources, the list of masters that are asked for messages, to match the given route.
//
// The watch may send one pop to a newly added master at once, before the master has reported a message. If the consumer
// group is new, that pop also makes the master set the group's start offsets.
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

// claim chooses the master from which a ReceiveMessage call should pop next. It goes round-robin through the masters
// that may have messages. The caller must send a pop to the chosen master, and pass the result to w.popped.
//
// claim returns nil if no master seems to have messages. It returns an error if the topic has no readable queue, or if
// all masters have rejected the call.
//
// claim also starts a long poll (a notification request) at each master that seems to have no messages and has no
// request in progress.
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
		// Contact every master at least once, even if this call gets its messages from another master. A broker learns
		// of a consumer group only when it gets a request for that group. Until then, the broker does not report the
		// group's lag.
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

// pause returns the minimum wait between a notification request to the given master and the pop that follows it. The
// wait prevents a busy loop if the master keeps failing, or keeps reporting messages that a pop does not find.
//
// The wait depends on the number of unsuccessful requests in a row. It is 0 for up to 4 such requests, and 2 ms after
// the fifth. It then doubles with each further one, up to 256 ms.
//
// The doubling stops at 8 ms if the consumer has a filter and the last pop returned neither a message nor an error.
// Empty pops are normal for such a consumer, because new messages often do not match. A longer wait would delay the
// next matching message.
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

// refusedSince reports whether the last request to this master was answered with an error, at or after the time t.
// Errors that a failover can cure, such as "service not available", do not count.
func (s *source) refusedSince(t time.Time) bool {
	_, answered := errors.AsType[*protocol.Error](s.err)
	return answered && !repeatable(s.err) && !s.failedAt.Before(t)
}

// failure returns the error to report when a ReceiveMessage call ends without messages, or nil if the call has simply
// found none. It returns an error in three cases:
//   - A master has rejected a request since the given time.
//   - All masters are failing: at each master, the most recent request has ended with an error, such as a timeout.
//   - No broker group of the topic has a master.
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

// popped is called when a pop (a request for messages) to the given master has ended. It stores the result, and wakes a
// waiting ReceiveMessage call.
//
// popped also updates s.credit, the number of pops that the proxy may still send to this master:
//   - If the pop found messages, the credit grows by 2, because the master may have a backlog.
//   - If the pop found nothing, the credit becomes 0. The next pop must wait until the master reports a new message.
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

// missed is called when a request to this master has brought no message. It stops further pops for now. err is the
// error of the request, or nil if a pop has succeeded but found nothing.
func (s *source) missed(err error) {
	s.credit = 0
	s.misses++
	s.err = err
	s.failedAt = time.Now()
}

// stalled is called when a pop at the given master takes too long. The watch then sends no new pop to that master until
// one of the running pops there has ended.
func (w *watch) stalled(s *source) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if s.pops > 0 {
		s.credit = 0
		s.slow = true
	}
}

// notified is called when a notification request to the given master has ended. That request is a long poll that asks
// whether the master has messages.
//
// err is non-nil only if no response arrived, for example after a timeout. Any response allows a pop, even a response
// with an error code. That pop gets the messages, or the master's reason for refusing.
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
