// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

import (
	"time"

	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// LockLife is the default time after which a queue lock expires if it is not renewed. Clients renew locks every 20 s and
// trust them for 30 s, so it must be longer (rocketmq.broker.rebalance.lockMaxLiveTime).
const LockLife = 60 * time.Second

// maxLocks is the number of queues that can be locked at the same time, in all groups together.
const maxLocks = 200_000

// Locks holds the queue locks of ordered consumers: while a client holds the lock of a queue, no other member of its group
// consumes it. A lock ends when its owner releases it or does not renew it in time. It outlives the owner's connection,
// because the client may still be consuming. The owner need not be a member: after a restart of the broker, clients renew
// their locks before their next heartbeat.
type Locks struct {
	life func() time.Duration
	// Record is called with each change, for Apply at the slaves, in the order of the changes. It must neither block nor use the locks.
	// nil: changes are not recorded.
	Record func(c LockChange)

	mu     vsync.Mutex
	groups map[string]map[protocol.MessageQueue]lock
	count  int // of all groups
	swept  time.Time
}

type lock struct {
	client string
	taken  time.Time
}

// NewLocks returns a Locks without locks. life returns the time after which a lock expires.
func NewLocks(life func() time.Duration) *Locks {
	return &Locks{life: life, groups: map[string]map[protocol.MessageQueue]lock{}}
}

func (l *Locks) expired(k lock, now time.Time) bool { return now.Sub(k.taken) > l.life() }

// Lock locks queues for a client, or renews its locks. It returns the queues that the client has locked now, in the given
// order.
func (l *Locks) Lock(group, client string, queues []protocol.MessageQueue, now time.Time) []protocol.MessageQueue {
	held := make([]protocol.MessageQueue, 0, len(queues))
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sweepLocked(now)
	for _, q := range queues {
		old, ok := l.groups[group][q]
		if ok && old.client != client && !l.expired(old, now) || !ok && l.count >= maxLocks {
			continue
		}
		if !ok {
			l.count++
		}
		if l.groups[group] == nil {
			l.groups[group] = map[protocol.MessageQueue]lock{}
		}
		l.groups[group][q] = lock{client, now}
		held = append(held, q)
	}
	l.recordLocked(LockChange{Group: group, Client: client, Locked: held})
	return held
}

// Unlock removes the locks of a client. Locks of other clients stay.
func (l *Locks) Unlock(group, client string, queues []protocol.MessageQueue) {
	l.mu.Lock()
	defer l.mu.Unlock()
	locks := l.groups[group]
	var unlocked []protocol.MessageQueue // clients can send any others
	for _, q := range queues {
		if old, ok := locks[q]; ok && old.client == client {
			delete(locks, q)
			l.count--
			unlocked = append(unlocked, q)
		}
	}
	if len(locks) == 0 {
		delete(l.groups, group)
	}
	l.recordLocked(LockChange{Group: group, Client: client, Unlocked: unlocked})
}

// Holder returns the client that has locked a queue, or "".
func (l *Locks) Holder(group string, queue protocol.MessageQueue, now time.Time) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if k, ok := l.groups[group][queue]; ok && !l.expired(k, now) {
		return k.client
	}
	return ""
}

// Ordered reports whether a group consumes in order, because one of its members holds a lock. If members is nil, any lock
// counts, as in RocketMQ.
func (l *Locks) Ordered(group string, members *Consumers, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, k := range l.groups[group] {
		if l.expired(k, now) {
			continue
		}
		if members == nil {
			return true
		}
		if _, ok := members.Find(k.client); ok {
			return true
		}
	}
	return false
}

// Len returns the number of locks, including some that have expired.
func (l *Locks) Len() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.count
}

// sweepLocked removes expired locks from time to time, because clients may send any names.
func (l *Locks) sweepLocked(now time.Time) {
	if now.Sub(l.swept) < l.life() {
		return
	}
	l.swept = now
	for group, locks := range l.groups {
		for q, k := range locks {
			if l.expired(k, now) {
				delete(locks, q)
				l.count--
			}
		}
		if len(locks) == 0 {
			delete(l.groups, group)
		}
	}
}
