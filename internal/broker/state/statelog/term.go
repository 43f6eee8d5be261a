// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package statelog

import (
	"fmt"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ErrNotMaster is the refusal of a Term that has not begun.
var ErrNotMaster = protocol.Errorf(protocol.SlaveNotAvailable, "this broker is not the master of its group")

// TermDeps holds the dependencies of a Term.
type TermDeps struct {
	Recorder *Recorder
	Format   *dataformat.Gate
	// Refusal returns why the role of the broker allows no new work, or nil. It must not block, and may be nil.
	Refusal func() *protocol.Error
	// StartRecording starts the Recorder, and blocks until the next start of the broker will apply its records.
	StartRecording func() error
}

// Term is the time in which a broker is the master. It is the only way to write a state record, and it alone decides
// whether one may be written. A broker has one Term, because it is opened anew after it has been the master. All methods
// may be called concurrently, and only Prepare blocks.
type Term struct {
	d     TermDeps
	begun atomic.Bool
	fence vsync.Pointer[protocol.Error]
}

// NewTerm returns a Term that refuses all records until Begin is called.
func NewTerm(d TermDeps) *Term { return &Term{d: d} }

// Begin is called when the broker becomes the master.
func (t *Term) Begin() { t.begun.Store(true) }

// Leads reports whether the term has begun. The tables are then changed here, and not by the records of a master.
func (t *Term) Leads() bool { return t.begun.Load() }

// Recording reports whether Write appends records. Until then, changes are only in the tables.
func (t *Term) Recording() bool { return t.d.Recorder.On() }

// Fence sets the refusal of a fenced master, and returns the previous one. nil ends the fence.
func (t *Term) Fence(refusal *protocol.Error) (previous *protocol.Error) {
	return t.fence.Swap(refusal)
}

// Fenced returns what Fence has set.
func (t *Term) Fenced() *protocol.Error { return t.fence.Load() }

// Refusal returns why the broker begins no new work, or nil. It may be a slave, have resigned, be cut off from its
// group, or be fenced.
func (t *Term) Refusal() *protocol.Error {
	if t.d.Refusal != nil {
		if refusal := t.d.Refusal(); refusal != nil {
			return refusal
		}
	}
	if !t.Leads() {
		return ErrNotMaster
	}
	return t.Fenced()
}

// Finished reports whether the upgrade to the format of a kind is finished.
func (t *Term) Finished(k *Kind) bool { return t.d.Format.Finished() >= k.Format }

// Check returns why a record of a kind must not be written now, or nil. Call it, or Prepare, before the table changes.
func (t *Term) Check(k *Kind) error {
	if err := t.checkRole(k); err != nil {
		return err
	}
	return t.checkFormat(k)
}

func (t *Term) checkRole(k *Kind) error {
	if !k.BehindFence {
		if refusal := t.Refusal(); refusal != nil {
			return refusal
		}
	} else if !t.Leads() {
		return ErrNotMaster
	}
	return nil
}

func (t *Term) checkFormat(k *Kind) error {
	switch {
	case k.Format <= dataformat.Base:
		return nil
	case !t.Finished(k):
		return fmt.Errorf("data format %d is needed, but %w", k.Format, dataformat.ErrNotFinished)
	case !k.Marked && !t.d.Format.Allows(k.Format):
		return fmt.Errorf("data format %d is needed, but the data directory does not have it yet", k.Format)
	}
	return nil
}

// Prepare is like Check, but raises the format of the directory if the kind needs that, and starts the recording for a
// Replayed kind. It may block until it has succeeded once. For its errors about the format, see dataformat.Gate.Require.
func (t *Term) Prepare(k *Kind) error {
	if err := t.checkRole(k); err != nil {
		return err
	}
	if !k.Marked {
		if err := t.d.Format.Require(k.Format); err != nil {
			return err
		}
	}
	if err := t.checkFormat(k); err != nil || !k.Replayed {
		return err
	}
	return t.d.StartRecording()
}

// Write appends a record if Check allows it and the master is Recording. The caller must hold the lock of the changed
// table, so that the records have the order of the changes.
//
// The fence or the role can refuse a record whose change the caller has made after a successful Check. Earlier records
// could then undo that change, so this is a gap like a record that the log refuses: see Recorder.Gaps.
func (t *Term) Write(k *Kind, change []byte) Pending {
	r := t.d.Recorder
	r.mu.Lock() // Otherwise a record that was allowed before a fence could follow the record of that fence.
	defer r.mu.Unlock()
	refusal, formatErr := t.checkRole(k), t.checkFormat(k)
	switch {
	case refusal != nil:
		if formatErr == nil && t.Recording() {
			r.noteGap()
		}
		return Pending{refusal: refusal}
	case formatErr != nil || !t.Recording():
		return Pending{refusal: formatErr}
	}
	return Pending{record: r.appendLocked(k, change)}
}

// Writer returns a function that calls Write, for the tables that cannot import this package.
func (t *Term) Writer(k *Kind) func(change []byte) {
	return func(change []byte) { t.Write(k, change) }
}

// Wait blocks until all records so far are committed, or returns why they may not be.
func (t *Term) Wait() error { return t.d.Recorder.Wait() }

// Pending is the result of Term.Write. The zero value stands for a change that needs no record.
type Pending struct {
	refusal error
	record  *outcome
}

// Refused returns the error of Term.Check for the record, or nil. It does not block.
func (p Pending) Refused() error { return p.refusal }

// Wait blocks until the record is committed, or returns why it may not be. Unlike Recorder.Wait, it also reports a refused
// record that a later one has followed.
func (p Pending) Wait() error {
	if p.record == nil {
		return p.refusal
	}
	result := make(chan error, 1)
	p.record.then(func(err error) { result <- err })
	p.record.recorder.log.Commit()
	return <-result
}
