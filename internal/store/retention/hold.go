// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retention

import (
	"github.com/goddard-mq/goddard/internal/observe/events"
)

// Hold reports which part of the log consumers still need. Its methods are called in cleaning rounds, once for each log
// file that is about to be removed, and may block. The argument end is the physical offset at which that file ends.
type Hold interface {
	// Needs returns an error if a group has not consumed an unexpired message of the file. The error names the group and
	// the remedy. expired reports whether the file's messages of a topic have expired.
	Needs(end int64, expired func(topic string) bool) error
	// Wants reports whether an expired file has messages that should stay for Config.UnreadReserved.
	Wants(end int64) bool
	// Outlasts reports whether unread messages outlast the own retention time of a topic. They then expire like those of
	// other topics, and are not hidden. It is called in each round, and does not block.
	Outlasts(topic string) bool
}

// keptAfterExpiry reports whether the first log file, which has expired and ends at fileEnd, stays for its unread
// messages. It does not stay if the disk fills up, so that expired messages never cause a refusal.
func (r *round) keptAfterExpiry(fileEnd int64) bool {
	hold := r.c.o.Hold
	age, _ := r.age(fileEnd)
	if hold == nil || age >= r.cfg.UnreadReserved {
		return false
	}
	expired, clean, refuse := r.cfg.DiskLevels()
	level := min(expired, clean, refuse)
	if r.c.usedPercent() > level && r.c.stillAbove(level) && r.c.mayGainSpace() && !r.c.AwaitsCompression() {
		return false
	}
	return hold.Wants(fileEnd)
}

// keptOnFullDisk reports whether the first log file, which ends at fileEnd, stays for its unread messages although the
// disk is full.
func (r *round) keptOnFullDisk(fileEnd int64) bool {
	c := r.c
	if c.o.Hold == nil || !r.cfg.HoldUnread || r.moves() {
		return false
	}
	age, known := r.age(fileEnd)
	err := c.o.Hold.Needs(fileEnd, func(topic string) bool {
		reserved, own := r.topicTimes[topic]
		if !own {
			reserved = r.cfg.Reserved
		}
		return known && age >= reserved
	})
	if err == nil {
		return false
	}
	r.keepReason = err
	if c.mayLog("kept for consumers") {
		_, _, refuse := r.cfg.DiskLevels()
		c.o.Logger.Warn("unread messages keep the disk from being cleaned", "err", err,
			"used_percent", c.usedPercent(), "refuses_messages_above", refuse, events.Health.Attr())
	}
	return true
}

// Reserve says what a store still writes while a full disk makes it refuse new messages. Only consumers can end a
// refusal that unread messages have caused, so the space above diskSpaceWarningLevelRatio is theirs.
type Reserve uint8

// Each of these values includes the earlier ones.
const (
	NoReserve         Reserve = iota
	ReserveForState           // State records are written, such as offsets and POP leases.
	ReserveForRetries         // Retries, dead letters and other copies of stored messages are written too.
)

const (
	// retryMargin is the part of the disk above diskSpaceWarningLevelRatio that retries may fill, in percent.
	retryMargin = 4
	// stateLevel is the disk usage up to which state records are written, in percent. They are small, and get the last
	// of the space, because no group could finish its backlog without them.
	stateLevel = 98
)

// reserveAt returns the Reserve at a disk usage in percent.
func (c *Config) reserveAt(used int) Reserve {
	_, _, refuse := c.DiskLevels()
	switch {
	case !c.HoldUnread || used > stateLevel:
		return NoReserve
	case used > refuse+retryMargin:
		return ReserveForState
	}
	return ReserveForRetries
}
