// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package producers

import (
	"bytes"
	"errors"
	"slices"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
	"github.com/goddard-mq/goddard/internal/wire/sequence"
)

// Batch is a sequenced batch that a master has received.
type Batch struct {
	Topic   string
	Since   int64 // is the physical offset at which the topic was created
	QueueID int32
	First   sequence.ID
	Body    []byte // is that of the first message
	// MayOvertake is true if the request has sequence.FieldMayOvertake.
	MayOvertake bool
	// Inline is true if Table.Admit must not block.
	Inline bool
}

// Repeat says where the first messages of a batch are stored already.
type Repeat struct {
	Offset int64 // is the queue offset of the first message
	Count  int32 // is the number of messages that follow each other from there; it may exceed the batch
}

// ErrUndecided means that it is not known yet whether a batch is stored, or that finding out would block.
var ErrUndecided = errors.New("an earlier batch of the producer is not committed yet")

var (
	errOvertakes = &protocol.Error{Code: protocol.ServiceNotAvailable, Remark: string(sequence.ErrOvertakes)}
	errOutdated  = &protocol.Error{Code: protocol.MessageIllegal, Remark: string(sequence.ErrOutdated)}
)

// Admit judges a batch. Without an error, there are two results:
//   - The batch is new. The caller must append it with the waiter once, which passes the result on to w, or call its Cancel.
//   - once is nil, because the batch begins with messages that are stored and committed.
func (t *Table) Admit(b *Batch, w store.Waiter) (once *Waiter, stored Repeat, err error) {
	if !t.d.Recorder.Replayed() {
		if b.Inline {
			return nil, Repeat{}, ErrUndecided
		}
		if err := t.d.Recorder.StartRecording(); err != nil {
			return nil, Repeat{}, err
		}
	}
	once = &Waiter{table: t, key: key{b.Topic, b.QueueID, b.First.Producer}, next: w}
	known, err := t.claim(once.key)
	if err != nil {
		return nil, Repeat{}, err
	}
	if stored, err = t.judge(b, known); err != nil || stored.Count > 0 {
		once.Cancel()
		return nil, stored, err
	}
	return once, Repeat{}, nil
}

// claim keeps other batches of a producer out of a queue, and returns a copy of the entry, which may have no runs.
func (t *Table) claim(k key) (known entry, err error) {
	released := t.d.Log.Released()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.appending[k] || released < t.unsettled {
		return entry{}, ErrUndecided
	}
	t.appending[k] = true
	if e := t.entries[k]; e != nil {
		known = entry{Epoch: e.Epoch, Runs: slices.Clone(e.Runs)}
	}
	return known, nil
}

// judge returns the zero Repeat for a batch that must be stored.
func (t *Table) judge(b *Batch, known entry) (Repeat, error) {
	known.Runs = slices.DeleteFunc(known.Runs, func(r run) bool { return r.Last < b.Since })
	number := b.First.Number
	switch {
	case len(known.Runs) == 0 || b.First.Epoch > known.Epoch:
		return Repeat{}, b.skipsNumbers()
	case b.First.Epoch < known.Epoch:
		return Repeat{}, errOutdated
	case number == known.newest().next():
		return Repeat{}, nil
	case sequence.Distance(known.newest().next(), number) > 0:
		return Repeat{}, b.skipsNumbers()
	}
	for _, r := range slices.Backward(known.Runs) {
		if at := sequence.Distance(r.Number, number); at >= 0 && at < r.Count {
			return t.confirm(b, Repeat{Offset: r.Offset + int64(at), Count: r.Count - at}, r.Last)
		}
	}
	return Repeat{}, errOutdated
}

// skipsNumbers returns an error unless the batch may follow numbers of which the table knows nothing. The producer may
// have given them up, or they were forgotten, or lost with the end of the log.
func (b *Batch) skipsNumbers() error {
	if b.MayOvertake {
		return errOvertakes
	}
	return nil
}

// confirm checks a repeat whose run ends at the physical offset last. Some clients use numbers again after an error, so
// a batch that begins with another body is new. If the stored message has expired, the numbers alone decide.
func (t *Table) confirm(b *Batch, stored Repeat, last int64) (Repeat, error) {
	if status, err := t.d.Log.Outcome(last); b.Inline || err != nil || status != store.OK {
		return Repeat{}, ErrUndecided
	}
	req := store.ReadRequest{Topic: b.Topic, QueueID: b.QueueID, Offset: stored.Offset, MaxCount: 1, Inspection: true}
	record, _ := t.d.Log.Read(nil, &req)
	var r message.Record
	if _, err := message.DecodeRecord(record, &r, false); err == nil && r.QueueOffset == stored.Offset && !bytes.Equal(r.Body, b.Body) {
		return Repeat{}, b.skipsNumbers()
	}
	return stored, nil
}

// Waiter is the store.Waiter for a new batch. It is patient, because the next batch must wait for the final result.
type Waiter struct {
	store.Patient
	table *Table
	key   key
	next  store.Waiter
}

// Cancel ends the claim of a batch that is not appended.
func (w *Waiter) Cancel() {
	t := w.table
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.appending, w.key)
}

// Appended implements store.Waiter.
func (w *Waiter) Appended(a *store.Appended) {
	t := w.table
	t.mu.Lock()
	// After a timeout, the batch may be in the log, but neither readable nor in the table.
	switch e := t.entries[w.key]; {
	case a.Unconfirmed(): // The result has no offset.
		t.unsettled = max(t.unsettled, t.d.Log.LogEnd())
	case a.Status.Stored() && (e == nil || e.newest().Last < a.PhysicalOffset):
		t.unsettled = max(t.unsettled, a.PhysicalOffset+1)
	}
	delete(t.appending, w.key)
	t.mu.Unlock()
	w.next.Appended(a)
}

// Flush implements store.Waiter.
func (w *Waiter) Flush() { w.next.Flush() }
