// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retention

import (
	"time"
)

// Tier is the tiered storage, which keeps the messages of tiered topics for their retention time. Log files therefore
// need not stay for that long. The methods are called in cleaning rounds. They may wait for the local disk, but not for
// the tiered storage.
type Tier interface {
	// Topics returns, for each tiered topic, the minimum time for which its messages stay in the log.
	Topics() map[string]time.Duration
	// Releases reports whether the log below the physical offset end has been local for long enough, and only tiered
	// topics need it. age is the age of the newest message in that part of the log.
	Releases(end int64, age time.Duration) bool
	// Keeps returns why the log below a physical offset must not be removed for any cause, or nil.
	Keeps(end int64) error
	// MayHide reports whether the messages of a topic below a physical offset may become unreadable in the log.
	MayHide(topic string, end int64) bool
}

// released reports whether the first log file, which ends at next, can be removed before it is expired, because it has only messages of
// tiered topics.
func (r *round) released(next int64) bool {
	age, known := r.age(next)
	return len(r.localTimes) > 0 && known && r.c.o.Tier.Releases(next, age)
}

// keptForTier reports whether the first log file, which ends at next, has to stay although there is a cause to remove it.
func (r *round) keptForTier(next int64) bool {
	c := r.c
	if c.o.Tier == nil {
		return false
	}
	_, clean, _ := r.cfg.DiskLevels()
	r.keepReason = c.o.Tier.Keeps(next)
	if r.keepReason != nil && (r.tooLarge() || c.usedPercent() > clean) && c.mayLog("kept for the tier") {
		c.o.Logger.Warn("log files are kept although there is too little space; messages are refused when the disk is full",
			"err", r.keepReason, "used_percent", c.usedPercent())
	}
	return r.keepReason != nil
}
