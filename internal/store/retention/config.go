// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retention

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/config/fault"
)

// Config defines when log files are removed, and when a full disk stops writing.
type Config struct {
	DeleteWhen     string        `rmq:"deleteWhen"`                            // hours of the day, local time, separated by semicolons
	Reserved       time.Duration `rmq:"fileReservedTime,h,min=0"`              // a log file expires when its newest message is older
	ReservedBytes  int64         `rmq:"fileReservedBytes,min=0"`               // above this size the store removes its oldest log files, expired or not; 0: no limit. Goddard's own
	BatchMax       int32         `rmq:"deleteFileBatchMax,min=1"`              // log files removed in one round
	LogPause       time.Duration `rmq:"deleteCommitLogFilesInterval,ms,min=0"` // between two log files
	QueuePause     time.Duration `rmq:"deleteConsumeQueueFilesInterval,ms,min=0"`
	Interval       time.Duration `rmq:"cleanResourceInterval,ms,min=100"` // between rounds
	MaxUsedPercent int32         `rmq:"diskMaxUsedSpaceRatio"`            // above it expired files are removed at any hour; limited to 10..95
	CleanPercent   int32         `rmq:"diskSpaceCleanForciblyRatio"`      // above it files are removed even if not expired; limited to 30..85
	WarningPercent int32         `rmq:"diskSpaceWarningLevelRatio"`       // above it messages are refused; limited to 35..90
	CleanForcibly  bool          `rmq:"cleanFileForciblyEnable"`

	// HoldUnread makes a full disk refuse messages rather than remove unexpired messages that a group still needs.
	HoldUnread bool `rmq:"holdUnreadMessages"`
	// UnreadReserved is the age up to which expired log files stay for unread messages and dead letters, while the disk
	// has space. A time that is not longer than Reserved has no effect.
	UnreadReserved time.Duration `rmq:"unreadReservedTime,h,min=0"`
}

// Validate reports settings that cannot be used.
func (c *Config) Validate() error {
	_, err := c.deleteHours()
	return err
}

// deleteHours returns the hours of the day in DeleteWhen.
func (c *Config) deleteHours() (hours [24]bool, err error) {
	for part := range strings.SplitSeq(c.DeleteWhen, ";") {
		if part = strings.TrimSpace(part); part == "" {
			continue
		}
		hour, err := strconv.Atoi(part)
		if err != nil || hour < 0 || hour > 23 {
			return hours, fault.Of("deleteWhen").Errorf("deleteWhen is %q: it must be hours from 00 to 23, separated by semicolons", c.DeleteWhen)
		}
		hours[hour] = true
	}
	return hours, nil
}

// DiskLevels returns the percentages of disk usage above which expired files are removed at any hour, other files are
// removed, and messages are refused, within the limits that RocketMQ sets.
func (c *Config) DiskLevels() (expired, clean, refuse int) {
	limit := func(v int32, low, high int) int { return min(max(int(v), low), high) }
	return limit(c.MaxUsedPercent, 10, 95), limit(c.CleanPercent, 30, 85), limit(c.WarningPercent, 35, 90)
}

// Capped returns, by key, which value is used instead of one that is out of range.
func (c *Config) Capped() map[string]string {
	capped := map[string]string{}
	add := func(key string, set int32, used int) {
		if int(set) != used {
			capped[key] = fmt.Sprintf("is out of range: %d is used, as in RocketMQ", used)
		}
	}
	expired, clean, refuse := c.DiskLevels()
	add("diskMaxUsedSpaceRatio", c.MaxUsedPercent, expired)
	add("diskSpaceCleanForciblyRatio", c.CleanPercent, clean)
	add("diskSpaceWarningLevelRatio", c.WarningPercent, refuse)
	return capped
}
