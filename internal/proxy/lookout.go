// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

// A simple consumer asks for its topics in turn, and each receive waits at one topic. So while a receive waits, notifications watch the
// client's other topics. If one of them has messages, the receive ends without any, and the client moves on.
//
// These notifications name the client, so it counts as a member that waits at each of its topics. That is intended: it comes within
// a few round trips, and the first client to arrive must not take the messages of all.

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	maxLookedAt = 64 // topics that one receive watches: those that follow its own in the client's list
	// lookPause is the shortest time between two notifications of a master that report nothing, and the longest lookout.delay.
	lookPause = time.Second
	// lookAgain is the time after which the masters of a topic are looked up again although no notification has ended. It is also the
	// pause after a master has let no further notification wait.
	lookAgain = 5 * time.Second
	// maxLooks limits the notifications of all lookouts. A client that gets none waits at its topic for the whole time.
	maxLooks = 20_000
)

// lookout watches the topics of a simple consumer. Notifications cannot be canceled, so its receives share them.
type lookout struct {
	mu            sync.Mutex
	subscriptions []*protocol.SubscriptionData
	watched       map[watchedTopic]bool // a goroutine is asking there
	covered       map[string]time.Time  // by topic: until when no master is to be looked up
	found         chan struct{}         // has an element if a topic has messages
	turns         int                   // receives that it has ended since the client last got a message
}

// watchedTopic is a topic at a master.
type watchedTopic struct{ topic, addr string }

// lookoutOf returns the lookout of a client that has subscribed to several topics in a group, and otherwise nil.
func (all *sessions) lookoutOf(id, group string) *lookout {
	all.mu.RLock()
	defer all.mu.RUnlock()
	s := all.byID[id]
	if s == nil || s.consumer == nil || s.consumer.group != group || len(s.consumer.subscriptions) < 2 {
		return nil
	}
	l := &s.lookout
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.found == nil {
		l.found, l.watched, l.covered = make(chan struct{}, 1), map[watchedTopic]bool{}, map[string]time.Time{}
	}
	l.subscriptions = s.consumer.subscriptions
	if len(l.covered) > len(l.subscriptions) { // The client has left some topics.
		clear(l.covered)
	}
	return l
}

// delay returns how long a receive waits before it watches the other topics. That is 0 unless the client has been sent through all its
// topics in vain, for example because it no longer reads the one with the messages. l may be nil.
func (l *lookout) delay() time.Duration {
	if l == nil {
		return 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	rounds := l.turns / len(l.subscriptions)
	if rounds == 0 || l.turns%len(l.subscriptions) != 0 {
		return 0
	}
	return min(4*time.Millisecond<<min(rounds, 8), lookPause)
}

// turned notes that a receive has ended because of another topic.
func (l *lookout) turned() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.turns++
}

// received notes that the client has got a message. l may be nil.
func (l *lookout) received() {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.turns = 0
}

// lookOut watches the other topics of a receive's client. The result gets an element when one of them has messages. It is nil if the
// client has no other topics.
func (s *service) lookOut(r *receiving) <-chan struct{} {
	l := r.lookout
	if l == nil {
		return nil
	}
	if s.looks.hasRoom(r.pop.ConsumerGroup, maxLooks) {
		for _, other := range l.cover(r.pop.Topic) {
			s.tasks.start(func(ctx context.Context) { s.lookAtTopic(ctx, r, other) })
		}
	}
	return l.found
}

// cover returns the topics besides own at which a notification may be missing, and counts them as covered.
func (l *lookout) cover(own string) (open []*protocol.SubscriptionData) {
	l.mu.Lock()
	defer l.mu.Unlock()
	all, now := l.subscriptions, time.Now()
	at := slices.IndexFunc(all, func(d *protocol.SubscriptionData) bool { return d.Topic == own })
	for i := range min(len(all), maxLookedAt) {
		if other := all[(at+1+i)%len(all)]; other.Topic != own && !now.Before(l.covered[other.Topic]) {
			l.covered[other.Topic] = now.Add(lookAgain)
			open = append(open, other)
		}
	}
	return open
}

// uncover has the masters of a topic looked up again after lookPause, because some are not known.
func (l *lookout) uncover(topic string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, covered := l.covered[topic]; covered {
		l.covered[topic] = time.Now().Add(lookPause)
	}
}

// begin reports whether the caller is to watch a place, because nobody else does. It must call end then.
func (l *lookout) begin(at watchedTopic) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	free := !l.watched[at]
	l.watched[at] = true
	return free
}

func (l *lookout) end(at watchedTopic) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.watched, at)
	delete(l.covered, at.topic)
}

// lookAtTopic has the masters of another topic watched for the client of a receive.
func (s *service) lookAtTopic(ctx context.Context, r *receiving, other *protocol.SubscriptionData) {
	l := r.lookout
	if !s.sessions.guard.May(r.from.forGuard(), auth.Sub, auth.Topic, other.Topic) {
		return
	}
	next := &receiving{from: r.from, pop: protocol.PopHeader{
		ConsumerGroup: r.pop.ConsumerGroup, Topic: other.Topic, Order: r.pop.Order, ExpType: other.ExpressionType, Exp: other.SubString,
	}}
	route, err := s.cluster.routes.Get(ctx, other.Topic, recent)
	if err != nil {
		l.uncover(other.Topic)
		return
	}
	group, err := s.cluster.groups.Get(ctx, groupKey{r.pop.ConsumerGroup, r.pop.Topic}, recent)
	if err != nil || s.identify(next, group) != nil {
		l.uncover(other.Topic)
		return
	}
	key := next.watchKey()
	for _, g := range route.groups {
		switch {
		case g.read == 0:
		case g.master == nil:
			l.uncover(other.Topic)
		case l.begin(watchedTopic{other.Topic, g.master.addr}):
			s.tasks.start(func(ctx context.Context) { s.lookAtMaster(ctx, l, &key, g.master) })
		}
	}
}

// lookAtMaster sends one notification, and reports messages to the receive that waits.
func (s *service) lookAtMaster(ctx context.Context, l *lookout, key *watchKey, master *remote) {
	at := watchedTopic{key.topic, master.addr}
	if !s.looks.take(key.group, 1, maxLooks) {
		l.end(at)
		return
	}
	began := time.Now()
	resp, _ := s.notification(ctx, key, master, true) // A receive from the topic reports the error.
	answer := answerOf(resp)
	if answer.PollingFull {
		sleep.For(ctx, lookAgain)
	} else if !answer.HasMessage {
		sleep.For(ctx, lookPause-time.Since(began))
	}
	s.looks.release(key.group, 1)
	l.end(at)
	if answer.HasMessage {
		select {
		case l.found <- struct{}{}:
		default:
		}
	}
}
