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
	// watchUnused is how long the proxy keeps a watch, the state that ReceiveMessage calls share while they wait for
	// the same messages. The time counts from when the last call began to use the watch. Every call is shorter than
	// watchUnused, so a watch in use is never removed.
	watchUnused = time.Minute
)

// watchKey identifies a set of receives (ReceiveMessage calls) that wait for the same messages.
type watchKey struct {
	group, topic string
	// liteClient is the client id if the ReceiveMessage calls read lite topics, otherwise "". Each client subscribes to
	// its own set of lite topics, so such clients cannot share their long polls.
	liteClient string
	// member is normally the zero value, so that the clients of a consumer group share their long polls. If member
	// names a client, that client gets long polls of its own. This is needed in two cases:
	//   - The consumer group's settings pause delivery to this client, while other clients may still get messages.
	//   - The consumer group delivers every message to all its clients (the group attribute deliver.to=all).
	member caller
	// since is set only if the consumer group delivers every message to all its clients. It is the time at which this
	// client first asked for messages of the topic. A broker that does not know the client yet delivers the messages
	// that were stored after that time.
	since time.Time
	// filter is a checksum of the filter expression, or 0 if all messages match.
	//
	// Consumers with different filters must not share their requests to a broker. If the broker rejects a shared
	// request, every call that shares it can get the error. One consumer's invalid filter would then make the calls of
	// other consumers fail.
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
	// changed wakes one waiting ReceiveMessage call, which then checks again whether a broker may have messages.
	changed chan struct{}
	// used is the last time that a ReceiveMessage call began to use this watch. A watch that stays unused for a minute
	// is removed. watches.mu guards this field.
	used time.Time

	mu      sync.Mutex
	route   *topicRoute
	sources []*source
	turn    int
}

// notifier is a function that asks a master whether it has messages. It sends that notification request in the
// background, and calls w.notified when the request has ended.
//
// If longPoll is true, the master responds when it has a message. If longPoll is false, the master responds at once.
// The proxy sends this second kind to test whether the master is alive, and to make the master set the start offsets of
// a new consumer group.
//
// minDuration slows down retries. For example, if it is 8 ms and the master responds after 1 ms, the notifier waits
// another 7 ms before it calls w.notified.
type notifier func(w *watch, from *source, longPoll bool, minDuration time.Duration)

// source describes one master from which ReceiveMessage calls can read a topic: whether the master may have messages,
// and which requests to it are in progress. Calls that wait for the same messages share one source for each master, in
// watch.sources.
//
// watch.mu guards all fields except master, which never changes.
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
	// contacted is true if at least one request has been sent to this master.
	contacted bool
	polling   bool // a request that asks whether this master has messages is in progress
	// slow is true if a pop at this master has had no response for 300 ms (Timings.Stall). The waiting ReceiveMessage
	// calls then avoid this master until one of the pops in progress there has ended.
	slow bool
	// misses counts the failed requests and empty pops since the last pop that found messages.
	misses   int
	err      error // the error of the last failed request; a pop without an error clears it
	failedAt time.Time
}

// visit is the state of one ReceiveMessage call while that call waits for messages from several masters.
type visit struct {
	began time.Time
	// mayBeRetry is true if this call may repeat an earlier call whose response was lost. That applies to every call
	// that asks for ordered messages and has an attempt id.
	//
	// A repeated call must get the same messages as the lost response. Normally a call pops only after a master has
	// reported new messages. But the lost messages were already popped, so no master reports them. The call therefore
	// sends one pop to each healthy master without waiting for a report.
	mayBeRetry bool
	tried      []*source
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
// Normally a master must report a message before it gets a pop. A newly added master may get one pop at once (its
// credit starts at 1). If the consumer group is new, that pop also makes the master set the group's start offsets.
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
		owed := v.mayBeRetry && s.err == nil && !s.slow && !slices.Contains(v.tried, s)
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
		if !s.contacted && s != claimed {
			s.polling = true
			w.notify(w, s, false, 0)
		}
		s.contacted = true
		if s.credit > 0 {
			w.signal()
		} else if s.pops == 0 && !s.polling {
			s.polling = true
			w.notify(w, s, s.err == nil, w.pause(s))
		}
	}
	return claimed, nil
}

// pause returns the backoff time for a master whose recent requests have brought no messages. After the proxy has asked
// that master whether it has messages, at least this time passes before the next pop. The backoff prevents a busy loop
// if the master keeps failing, or keeps reporting messages that a pop does not find.
//
// The time is 0 for up to 4 unsuccessful requests in a row, and 2 ms after the fifth. It then doubles with each further
// one, up to 256 ms.
func (w *watch) pause(s *source) time.Duration {
	const usualMisses = 4
	switch {
	case s.misses <= usualMisses:
		return 0
	case w.filter != 0 && s.err == nil:
		// For a consumer with a filter, limit the backoff after empty pops to 8 ms. Empty pops are normal for this
		// consumer, because new messages often do not match its filter. A longer backoff would delay the next matching
		// message.
		return time.Millisecond << min(s.misses-usualMisses, 3)
	}
	return time.Millisecond << min(s.misses-usualMisses, 8)
}

// refusedSince reports whether s.err is a rejection that the master has sent at or after the time t. Errors that a
// failover can cure, such as "service not available", do not count as rejections.
func (s *source) refusedSince(t time.Time) bool {
	_, answered := errors.AsType[*protocol.Error](s.err)
	return answered && !repeatable(s.err) && !s.failedAt.Before(t)
}

// failure returns the error to report when a ReceiveMessage call ends without messages, or nil if the call has simply
// found none. It returns an error in three cases:
//   - A master has rejected a request since the given time.
//   - All masters are failing: at each of them, a request has failed and no pop has succeeded since.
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

// popped records the result of a pop (a request for messages) at the given master, and wakes a waiting ReceiveMessage
// call.
//
// After a pop that found messages, more pops may run in parallel, because the master may have a backlog. After an empty
// or failed pop, the next pop must wait until the master reports a new message.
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

// stalled is called when a pop at the given master takes too long. The ReceiveMessage calls that share w then send no
// new pop to that master, until one of the running pops there has ended.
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
// err is non-nil only if no response arrived, for example after a timeout. After any response, even one with an error
// code, a waiting ReceiveMessage call may send a pop to the master. The pop then returns either the messages or the
// master's reason for refusing.
func (w *watch) notified(s *source, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s.polling = false
	if err == nil {
		s.credit = max(s.credit, 1)
	} else {
		s.missed(err)
	}
	w.signal()
}
