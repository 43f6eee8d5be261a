// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retention

// This file has the real sizes of log files, and lets their compression go before removals for lack of space.

import (
	"sync/atomic"
	"time"
)

// LogSizes describes what compression saves in a log. Sizes are in bytes.
type LogSizes struct {
	Plain      int64 // is the size of the records
	Stored     int64 // is what they take on disk
	Compressed int   // is the number of compressed files
}

// Saved returns by how much the log is smaller on disk than its records.
func (s LogSizes) Saved() int64 { return max(s.Plain-s.Stored, 0) }

// LogSizes returns the present sizes of the log. It does not block.
func (c *Cleaner) LogSizes() LogSizes {
	end := c.log.Max()
	files := c.log.Files()
	s := LogSizes{Plain: end - c.log.Min()}
	s.Stored = s.Plain
	for _, f := range files.Infos() {
		if f.Compressed {
			s.Compressed++
			s.Stored += f.Bytes - min(max(end-f.Start, 0), files.FileSize())
		}
	}
	return s
}

// FileBytes returns the size on disk of the log file that contains a physical offset.
func (c *Cleaner) FileBytes(offset int64) int64 {
	if f, ok := c.log.Files().Info(offset); ok {
		return f.Bytes
	}
	return c.log.Files().FileSize()
}

// removableBytes returns the size on disk of all log files but the newest.
func (c *Cleaner) removableBytes() (bytes int64) {
	files := c.log.Files().Infos()
	for _, f := range files[:max(len(files)-1, 0)] {
		bytes += f.Bytes
	}
	return bytes
}

// ShortPercent returns the lowest usage of the disk at which unexpired messages can go for lack of space, or topics be
// refused. That includes urgent moves and the shares of backlogs.
func (c *Config) ShortPercent() int {
	_, clean, refuse := c.DiskLevels()
	return min(clean*3/4, refuse*5/6)
}

// ShortOfSpace reports whether the disk of the log has reached Config.ShortPercent. It does not block.
func (c *Cleaner) ShortOfSpace() bool {
	return UsedPercent(c.disks.log.Load()) >= c.o.Config().ShortPercent()
}

// AwaitsCompression reports whether no message may go for lack of disk space yet, because compression is making room. It
// does not block.
func (c *Cleaner) AwaitsCompression() bool { return c.disks.compression.awaited.Load() }

// CompressionIsBehind is like AwaitsCompression, but is also true while compression keeps up with new files.
func (c *Cleaner) CompressionIsBehind() bool { return c.disks.compression.behind.Load() }

const (
	// keepUpTime is how long removals do not wait after compression has caught up. Otherwise each round of cleaning could
	// find one new file to wait for.
	keepUpTime = 15 * time.Second
	// A disk is close to a refusal from closeMargin percent below diskSpaceWarningLevelRatio on.
	closeMargin = 2
	// closePatience is how long removals wait for compression then, if the usage does not rise.
	closePatience = time.Minute
)

// compressionWait decides how long removals wait for compression. A removal is quicker, so the wait must end before it
// causes a refusal of all sends, or makes one last for long.
type compressionWait struct {
	behind, awaited atomic.Bool
	// pending is the argument of the last update. keepsUpUntil is keepUpTime after it has last turned false.
	pending      bool
	keepsUpUntil time.Duration
	// closeUsed is the usage in percent with which the disk came close to a refusal, or 0. closeAt is when that was, by
	// the monotonic clock.
	closeUsed int
	closeAt   time.Duration
	// tooSlow is true if the wait has ended. It can begin again when compression has caught up.
	tooSlow bool
}

// update is called after each measurement. pending is true if space is short, and files are to be compressed. used and
// refuse are in percent.
func (w *compressionWait) update(pending bool, now time.Duration, used, refuse int) {
	switch {
	case !pending:
		w.tooSlow = false
		w.closeUsed = 0
	case used < refuse-closeMargin:
		w.closeUsed = 0
	case w.closeUsed == 0:
		w.closeUsed = used
		w.closeAt = now
	case used > w.closeUsed || now-w.closeAt >= closePatience:
		w.tooSlow = true
	}
	if w.pending && !pending {
		w.keepsUpUntil = now + keepUpTime
	}
	w.pending = pending
	w.behind.Store(pending && !w.tooSlow)
	w.awaited.Store(pending && !w.tooSlow && now >= w.keepsUpUntil)
}

// compressionPending reports whether space is short on the disk of the log, and compression has work there.
func (c *Cleaner) compressionPending() bool {
	return c.o.Compress != nil && c.o.Compress() && c.ShortOfSpace() && !c.DataDiskIsFuller()
}
