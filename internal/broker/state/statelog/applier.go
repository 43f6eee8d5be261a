// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package statelog

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Source is the log of a slave, a *store.Store.
type Source interface {
	Released() int64
	EachRecord(from int64, use func(r *message.Record) bool) error
}

// Applier applies the state records of the master to the tables of a slave.
//
//	log ──Add──> queue ──Run──> apply
//
// While a slave fetches the tables of the master, the queue is held. The tables contain all records below some offset of the log, and
// the applier continues there.
type Applier struct {
	log    Source
	apply  func(kind string, change []byte, physicalOffset int64) error
	failed func(*Failure)
	from   atomic.Int64 // the tables contain the records below

	applying vsync.Mutex // held while records are applied
	mu       vsync.Mutex // guards the rest
	on       bool
	held     bool
	queue    []record
	failure  *Failure      // the first record that the tables lack; nil: none
	wake     chan struct{} // has an element after the queue or held has changed
}

// Failure is the error for a record that could not be applied.
type Failure struct {
	Kind           string
	PhysicalOffset int64
	Err            error
}

func (f *Failure) Error() string {
	return fmt.Sprintf("a change of the master (%.32q at offset %d) cannot be applied: %v", f.Kind, f.PhysicalOffset, f.Err)
}

func (f *Failure) Unwrap() error { return f.Err }

type record struct {
	content        []byte
	physicalOffset int64
}

// NewApplier returns an Applier that ignores all records before Start. apply must be able to apply a record again. If apply returns
// an error, failed is called, which must not block, and the Applier continues with the next record.
func NewApplier(log Source, apply func(kind string, change []byte, physicalOffset int64) error, failed func(*Failure)) *Applier {
	return &Applier{log: log, apply: apply, failed: failed, wake: make(chan struct{}, 1)}
}

// Start accepts the records that are committed from now on.
func (a *Applier) Start() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.on, a.held, a.queue = true, false, nil
}

// Add adds a record that was committed. It does not block, and copies content.
func (a *Applier) Add(content []byte, physicalOffset int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.on && physicalOffset >= a.from.Load() {
		a.queue = append(a.queue, record{bytes.Clone(content), physicalOffset})
		a.notify()
	}
}

func (a *Applier) notify() {
	select {
	case a.wake <- struct{}{}:
	default:
	}
}

// Run applies records until ctx ends.
func (a *Applier) Run(ctx context.Context) error {
	for {
		a.applyQueue(false)
		select {
		case <-ctx.Done():
			return nil
		case <-a.wake:
		}
	}
}

// applyQueue applies the records of the queue. It stops if the queue is held, unless all is true.
func (a *Applier) applyQueue(all bool) (last int64) {
	a.applying.Lock()
	defer a.applying.Unlock()
	last = -1
	for {
		a.mu.Lock()
		if len(a.queue) == 0 || a.held && !all {
			a.mu.Unlock()
			return last
		}
		next := a.queue[0]
		a.mu.Unlock()
		a.applyOne(next.content, next.physicalOffset)
		last = next.physicalOffset
		a.mu.Lock()
		if a.queue = a.queue[1:]; len(a.queue) == 0 {
			a.queue = nil
		}
		a.mu.Unlock()
	}
}

func (a *Applier) applyOne(content []byte, physicalOffset int64) {
	if physicalOffset < a.from.Load() {
		return
	}
	kind, change := Decode(content)
	if err := a.apply(kind, change, physicalOffset); err != nil {
		f := &Failure{Kind: kind, PhysicalOffset: physicalOffset, Err: err}
		a.mu.Lock()
		a.failure = cmp.Or(a.failure, f)
		a.mu.Unlock()
		a.failed(f)
	}
}

// Failure returns the first record that could not be applied since the last call of ClearFailure, or nil.
func (a *Applier) Failure() *Failure {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.failure
}

// ClearFailure is called when the tables were replaced by those of the master, or are used as they are.
func (a *Applier) ClearFailure() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.failure = nil
}

// Hold stops applying records, until Continue is called. It returns when none is being applied.
func (a *Applier) Hold() {
	a.mu.Lock()
	a.held = true
	a.mu.Unlock()
	a.applying.Lock()
	defer a.applying.Unlock()
}

// Continue applies records again. from is 0, or the physical offset below which the tables contain all records from now on.
func (a *Applier) Continue(from int64) {
	if from > 0 {
		a.from.Store(from)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.held = false
	a.notify()
}

// Cut is called when another master continues the log at a physical offset. The tables do not contain its records, also if they were copied
// from the last master when the log of that was longer.
func (a *Applier) Cut(end int64) { a.from.Store(min(a.from.Load(), end)) }

// Applied returns a physical offset below which all records are applied.
func (a *Applier) Applied() int64 {
	released := a.log.Released() // before the queue is looked at
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.failure != nil { // so that the next start tries it again
		released = min(released, a.failure.PhysicalOffset)
	}
	if len(a.queue) > 0 {
		return min(released, a.queue[0].physicalOffset)
	}
	return released
}

// Finish applies everything that is in the log, also what is not committed yet, because the broker becomes the master. Run must have
// returned, and nothing may be appended to the log.
func (a *Applier) Finish() error {
	released := a.log.Released()
	a.mu.Lock()
	a.on = false
	a.mu.Unlock()
	last := a.applyQueue(true)
	a.from.Store(max(a.from.Load(), last+1))
	err := a.replay(released, math.MaxInt64, nil)
	a.from.Store(0)
	return err
}

// Replay applies the records from a physical offset on that are in the log at the start, and committed. It passes
// the messages between them to other, which may be nil.
func (a *Applier) Replay(from int64, other func(*message.Record)) error {
	return a.replay(from, a.log.Released(), other)
}

func (a *Applier) replay(from, to int64, other func(*message.Record)) error {
	a.applying.Lock()
	defer a.applying.Unlock()
	err := a.log.EachRecord(from, func(r *message.Record) bool {
		if r.PhysicalOffset >= to {
			return false
		}
		if store.IsState(r) {
			a.applyOne(r.Body, r.PhysicalOffset)
		} else if other != nil {
			other(r)
		}
		return true
	})
	if err != nil {
		return fmt.Errorf("apply the changes of settings and offsets that are in the log: %w", err)
	}
	return nil
}
