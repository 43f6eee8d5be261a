// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"github.com/goddard-mq/goddard/internal/store/commitlog"
)

// Release determines when messages become readable and their senders are notified.
type Release = commitlog.Release

// ErrPosition is returned if a physical offset is outside the log, or if an operation needs the end of the log and gets
// another offset.
var ErrPosition = commitlog.ErrPosition

// SetRelease sets the policy for releasing messages. The policy also applies to messages that are already waiting.
// After Open, messages do not wait for followers unless Deps.Replicated is set.
func (s *Store) SetRelease(policy Release) { s.log.SetRelease(policy) }

// Confirm releases the messages below a physical offset, because enough followers have them. With Release.Wait, the
// master calls Confirm whenever the report of a follower raises that offset. Confirm does not block, but it may call
// waiters on the calling goroutine.
func (s *Store) Confirm(offset int64) { s.log.Confirm(offset) }

// LogSynced returns the physical offset below which the log is on disk.
func (s *Store) LogSynced() int64 {
	end, _ := s.log.Flushed()
	return end
}

// ConfirmWith is like Confirm, for a confirmed offset that can also decrease. The store calls current to get the offset
// immediately before it releases messages. current must not use the store. The caller calls ConfirmWith again whenever
// the offset has increased.
func (s *Store) ConfirmWith(current func() int64) { s.log.ConfirmWith(current) }

// FailWaiting notifies the senders of all messages that wait for followers. The messages stay in the log.
func (s *Store) FailWaiting(err error) { s.log.FailWaiting(ServiceNotAvailable, err) }

// Readable returns the physical offset up to which readers see the log.
func (s *Store) Readable() int64 { return s.log.Confirmed() }

// Damage returns the lowest physical offset at which a record was lost although it had been synced, and was needed
// while the broker started. ok is false if there is no such loss.
func (s *Store) Damage() (offset int64, ok bool) { return s.losses.lowest() }

// ReadLog reads the log for a follower. It appends up to limit bytes to dst, starting at a physical offset. It reads
// either from memory or from one file, so it may return fewer bytes, and they may end within a record. At the end of
// the log it appends nothing.
//
// Deps.Written may call ReadLog. The error is ErrPosition if offset is outside the log.
func (s *Store) ReadLog(dst []byte, offset int64, limit int) ([]byte, error) {
	return s.log.ReadWritten(dst, offset, limit)
}

// ViewLog is like ReadLog, but returns consecutive parts of the log's memory instead of a copy. There are none if
// offset is not in memory. The bytes do not change until release is called, which the caller must do once. The store
// does not wait for that call.
func (s *Store) ViewLog(offset int64, limit int) (parts [][]byte, release func()) {
	return s.log.ViewWritten(offset, limit)
}
