// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package relocate

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
)

const (
	maxBatch = 1 << 20 // bytes
	// freeWait is how long Free blocks. Its caller also has to measure the disks.
	freeWait = time.Second
	// maxStall is how long a move without progress is repeated before it fails.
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
	progressed vsync.Pointer[time.Time]

	// Used by Run only.
	fullEnd   int64 // end of the last file that had too many waiting messages
	fullUntil time.Time
}

// request asks for the file that ends at a physical offset.
type request struct {
	end  int64
	err  error // set before done is closed
	done chan struct{}
}

// New returns a Mover. Nothing is moved before Run.
func New(d Deps) *Mover { return &Mover{d: d, requests: make(chan *request, 1)} }

// Free moves the waiting messages before a physical offset. It reports whether the move is still in progress or has failed: then the caller
// keeps the file, also on a full disk, and calls Free again later. One goroutine calls it, at the master.
func (m *Mover) Free(end int64) (keep bool) {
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
			return true
		case <-m.current.done:
		}
		finished := m.current
		if m.current = nil; finished.end == end {
			return finished.err != nil
		}
	}
}

func (m *Mover) stalled() bool { return time.Since(*m.progressed.Load()) > maxStall }

// Run serves Free until ctx ends. It is a task of the master.
func (m *Mover) Run(ctx context.Context, st *store.Store) error {
	var fault faultlog.Fault
	// A full disk accepts copies and deliveries during a move, and for as long as retention asks for a file that could not be freed.
	// Otherwise the messages of that file would wait for space, and the space for them.
	endCopies := func() {}
	defer func() { endCopies() }()
	var unasked <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-unasked:
			endCopies()
		case r := <-m.requests:
			endCopies = st.AcceptCopies()
			if r.err = m.move(ctx, st, r.end); ctx.Err() != nil {
				return nil // the request stays in progress, so the file is kept
			}
			if r.err != nil {
				unasked = time.After(maxStall)
				fault.FailedBecause(m.d.Logger, slog.LevelWarn,
					"waiting messages cannot be moved; they keep their log file and all later ones, and sends are refused if the disk fills up", r.err)
			} else {
				endCopies()
				fault.Resolved(m.d.Logger, "waiting messages no longer keep an old log file")
			}
			close(r.done)
		}
	}
}

var (
	errFull    = errors.New("they fill half of the log or more")
	errNoSpace = errors.New("the disk has no space for their copies")
)

// plan returns the size of the waiting messages before a physical offset, or an error if their move would not free space.
//
// Moved messages gather, so they can fill a file although they are a small part of the log. Such a file is moved for the sake of the files behind
// it: if that frees more than it writes, or while sends are refused, if it frees a tenth of the log.
func (m *Mover) plan(st *store.Store, end int64) (size int64, err error) {
	began := time.Now()
	if end == m.fullEnd && began.Before(m.fullUntil) {
		return 0, errFull
	}
	if size, err = m.d.Waiting(end); err != nil || size < m.d.FileBytes/2 {
		return size, err
	}
	begin, _ := st.LogRange()
	lastFile := max(end, st.Readable()/m.d.FileBytes*m.d.FileBytes)
	all, err := m.d.Waiting(lastFile)
	if err != nil {
		return 0, err
	}
	limit := (lastFile - begin) / 2
	if st.Writable() != nil {
		limit = (lastFile - begin) / 10 * 9
	}
	if all >= limit {
		m.fullEnd, m.fullUntil = end, time.Now().Add(min(restFactor*time.Since(began), maxStall))
		return 0, errFull
	}
	if info := st.Info(); info.DiskTotal > 0 && info.DiskFree < size {
		return 0, errNoSpace
	}
	return size, nil
}

func (m *Mover) move(ctx context.Context, st *store.Store, end int64) error {
	var size int64
	err := m.whileBusy(ctx, func() (err error) {
		size, err = m.plan(st, end)
		return err
	})
	if err != nil || size == 0 {
		return err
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
