// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/store/consumequeue"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// damageLog counts the damage that readers detect, and logs each place at most once in a while.
type damageLog struct {
	logger *slog.Logger
	owner  State
	path   func(physical int64) string // of the log file that holds an offset
	count  atomic.Int64

	mu       vsync.Mutex
	since    time.Time                // start of the current damageInterval
	logged   map[damagePlace]struct{} // since then
	unlogged int                      // places since then that were not logged
}

// damagePlace is a physical offset in the log, or the number of a unit in a queue.
type damagePlace struct {
	queue    *consumequeue.Queue // nil: in the log
	position int64
}

const (
	damageInterval = time.Minute // after which a place is logged again
	maxDamageLines = 64          // places logged in one interval
)

// record logs a damaged message. u is its unit in q. q is nil if the message was not read from a queue.
func (d *damageLog) record(q *queue, u consumequeue.Unit, err error) {
	if !d.add(damagePlace{nil, u.PhysicalOffset}) {
		return
	}
	log := d.logger.With("file", d.path(u.PhysicalOffset), "offset", u.PhysicalOffset, "size", u.Size, "err", err)
	if q != nil {
		log = log.With("topic", q.name().Topic, "queue", q.name().QueueID)
	}
	log.Error("message is damaged and skipped; stop the broker and run 'goddard verify' to find all damage")
}

// unit logs a damaged unit of a queue, by its number.
func (d *damageLog) unit(q *consumequeue.Queue, n int64, err error) {
	if !d.add(damagePlace{q, n}) {
		return
	}
	path, at := q.FilePosition(n)
	d.logger.Error("consume queue entry is damaged, and its message skipped; stop the broker and run 'goddard verify' to find all damage",
		"topic", q.Name().Topic, "queue", q.Name().ID, "file", path, "offset", at, "entry", n, "err", err)
}

// skipped tells the owner that a reader has skipped the offsets [from, to) of a queue.
func (d *damageLog) skipped(q *queue, from, to int64) {
	d.owner.Unreadable(Removal{Topic: q.name().Topic, QueueID: q.name().QueueID, From: from, To: to})
}

// add counts damage and reports whether to log it.
func (d *damageLog) add(place damagePlace) bool {
	d.count.Add(1)
	d.mu.Lock()
	defer d.mu.Unlock()
	if now := time.Now(); now.Sub(d.since) > damageInterval {
		if d.unlogged > 0 {
			d.logger.Error("further damage was found but not logged", "reads", d.unlogged, "interval", now.Sub(d.since).Round(time.Second))
		}
		d.since, d.unlogged = now, 0
		d.logged = make(map[damagePlace]struct{})
	}
	if _, ok := d.logged[place]; ok {
		return false
	}
	if len(d.logged) >= maxDamageLines {
		d.unlogged++
		return false
	}
	d.logged[place] = struct{}{}
	return true
}
