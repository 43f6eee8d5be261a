// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package dedup

import (
	"context"
	"log/slog"
	"math"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/deferred/relocate"
	"github.com/goddard-mq/goddard/internal/broker/deferred/transaction"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// followInterval is how often a slave adds its new records to the windows, and how often old entries are removed.
const followInterval = 500 * time.Millisecond

// Run fills the windows from the log, and removes old entries, until ctx ends.
func (w *Windows) Run(ctx context.Context) error {
	var unreadable faultlog.Fault
	for ctx.Err() == nil {
		loading, exist := w.unloaded()
		if err := w.load(ctx, loading); err != nil {
			unreadable.FailedBecause(w.d.Logger, slog.LevelError, "cannot read the log for the deduplication windows; their topics accept no messages until that works", err)
		} else {
			unreadable.Resolved(w.d.Logger, "the log is read again for the deduplication windows")
		}
		pause := followInterval
		if !exist {
			pause = math.MaxInt64
		}
		background.Wait(ctx, pause, w.wake)
	}
	return nil
}

// unloaded removes old entries, and returns the windows that are not loaded. exist is false if there are no windows at all.
func (w *Windows) unloaded() (loading map[string]*window, exist bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.expireLocked(w.d.Now().UnixMilli())
	loading = map[string]*window{}
	for name := range w.byTopic {
		if win := w.windowLocked(name); win != nil && !win.isLoaded() {
			loading[name] = win
		}
	}
	return loading, len(w.byTopic) > 0
}

// load adds the records to windows that they lack. A slave reads only what is committed, because the rest may be replaced. A master reads
// everything, which completes the windows.
func (w *Windows) load(ctx context.Context, loading map[string]*window) error {
	if len(loading) == 0 {
		return nil
	}
	master, end := w.d.IsMaster(), w.d.Store.Readable()
	if master {
		w.d.Store.Drain() // what was sent while the topic had other settings
		end = w.d.Store.LogEnd()
	}
	if err := w.begin(ctx, loading, end); err != nil {
		return err
	}
	from := end
	for _, win := range loading {
		from = min(from, win.next)
	}
	if from < end {
		err := w.d.Store.EachRecord(from, func(r *message.Record) bool {
			if r.PhysicalOffset >= end {
				return false
			}
			if win := loading[string(sentTo(r))]; win != nil && r.PhysicalOffset >= win.next {
				w.add(win, r)
				win.next = r.PhysicalOffset + int64(r.Size)
			}
			return ctx.Err() == nil
		})
		if err != nil {
			return err
		}
	}
	if ctx.Err() != nil {
		return nil
	}
	for _, win := range loading {
		win.next = max(win.next, end)
		if master {
			close(win.loaded)
		}
	}
	return nil
}

// begin fills the windows that have nothing yet from the consume queues, so that only the end of the log remains to be read.
func (w *Windows) begin(ctx context.Context, loading map[string]*window, end int64) error {
	var fresh []*window
	starts := map[time.Duration]int64{}
	for _, win := range loading {
		if win.next >= 0 {
			continue
		}
		if _, ok := starts[win.Window]; !ok {
			start, err := w.startAt(w.d.Now().Add(-win.Window).UnixMilli(), end)
			if err != nil {
				return err
			}
			starts[win.Window] = start
		}
		fresh = append(fresh, win)
	}
	for _, win := range fresh {
		win.next = max(starts[win.Window], win.since)
	}
	if err := w.backfill(ctx, fresh, min(end, w.d.Store.Released())); err != nil && ctx.Err() == nil {
		w.d.Logger.Warn("the deduplication windows are read from the log of all topics, which takes longer", "err", err)
	}
	return nil
}

// searchPrecision is how many bytes of older records may follow the result of startAt.
const searchPrecision = 1 << 20

// startAt returns the physical offset of a record before which all are older than a time in ms.
func (w *Windows) startAt(ms, end int64) (int64, error) {
	low, _ := w.d.Store.LogRange()
	for high, middle := end, low; high-low > searchPrecision; middle = low + (high-low)/2 { // the whole log may be younger
		old := int64(-1)
		err := w.d.Store.EachRecord(middle, func(r *message.Record) bool {
			if r.StoreTimestamp < ms && r.PhysicalOffset < end {
				old = r.PhysicalOffset
			}
			return false
		})
		switch {
		case err != nil:
			return 0, err
		case old < 0:
			high = middle
		default:
			low = old
		}
	}
	return low, nil
}

// entry is what a record adds to a table.
type entry struct {
	hash       uint64
	offset, at int64 // physical offset, and store time in ms
}

// entryOf returns the entry for a record of the topic. ok is false if the record does not count.
func (win *window) entryOf(r *message.Record) (e entry, ok bool) {
	offset, ok := transaction.CommittedHalf(r)
	hash := commitHash(offset)
	if !ok || (waits(r) && string(r.Topic) != protocol.TopicWheelTimer) {
		var id identity
		sent := relocate.FirstRecord(r)
		hash, ok = id.readRecord(win.ByKey, sent)
		current := sent.PhysicalOffset >= win.since && r.StoreTimestamp-sent.StoreTimestamp <= win.Window.Milliseconds()
		offset, ok = r.PhysicalOffset, ok && current && !byBroker(sent)
	}
	return entry{hash, offset, r.StoreTimestamp}, ok
}

// add adds the message of a record to the window of its topic.
func (w *Windows) add(win *window, r *message.Record) {
	if e, ok := win.entryOf(r); ok {
		w.put(win, e)
	}
}

func (w *Windows) put(win *window, e entry) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.byTopic[win.topic] == win {
		w.putLocked(win, e.hash, e.offset, e.at)
	}
}

// movedWait is how long Moved waits for windows that are being loaded.
const movedWait = 10 * time.Second

// Moved makes the windows of a master refer to the copies of waiting messages: a number of records from a physical offset on. It blocks.
func (w *Windows) Moved(first int64, count int) {
	if len(w.Topics()) == 0 {
		return
	}
	deadline := time.Now().Add(movedWait)
	var r message.Record
	var buffer []byte
	for at := first; count > 0; at, count = at+int64(r.Size), count-1 {
		var win *window
		var err error
		if buffer, err = w.d.Store.ReadRecord(buffer[:0], at, &r); err == nil {
			win, err = w.awaitLoaded(string(sentTo(&r)), deadline)
		}
		if err != nil {
			w.d.Logger.Warn("duplicates of some waiting messages are not detected until the next start", "physical_offset", at, "err", err)
			return
		}
		if win != nil {
			w.add(win, &r)
		}
	}
}
