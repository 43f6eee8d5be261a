// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package quota

import (
	"maps"
	"sync"
	"time"
)

// bucket measures one rate. It holds the allowance of one second. A request is admitted while a unit is left, and may take more than is
// left: so a message that is larger than the allowance passes, and later requests wait until the debt is paid.
type bucket struct {
	used float64 // of the allowance, at the time at
	at   time.Time
}

// wait returns the time until a request is admitted; 0 means now. A rate of 0 admits everything.
func (b *bucket) wait(rate int64, now time.Time) time.Duration {
	if rate == 0 {
		b.used = 0
		return 0
	}
	if now.After(b.at) { // concurrent requests may come in any order
		b.used, b.at = max(b.used-now.Sub(b.at).Seconds()*float64(rate), 0), now
	}
	return time.Duration(max(b.used+1-float64(rate), 0) / float64(rate) * float64(time.Second))
}

// Conn is a connection of a client. It must be comparable.
type Conn interface{ Closed() bool }

// usage is what a subject uses at this server.
type usage struct {
	mu                    sync.Mutex
	messages, bytes, read bucket
	conns                 map[Conn]struct{}
	pruned                time.Time
}

// pruneEvery limits how often refused clients make the server look through the connections of their user.
const pruneEvery = 20 * time.Millisecond

// connectLocked counts a connection, and reports whether it is within a limit.
func (u *usage) connectLocked(c Conn, limit int64, now time.Time) bool {
	if _, counted := u.conns[c]; counted {
		return true
	}
	if int64(len(u.conns)) >= limit && now.Sub(u.pruned) >= pruneEvery {
		u.pruneLocked(now)
	}
	if int64(len(u.conns)) >= limit {
		return false
	}
	if u.conns == nil {
		u.conns = map[Conn]struct{}{}
	}
	u.conns[c] = struct{}{}
	return true
}

func (u *usage) pruneLocked(now time.Time) {
	u.pruned = now
	maps.DeleteFunc(u.conns, func(c Conn, _ struct{}) bool { return c.Closed() })
}

// idle reports whether u can be forgotten: a new usage would make the same decisions.
func (u *usage) idle(q *Quota, now time.Time) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.pruneLocked(now)
	u.messages.wait(q.Messages, now)
	u.bytes.wait(q.Bytes, now)
	u.read.wait(q.ReadBytes, now)
	return u.messages.used+u.bytes.used+u.read.used == 0 && len(u.conns) == 0
}
