// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package move

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/store"
)

const (
	maxBatch = 1 << 20 // bytes
	// freeWait is how long Free blocks. Its caller also has to measure the disks.
	freeWait = time.Second
	// maxStall is how long a move without progress keeps a file that is to be removed for lack of space.
	maxStall = time.Minute
	// restFactor is how much longer than it took to count the messages of a full file they are not counted again.
	restFactor = 100
)

// Deps holds the dependencies of a Mover. All are required, and the functions may block.
type Deps struct {
	Logger    *slog.Logger
	FileBytes int64 // size of a log file
	Settings  func() Settings
	// Waiting returns the size of the waiting messages before a physical offset.
	Waiting func(end int64) (bytes int64, err error)
	// Prepare is called before the copies of a file are written. After an error they are not.
	Prepare func() error
	// Move does a job.
	Move func(ctx context.Context, j *Job) error
	// Appended is called with the physical offset of the first record of each batch, and the number of its records.
	Appended func(first int64, count int)
}

// Mover moves the waiting messages of the log files that retention wants to remove.
type Mover struct {
	d          Deps
	requests   chan *request
	current    *request // used by Free only
	progressed atomic.Pointer[time.Time]

	// Used by Run only.
	fullEnd   int64 // end of the last file that had too many waiting messages
	fullUntil time.Time
}

// request asks for the file that ends at a physical offset.
type request struct {
	end  int64
	done chan struct{}
}

// New returns a Mover. Nothing is moved before Run.
func New(d Deps) *Mover { return &Mover{d: d, requests: make(chan *request, 1)} }

// Free moves the waiting messages before a physical offset, if that frees most of their file. It reports whether the move is still in progress:
// then the caller keeps the file, and calls Free again later. One goroutine calls it, at the master.
func (m *Mover) Free(end int64) (moving bool) {
	timeout := time.NewTimer(freeWait)
	defer timeout.Stop()
	for {
		if m.current == nil {
			m.current = &request{end: end, done: make(chan struct{})}
			m.progressed.Store(new(time.Now()))
			m.requests <- m.current
		}
		select {
		case <-timeout.C:
			return !m.stalled()
		case <-m.current.done:
		}
		finished := m.current.end
		if m.current = nil; finished == end {
			return false
		}
	}
}

func (m *Mover) stalled() bool { return time.Since(*m.progressed.Load()) > maxStall }

// Run serves Free until ctx ends. It is a task of the master.
func (m *Mover) Run(ctx context.Context, st *store.Store) error {
	var fault faultlog.Fault
	for {
		select {
		case <-ctx.Done():
			return nil
		case r := <-m.requests:
			err := m.move(ctx, st, r.end)
			if ctx.Err() != nil {
				return nil // the request stays in progress, so the file is kept
			}
			if err != nil {
				fault.FailedBecause(m.d.Logger, slog.LevelWarn,
					"waiting messages cannot be moved; they keep their log file and all later ones, and are lost if the disk fills up", err)
			} else {
				fault.Resolved(m.d.Logger, "waiting messages no longer keep an old log file")
			}
			close(r.done)
		}
	}
}

var errFull = errors.New("they fill half of the file or more")

func (m *Mover) move(ctx context.Context, st *store.Store, end int64) error {
	began := time.Now()
	if end == m.fullEnd && began.Before(m.fullUntil) {
		return errFull
	}
	var size int64
	defer st.AcceptCopies()() // also for the deliveries that the move waits for
	err := m.whileBusy(ctx, func() (err error) {
		began = time.Now()
		size, err = m.d.Waiting(end)
		return err
	})
	switch {
	case err != nil:
		return fmt.Errorf("count them: %w", err)
	case size == 0:
		return nil
	case size >= m.d.FileBytes/2:
		m.fullEnd, m.fullUntil = end, time.Now().Add(min(restFactor*time.Since(began), maxStall))
		return errFull
	}
	if err := m.whileBusy(ctx, m.d.Prepare); err != nil {
		return err
	}
	j := &Job{Settings: m.d.Settings(), End: end, store: st, batchBytes: int(min(maxBatch, m.d.FileBytes/8)), appended: func(first int64, count int) {
		m.progressed.Store(new(time.Now()))
		m.d.Appended(first, count)
	}}
	if err = m.whileBusy(ctx, func() error { return m.d.Move(ctx, j) }); err == nil {
		m.d.Logger.Info("waiting messages were moved to the end of the log, so that their file can be removed", "bytes", size, "file_end", end)
	}
	return err
}

// whileBusy repeats a step that returns ErrBusy, until the move has stalled.
func (m *Mover) whileBusy(ctx context.Context, step func() error) error {
	for {
		if err := step(); !errors.Is(err, ErrBusy) || m.stalled() || !sleep.For(ctx, pause) {
			return err
		}
	}
}
