// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// A broker cannot repair its log while it starts, because it cannot ask other brokers yet. This file has the two ways to
// handle a damaged record at that time:
//
//   - If the broker derives queues or other state from the record, that state is wrong. The record counts as a loss, and
//     a replica copies the log again from there.
//   - If the work can be made up for after a repair, the record is skipped, and is repaired as soon as possible.

// losses holds the result of Store.Damage.
type losses struct {
	group      Group
	log        *commitlog.Log
	checkpoint int64 // is the Dispatched offset of the checkpoint that the start has found
	skipped    *skippedRecords

	mu    vsync.Mutex
	first int64 // is the lowest physical offset that was reported, or -1
}

// report records that the record at a physical offset is lost, and tells the group. It must be called before the log is
// changed, because another start may not find the damage any more.
//
// A blank record holds nothing, so it is no loss, and is only repaired.
func (l *losses) report(offset int64) error {
	if offset < l.checkpoint && l.log.OnlyBlankDamaged(offset) {
		l.skipped.add(offset)
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if (l.first >= 0 && offset >= l.first) || l.group.KnownDamage(offset) {
		return nil
	}
	l.first = offset
	return l.group.Damaged(offset)
}

func (l *losses) lowest() (offset int64, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.first, l.first >= 0
}

// maxSkipped limits the length of skippedRecords.offsets. Scrubbing repairs further records.
const maxSkipped = 1024

// skippedRecords lists the damaged records that recovery or the indexer has skipped. Without a repair, a query by key
// would not find these messages.
type skippedRecords struct {
	wakeup wakeup

	mu      vsync.Mutex
	offsets []int64
}

// add notes the physical offset of a damaged record. It does not block.
func (s *skippedRecords) add(offset int64) {
	s.mu.Lock()
	if len(s.offsets) < maxSkipped {
		s.offsets = append(s.offsets, offset)
	}
	s.mu.Unlock()
	s.wakeup.notify()
}

// run has the records repaired until ctx ends.
func (s *skippedRecords) run(ctx context.Context, rp *Repairer) {
	s.wakeup.run(ctx, func() time.Duration {
		if s.repairAll(ctx, rp) != nil {
			return time.Second
		}
		return 0
	})
}

// repairAll has the listed records repaired, and returns an error if a record has to be tried again later. A record
// stays in the list during its repair, so a concurrent caller waits for that repair too.
func (s *skippedRecords) repairAll(ctx context.Context, rp *Repairer) error {
	for offset, ok := s.first(); ok; offset, ok = s.first() {
		if err := ctx.Err(); err != nil {
			return err
		}
		if !rp.group.CanRepair() {
			return errRepairing
		}
		if err := rp.repair(offset, errDamaged); !settled(err) {
			return err
		}
		rp.awaitRestore()
		s.mu.Lock()
		s.offsets = slices.DeleteFunc(s.offsets, func(other int64) bool { return other == offset })
		s.mu.Unlock()
	}
	return nil
}

// first returns the record that was skipped first, if the list is not empty.
func (s *skippedRecords) first() (offset int64, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.offsets) == 0 {
		return 0, false
	}
	return s.offsets[0], true
}

// settled reports whether the result of Repairer.repair is final: the record is repaired, or no broker has it.
func settled(err error) bool { return err == nil || errors.Is(err, errDamaged) }
