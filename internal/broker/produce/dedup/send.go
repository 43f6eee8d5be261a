// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package dedup

import (
	"errors"
	"net/netip"

	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Send is a message or a batch on its way through a window. It can be reused after Reset, and then allocates only to sort keys. The
// calls are Read, then Windows.Append and Windows.Verify in turn, until the message is appended or Complete reports that nothing is left.
type Send struct {
	topic   string
	byKey   bool
	message *store.Message // without the duplicates that were found so far
	items   []item
	fresh   int            // items that are no duplicates so far
	status  store.Status   // the worst among the first messages
	seen    map[uint64]int // items of a batch by hash
	offsets []int64        // of the appended records
}

// item is a message of a Send.
type item struct {
	identity
	hash    uint64
	known   bool   // it has an identity
	resent  bool   // it is stored in any case
	newID   bool   // it is resent with a new id: its keys do not make it a duplicate
	suspect int64  // physical offset that the window has for the hash; -1: none
	cleared int64  // a suspect that is another message, or too old
	first   *First // not nil: it is a duplicate of a stored message
	twin    int    // not negative: it is a duplicate of this earlier item
}

func (it *item) duplicate() bool { return it.first != nil || it.twin >= 0 }

// repeats reports whether the item is a duplicate of another message of its topic.
func (it *item) repeats(o *identity) bool {
	return it.known && !it.resent && it.equal(o) && (!it.newID || it.sameContent(o))
}

// First is the stored message of which a send is a duplicate.
type First struct {
	StoreHost      netip.AddrPort
	PhysicalOffset int64
	QueueID        int32 // to which it was sent
	QueueOffset    int64
	ID             string
	Slot           int64 // TIMER_OUT_MS of a timed message; otherwise 0
}

// Read begins the send of m to a topic with a window. m is ready to be appended, and is changed if it is a batch with duplicates. sent are the
// properties as the client has sent them.
func (s *Send) Read(t *topic.Config, m *store.Message, sent []byte) {
	s.topic, s.byKey, s.message, s.status = t.TopicName, t.Dedup.ByKey, m, store.OK
	if !m.Batch {
		s.add(m.Flag, m.Body, m.Properties, sent)
		return
	}
	if s.seen == nil {
		s.seen = map[uint64]int{}
	}
	_ = message.EachBatchItem(m.Body, func(b message.BatchItem) error { // the batch was checked
		it := s.add(b.Flag, b.Body, b.Properties, b.Properties)
		if i, ok := s.seen[it.hash]; ok && it.repeats(&s.items[i].identity) {
			it.twin = i
			s.fresh--
		} else {
			s.seen[it.hash] = len(s.items) - 1
		}
		return nil
	})
	s.removeDuplicates()
}

func (s *Send) add(flag int32, body, properties, sent []byte) *item {
	s.items = append(s.items, item{suspect: -1, cleared: -1, twin: -1})
	s.fresh++
	it := &s.items[len(s.items)-1]
	it.resent, it.newID = resendOf(sent)
	it.resent = it.resent || s.message.ReconsumeTimes > 0
	it.hash, it.known = it.read(s.byKey, s.message.Topic == protocol.TopicTransHalf, flag, body, properties)
	return it
}

var storedMarks = []string{message.PropCluster, message.PropMinOffset}

// resendOf reports whether a client sends a message again on purpose, such as one that it has read from a broker: as it was, or with a new id.
func resendOf(sent []byte) (always, newID bool) {
	var v [2][]byte
	message.FindProperties(sent, storedMarks, v[:])
	newID = string(v[0]) == protocol.ResendNewID
	return v[0] != nil && !newID || v[1] != nil, newID
}

// removeDuplicates leaves only the new messages in a batch.
func (s *Send) removeDuplicates() {
	if s.fresh == 0 || s.fresh == len(s.items) {
		return
	}
	body := make([]byte, 0, len(s.message.Body))
	for i := range s.items {
		if it := &s.items[i]; !it.duplicate() {
			body = message.AppendBatchItem(body, message.BatchItem{Flag: it.flag, Body: it.body, Properties: it.properties})
		}
	}
	s.message.Body = body
}

// maxKeptItems is the size of the largest batch whose memory is reused.
const maxKeptItems = 1 << 10

// Reset ends the send, and removes all references to its message.
func (s *Send) Reset() {
	if len(s.items) > maxKeptItems {
		*s = Send{}
		return
	}
	clear(s.items)
	clear(s.seen)
	s.items, s.fresh, s.message = s.items[:0], 0, nil
}

// Complete reports whether all messages are duplicates. status is then the outcome of the send.
func (s *Send) Complete() (status store.Status, ok bool) { return s.status, s.fresh == 0 }

// Place says where a message of a send is.
type Place struct {
	First     *First // nil: among the appended messages
	Index     int    // there
	Duplicate bool
	FirstID   string // of a duplicate: the id of the message that is stored instead
}

// Places returns the place of each message, or nil if no duplicate was found so far.
func (s *Send) Places() []Place {
	if s.fresh == len(s.items) {
		return nil
	}
	places, appended := make([]Place, len(s.items)), 0
	for i := range s.items {
		switch it := &s.items[i]; {
		case it.twin >= 0:
			places[i] = places[it.twin]
			if !places[i].Duplicate {
				places[i].Duplicate, places[i].FirstID = true, string(s.items[it.twin].id)
			}
		case it.first != nil:
			places[i] = Place{First: it.first, Duplicate: true, FirstID: it.first.ID}
		default:
			places[i].Index = appended
			appended++
		}
	}
	return places
}

// Append is Store.Append, unless a message may be a duplicate. Then it returns false, waiter is not called, and Verify has to follow.
// It does not block.
func (w *Windows) Append(s *Send, waiter store.Waiter) (appended bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	win := w.windowLocked(s.topic)
	if win == nil || win.ByKey != s.byKey { // the topic was changed after the send began
		w.d.Store.Append(s.message, waiter)
		return true
	}
	if !win.isLoaded() || s.findSuspects(&win.table) {
		return false
	}
	s.offsets = s.offsets[:0]
	s.message.Offsets = &s.offsets
	w.d.Store.Append(s.message, waiter)
	if len(s.offsets) == 0 { // refused
		return true
	}
	now, offsets := w.d.Now().UnixMilli(), s.offsets
	for i := range s.items {
		if it := &s.items[i]; !it.duplicate() {
			if it.known {
				w.putLocked(win, it.hash, offsets[0], now)
			}
			offsets = offsets[1:]
		}
	}
	win.counts.duplicates += int64(len(s.items) - s.fresh)
	return true
}

// findSuspects looks the messages up, and reports whether any has to be verified.
func (s *Send) findSuspects(t *table) (found bool) {
	for i := range s.items {
		it := &s.items[i]
		if !it.known || it.resent || it.duplicate() {
			continue
		}
		if offset, ok := t.get(it.hash); ok && offset != it.cleared {
			it.suspect, found = offset, true
		}
	}
	return found
}

// ErrWouldBlock is returned by Verify if it must not block and would have to.
var ErrWouldBlock = errors.New("the send has to wait for the first message, or for the disk")
