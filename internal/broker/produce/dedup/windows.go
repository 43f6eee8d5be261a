// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package dedup

import (
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Deps holds the dependencies of Windows. All fields are required, and none of the functions may block.
type Deps struct {
	Logger *slog.Logger
	Store  *store.Store
	Topics *topic.Table
	Now    func() time.Time // returns the time by the clock that sets the store times of messages
	Limit  func() int       // returns the maximum number of entries in all windows together
	// IsMaster reports whether this broker is the master, so that its log gets no more records from another broker.
	IsMaster func() bool
	// Pending reports whether the transaction of a half message is still open. See transaction.Manager.IsPending.
	Pending func(half *message.Record) (pending bool, newest int64)
}

// Windows holds the deduplication windows of the topics of a broker. Its methods may be called concurrently. It accepts
// sends only while Run is running.
type Windows struct {
	d    Deps
	wake chan struct{} // wakes Run when there is a window to load

	mu      vsync.Mutex
	byTopic map[string]*window
	size    int // is the number of entries in all windows together
}

// window is the deduplication window of one topic. It is replaced when the topic's deduplication settings change.
type window struct {
	protocol.Dedup
	topic string
	// since is topic.Config.Since, which distinguishes the topic from a deleted topic with the same name.
	since int64
	// loaded is closed when this broker is the master and the table covers its whole log. From then on, sends add their
	// entries to the table.
	loaded chan struct{}
	// next is the physical offset of the first record that is not in the table yet, or -1 if that is unknown. Only Run
	// uses this field.
	next int64

	// Windows.mu guards the following fields.
	table     table
	forgotten int64 // is the time, in milliseconds, of the newest entry that was dropped because of Deps.Limit
	counts    *counts
}

// counts holds the statistics of a topic. They are kept when a change of the settings replaces the topic's window.
type counts struct {
	duplicates, shrinks int64
	shrunk              faultlog.Fault
}

// New returns empty windows for the topics that exist now. The caller reports later changes of topics with Changed.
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

// windowLocked returns the window of a topic, or nil if the topic has no deduplication. It creates, replaces or removes
// the window if the topic's settings have changed.
func (w *Windows) windowLocked(name string) *window {
	t := w.d.Topics.Get(name)
	old := w.byTopic[name]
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
		Dedup:  t.Dedup,
		topic:  t.TopicName,
		since:  t.Since,
		loaded: make(chan struct{}),
		next:   -1,
		table:  newTable(t.Dedup.Window),
		counts: new(counts),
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

// generationsInLimit is the minimum number of generations that it takes to reach Deps.Limit. A generation is a set of
// entries that are dropped together. So a window loses at most a quarter of the limit when it drops a generation.
const generationsInLimit = 4

// putLocked adds an entry to a window. at is the time of the entry in milliseconds. If all windows together then exceed
// Deps.Limit, the largest window loses its oldest entries.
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

// forgetLocked records and logs that a window has lost its entries up to the time upTo, in milliseconds, because of
// Deps.Limit.
func (w *Windows) forgetLocked(win *window, upTo int64) {
	win.forgotten = max(win.forgotten, upTo)
	win.counts.shrinks++
	win.counts.shrunk.Failed(w.d.Logger, slog.LevelWarn,
		"a deduplication window is shorter than configured, and later duplicates are stored: raise dedupMaxIds, or "+
			"shorten windows",
		"topic", win.topic, "configured", win.Window, "effective", win.effective(w.d.Now().UnixMilli()), "dedupMaxIds",
		w.d.Limit())
}

func (w *Windows) expireLocked(now int64) {
	for _, win := range w.byTopic {
		w.size -= win.table.size
		win.table.expire(now)
		w.size += win.table.size
	}
}

// effective returns the real length of the window: the period before now for which the window has all messages. It is
// shorter than the configured length after entries were dropped.
func (win *window) effective(now int64) time.Duration {
	return min(win.Window, time.Duration(max(now-win.forgotten, 0))*time.Millisecond)
}

// Ended records the outcome of a transaction, and is called before that outcome is appended to the log. half is the
// physical offset of the transaction's half message. After a rollback, the same message can be sent again without
// counting as a duplicate.
func (w *Windows) Ended(name string, half int64, committed bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	win := w.windowLocked(name)
	if win == nil {
		return
	}
	if committed {
		w.putLocked(win, commitHash(half), half, w.d.Now().UnixMilli())
	} else if _, ok := win.table.get(commitHash(half)); ok { // An earlier commit could not be stored.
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
		By:              win.By(),
		WindowMillis:    win.Window.Milliseconds(),
		EffectiveMillis: win.effective(w.d.Now().UnixMilli()).Milliseconds(),
		IDs:             int64(win.table.size),
		Duplicates:      win.counts.duplicates,
		Shrinks:         win.counts.shrinks,
	}
}

// Topics returns the topics that have a window, in any order.
func (w *Windows) Topics() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Collect(maps.Keys(w.byTopic))
}
