// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retention

import "github.com/goddard-mq/goddard/internal/disk/vfs"

// BeyondSpace returns the physical offset below which the log exceeds a value of fileReservedBytes, or fills the disk
// above a level in percent. It returns 0 if the log fits. It removes nothing.
//
// Unlike a round of cleaning, it does not spare the newest file, which would go as soon as it is full.
func (c *Cleaner) BeyondSpace(bytes int64, level int) int64 {
	begin, end := c.log.Min(), c.log.Max()
	var plain, stored int64 // are the excess in uncompressed bytes, and that on disk
	if bytes > 0 {
		plain = end - begin + c.queues.Bytes() + c.segmentBytes() - bytes
	}
	if c.usedPercent() > level && c.cleaningHelps(level) {
		log, queues := c.DiskUsage()
		stored = max(bytesAbove(log, level), bytesAbove(queues, level))
	}
	if plain <= 0 && stored <= 0 {
		return 0
	}
	offset := begin
	for _, f := range c.log.Files().Infos() {
		if f.Start >= begin+plain && stored <= 0 {
			return min(f.Start, end)
		}
		offset = f.Start + stored
		stored -= f.Bytes
	}
	return min(max(begin+plain, offset), end)
}

// LogBytes returns the uncompressed size of the log, and that of the queues and the key index.
func (c *Cleaner) LogBytes() (log, derived int64) { return c.log.Max() - c.log.Min(), c.queues.Bytes() }

// UsedPercent returns the last measured usage of the fullest disk.
func (c *Cleaner) UsedPercent() int { return c.usedPercent() }

// bytesAbove returns by how many bytes the usage of a file system exceeds a level in percent. u may be nil.
func bytesAbove(u *vfs.Usage, level int) int64 {
	if u == nil {
		return 0
	}
	return u.Total - u.Free - u.Usable()/100*int64(level)
}
