// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retention

// This file keeps the cleaner from removing messages for space that it does not get.

import (
	"errors"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/reclaim"
	"github.com/goddard-mq/goddard/internal/observe/events"
)

const (
	// trialInterval is the time between two removals for lack of space, while the disk keeps deleted files.
	trialInterval = time.Minute
	// The removals whose space has not come yet may reach pendingPercent of the disk, and at least pendingFiles log files.
	// A file system that frees space late thus keeps up with fast producers.
	pendingPercent = 2
	pendingFiles   = 2
)

var errKeepsDeleted = errors.New("something keeps the space of deleted files: delete the snapshots of this file system, " +
	"or end the program that has the files open")

// Removals returns the watch through which files with messages must be removed.
func (c *Cleaner) Removals() *reclaim.Watch { return c.removals }

// CannotFree reports whether the disk is above diskSpaceCleanForciblyRatio, and removing files frees no space on it.
func (c *Cleaner) CannotFree() bool {
	_, clean, refuse := c.o.Config().DiskLevels()
	return c.usedPercent() > min(clean, refuse) && c.removals.State().KeepsDeleted
}

// observeRemovals is called after each measurement of the disks. Removals matter from the lowest usage at which messages
// can go for lack of space.
func (c *Cleaner) observeRemovals(cfg *Config) {
	expired, _, _ := cfg.DiskLevels()
	c.removals.Enable(c.usedPercent() >= min(expired, cfg.ShortPercent()))
	c.removals.Observe()
}

// mayGainSpace reports whether the removal of one more log file can be expected to free space, or is due as a trial. It
// does not block.
func (c *Cleaner) mayGainSpace() bool {
	state := c.removals.State()
	if state.KeepsDeleted {
		last := c.lastRemoval.Load()
		return last == nil || time.Since(*last) >= trialInterval
	}
	limit := pendingFiles * c.log.Files().FileSize()
	if disk := c.disks.log.Load(); disk != nil {
		limit = max(limit, disk.Usable()/100*pendingPercent)
	}
	return state.Pending < limit
}

// awaitsSpace reports whether the space that earlier removals may still free would bring the disks down to a level in percent.
func (c *Cleaner) awaitsSpace(level int) bool {
	log, queues := c.DiskUsage()
	pending := c.removals.State().Pending
	return pending > 0 && pending >= max(bytesAbove(log, level), bytesAbove(queues, level))
}

// noteVainRemovals reports at the end of a round that the disk keeps deleted files. It also saves that,
// because a master that hands over its role opens its store again.
func (c *Cleaner) noteVainRemovals() {
	state := c.removals.State()
	if c.CannotFree() && c.mayLog("keeps deleted files") {
		c.o.Logger.Error("removing old messages frees no disk space, so it pauses", "err", errKeepsDeleted,
			"used_percent", c.usedPercent(), events.Health.Attr())
	}
	if vainToSave(state) != c.state.RemovedInVain {
		_ = c.save(nil) // The next round tries again, and saveIfDue reports a failure.
	}
}

func vainToSave(state reclaim.State) int64 {
	if !state.KeepsDeleted {
		return 0
	}
	return state.Vain
}
