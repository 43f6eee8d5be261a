// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

// A slave copies the tables of its master when it connects. After that it gets all changes from the log: see package statelog. A Java master
// does not write them, so its tables are copied again and again, and the progress of its timed messages, too (60).

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/state/inventory"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Master is the broker whose state is copied: the master of a slave, or the source of a mirror. Packages role and
// mirror implement it. Its methods are called concurrently.
type Master interface {
	// Call sends a request, and blocks until the response arrives. A response code other than SUCCESS is returned as a
	// *protocol.Error. The timeout begins again while a large response is arriving: see remoting.Client.Download.
	Call(ctx context.Context, timeout time.Duration, req *remoting.Command) (*remoting.Command, error)
	// Copying reports whether this broker is receiving the master's log. State.Follow starts no copy while the result
	// is false, because the copied state might not match the local log.
	Copying() bool
}

// copier is the state of the copies that a slave makes of the tables.
type copier struct {
	// Used by runCopies only.
	recorder string // from which the changes come since the tables were copied; "": unknown
	// behind is where the log of the master ended when the tables were copied, if the log here was shorter. It can still bring messages of
	// topics that were deleted before that. So the topics are copied again when it is complete up to there. Otherwise behind is 0.
	behind   int64
	catching bool // Component.CaughtUp is to be called for the last copy

	stale     atomic.Bool // they must be copied again although recorder is the same
	java      atomic.Bool // the master does not support GET_STATE
	copied    atomic.Bool // at least once
	completed atomic.Bool // and the log has reached the copy

	deletions javaDeletions

	fault vsync.Pointer[error] // see CopyFault

	wake   chan struct{} // has an element if the tables must be copied now
	failed chan struct{} // has an element after a record could not be applied
}

const (
	tablesInterval = 10 * time.Second // between two copies of all tables of a Java master
	requestTimeout = 5 * time.Second  // of requests to the master
	tableTimeout   = 30 * time.Second // of those for a part of a table, for which it may have to encode 15 MiB
)

// Follow keeps the tables of a slave like those of its master until ctx ends. The error is a *QueueTypeError.
func (s *State) Follow(ctx context.Context, m Master) error {
	tasks := []background.Task{
		s.applier.Run,
		func(ctx context.Context) error { return s.runCopies(ctx, m) },
		func(ctx context.Context) error { return s.sendOffsets(ctx, m) },
	}
	for _, c := range s.components() {
		if c.Follow != nil {
			tasks = append(tasks, c.Follow)
		}
	}
	return background.RunAll(ctx, tasks...)
}

// Copied reports whether the tables of a master were copied since the broker was opened.
func (s *State) Copied() bool { return s.copier.copied.Load() }

// WasComplete reports whether a slave has had all tables of its master since it was opened.
func (s *State) WasComplete() bool { return s.copier.completed.Load() }

// Complete reports whether a slave has all tables of its master, with all changes that it has applied since.
func (s *State) Complete() bool { return s.WasComplete() && s.Unapplied() == nil }

// Unapplied returns why the tables of a slave lack a change that is in its log or was in a lost file, or nil. The next copy of the tables ends that.
func (s *State) Unapplied() error {
	if f := s.applier.Failure(); f != nil {
		return f
	}
	if lost := s.lostFiles(); lost != nil {
		return inventory.Fault{Path: filepath.Base(lost[0].Path), Missing: lost[0].Missing} // controllers keep only a short text
	}
	for _, c := range s.components() {
		if err := inOrder(c.Incomplete); err != nil {
			return err
		}
	}
	return nil
}

// Failed returns a channel that has an element after Unapplied has begun to return an error.
func (s *State) Failed() <-chan struct{} { return s.copier.failed }

func (s *State) unapplied(f *statelog.Failure) {
	s.log.Error("cannot apply a change of the master; a slave copies all tables again, and is not elected until it has them",
		"kind", f.Kind, "physical_offset", f.PhysicalOffset, "err", f.Err)
	background.Notify(s.copier.failed)
	s.CopyAgain()
}

// Connected is called when the log of a master begins to be copied. It does not block.
func (s *State) Connected() {
	s.copier.java.Store(false)
	s.CheckMaster()
}

// CheckMaster makes a slave copy the tables soon, unless all their changes come with the log. It does not block.
func (s *State) CheckMaster() { background.Notify(s.copier.wake) }

// CopyAgain makes a slave copy the tables soon, because changes may be missing in its log. It does not block.
func (s *State) CopyAgain() {
	s.copier.stale.Store(true)
	s.CheckMaster()
}

// runCopies copies the tables while the log is copied: a broker that has the log of another master must keep its own.
func (s *State) runCopies(ctx context.Context, m Master) error {
	var failed faultlog.Fault
	for {
		background.Wait(ctx, tablesInterval, s.copier.wake)
		if ctx.Err() != nil {
			return nil
		}
		if m.Copying() {
			err := s.updateComponents(ctx, m, false)
			if ctx.Err() == nil {
				s.copier.fault.Store(&err)
			}
			if err == nil {
				failed.Resolved(s.log, "topics, groups and offsets of the master are copied again")
			} else if wrong, ok := errors.AsType[*QueueTypeError](err); ok {
				return wrong
			} else if ctx.Err() == nil {
				failed.FailedBecause(s.log, slog.LevelWarn, "cannot copy topics, groups and offsets of the master, retrying", err)
				s.CheckMaster()
			}
		}
		background.Wait(ctx, s.d.CopyPause, nil)
	}
}

// updateComponents copies the tables, unless all changes since the last time come with the log. last is true if the
// master is fenced.
func (s *State) updateComponents(ctx context.Context, m Master, last bool) error {
	c := &s.copier
	s.applier.Hold() // what is applied already must be in the tables that are requested from now on
	stale := c.stale.Swap(false)
	from, copied, err := s.copyState(ctx, m, stale)
	if err == nil && c.java.Load() {
		err = s.removeJavaDeletions(ctx, m, last)
	}
	if err == nil && copied {
		s.applier.ClearFailure()
	}
	if c.catching = c.catching || copied; err == nil && c.catching && (c.behind == 0 || c.java.Load()) {
		err = s.caughtUp(ctx, m)
		c.catching = err != nil
	}
	s.applier.Continue(from)
	if err != nil {
		if stale {
			c.stale.Store(true)
		}
		return err
	}
	if err := s.replaceLostFiles(); err != nil {
		return err
	}
	c.copied.Store(true)
	if c.java.Load() {
		return nil
	}
	if copied {
		if err := s.d.Offsets.Flush(); err != nil { // with the others: see Sync
			return err
		}
	}
	if c.behind > 0 {
		s.CheckMaster()
		return nil
	}
	c.completed.Store(true)
	return nil
}

func (s *State) caughtUp(ctx context.Context, m Master) error {
	for _, c := range s.components() {
		if c.CaughtUp == nil {
			continue
		}
		if err := c.CaughtUp(ctx, m); err != nil {
			return fmt.Errorf("complete the %s: %w", c.Name, err)
		}
	}
	return nil
}

// copyState copies the tables if that is needed. They contain the state records below the physical offset from.
func (s *State) copyState(ctx context.Context, m Master, stale bool) (from int64, copied bool, err error) {
	c := &s.copier
	master, err := s.getState(ctx, m, protocol.GetStateHeader{})
	switch {
	case err != nil:
		return 0, false, err
	case master == nil:
		c.recorder = ""
		return 0, true, s.copyJavaComponents(ctx, m)
	case !stale && master.Recorder == c.recorder:
		return 0, false, s.copyTopicsAgain(ctx, m)
	}
	s.log.Info("copying topics, groups and offsets of the master")
	behind := master.LogOffset
	if s.store.LogEnd() >= behind {
		behind = 0
	}
	if err := s.copyComponents(ctx, m, master.Recorder); err != nil {
		return 0, false, err
	}
	c.recorder, c.behind = master.Recorder, behind
	s.log.Info("copied topics, groups and offsets of the master; their changes come with its log from now on", "offset", master.LogOffset)
	return master.LogOffset, true, s.copyTopicsAgain(ctx, m)
}

// getState sends GET_STATE. The response is nil if the master is a Java broker.
func (s *State) getState(ctx context.Context, m Master, h protocol.GetStateHeader) (*protocol.GetStateResponse, error) {
	if s.copier.java.Load() {
		return nil, nil
	}
	resp, err := m.Call(ctx, tableTimeout, &remoting.Command{Code: protocol.GetState, Header: header.Of(&h)})
	if protocol.HasCode(err, protocol.RequestCodeNotSupported) {
		s.copier.java.Store(true)
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	head := new(protocol.GetStateResponse)
	return head, header.Decode(resp.Fields, head)
}

// copyTopicsAgain copies the topics again if the log was too short the last time and is not any longer. Changes of topics must not be
// applied meanwhile: one that was created again since the first copy would get its old place in the log.
func (s *State) copyTopicsAgain(ctx context.Context, m Master) error {
	if c := &s.copier; c.behind == 0 || s.store.LogEnd() < c.behind {
		return nil
	}
	if err := s.copyTopics(ctx, m); err != nil {
		return err
	}
	s.copier.behind = 0
	return nil
}

// copyComponents copies all components once.
func (s *State) copyComponents(ctx context.Context, m Master, recorder string) error {
	for _, c := range s.components() {
		if err := copyComponent(ctx, m, c, recorder); err != nil {
			return err
		}
	}
	return nil
}

// copyJavaComponents copies the tables of a Java master, and how far it has delivered timed messages.
func (s *State) copyJavaComponents(ctx context.Context, m Master) error {
	if err := s.copyComponents(ctx, m, ""); err != nil {
		return err
	}
	return s.copyJavaTimers(ctx, m)
}

// CopyLast copies the tables of a Java master again before this broker becomes the master, if the old one still responds.
func (s *State) CopyLast(ctx context.Context, m Master) {
	if !s.copier.java.Load() {
		return
	}
	err := s.copyJavaComponents(ctx, m)
	if err == nil {
		err = s.removeJavaDeletions(ctx, m, true)
	}
	if err != nil {
		s.log.Warn("the last changes of topics, groups and offsets are missing, because the old master does not respond", "max_age", tablesInterval, "err", err)
	}
}
