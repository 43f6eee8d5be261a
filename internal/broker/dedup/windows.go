// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package dedup

import (
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/topic"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Deps holds the dependencies of Windows. All are required, and no function blocks.
type Deps struct {
	Logger *slog.Logger
	Store  *store.Store
	Topics *topic.Table
	Now    func() time.Time // the clock of store times
	Limit  func() int       // of the entries in all windows together
	// IsMaster reports whether the log gets no more records from another broker.
	IsMaster func() bool
	// Pending is transaction.Manager.IsPending.
	Pending func(half *message.Record) (pending bool, newest int64)
}

// Windows holds the deduplication windows of the topics of a broker. Its methods may be called concurrently. Sends are accepted only while
// Run runs.
type Windows struct {
	d    Deps
	wake chan struct{} // has an element if Run has a window to load

	mu      vsync.Mutex
	byTopic map[string]*window
	size    int // entries in all tables
}

// window is the window of one topic. It is replaced when the settings change.
type window struct {
	protocol.Dedup
	topic  string
	since  int64         // topic.Config.Since
	loaded chan struct{} // closed when the table has the whole log of a master. From then on sends add to it
	next   int64         // physical offset from which on the log is not in the table yet; -1: unknown. Used by Run only

	// Guarded by Windows.mu.
	table     table
	forgotten int64 // ms; time of the last entry that was dropped for lack of memory
	counts    *counts
}

// counts outlives a change of the settings of a topic.
type counts struct {
	duplicates, shrinks int64
	shrunk              faultlog.Fault
}

// New returns empty windows for the topics that exist now. Changed must be called for later changes.
func New(d Deps) *Windows {
	w := &Windows{d: d, wake: make(chan struct{}, 1), byTopic: map[string]*window{}}
	_, all := d.Topics.All()
	for _, t := range all {
		if t.Dedup.On() {
			w.Changed(t.TopicName)
		}
	}
	return w
}

// Changed is called after a topic was created, changed or deleted. It does not block.
func (w *Windows) Changed(name string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.windowLocked(name)
}

// windowLocked returns the window for the current settings of a topic, or nil if it has none.
func (w *Windows) windowLocked(name string) *window {
	t, old := w.d.Topics.Get(name), w.byTopic[name]
	if old != nil && t != nil && old.Dedup == t.Dedup && old.since == t.Since {
		return old
	}
	if old != nil {
		w.size -= old.table.size
		old.table = table{}
		delete(w.byTopic, name)
	}
	if t == nil || !t.Dedup.On() {
		return nil
	}
	win := &window{
		Dedup: t.Dedup, topic: t.TopicName, since: t.Since, loaded: make(chan struct{}), next: -1, table: newTable(t.Dedup.Window), counts: new(counts),
	}
	if old != nil && old.since == t.Since {
		win.counts = old.counts
	}
	w.byTopic[win.topic] = win
	background.Notify(w.wake)
	return win
}

func (win *window) isLoaded() bool {
	select {
	case <-win.loaded:
		return true
	default:
		return false
	}
}

// generationsInLimit is the least number of generations that fill the limit. So a window loses a quarter of the limit at most when it shrinks.
const generationsInLimit = 4

// putLocked adds an entry to a window at a time in ms. If there are too many, the largest window loses its oldest entries.
func (w *Windows) putLocked(win *window, hash uint64, offset, at int64) {
	limit := w.d.Limit()
	w.size -= win.table.size
	win.table.put(hash, offset, at, max(limit/generationsInLimit, 1))
	w.size += win.table.size
	if w.size > limit {
		w.shrinkLocked(limit)
	}
}

func (w *Windows) shrinkLocked(limit int) {
	now := w.d.Now().UnixMilli()
	w.expireLocked(now)
	for w.size > limit {
		var largest *window
		for _, win := range w.byTopic {
			if largest == nil || win.table.size > largest.table.size {
				largest = win
			}
		}
		w.size -= largest.table.size
		w.forgetLocked(largest, largest.table.dropOldest())
		w.size += largest.table.size
	}
}

// forgetLocked reports that a window lacks entries up to a time in ms, because of the limit.
func (w *Windows) forgetLocked(win *window, upTo int64) {
	win.forgotten = max(win.forgotten, upTo)
	win.counts.shrinks++
	win.counts.shrunk.Failed(w.d.Logger, slog.LevelWarn,
		"a deduplication window is shorter than configured, and later duplicates are stored: raise dedupMaxIds, or shorten windows",
		"topic", win.topic, "configured", win.Window, "effective", win.effective(w.d.Now().UnixMilli()), "dedupMaxIds", w.d.Limit())
}

func (w *Windows) expireLocked(now int64) {
	for _, win := range w.byTopic {
		w.size -= win.table.size
		win.table.expire(now)
		w.size += win.table.size
	}
}

// effective returns for how long before now the window has all messages.
func (win *window) effective(now int64) time.Duration {
	return min(win.Window, time.Duration(max(now-win.forgotten, 0))*time.Millisecond)
}

// Ended is called before the end of a transaction is appended, with the physical offset of its half message. A message that was rolled back
// can be sent again.
func (w *Windows) Ended(name string, half int64, committed bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	win := w.windowLocked(name)
	if win == nil {
		return
	}
	if committed {
		w.putLocked(win, commitHash(half), half, w.d.Now().UnixMilli())
	} else if _, ok := win.table.get(commitHash(half)); ok { // a commit could not be stored
		w.putLocked(win, commitHash(half), -1, w.d.Now().UnixMilli())
	}
}

// Status returns the state of the window of a topic, or nil if there is none.
func (w *Windows) Status(name string) *protocol.DedupStatus {
	w.mu.Lock()
	defer w.mu.Unlock()
	win := w.windowLocked(name)
	if win == nil {
		return nil
	}
	return &protocol.DedupStatus{
		By: win.By(), WindowMillis: win.Window.Milliseconds(), EffectiveMillis: win.effective(w.d.Now().UnixMilli()).Milliseconds(),
		IDs: int64(win.table.size), Duplicates: win.counts.duplicates, Shrinks: win.counts.shrinks,
	}
}

// Topics returns the topics that have a window, in any order.
func (w *Windows) Topics() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Collect(maps.Keys(w.byTopic))
}
