// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

// RocketMQ's defaults of LimitsConfig.MemoryCount and DiskCount.
const (
	defaultMemoryCount = 32
	defaultDiskCount   = 8
)

// MaxLargeCount is the default and the highest value of LimitsConfig.LargeCount.
const MaxLargeCount = 1024

// maxLargeDiskCount limits a large read of old messages, each of which may cost a seek.
const maxLargeDiskCount = 64

// memoryCount returns how many recent messages r may get. A large read exceeds only a limit that the operator has left at its default.
func (c *LimitsConfig) memoryCount(r *ReadRequest) int {
	if r.Large && c.MemoryCount == defaultMemoryCount {
		return int(max(c.MemoryCount, c.LargeCount))
	}
	return int(c.MemoryCount)
}

// diskCount is memoryCount for old messages. near is true if the next message lies so near the first one that it costs no
// seek. It then gets into the result as a recent one would.
func (c *LimitsConfig) diskCount(r *ReadRequest, near bool) int {
	count := int(c.DiskCount)
	if count != defaultDiskCount {
		return count
	}
	if near {
		count = max(count, int(c.MemoryCount))
	}
	if r.Large {
		count = max(count, min(int(c.LargeCount), c.memoryCount(r), maxLargeDiskCount))
	}
	return count
}
