// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retention

import "github.com/goddard-mq/goddard/internal/observe/events"

// A slave removes unexpired log files only after its master has. So a master whose own disk has room must sometimes
// remove files for slaves with smaller disks. Both sides speak of a physical offset, and not of a full disk. A slave
// needs some seconds to follow a removal, and the master would otherwise remove its whole log during that time.

// removalStep is the part of the disk, in percent, that a slave asks to have freed at once. Brokers that share a disk
// all see the same excess. If each asked for all of it, they would remove several times too much.
const removalStep = 2

// WantedBegin returns the physical offset at which the log should begin, so that the disk gets nearer to
// diskSpaceCleanForciblyRatio. It returns 0 if the disk is below that level, if removing files cannot get it there, or
// while compression makes room. It does not block.
func (c *Cleaner) WantedBegin() int64 {
	cfg := c.o.Config()
	_, clean, _ := cfg.DiskLevels()
	if !cfg.CleanForcibly || !c.cleaningHelps(clean) || !c.mayGainSpace() || c.awaitsSpace(clean) || c.AwaitsCompression() {
		return 0
	}
	if c.CannotFree() { // One file is enough for a trial.
		return c.log.Min() + c.log.Files().FileSize()
	}
	return c.BeyondSpace(0, max(clean, c.usedPercent()-removalStep))
}

// spaceForReplicas returns CauseDisk if the first log file, which ends at fileEnd, must be removed because the disks of
// the slaves are full. It returns "" if the file stays.
func (r *round) spaceForReplicas(fileEnd int64) Cause {
	c := r.c
	if !r.cfg.CleanForcibly || c.o.ReplicasNeedBegin == nil {
		return ""
	}
	fileStart := fileEnd - c.log.Files().FileSize()
	if fileStart >= c.o.ReplicasNeedBegin() || r.keptOnFullDisk(fileEnd) {
		return ""
	}
	// Equal disks get full at slightly different times, which deserves no warning.
	if filling, _, _ := r.cfg.DiskLevels(); c.usedPercent() <= filling && c.mayLog("for the replicas") {
		c.o.Logger.Warn("messages are removed before they expire, because too few replicas have disk space for them: "+
			"give all servers disks of the same size", "used_percent", c.usedPercent(), events.Health.Attr())
	}
	return CauseDisk
}
