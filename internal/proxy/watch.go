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

const (
	maxWatches  = 100_000
	maxCredit   = 256
	watchUnused = time.Minute // longer than any receive waits
)

// watchKey identifies the receives that the same message can answer.
type watchKey struct {
	group, topic string
	liteClient   string // "": the receives are not for lite topics
	filter       uint32 // checksum, so that a refused filter does not fail the receives with another one; 0: all messages match
	ordered      bool
}

// watch tracks which broker groups may have messages for some receives. The receives share it because a notification cannot be withdrawn:
// each receive would otherwise leave one behind at every group without messages.
type watch struct {
	watchKey
	notify  notifier
	changed chan struct{} // has an element if claim may have another result; it wakes one receive
	used    time.Time     // guarded by watches.mu

	mu      sync.Mutex
	route   *topicRoute
	sources []*source
	turn    int
}

// notifier sends a notification request in the background, and calls w.notified with its result, but not before shortest has passed.
// Without wait, the request only finds out whether the broker responds, and starts a new group there.
type notifier func(w *watch, from *source, wait bool, shortest time.Duration)

// source is the state of a watch at one master. watch.mu guards all fields but master.
type source struct {
	master *remote
	// credit is the number of pops that may begin. A notification allows one, and each pop with messages two more. So one message wakes
	// few of the waiting receives, and a backlog soon wakes all.
	credit   int
	pops     int   // in progress
	asked    bool  // a pop or a notification was sent
	watched  bool  // a notification is in progress
	slow     bool  // a pop has stalled, and none has ended since
	misses   int   // requests in a row that failed or took no message
	err      error // of the last request
	failedAt time.Time
}

// visit is the state of one receive in a watch.
type visit struct {
	began time.Time
	// repeats is set if the receive may repeat an ordered attempt. No notification reports its messages, so it tries each source once.
	repeats bool
	tried   []*source
}

// watches holds the watches of a server. The zero value is empty.
type watches struct {
	mu    sync.Mutex
	byKey map[watchKey]*watch
}

// join returns the watch of a receive, which it creates if necessary.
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
			return nil, refuse(pb.Code_TOO_MANY_REQUESTS, "this server waits for %d subscriptions: use another server, or fewer groups and filters", maxWatches)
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

// followLocked makes the sources those of a route. A new source begins with a pop, which also sets where a new group starts.
func (w *watch) followLocked(route *topicRoute) {
	if route == w.route {
		return
	}
	old := w.sources
	w.route, w.sources = route, nil
	for _, g := range route.groups {
		if g.read == 0 || g.master == nil {
			continue
		}
		if i := slices.IndexFunc(old, func(s *source) bool { return s.master.name == g.name && s.master.addr == g.master.addr }); i >= 0 {
			w.sources = append(w.sources, old[i])
		} else {
			w.sources = append(w.sources, &source{master: g.master, credit: 1})
		}
	}
}

// claim returns the sources that may have messages in turn, or nil, and starts the missing notifications. The caller must pop from the
// source and call popped. claim returns an error if all brokers have refused the receive.
func (w *watch) claim(route *topicRoute, v *visit) (claimed *source, err error) {
	if !slices.ContainsFunc(route.groups, func(g brokerGroup) bool { return g.read > 0 }) {
		return nil, errNotReadable
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.followLocked(route)
	if len(w.sources) > 0 && !slices.ContainsFunc(w.sources, func(s *source) bool { return !s.refusedSince(v.began) }) {
		return nil, w.sources[0].err
	}
	first := w.turn
	for i := range w.sources {
		at := (first + i) % len(w.sources)
		s := w.sources[at]
		owed := v.repeats && s.err == nil && !s.slow && !slices.Contains(v.tried, s)
		if claimed == nil && (s.credit > 0 || owed) {
			claimed, w.turn = s, at+1
			if s.credit, s.pops = max(s.credit-1, 0), s.pops+1; owed {
				v.tried = append(v.tried, s)
			}
		}
		// The receive may end at another source, and be the last one. Then this broker must still count the lag of the group.
		if !s.asked && s != claimed {
			s.watched = true
			w.notify(w, s, false, 0)
		}
		if s.asked = true; s.credit > 0 {
			w.signal()
		} else if s.pops == 0 && !s.watched {
			s.watched = true
			w.notify(w, s, s.err == nil, w.pause(s))
		}
	}
	return claimed, nil
}

// pause returns the shortest time until the next pop at a source. A broker may fail, or report messages and yet give none, so the pause
// grows to 256 ms. With a filter such misses are normal, and must not delay a matching message by much.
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

// refusedSince reports whether the broker has answered with an error that a new master would not cure.
func (s *source) refusedSince(t time.Time) bool {
	_, answered := errors.AsType[*protocol.Error](s.err)
	return answered && !repeatable(s.err) && !s.failedAt.Before(t)
}

// failure returns the error for a receive that ends without messages: a refusal of any broker, or a failure of all. Otherwise it returns nil.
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
	if s.pops, s.slow = s.pops-1, false; found {
		s.credit, s.misses, s.err = min(s.credit+2, maxCredit), 0, nil
	} else {
		s.missed(err)
	}
	w.signal()
}

// missed records a request without messages. err may be nil.
func (s *source) missed(err error) {
	s.credit, s.misses, s.err, s.failedAt = 0, s.misses+1, err, time.Now()
}

// stalled keeps further pops from a source until one of those in progress ends.
func (w *watch) stalled(s *source) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if s.pops > 0 {
		s.credit, s.slow = 0, true
	}
}

// notified records the end of a notification. err is nil if the broker has responded.
func (w *watch) notified(s *source, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if s.watched = false; err == nil {
		s.credit = max(s.credit, 1)
	} else {
		s.missed(err)
	}
	w.signal()
}
