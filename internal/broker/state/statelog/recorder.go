// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package statelog

import (
	"crypto/rand"
	"net/netip"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Log is the message log of a master. *store.Store implements it.
type Log interface {
	AppendState(content []byte, host netip.AddrPort, w store.Waiter)
	Commit()
}

// Recorder appends the state records of a Term to the message log, and reports when they are committed.
type Recorder struct {
	id      string
	log     Log
	host    netip.AddrPort
	on      atomic.Bool
	started chan struct{}
	lost    atomic.Bool   // whether a record could not be written since the last Reload record
	gaps    chan struct{} // see Gaps

	// mu is held while a record is appended, so that last always belongs to the newest record in the log.
	mu   vsync.Mutex
	last *outcome
}

// NewRecorder returns a Recorder that writes nothing until Start is called. host is the address of the broker.
func NewRecorder(log Log, host netip.AddrPort) *Recorder {
	return &Recorder{id: rand.Text(), log: log, host: host, started: make(chan struct{}), gaps: make(chan struct{}, 1)}
}

// Start turns the recorder on, for the rest of the life of the process. Changes from before Start have no records,
// but a copy of a table that is made after Start contains all of them.
func (r *Recorder) Start() {
	if !r.on.Swap(true) {
		close(r.started)
	}
}

// Started returns a channel that is closed by the first call of Start.
func (r *Recorder) Started() <-chan struct{} { return r.started }

// ID returns the random id of the recorder. A slave that has copied the tables does not need to copy them again as
// long as it receives the records of the same recorder.
func (r *Recorder) ID() string { return r.id }

// On reports whether the recorder writes changes to the log. r may be nil.
func (r *Recorder) On() bool { return r != nil && r.on.Load() }

// append writes a change to the log. It does not block, and may be called only if the recorder is on.
func (r *Recorder) append(kind *Kind, change []byte) *outcome {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.appendLocked(kind, change)
}

func (r *Recorder) appendLocked(kind *Kind, change []byte) *outcome {
	if r.lost.Swap(false) {
		r.log.AppendState(Encode(Reload, nil), r.host, &outcome{recorder: r})
	}
	r.last = &outcome{recorder: r}
	r.log.AppendState(Encode(kind, change), r.host, r.last)
	return r.last
}

// Gaps returns a channel that has an element after the log or the Term has refused a record.
func (r *Recorder) Gaps() <-chan struct{} { return r.gaps }

// noteGap is called if a table has a change that the log lacks.
func (r *Recorder) noteGap() {
	r.lost.Store(true)
	background.Notify(r.gaps)
}

// Committed calls use with nil when all changes that were appended so far are committed. If they may not have been
// committed, it calls use with the reason. use may be called before Committed returns, or later on a goroutine of
// the log, so use must not block.
func (r *Recorder) Committed(use func(error)) {
	if !r.On() {
		use(nil)
		return
	}
	r.mu.Lock()
	last := r.last
	r.mu.Unlock()
	if last == nil {
		use(nil)
		return
	}
	last.then(use)
	r.log.Commit()
}

// Barrier is like Committed, but waits for everything that is in the log now, including messages.
func (r *Recorder) Barrier(use func(error)) {
	// Append an empty record and wait for it. Once that record is committed, so is everything before it in the log.
	if r.On() {
		r.append(Mark, nil)
	}
	r.Committed(use)
}

// Wait blocks until all changes that were appended so far are committed. If they may not have been committed, it
// returns the reason.
func (r *Recorder) Wait() error {
	if !r.On() {
		return nil
	}
	result := make(chan error, 1)
	r.Committed(func(err error) { result <- err })
	return <-result
}

// outcome holds the result of committing a record. Records are committed in the order of the log, so the result
// also applies to all earlier records. outcome implements store.Waiter.
type outcome struct {
	recorder *Recorder

	mu      vsync.Mutex
	done    bool
	err     error
	waiting []func(error)
}

// then calls use with the result of the record: immediately if the result is known, and otherwise as soon as it is.
func (o *outcome) then(use func(error)) {
	o.mu.Lock()
	if !o.done {
		o.waiting = append(o.waiting, use)
		o.mu.Unlock()
		return
	}
	o.mu.Unlock()
	use(o.err)
}

// Appended implements store.Waiter. It converts the status of the append to an error. The status SlaveNotAvailable
// is not an error, because a master without slaves accepts changes, just as it accepts messages.
func (o *outcome) Appended(a *store.Appended) {
	switch {
	case !a.Status.Stored() && a.Unconfirmed():
		o.err = protocol.Errorf(protocol.ServiceNotAvailable,
			"the change is not confirmed by the other brokers, and may be lost when one of them becomes master: "+
				"see 'goddard cluster describe'")
	case !a.Status.Stored():
		if !a.InLog() {
			o.recorder.noteGap()
		}
		o.err = protocol.Errorf(protocol.ServiceNotAvailable,
			"the change cannot be written to the log, and may be lost when another broker becomes master: %v", a.Err)
	case a.Status != store.OK && a.Status != store.SlaveNotAvailable:
		o.err = protocol.Errorf(protocol.FlushSlaveTimeout,
			"the change is not confirmed by the slaves, and may be lost when another broker becomes master: %s",
			a.Status)
	}
}

// Flush implements store.Waiter. It passes the result to the functions that wait for it.
func (o *outcome) Flush() {
	o.mu.Lock()
	o.done = true
	waiting := o.waiting
	o.waiting = nil
	o.mu.Unlock()
	for _, use := range waiting {
		use(o.err)
	}
}
