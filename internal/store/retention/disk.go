// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retention

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// disks holds the usage of the disks that contain the log and the queues.
type disks struct {
	// log is the usage of the log's file system. If the log is on several file systems, it is the usage of the one that
	// is least full, because the log can grow as long as one of them has space.
	log    vsync.Pointer[vfs.Usage]
	queues vsync.Pointer[vfs.Usage]
	// measureFault writes a warning, at most once a minute, when the disk usage of a commit log directory cannot be
	// measured.
	measureFault faultlog.Fault
	// crowded is true if, after the last round, even an empty log would have left the disk nearly full.
	crowded atomic.Bool
	// measuring is held during MeasureDisks, so that an older result cannot replace a newer one.
	measuring vsync.Mutex

	mu          vsync.Mutex
	full        bool // is true while messages are refused because a disk is full
	growth      growth
	compression compressionWait
	// warned is the severity of the last warning about disk usage: 0 for none, 1 for filling up, 2 for nearly full.
	warned   int
	warnedAt time.Duration // is the time of the last warning, by the monotonic clock
}

// DiskUsage returns the last measured usage of the file systems of the log and of the queues. A result is nil if that
// file system has not been measured.
func (c *Cleaner) DiskUsage() (log, queues *vfs.Usage) {
	return c.disks.log.Load(), c.disks.queues.Load()
}

// MeasureDisks measures how full the disks are. Above diskSpaceWarningLevelRatio, it makes the store refuse messages.
// The store accepts messages again when the usage is down to diskSpaceCleanForciblyRatio. With two thresholds, the
// store does not switch back and forth while the usage stays near one of them.
func (c *Cleaner) MeasureDisks() {
	d := &c.disks
	d.measuring.Lock()
	defer d.measuring.Unlock()
	var best *vfs.Usage
	for _, dir := range c.o.LogDirs() {
		u, err := c.usage(dir)
		if err != nil {
			d.measureFault.Failed(c.o.Logger, slog.LevelWarn, "cannot measure how full the disk is",
				"dir", dir, "err", err)
			continue
		}
		if best == nil || u.Ratio() < best.Ratio() {
			best = &u
		}
	}
	if best != nil {
		d.log.Store(best)
	}
	if u, err := c.usage(c.o.Root); err == nil {
		d.queues.Store(&u)
	}
	cfg := c.o.Config()
	c.observeRemovals(cfg)
	_, clean, refuse := cfg.DiskLevels()
	pending := c.compressionPending()
	d.mu.Lock()
	defer d.mu.Unlock()
	used := c.usedPercent()
	_, now := c.o.Clock()
	d.compression.update(pending, now, used, refuse)
	d.growth.add(now, max(ratio(d.log.Load()), ratio(d.queues.Load())))
	c.warnLocked(now, used)
	switch {
	case used > refuse && !d.full:
		d.full = true
		c.o.Logger.Error("messages are refused: free disk space, or reduce fileReservedTime", "err", c.fullError(used),
			events.Health.Attr())
	case used <= min(clean, refuse) && d.full:
		d.full = false
		c.o.Logger.Info("disk has space again, messages are accepted", "used_percent", used, events.Health.Attr())
	}
	var refusal error
	if d.full {
		refusal = c.fullError(used)
	}
	c.o.Refuse(refusal, cfg.reserveAt(used))
}

// Pressed reports whether a round of cleaning should not wait for its interval, because the disk is above
// diskSpaceCleanForciblyRatio and has grown since the last round. Otherwise a small disk could reach the level at which
// sends are refused in between.
func (c *Cleaner) Pressed() bool {
	cfg := c.o.Config()
	_, clean, _ := cfg.DiskLevels()
	return cfg.HoldUnread && cfg.CleanForcibly && c.usedPercent() > max(clean, c.usedAfterRound)
}

// KeepsRoom reports whether a nearly full disk is harmless, because the rounds of cleaning can make enough room, and
// remove only messages that no group holds.
func (c *Cleaner) KeepsRoom() bool {
	cfg := c.o.Config()
	_, clean, refuse := cfg.DiskLevels()
	helps := !c.disks.crowded.Load() && !c.CannotFree()
	return cfg.HoldUnread && cfg.CleanForcibly && clean < refuse && c.usedPercent() <= refuse && helps
}

// noteCrowding renews disks.crowded at the end of a round.
func (c *Cleaner) noteCrowding() {
	expired, clean, _ := c.o.Config().DiskLevels()
	level := min(expired, clean-roomMargin)
	c.disks.crowded.Store(c.usedPercent() > level && !c.cleaningHelps(level))
}

// DataDiskIsFuller reports whether the log has a disk of its own, and that of the root directory is fuller.
func (c *Cleaner) DataDiskIsFuller() bool {
	log, queues := c.DiskUsage()
	return log != nil && queues != nil && log.Device != queues.Device && queues.Ratio() > log.Ratio()
}

// fullError returns the refusal of a full disk at its present usage in percent. It includes why the last round has not
// freed space.
func (c *Cleaner) fullError(used int) error {
	cfg := c.o.Config()
	_, clean, refuse := cfg.DiskLevels()
	text := fmt.Sprintf("disk is %d %% full; messages are refused above %d %% (diskSpaceWarningLevelRatio)", used, refuse)
	if c.DataDiskIsFuller() {
		return fmt.Errorf("%s; this is the disk of %s, not that of the log, so free or add space there", text, c.o.Root)
	}
	switch {
	case used <= refuse:
		text += fmt.Sprintf(", until the usage is down to %d %%", clean)
	case cfg.HoldUnread && used > stateLevel:
		text += fmt.Sprintf(", and above %d %% also the progress of consumers, so free or add disk space first", stateLevel)
	}
	if c.CannotFree() {
		return fmt.Errorf("%s; %w", text, errKeepsDeleted)
	}
	if c.AwaitsCompression() {
		return fmt.Errorf("%s; log files are being compressed to make room", text)
	}
	if kept := c.keepReason.Load(); kept != nil && *kept != nil {
		return fmt.Errorf("%s; old log files cannot be removed: %w", text, *kept)
	}
	if c.log.Files().Len() < 2 {
		text += "; this broker can remove nothing, because its log has only one file (mappedFileSizeCommitLog)"
	}
	if cfg.HoldUnread {
		text += "; add disk space, or see with 'goddard group check' whether unread messages take the space"
	}
	return errors.New(text)
}

// roomMargin is the safety margin of Cleaner.RoomFor, in percent of the disk. Suppose that the store removes unexpired
// messages when the disk is over 85 % full. RoomFor then lets the log grow only until the disk is 83 % full. The margin
// covers data that was written since the disk was last measured.
const roomMargin = 2

// RoomFor returns an error if adding the given number of bytes to the log would make its disk too full. The disk usage
// must stay at least roomMargin below each of these settings:
//   - diskSpaceWarningLevelRatio, above which the store refuses new messages.
//   - diskSpaceCleanForciblyRatio, above which the store removes unexpired messages. This setting counts only if
//     Config.CleanForcibly is true.
//
// The check also protects other brokers that share the disk. If this log filled the disk, those brokers would refuse
// new messages or remove unexpired ones too.
func (c *Cleaner) RoomFor(bytes int64) error {
	u := c.disks.log.Load()
	cfg := c.o.Config()
	if u == nil {
		return nil
	}
	_, level, refuse := cfg.DiskLevels()
	effect := "removed before they are expired (diskSpaceCleanForciblyRatio)"
	if !cfg.CleanForcibly || refuse < level {
		level = refuse
		effect = "refused (diskSpaceWarningLevelRatio)"
	}
	after := UsedPercent(&vfs.Usage{Total: u.Total, Free: u.Free - bytes, Available: u.Available - bytes})
	if after <= level-roomMargin {
		return nil
	}
	return fmt.Errorf("%d MiB more would fill the disk to %d %%, and above %d %% messages are %s", bytes>>20, after,
		level, effect)
}

// usedPercent returns the usage of the log's disk or of the queues' disk, whichever is higher, in percent.
func (c *Cleaner) usedPercent() int {
	return max(UsedPercent(c.disks.log.Load()), UsedPercent(c.disks.queues.Load()))
}

// ratio returns the used part of a file system, from 0 to 1. It returns 0 if u is nil.
func ratio(u *vfs.Usage) float64 {
	if u == nil {
		return 0
	}
	return u.Ratio()
}

// UsedPercent returns how full a file system is, rounded up to whole percent as RocketMQ does.
func UsedPercent(u *vfs.Usage) int {
	if u == nil {
		return 0
	}
	return int(math.Ceil(u.Ratio()*100 - 1e-9))
}

// stillAbove measures the disks again, and reports whether the log's disk or the queues' disk is still fuller than the
// given level, in percent.
func (c *Cleaner) stillAbove(level int) bool {
	// First remove the queue files and key index files whose messages are no longer in the log. That may free enough
	// space, so that no further messages have to be removed.
	if UsedPercent(c.disks.queues.Load()) > level {
		c.removeExpiredQueueFiles(context.Background())
	}
	c.MeasureDisks()
	return c.usedPercent() > level
}

// cleaningHelps reports whether removing log files, with their queue and index files, can lower the disk usage to the
// given level, in percent. If a disk is full of other data, removing messages would not help. So on a full disk, the
// cleaner removes unexpired messages only if that can bring the usage down to diskSpaceCleanForciblyRatio.
func (c *Cleaner) cleaningHelps(level int) bool {
	log, queues := c.DiskUsage()
	gain := c.removableBytes()
	if c.o.Segments != nil { // Beside large segments, each log is short, and only all brokers together can free enough.
		gain += c.o.Segments.SharedBytes()
	}
	derived := c.queues.Bytes()
	// Assume that the log and the queues share a disk if one of them is unknown. Removing log,
	// queue and index files then frees space on the same disk, so add their sizes.
	if log == nil || queues == nil || log.Device == queues.Device {
		return freeingSuffices(log, gain+derived, level)
	}
	return freeingSuffices(log, gain, level) && freeingSuffices(queues, derived, level)
}

// freeingSuffices reports whether freeing the given number of bytes would bring the usage of a file system down to the
// given level, in percent. It returns true if the current usage is unknown (nil).
func freeingSuffices(u *vfs.Usage, gain int64, level int) bool {
	if u == nil {
		return true
	}
	gain = min(gain, u.Total-u.Free)
	after := vfs.Usage{Total: u.Total, Free: u.Free + gain, Available: u.Available + gain}
	return UsedPercent(&after) <= level
}
