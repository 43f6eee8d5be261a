// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"github.com/goddard-mq/goddard/internal/store/commitlog"
)

// Release determines when messages become readable and their senders are notified.
type Release = commitlog.Release

// ErrPosition is returned if a position is not in the log, or not at its end where that is required.
var ErrPosition = commitlog.ErrPosition

// SetRelease determines when messages are released from now on, also those that wait already. After Open they do not wait for
// followers.
func (s *Store) SetRelease(policy Release) { s.log.SetRelease(policy) }

// Confirm releases the messages below offset, because enough followers have them. With Release.Wait, it is called with each
// report that raises this offset. It does not block; waiters may be called by this goroutine.
func (s *Store) Confirm(offset int64) { s.log.Confirm(offset) }

// ConfirmWith is like Confirm with an offset that can also decrease: current is called immediately before messages are released. It must
// not use the store. The caller repeats ConfirmWith when the offset has increased.
func (s *Store) ConfirmWith(current func() int64) { s.log.ConfirmWith(current) }

// FailWaiting notifies the senders of all messages that wait for followers. The messages stay in the log.
func (s *Store) FailWaiting(err error) { s.log.FailWaiting(ServiceNotAvailable, err) }

// Readable returns the end of the part of the log that readers see, a physical offset.
func (s *Store) Readable() int64 { return s.log.Confirmed() }

// Damage returns the first physical offset at which Open has found that records are missing that had been on disk.
func (s *Store) Damage() (offset int64, ok bool) { return s.damaged, s.damaged >= 0 }

// ReadLog appends up to limit bytes of the log from a physical offset on to dst, for followers. There may be fewer, and they may
// end within a record: they come from memory, or from one file. At the end of the log ReadLog appends nothing. It can be called
// by Deps.Written. The error is ErrPosition if offset is outside the log.
func (s *Store) ReadLog(dst []byte, offset int64, limit int) ([]byte, error) {
	return s.log.ReadWritten(dst, offset, limit)
}
