// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lossguard

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/lite"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/retain"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Config holds the settings of this package. The key is Goddard's own.
type Config struct {
	Refuse bool `rmq:"refuseLossyChanges"`
}

// The values of Limits that stand for no limit.
const (
	AnySize  = math.MaxInt64
	AnyUsage = 100
	forever  = time.Duration(math.MaxInt64)
)

// Limits holds the limits that follow from the settings of a broker. A higher value keeps more.
type Limits struct {
	// Time is how long unread messages are kept in a topic that has no retention time of its own.
	Time time.Duration
	// Expiry is how long other messages are kept. It replaces Time above a disk usage of HeldPercent.
	Expiry      time.Duration
	HeldPercent int
	// Bytes is the size of the store above which unread messages are removed.
	Bytes int64
	// DiskPercent is the disk usage above which unread messages are removed.
	DiskPercent int
	// Checks is the time that the regular checks of an undecided transaction take together.
	Checks time.Duration
	// Undecided is the age at which an undecided transaction is given up.
	Undecided time.Duration
	// Disk holds the settings that decide how much of the disk backlogs get, where they move to segments.
	Disk retain.DiskRules
	// Members is how long a departed member keeps its place in a group that has no time of its own.
	Members time.Duration
	// Broadcast is how long the offsets of a client in broadcasting mode are kept after its last pull.
	Broadcast time.Duration
	// FileBytes is the size of a log file. It is no limit, but decides the floor of Bytes.
	FileBytes int64
}

// at returns the limits at a disk usage in percent.
func (l Limits) at(used int) Limits {
	if used > l.HeldPercent {
		l.Time = min(l.Time, l.Expiry)
	}
	return l
}

// holdsLess reports whether l stops keeping expired, unread messages at a lower disk usage than old.
func (l Limits) holdsLess(old Limits) bool {
	return l.HeldPercent < old.HeldPercent && old.HeldPercent < AnyUsage
}

// settingsOf lists the settings that can lower each limit.
var settingsOf = map[protocol.Limit][]string{
	protocol.LimitTime: {RetentionTime, "unreadReservedTime"},
	protocol.LimitSize: {"fileReservedBytes"},
	protocol.LimitDisk: {
		"diskMaxUsedSpaceRatio", "diskSpaceCleanForciblyRatio", "diskSpaceWarningLevelRatio",
		"cleanFileForciblyEnable", "holdUnreadMessages",
	},
	protocol.LimitTransactions: {"transactionTimeOut", "transactionCheckInterval", "transactionCheckMax"},
	protocol.LimitMembers:      {"memberExpirySeconds"},
	protocol.LimitBroadcast:    {"broadcastOffsetExpireSecond", "broadcastOffsetExpireMaxSecond"},
}

// IsLimit reports whether a setting can lower a limit.
func IsLimit(key string) bool {
	for _, keys := range settingsOf {
		if slices.Contains(keys, key) {
			return true
		}
	}
	return false
}

// below returns the limits that are lower in l than in old.
func (l Limits) below(old Limits) (lowered []protocol.LoweredLimit) {
	add := func(isLower bool, limit protocol.Limit, to string) {
		if isLower {
			lowered = append(lowered, protocol.LoweredLimit{Limit: limit, To: to, Floor: l.floorAbove(limit)})
		}
	}
	add(l.Time < old.Time, protocol.LimitTime, hoursText(l.Time))
	add(l.Bytes < old.Bytes, protocol.LimitSize, textvalue.FormatBytes(l.Bytes))
	add(l.DiskPercent < old.DiskPercent, protocol.LimitDisk, strconv.Itoa(l.DiskPercent)+" %")
	add(l.holdsLess(old), protocol.LimitDisk, strconv.Itoa(l.HeldPercent)+" %")
	givesUpEarlier := l.Undecided < old.Undecided && l.Undecided == l.Checks
	add(l.Checks < old.Checks || givesUpEarlier, protocol.LimitTransactions, l.Checks.String())
	add(l.Members < old.Members, protocol.LimitMembers, l.Members.String())
	add(l.Broadcast < old.Broadcast, protocol.LimitBroadcast, l.Broadcast.String())
	return lowered
}

func hoursText(d time.Duration) string { return textvalue.FormatHours(int64(d / time.Hour)) }

// limitAttributes are the attributes of a topic that can lower a limit.
var limitAttributes = []string{attr.ReserveTime, attr.ReserveAssumed, attr.LocalTime, attr.LiteExpiration}

// topicLimits holds what the settings of a topic say about the removal of its messages.
type topicLimits struct {
	own       time.Duration // is the topic's retention time, or 0
	idle      time.Duration // is the time after which an idle lite topic is deleted, or forever
	assumed   bool          // is true if nobody has chosen own
	tiered    bool
	compacted bool
	readable  int32 // is the number of queues for reading
}

// limitsOf returns the limits of a topic. c is nil if the topic does not exist.
func limitsOf(c *protocol.TopicConfig) topicLimits {
	if c == nil {
		return topicLimits{idle: forever}
	}
	number := func(key string) int64 {
		const most = 1 << 21 // prevents an overflow
		n, err := strconv.ParseInt(c.Attributes[key], 10, 64)
		if err != nil {
			return -1
		}
		return min(n, most)
	}
	l := topicLimits{
		own:       time.Duration(max(number(attr.ReserveTime), 0)) * time.Hour,
		idle:      forever,
		assumed:   attr.IsAssumed(c.Attributes),
		tiered:    number(attr.LocalTime) >= 0,
		compacted: protocol.IsCompacted(c.Attributes),
		readable:  c.ReadQueueNums,
	}
	if minutes := number(attr.LiteExpiration); minutes > 0 && c.Attributes["message.type"] == string(topic.Lite) {
		l.idle = max(time.Duration(minutes)*time.Minute, lite.MinExpiration)
	}
	return l
}

// time returns how long a broker keeps the unread messages of the topic.
func (t topicLimits) time(broker Limits) time.Duration {
	switch {
	case t.compacted: // the last value of each key stays
		return forever
	case t.assumed && !t.tiered && broker.Disk.HoldUnread:
		return max(t.own, broker.Time)
	case t.own > 0:
		return t.own
	case t.tiered:
		return forever
	}
	return broker.Time
}

// changed returns the settings of a topic after a change. before is nil for a new topic. It skips invalid values, which
// the request is refused for anyway.
func changed(before *protocol.TopicConfig, change *protocol.ProposedTopic) *protocol.TopicConfig {
	after := &protocol.TopicConfig{Attributes: map[string]string{}}
	if before != nil {
		maps.Copy(after.Attributes, before.Attributes)
	}
	changes := change.Attributes
	if change.Complete {
		changes = protocol.AttributeChanges(after.Attributes, change.Attributes)
	}
	for key, value := range changes {
		name, set := strings.CutPrefix(key, "+")
		if !set {
			delete(after.Attributes, strings.TrimPrefix(key, "-"))
		} else if attr.Topic.Check(name, value) == nil {
			after.Attributes[name] = attr.WithoutUnit(name, value)
		}
	}
	after.ReadQueueNums, after.WriteQueueNums = change.ReadQueues, change.WriteQueues
	if before != nil && mayKeepQueues(before, after) {
		after.ReadQueueNums = before.ReadQueueNums
	}
	return after
}
