// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package dedup

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/deferred/relocate"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ErrUnconfirmed is returned by Verify if a message that may be the first one is in the log, but not committed in time. All clients repeat a send
// after its code.
var ErrUnconfirmed = &protocol.Error{Code: protocol.ServiceNotAvailable,
	Remark: "an earlier send of this message still waits for the disk or for the other brokers of the group: send it again"}

var errUndecided = &protocol.Error{Code: protocol.SystemError,
	Remark: "another message with these keys belongs to a transaction that has not ended: send this one again when it has"}

// commitPoll is how often a duplicate looks whether the first message is committed. Few duplicates arrive that early, and so new messages
// pay nothing for a notification.
const commitPoll = 2 * time.Millisecond

// Verify finds out which suspects of Append are duplicates, and removes them from the send. It waits until the deadline for the window to be
// loaded, and for first messages to be committed. If the deadline is zero, it returns ErrWouldBlock instead of waiting or reading files.
func (w *Windows) Verify(s *Send, deadline time.Time) error {
	win, err := w.awaitLoaded(s.topic, deadline)
	if win == nil {
		return err
	}
	for i := range s.items {
		it := &s.items[i]
		if it.suspect < 0 {
			continue
		}
		if err := w.verify(win, s, it, deadline); err != nil {
			return err
		}
		it.suspect, it.cleared = -1, it.suspect
	}
	s.removeDuplicates()
	if s.fresh == 0 {
		w.mu.Lock()
		defer w.mu.Unlock()
		win.counts.duplicates += int64(len(s.items))
	}
	return nil
}

// awaitLoaded returns the window of a topic when it is loaded, or nil if there is none.
func (w *Windows) awaitLoaded(name string, deadline time.Time) (*window, error) {
	for {
		w.mu.Lock()
		win := w.windowLocked(name)
		w.mu.Unlock()
		if win == nil || win.isLoaded() {
			return win, nil
		}
		background.Notify(w.wake) // the broker may just have become the master
		if deadline.IsZero() {
			return nil, ErrWouldBlock
		}
		left := time.Until(deadline)
		if left <= 0 {
			return nil, protocol.Errorf(protocol.ServiceNotAvailable, "the deduplication window of topic %s is being read from the log: send again", name)
		}
		select {
		case <-win.loaded:
		case <-time.After(min(left, followInterval)): // the window may be replaced meanwhile
		}
	}
}

// verify checks whether a new message is a duplicate of the earlier record that the window has for its hash
// (it.suspect). If so, verify sets it.first to describe that record, and the response is built from it.first.
//
// The message is a duplicate only if the earlier record meets three conditions:
//   - It is committed.
//   - It is within the deduplication window.
//   - It has the same identity, and not only the same hash.
func (w *Windows) verify(win *window, s *Send, it *item, deadline time.Time) error {
	status, err := w.awaitCommit(it.suspect, deadline)
	if err == nil && deadline.IsZero() && !w.d.Store.RecordInMemory(it.suspect) {
		return ErrWouldBlock
	}
	var r message.Record
	if err == nil {
		_, err = w.d.Store.ViewRecord(nil, it.suspect, &r)
	}
	if errors.Is(err, store.ErrNoMessage) { // its write has failed, retention has removed it, or it is damaged
		return nil
	} else if err != nil {
		return err
	}
	var stored identity
	sent := relocate.FirstRecord(&r)
	stored.readRecord(s.byKey, sent)
	if string(sentTo(&r)) != s.topic || w.d.Now().UnixMilli()-sent.StoreTimestamp > win.Window.Milliseconds() || !it.repeats(&stored) {
		return nil
	}
	if it.half {
		switch pending, newest := w.d.Pending(&r); {
		case pending && !bytes.Equal(it.id, stored.id): // each producer would end the transaction of the other
			return errUndecided
		case !pending && !w.committed(win, newest):
			return nil
		}
	}
	if it.first, err = firstOf(sent, stored.id); err != nil {
		return err
	}
	s.fresh--
	s.status = max(s.status, status)
	return nil
}

// awaitCommit waits until the record at a physical offset is committed, and returns what its sender would be told now.
func (w *Windows) awaitCommit(offset int64, deadline time.Time) (store.Status, error) {
	for {
		status, err := w.d.Store.Outcome(offset)
		switch {
		case !errors.Is(err, store.ErrNotReleased):
			return status, err
		case deadline.IsZero():
			return status, ErrWouldBlock
		case time.Now().After(deadline):
			return status, ErrUnconfirmed
		}
		time.Sleep(commitPoll)
	}
}

// committed reports whether the transaction of the half message at a physical offset was committed.
func (w *Windows) committed(win *window, half int64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	offset, ok := win.table.get(commitHash(half))
	return ok && offset == half
}

func firstOf(r *message.Record, id []byte) (*First, error) {
	first := &First{StoreHost: r.StoreHost, PhysicalOffset: r.PhysicalOffset, QueueID: r.QueueID, QueueOffset: r.QueueOffset, ID: string(id)}
	if !waits(r) {
		return first, nil
	}
	text, _ := message.FindProperty(r.Properties, message.PropRealQueueID)
	queue, err := strconv.ParseInt(string(text), 10, 32)
	first.QueueID = int32(queue)
	if err == nil && string(r.Topic) == protocol.TopicWheelTimer {
		text, _ = message.FindProperty(r.Properties, message.PropTimerOutMs)
		first.Slot, err = strconv.ParseInt(string(text), 10, 64)
	}
	if err != nil {
		return nil, fmt.Errorf("read the first message at physical offset %d: %w", r.PhysicalOffset, err)
	}
	return first, nil
}
