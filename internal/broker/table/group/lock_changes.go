// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// LockChange is the content of a state record: the queues that a client has locked, or not any longer.
type LockChange struct {
	Group    string                  `json:"group"`
	Client   string                  `json:"client"`
	Locked   []protocol.MessageQueue `json:"locked"`
	Unlocked []protocol.MessageQueue `json:"unlocked"`
}

func (l *Locks) recordLocked(c LockChange) {
	if l.Record != nil && len(c.Locked)+len(c.Unlocked) > 0 {
		l.Record(c)
	}
}

// Apply applies a change of the master to the locks of a slave. A lock lasts from now on: so it ends later than at the master, never
// earlier.
func (l *Locks) Apply(c *LockChange, now time.Time) {
	l.Unlock(c.Group, c.Client, c.Unlocked)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sweepLocked(now)
	for _, q := range c.Locked {
		if l.groups[c.Group] == nil {
			l.groups[c.Group] = map[protocol.MessageQueue]lock{}
		}
		if _, ok := l.groups[c.Group][q]; !ok {
			l.count++
		}
		l.groups[c.Group][q] = lock{c.Client, now}
	}
}

// All returns all locks, for Restore.
func (l *Locks) All(now time.Time) []LockChange {
	all, _ := l.part("", math.MaxInt, now)
	return all
}

// A part of the locks ends behind the lock with which it has so many bytes, so that it fits into a response: in JSON, each byte of a name can
// become 6.
const (
	partBytes = protocol.MaxBody / 8
	lockBytes = 20 // of a lock, without names
)

// Part returns a part of the locks for Restore, which begins behind a key. next is the last key in it, or "" if nothing follows.
func (l *Locks) Part(after string, now time.Time) (part []LockChange, next string) {
	return l.part(after, partBytes, now)
}

func (l *Locks) part(after string, most int, now time.Time) (part []LockChange, next string) {
	type held struct {
		key, group, client string
		queue              protocol.MessageQueue
	}
	var all []held
	l.mu.Lock()
	for group, locks := range l.groups {
		for q, k := range locks {
			key := group + "@" + q.Topic + "@" + strconv.Itoa(int(q.QueueID)) + "@" + q.BrokerName
			if key > after && !l.expired(k, now) {
				all = append(all, held{key, group, k.client, q})
			}
		}
	}
	l.mu.Unlock()
	slices.SortFunc(all, func(a, b held) int { return strings.Compare(a.key, b.key) })
	part = []LockChange{}
	changes, size := map[[2]string]int{}, 0 // indexes in part, by group and client
	for i := range all {
		h := &all[i]
		if size >= most {
			return part, all[i-1].key
		}
		size += len(h.key) + len(h.client) + lockBytes
		at, ok := changes[[2]string{h.group, h.client}]
		if !ok {
			at = len(part)
			changes[[2]string{h.group, h.client}] = at
			part = append(part, LockChange{Group: h.group, Client: h.client})
		}
		part[at].Locked = append(part[at].Locked, h.queue)
	}
	return part, ""
}

// Restore replaces the locks of a slave by those of its master.
func (l *Locks) Restore(all []LockChange, now time.Time) {
	l.mu.Lock()
	clear(l.groups)
	l.count = 0
	l.mu.Unlock()
	for i := range all {
		l.Apply(&all[i], now)
	}
}
