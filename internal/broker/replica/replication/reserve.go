// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replication

import (
	"fmt"
	"syscall"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

const (
	// The reserve is reservePercent of the disk, but at most maxReserve bytes.
	reservePercent = 4
	maxReserve     = 256 << 20
	// minReserve is one block. A smaller reserve has no room for a state file.
	minReserve = 4 << 10
	// measureBytes is the most that is appended between two measurements of the disk.
	measureBytes = 1 << 20
	// reserveTime is how long the reserve stays free: three cleaning rounds by default.
	reserveTime = 30 * time.Second
)

// WithReserve returns a Copy that leaves some space free on the disk of the directory dir.
//
// A master refuses messages long before its own disk is full, but the disk of a follower may be fuller. A follower
// that used the last byte might never recover, because it has to save state files before it removes a log file. A
// controller on the same disk could not vote either.
//
// Whenever cleaning has freed nothing within reserveTime, the follower uses half of what is left of the reserve. The state
// record that lets it remove files may be among those that it has yet to copy, and the removal then needs the other half.
// Once nothing is left, the follower tries every append, because its last log file may have room in what it has allocated.
func WithReserve(log Copy, fsys vfs.FS, dir string) Copy {
	return &reservingCopy{Copy: log, fs: fsys, dir: dir, limit: maxReserve}
}

type reservingCopy struct {
	Copy
	fs  vfs.FS
	dir string
	// allowed is the number of bytes that may be appended before the next measurement.
	allowed int64
	// limit is the most that is reserved. It shrinks while the disk has no room.
	limit int64
	// shortSince is the time since which records do not fit with the present reserve, or zero.
	shortSince time.Time
	// shortAt is the end of the last data that did not fit. A smaller part of it that fits does not end the wait.
	shortAt int64
}

// AppendSummarized appends the records that fit. If not all of them do, the error wraps syscall.ENOSPC.
func (c *reservingCopy) AppendSummarized(offset int64, data, summaries []byte) (size int, err error) {
	wanted := int64(len(data))
	if wanted <= c.allowed {
		c.allowed -= wanted
		return c.Copy.AppendSummarized(offset, data, summaries)
	}
	u, err := c.fs.Usage(c.dir)
	if err != nil || u.Usable() <= 0 { // The store reports a disk that cannot be measured.
		return c.Copy.AppendSummarized(offset, data, summaries)
	}
	reserve := min(u.Usable()/100*reservePercent, maxReserve)
	switch {
	case u.Available-reserve > wanted && offset > c.shortAt:
		c.shortSince = time.Time{}
		c.limit = maxReserve
	case u.Available-min(reserve, c.limit) >= wanted:
	case c.shortSince.IsZero():
		c.shortSince = time.Now()
	case time.Since(c.shortSince) >= reserveTime:
		c.shortSince = time.Now()
		c.limit = min(reserve, c.limit, u.Available) / 2
	}
	if c.limit < minReserve {
		return c.Copy.AppendSummarized(offset, data, summaries)
	}
	reserve = min(reserve, c.limit)
	room := max(u.Available-reserve, 0)
	fits := min(wanted, room)
	c.allowed = min((room-fits)/8, measureBytes) // Queues, indexes and other brokers use the disk too.
	size, err = c.Copy.AppendSummarized(offset, data[:fits], summaries)
	if err == nil && fits < wanted {
		c.shortAt = offset + wanted
		err = fmt.Errorf("%w: the last %d KiB of the disk of %s are reserved for state files; free some space",
			syscall.ENOSPC, reserve>>10, c.dir)
	}
	return size, err
}
