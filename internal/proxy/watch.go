// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"errors"
	"net/netip"
	"slices"
	"sync"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// A topic can have queues in several broker groups. This file lets one ReceiveMessage call of a simple consumer wait
// for a message from any of these groups. The proxy sends two kinds of requests to the groups' masters:
//   - A notification request is a long poll. It returns when the master has a message, but does not take the message.
//   - A pop takes messages, and makes them invisible to other consumers.

const (
	// maxOwnWatches limits the watches that serve one client, although it could share one. Further clients share.
	maxOwnWatches = 20_000
	// maxPrefetchWatches replaces maxOwnWatches for groups with member.prefetch. In a shared watch, a member with room
	// has to wait until those at their limit have had their turn.
	maxPrefetchWatches = maxCalls
	// maxWatches limits all other watches. Further calls are refused.
	maxWatches = 100_000
	maxCredit  = 256
	// watchUnused is how long the proxy keeps a watch after the last ReceiveMessage call has begun to use it. A call
	// waits at most 50 s (the upper limit of Timings.MaxPoll), so no watch is removed while a call is waiting.
	watchUnused = time.Minute
)

// watchKey identifies the ReceiveMessage calls that can share their long polls at the brokers. Calls of one client
// with the same consumer group, topic and filter have the same key.
type watchKey struct {
	group, topic string
	// broker is the only broker group that the calls read, or "" if they read all.
	broker string
	// member is the client id, and host is its IP address. Brokers divide the messages among the members that wait,
	// and can pause a member or a host. Both fields are zero in a watch that clients share, see watches.join.
	member string
	host   netip.Addr
	lite   bool // the calls read lite topics
	// firstReceive is the time at which the client first asked for messages of the topic. A broker that sees this
	// client for the first time delivers the messages that were stored after that time.
	//
	// The field is set only if the consumer group delivers every message to all its clients (deliver.to=all).
	firstReceive time.Time
	// expType and exp are the filter. filtered is false if all messages match.
	expType, exp string
	filtered     bool
	ordered      bool
}

// size returns the number of watches for which a watch counts. It keeps its filter, which can be long.
func (k *watchKey) size() int { return 1 + len(k.exp)>>10 }

// watch tracks which broker groups may have messages for one subscription (consumer group, topic and filter). All
// ReceiveMessage calls of a client that wait for that subscription share the watch.
//
// A call needs one long poll (a notification request) at each broker group, and returns as soon as one group has a
// message. The polls at the other groups cannot be canceled, and stay open. If each call sent new polls, they would
// pile up at the brokers. So the watch remembers the open polls, and the next call reuses them.
type watch struct {
	watchKey
	notify notifier
	// changed wakes one waiting ReceiveMessage call, which then checks again whether a broker may have messages.
	changed chan struct{}
	// used is the last time that a ReceiveMessage call began to use this watch. A watch that stays unused for a minute
	// is removed. watches.mu guards this field.
	used time.Time
	// optional is true if the watch has a place in watches.own.
	optional bool

	mu      sync.Mutex
	route   *topicRoute
	sources []*source
	turn    int
}

// notifier is a function that asks a master whether it has messages. It sends a notification request in the background,
// and calls w.notified when the request has ended.
//
// If longPoll is true, the master holds the request until it has a message or the poll times out. Otherwise the master
// responds at once.
//
// The notifier lets at least minDuration pass before it calls w.notified, even if the master responds sooner. This
// slows down retries.
type notifier func(w *watch, from *source, longPoll bool, minDuration time.Duration)

// source holds what the proxy knows about one master from which a consumer group reads a topic: whether the master may
// have messages, and which requests to it are in progress. For example, reading a topic that has queues on broker-a and
// broker-b takes two sources. ReceiveMessage calls with the same watchKey share their sources.
//
// A source is stored in the field sources of the type watch. The mutex in that struct guards all fields of the source
// except master, which never changes.
type source struct {
	master *remote
	// credit is the number of pop requests that may be sent to this master now. Without this limit, one new message
	// would make all waiting ReceiveMessage calls send a pop, and all but one would find nothing.
	//
	// The credit changes as follows:
	//   - When the master answers a notification request, the credit becomes at least 1.
	//   - Sending a pop costs 1.
	//   - A pop that finds messages earns 2, so more pops can run in parallel while there is a backlog.
	//   - An empty pop, a slow pop or a failed request resets the credit to 0.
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
	// mayBeRetry is true if this call asks for ordered messages and has an attempt id. The client may then be repeating
	// a call whose response was lost, and must get the same messages again.
	//
	// Normally the proxy sends a long poll to a master to wait for new messages, and pops them afterwards. That would
	// not work for a retry, because its messages were already popped and are no longer new. So this call tries one pop
	// at each healthy master, without waiting for a long poll.
	mayBeRetry bool
	tried      []*source
	// open has the name of the broker group for each pop whose outcome this call has not got yet.
	open []string
}

// watches holds all watches of a server. A watch lets ReceiveMessage calls with the same watchKey
// share their long polls at the brokers. The zero value is empty.
type watches struct {
	mu    sync.Mutex
	byKey map[watchKey]*watch
	own   places // see maxOwnWatches
	size  int    // see maxWatches
}

func (r *receiving) watchKey() watchKey {
	return watchKey{
		group: r.pop.ConsumerGroup, topic: r.pop.Topic, broker: r.onlyFrom, ordered: r.pop.Order,
		member: r.from.id, host: r.from.addr.Addr(), lite: r.lite, firstReceive: r.since,
		expType: r.pop.ExpType, exp: r.pop.Exp, filtered: len(r.tags) > 0 || r.pop.ExpType == protocol.ExpressionSQL92,
	}
}

// join lets the ReceiveMessage call r share its long polls at the brokers with other calls that have the same
// watchKey. It returns the *watch that holds these shared long polls, and creates one if
// none exists yet.
//
// If too many clients have watches of their own, further ones share a watch that names no member. Brokers then keep
// no messages for them, but still limit each pop to its share.
func (all *watches) join(r *receiving, notify notifier) (*watch, error) {
	key := r.watchKey()
	all.mu.Lock()
	defer all.mu.Unlock()
	w, optional := all.byKey[key], false
	if w == nil && !r.alone && !r.lite {
		limit := maxOwnWatches
		if r.prefetch {
			limit = maxPrefetchWatches
		}
		if optional = all.own.take(key.group, key.size(), limit); !optional {
			key.member, key.host = "", netip.Addr{}
			w = all.byKey[key]
		}
	}
	if w == nil {
		if !optional {
			if all.size >= maxWatches {
				return nil, refuse(pb.Code_TOO_MANY_REQUESTS,
					"this server waits for %d subscriptions: use another server, or fewer groups and filters", maxWatches)
			}
			all.size += key.size()
		}
		if all.byKey == nil {
			all.byKey = map[watchKey]*watch{}
		}
		w = &watch{watchKey: key, notify: notify, changed: make(chan struct{}, 1), optional: optional}
		all.byKey[key] = w
	}
	w.used = time.Now()
	return w, nil
}

func (all *watches) forgetUnused(now time.Time) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for key, w := range all.byKey {
		if now.Sub(w.used) <= watchUnused {
			continue
		}
		delete(all.byKey, key)
		if w.optional {
			all.own.release(key.group, key.size())
		} else {
			all.size -= key.size()
		}
	}
}

func (w *watch) signal() {
	select {
	case w.changed <- struct{}{}:
	default:
	}
}

// updateSourcesLocked updates w.sources, the list of masters that are asked for messages, to match the given route.
func (w *watch) updateSourcesLocked(route *topicRoute) {
	if route == w.route {
		return
	}
	old := w.sources
	w.route = route
	w.sources = nil
	for _, g := range route.groups {
		if g.read == 0 || g.master == nil || (w.broker != "" && g.name != w.broker) {
			continue
		}
		sameMaster := func(s *source) bool { return s.master.name == g.name && s.master.addr == g.master.addr }
		if i := slices.IndexFunc(old, sameMaster); i >= 0 {
			w.sources = append(w.sources, old[i])
		} else {
			// This master is new in the list. Allow one pop without first asking whether it has messages. If the
			// consumer group is new, that pop also makes the master set the offsets at which the group starts to read.
			w.sources = append(w.sources, &source{master: g.master, credit: 1})
		}
	}
}

// claim chooses the master from which a ReceiveMessage call should pop next. It goes round-robin through the masters
// that may have messages. The caller must send a pop to the chosen master, and report the pop's outcome to w.popped.
//
// claim returns nil if no master seems to have messages. It returns an error if the topic has no readable queue, or if
// all masters have rejected the call.
//
// claim also sends notification requests in the background, to learn when the masters have new messages.
func (w *watch) claim(route *topicRoute, v *visit) (claimed *source, err error) {
	if !slices.ContainsFunc(route.groups, func(g brokerGroup) bool { return g.read > 0 }) {
		return nil, errNotReadable
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.updateSourcesLocked(route)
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
		// of a new consumer group only from a request for that group. Only then does the broker set the offsets at
		// which the group starts to read, and report the group's lag.
		if !s.contacted && s != claimed {
			s.polling = true
			w.notify(w, s, false, 0)
		}
		s.contacted = true
		if s.credit > 0 {
			w.signal()
		} else if s.pops == 0 && !s.polling {
			// This master seems to have no messages, and no pop or poll is in progress there. Ask it to report new
			// messages, normally with a long poll.
			s.polling = true
			// After an error, ask for an immediate response instead of a long poll, to test whether the master is
			// alive.
			w.notify(w, s, s.err == nil, w.backoff(s))
		}
	}
	return claimed, nil
}

// backoff returns the minimum duration of the next notification request to a master (see notifier). The next pop
// normally waits for the end of that request. So the backoff prevents a busy loop, for example if the master keeps
// reporting messages that a pop does not find.
//
// The first 4 failed requests or empty pops in a row cause no backoff. The fifth causes 2 ms, the sixth 4 ms, and so on
// up to 256 ms.
func (w *watch) backoff(s *source) time.Duration {
	const usualMisses = 4
	switch {
	case s.misses <= usualMisses:
		return 0
	case w.filtered && s.err == nil:
		// For a consumer with a filter, limit the backoff after empty pops to 8 ms. Empty pops are normal for this
		// consumer, because new messages often do not match its filter. A longer backoff would delay the next matching
		// message.
		return time.Millisecond << min(s.misses-usualMisses, 3)
	}
	return time.Millisecond << min(s.misses-usualMisses, 8)
}

// refusedSince reports whether the broker s.master has refused a request at or after t. It looks only at the latest
// error, s.err.
//
// To refuse means to respond with an error, such as "no permission". The responses GO_AWAY and "service not available"
// do not count, because the request may still succeed after a failover. A timeout does not count either.
func (s *source) refusedSince(t time.Time) bool {
	_, answered := errors.AsType[*protocol.Error](s.err)
	return answered && !repeatable(s.err) && !s.failedAt.Before(t)
}

// failure decides whether a ReceiveMessage call that ends without messages reports an error. It returns nil if the call
// has simply found no messages. It returns an error in these cases:
//   - A master has refused a request since the given time (see refusedSince).
//   - Every master is failing, which means that its source.err is set.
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
// call. The result decides how many more pops may be sent to that master (see source.credit).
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

// missed records that a request to this master has failed with err, or that a pop has found nothing (err is nil).
// The proxy then normally asks the master whether it has messages, before it pops from that master again.
func (s *source) missed(err error) {
	s.credit = 0
	s.misses++
	s.err = err
	s.failedAt = time.Now()
}

// stalled is called when a pop at the given master takes too long. It marks the master as slow, so that the proxy pops
// from other masters for the waiting consumers. The mark is removed when any pop at the slow master ends.
func (w *watch) stalled(s *source) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if s.pops > 0 {
		s.credit = 0
		s.slow = true
	}
}

// notified records the end of a notification request, which asks a master whether it has messages. It also wakes a
// waiting ReceiveMessage call.
//
// err is nil if the master has sent any response, even one with an error code. Otherwise err is the reason why no
// response has arrived.
func (w *watch) notified(s *source, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s.polling = false
	if err == nil {
		// Allow one pop, whatever the master's response said. If the master has messages or an error to report, the pop
		// will return them. At worst, the pop finds nothing.
		s.credit = max(s.credit, 1)
	} else {
		s.missed(err)
	}
	w.signal()
}
