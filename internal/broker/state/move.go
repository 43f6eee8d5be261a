// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

import (
	"context"
	"errors"
	"fmt"

	"github.com/goddard-mq/goddard/internal/broker/deferred/relocate"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
)

// moveComponent returns the task that moves waiting messages out of old log files: see package relocate.
func (s *State) moveComponent() Component {
	s.mover = relocate.New(relocate.Deps{
		Logger: s.log, FileBytes: s.d.LogFileBytes, Settings: s.d.MoveSettings, Appended: s.d.Moved,
		Waiting: s.waitingBytes, Prepare: s.prepareMove, Move: s.moveWaiting,
	})
	return Component{
		Name: "moves of waiting messages", Kind: statelog.Move.Name, Apply: func([]byte, int64) error { return nil },
		Run: func(ctx context.Context) error { return s.mover.Run(ctx, s.store) },
	}
}

// Free implements store.State. A slave gets the copies from its master, which may be later than its own limits allow. It gives up
// the messages only when its disk is full: otherwise it could never copy their move or their delivery.
func (s ForStore) Free(end int64) (keep bool) {
	switch {
	case !s.known.Load():
		return true
	case s.Leads():
		return s.mover.Free(end)
	}
	return s.store.Writable() == nil
}

func (s *State) waitingBytes(end int64) (total int64, err error) {
	for _, c := range s.components() {
		if c.Waiting == nil {
			continue
		}
		size, err := c.Waiting(end)
		if err != nil {
			return 0, fmt.Errorf("count the %s: %w", c.Name, err)
		}
		total += size
	}
	return total, nil
}

// prepareMove writes down the progress of delayed messages, so that the next start or master searches the log from here on for their copies.
func (s *State) prepareMove() error {
	if refusal := s.term.Refusal(); refusal != nil { // It may last only for a moment.
		return fmt.Errorf("%w: %w", relocate.ErrBusy, refusal)
	}
	if err := s.term.Prepare(statelog.Move); err != nil {
		return err
	}
	if err := errors.Join(s.term.Write(statelog.Move, nil).Wait(), s.term.Write(statelog.Delay, s.DelayProgress()).Wait()); err != nil {
		return fmt.Errorf("%w: %w", relocate.ErrBusy, err) // usually the slaves are late
	}
	return nil
}

// moveWaiting does a job in all components. It goes on after an error, so that the file is free as soon as the failed
// messages are delivered.
func (s *State) moveWaiting(ctx context.Context, j *relocate.Job) (failed error) {
	for _, c := range s.components() {
		if c.Move == nil {
			continue
		}
		if err := c.Move(ctx, j); err != nil {
			failed = errors.Join(failed, fmt.Errorf("%s: %w", c.Name, err))
		}
	}
	return failed
}
