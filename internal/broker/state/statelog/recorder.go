// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package statelog

import (
	"crypto/rand"
	"net/netip"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Log is the message log of a master, a *store.Store.
type Log interface {
	AppendState(content []byte, host netip.AddrPort, w store.Waiter)
	Commit()
}

// Recorder writes the changes of a master to the log.
type Recorder struct {
	id      string
	log     Log
	host    netip.AddrPort
	on      atomic.Bool
	started chan struct{}
	lost    atomic.Bool // a record could not be written

	mu   vsync.Mutex // held while a record is appended, so that last is the last one
	last *outcome
}

// NewRecorder returns a Recorder that writes nothing before Start. host is the address of the broker.
func NewRecorder(log Log, host netip.AddrPort) *Recorder {
	return &Recorder{id: rand.Text(), log: log, host: host, started: make(chan struct{})}
}

// Start begins to write changes, until the process ends. A table that is read afterwards contains all changes that were not written.
func (r *Recorder) Start() {
	if !r.on.Swap(true) {
		close(r.started)
	}
}

// Started returns a channel that is closed by the first call of Start.
func (r *Recorder) Started() <-chan struct{} { return r.started }

// ID identifies the recorder. A slave that has copied the tables needs no others while it gets the records of the same recorder.
func (r *Recorder) ID() string { return r.id }

// On reports whether changes are written.
func (r *Recorder) On() bool { return r != nil && r.on.Load() }

// Append writes a change, if the recorder is on. It is called with the lock of the table held, so that the records have the order of the
// changes, and does not block.
func (r *Recorder) Append(kind string, change []byte) {
	if r.On() {
		r.append(kind, change)
	}
}

// AppendAndWait is like Append for a recorder that is on. wait blocks until the record is committed, or returns why it may not be.
func (r *Recorder) AppendAndWait(kind string, change []byte) (wait func() error) {
	record := r.append(kind, change)
	return func() error {
		result := make(chan error, 1)
		record.then(func(err error) { result <- err })
		r.log.Commit()
		return <-result
	}
}

func (r *Recorder) append(kind string, change []byte) *outcome {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.lost.Swap(false) {
		r.appendLocked(Reload, nil)
	}
	r.appendLocked(kind, change)
	return r.last
}

func (r *Recorder) appendLocked(kind string, change []byte) {
	r.last = &outcome{recorder: r}
	r.log.AppendState(Encode(kind, change), r.host, r.last)
}

// Committed calls use when all changes that were appended before are committed, or with the reason why they may not be. It may do so
// before it returns, or on a goroutine of the log: use must not block.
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

// Barrier calls use when everything that is in the log now is committed, like Committed.
func (r *Recorder) Barrier(use func(error)) {
	r.Append(Mark, nil)
	r.Committed(use)
}

// Wait blocks until all changes that were appended before are committed. The error is the reason why they may not be.
func (r *Recorder) Wait() error {
	if !r.On() {
		return nil
	}
	result := make(chan error, 1)
	r.Committed(func(err error) { result <- err })
	return <-result
}

// outcome is the outcome of a record, and of all before it, because they are committed in the order of the log (store.Waiter).
type outcome struct {
	recorder *Recorder

	mu      vsync.Mutex
	done    bool
	err     error
	waiting []func(error)
}

// then calls use with the outcome, now or later.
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

// Appended implements store.Waiter. A master without slaves accepts changes like messages.
func (o *outcome) Appended(a *store.Appended) {
	switch {
	case !a.Status.Stored() && a.Unconfirmed():
		o.err = protocol.Errorf(protocol.ServiceNotAvailable,
			"the change is not confirmed by the other brokers, and may be lost when one of them becomes master: see 'goddard cluster describe'")
	case !a.Status.Stored():
		if !a.InLog() {
			o.recorder.lost.Store(true)
		}
		o.err = protocol.Errorf(protocol.ServiceNotAvailable, "the change cannot be written to the log, and may be lost when another broker becomes master: %v", a.Err)
	case a.Status != store.OK && a.Status != store.SlaveNotAvailable:
		o.err = protocol.Errorf(protocol.FlushSlaveTimeout, "the change is not confirmed by the slaves, and may be lost when another broker becomes master: %s", a.Status)
	}
}

// Flush implements store.Waiter.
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
