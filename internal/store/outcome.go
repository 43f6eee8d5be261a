// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"errors"

	"github.com/goddard-mq/goddard/internal/store/commitlog"
)

// ErrNotReleased is returned by Outcome for a message that still waits for the disk or for followers.
var ErrNotReleased = commitlog.ErrNotReleased

// Outcome returns the status that the sender of the message at a physical offset would get now. The error is ErrNotReleased, or ErrNoMessage if
// the log ends before. It does not block.
func (a *appender) Outcome(physicalOffset int64) (Status, error) {
	status, err := a.log.Outcome(physicalOffset)
	if errors.Is(err, commitlog.ErrNoRecord) {
		err = ErrNoMessage
	}
	return status, err
}

// Drain blocks until the messages that were appended before are written, and so below LogEnd.
func (a *appender) Drain() { a.log.Drain() }
