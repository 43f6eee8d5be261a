// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

import (
	"context"
	"fmt"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/deferred/timer"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// What a mirror needs beyond Follow.

// CopyNow copies the tables of a fenced master, unless all their changes come with the log. Follow must not run.
func (s *State) CopyNow(ctx context.Context, m Master) error { return s.updateComponents(ctx, m, true) }

// CopyFault returns why Follow has failed to copy the tables at its last attempt, or nil.
func (s *State) CopyFault() error {
	if err := s.copier.fault.Load(); err != nil {
		return *err
	}
	return nil
}

// SaveApplied waits until Follow has applied the records that the log has now, and puts log and tables on disk.
func (s *State) SaveApplied(ctx context.Context) error {
	for end := s.store.LogEnd(); s.applier.Applied() < end && s.Unapplied() == nil; background.Wait(ctx, 5*time.Millisecond, nil) {
		if ctx.Err() != nil {
			return fmt.Errorf("apply the last changes of topics, groups and offsets: %w", ctx.Err())
		}
	}
	return inOrder(s.Unapplied, s.d.Offsets.Flush, s.Sync)
}

// ForgetDeliveries is called after Follow if the tables may be ahead of a log that will not grow any further. Their progress would skip the
// delayed, timed and half messages whose delivery is in the missing part. Lead then searches the whole log for what was delivered.
func (s *State) ForgetDeliveries() error {
	begin, _ := s.store.LogRange()
	s.progress.setTimers(&timer.Progress{ReadTime: s.d.Timers.Now().UnixMilli(), Decided: -1, First: begin, LogOffset: begin})
	s.d.Offsets.TruncateTopic(protocol.TopicTransHalf, true, func(int32) int64 { return 0 })
	if err := s.d.Delay.Apply([]byte(`{"offsetTable":{}}`)); err != nil {
		return err
	}
	return s.d.Offsets.Flush() // with all other tables: see Sync
}
