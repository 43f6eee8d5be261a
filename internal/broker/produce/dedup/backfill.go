// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package dedup

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// A new window gets the earlier messages of its topic through the consume queues, the newest first, until its time or the limit of entries is
// reached. Waiting and recalled messages are in the queues of system topics. All topics share those, so of a waiting message of another
// topic the properties are read, too.

// filling is a window whose entries are being collected.
type filling struct {
	*window
	entries []entry // the newest first
	dropped int64   // ms; time of the newest entry that was dropped because of the limit. 0: none
}

// collection collects the entries of several windows.
type collection struct {
	store  *store.Store
	all    []*filling
	open   map[string]*filling // by topic: the windows that take older entries
	room   int                 // for further entries
	buffer []byte
}

// blockRecords is the number of records that are read in the order of the log, which lets the system read ahead.
const blockRecords = 4096

// backfill adds the released records between window.next and a physical offset to windows. After an error, the windows are unchanged.
func (w *Windows) backfill(ctx context.Context, windows []*window, end int64) error {
	c := collection{store: w.d.Store, open: map[string]*filling{}, room: w.d.Limit()}
	queues, begin := newestFirst{store: c.store}, end
	for _, win := range windows {
		if win.next < end {
			f := &filling{window: win}
			c.all, c.open[win.topic], begin = append(c.all, f), f, min(begin, win.next)
			queues.add(win.topic, end, func(offset int64) bool { return offset >= f.next && f.dropped == 0 })
		}
	}
	if len(c.all) == 0 {
		return nil
	}
	for _, topic := range waitingTopics {
		queues.add(topic, end, func(offset int64) bool { return offset >= begin && len(c.open) > 0 })
	}
	for len(queues.cursors) > 0 || queues.err != nil {
		block := queues.take(min(blockRecords, w.d.Limit()+1))
		if err := cmp.Or(queues.err, ctx.Err(), c.read(block)); err != nil {
			return err
		}
	}
	for _, f := range c.all {
		for _, e := range slices.Backward(f.entries) {
			w.put(f.window, e)
		}
		if f.next = end; f.dropped > w.d.Now().Add(-f.Window).UnixMilli() {
			w.mu.Lock()
			w.forgetLocked(f.window, f.dropped)
			w.mu.Unlock()
		}
	}
	return nil
}

// read collects the entries of some records, the newest first.
func (c *collection) read(block []place) error {
	owners, entries := make([]*filling, len(block)), make([]entry, len(block))
	var r message.Record
	for i, p := range slices.Backward(block) {
		f, err := c.record(p, &r)
		if err != nil && !errors.Is(err, store.ErrNoMessage) { // that record is damaged, or has just expired
			return err
		}
		if err != nil || f == nil {
			continue
		}
		if e, ok := f.entryOf(&r); ok {
			owners[i], entries[i] = f, e
		}
	}
	for i, f := range owners {
		if f != nil && f.dropped == 0 {
			c.add(f, entries[i])
		}
	}
	return nil
}

// record reads a record into r if a window needs the record, and returns that window.
func (c *collection) record(p place, r *message.Record) (f *filling, err error) {
	if f = c.open[p.topic]; slices.Contains(waitingTopics, p.topic) {
		if c.buffer, err = c.store.ReadProperties(c.buffer, p.offset, r); err != nil {
			return nil, err
		}
		f = c.open[string(sentTo(r))]
	}
	if f == nil || p.offset < f.next {
		return nil, nil
	}
	c.buffer, err = c.store.ReadRecord(c.buffer[:0], p.offset, r)
	return f, err
}

// add appends an entry. Without room, the largest window loses its oldest entry and takes no more.
func (c *collection) add(f *filling, e entry) {
	if f.entries = append(f.entries, e); c.room > 0 {
		c.room--
		return
	}
	largest := slices.MaxFunc(c.all, func(a, b *filling) int { return cmp.Compare(len(a.entries), len(b.entries)) })
	last := len(largest.entries) - 1
	largest.entries, largest.dropped = largest.entries[:last], max(largest.entries[last].at, 1)
	delete(c.open, largest.topic)
}
