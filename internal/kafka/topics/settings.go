// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topics

// The translation between Kafka's topic settings and the attributes of a topic. It may keep a message longer than Kafka
// would, but never shorter.

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/kafka/backend"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Names of Kafka's settings.
const (
	cleanupPolicy      = "cleanup.policy"
	retention          = "retention.ms"
	tombstoneRetention = "delete.retention.ms"
	compactionLag      = "min.compaction.lag.ms"
	timestampType      = "message.timestamp.type"
)

const (
	// These are Kafka's defaults of retention.ms and delete.retention.ms.
	defaultRetentionHours = 7 * 24
	defaultTombstoneHours = 24

	hourMillis = int64(time.Hour / time.Millisecond)
)

// settings holds what a client has set. Times are in hours, and 0 if they are not set.
type settings struct {
	// compacted is true for the policy "compact" alone. With "compact,delete", keys expire, which they never do in a
	// compacted topic. So that policy gets an ordinary topic, which keeps every value for the retention time.
	compacted bool
	// endless is true for the empty policy, with which Kafka removes nothing.
	endless                    bool
	retention, tombstones, lag int64
}

// set reads one setting. A nil value stands for the default.
func (s *settings) set(name string, value *string) error {
	invalid := func(want string) error {
		return backend.Refuse(kerr.InvalidConfig, "%s is %.64q: want %s", name, *value, want)
	}
	hours := map[string]*int64{retention: &s.retention, tombstoneRetention: &s.tombstones, compactionLag: &s.lag}[name]
	form, isIgnored := ignored[name]
	switch known := hours != nil || name == cleanupPolicy || name == timestampType; {
	case isIgnored:
		if value != nil && !form.accepts(strings.TrimSpace(*value)) {
			return invalid(form.want)
		}
	case !known && value != nil: // MirrorMaker deletes every setting that has its default at the source.
		return backend.Refuse(kerr.InvalidConfig, "Goddard has no topic setting %.100q: leave it out", name)
	case value == nil && hours != nil:
		*hours = 0
	case value == nil:
		s.compacted = s.compacted && name != cleanupPolicy
	case name == timestampType:
		if *value != "CreateTime" {
			return invalid("CreateTime, because records keep the time that their producer gave them")
		}
	case name == cleanupPolicy && strings.TrimSpace(*value) == "":
		s.compacted, s.endless = false, true
	case name == cleanupPolicy:
		s.compacted = true
		for policy := range strings.SplitSeq(*value, ",") {
			if policy = strings.TrimSpace(policy); policy != "compact" && policy != "delete" {
				return invalid("delete, compact or compact,delete")
			}
			s.compacted = s.compacted && policy == "compact"
		}
	default:
		ms, err := strconv.ParseInt(strings.TrimSpace(*value), 10, 64)
		if err != nil || ms < -1 || (ms == -1 && name != retention) {
			return invalid("a number of milliseconds")
		}
		*hours = hoursOf(ms)
	}
	return nil
}

// hoursOf rounds a time up to whole hours, and to at least one. -1 is for ever.
func hoursOf(ms int64) int64 {
	if ms == -1 {
		return protocol.EndlessRetention
	}
	return min(max(ms-1, 0)/hourMillis+1, protocol.EndlessRetention)
}

// reserveHours returns the value of the attribute reserve.time, or 0 for none. In a compacted topic, that is how long
// tombstones and replaced values stay, and Kafka does not apply retention.ms either.
// brokerHours is the time that applies without the attribute.
func (s settings) reserveHours(brokerHours int64) int64 {
	usual := int64(defaultRetentionHours)
	switch {
	case s.endless:
		return protocol.EndlessRetention
	case !s.compacted && s.retention > 0:
		return s.retention
	case s.compacted && (s.tombstones > 0 || s.lag > 0):
		return max(cmp.Or(s.tombstones, defaultTombstoneHours), s.lag)
	case s.compacted:
		usual = defaultTombstoneHours
	}
	if brokerHours >= usual {
		return 0
	}
	return usual
}

// assumed reports whether the retention time of a topic follows only from Kafka's default.
func (s settings) assumed() bool { return !s.compacted && !s.endless && s.retention == 0 }

// shortestHours returns the shortest time for which one of the masters keeps a topic that has no time of its own.
func shortestHours(masters []master) int64 {
	shortest := int64(protocol.EndlessRetention)
	for _, m := range masters {
		shortest = min(shortest, m.number("fileReservedTime"))
	}
	return shortest
}

// attributes returns the attributes of a new topic. mayAssume is true if all masters know attr.ReserveAssumed.
func (s settings) attributes(brokerHours int64, mayAssume bool) map[string]string {
	attributes := map[string]string{}
	if s.compacted {
		attributes["cleanup.policy"] = "COMPACTION"
	}
	if hours := s.reserveHours(brokerHours); hours > 0 {
		attributes[attr.ReserveTime] = strconv.FormatInt(hours, 10)
		if mayAssume && s.assumed() {
			attributes[attr.ReserveAssumed] = attributes[attr.ReserveTime]
		}
	}
	return attributes
}

// setting is a setting as DescribeConfigs shows it.
type setting struct {
	name, value string
	kind        kmsg.ConfigType
	source      kmsg.ConfigSource
}

// millis returns a retention time as the value of a setting.
func millis(r topicadmin.Retention) string {
	if r.Hours == nil || *r.Hours >= protocol.EndlessRetention {
		return "-1"
	}
	return strconv.FormatInt(*r.Hours*hourMillis, 10)
}

// topicSettings returns the settings that are in force for a topic with some attributes at a master.
func topicSettings(attributes map[string]string, m master) []setting {
	const own, usual = kmsg.ConfigSourceDynamicTopicConfig, kmsg.ConfigSourceDefaultConfig
	r := topicadmin.RetentionOf(attributes, m.settings["fileReservedTime"])
	kept := setting{retention, millis(r), kmsg.ConfigTypeLong, own}
	if r.Source == topicadmin.RetentionOfBroker || attr.IsAssumed(attributes) {
		kept.source = usual
	}
	list := []setting{{cleanupPolicy, "delete", kmsg.ConfigTypeList, usual}, kept}
	if protocol.IsCompacted(attributes) {
		list = []setting{
			{cleanupPolicy, "compact", kmsg.ConfigTypeList, own},
			{retention, "-1", kmsg.ConfigTypeLong, usual},
			{tombstoneRetention, kept.value, kmsg.ConfigTypeLong, kept.source},
			{compactionLag, kept.value, kmsg.ConfigTypeLong, kept.source},
		}
	}
	return append(list,
		setting{"max.message.bytes", m.settings["maxMessageSize"], kmsg.ConfigTypeInt, usual},
		setting{timestampType, "CreateTime", kmsg.ConfigTypeString, usual},
		setting{"min.insync.replicas", "1", kmsg.ConfigTypeInt, usual}, // Clients see one replica of each partition.
		setting{"retention.bytes", "-1", kmsg.ConfigTypeLong, usual},
	)
}

// brokerSettings returns the settings of a master under the names that Kafka's brokers have for them.
func brokerSettings(m master) []setting {
	const fixed = kmsg.ConfigSourceStaticBrokerConfig
	hours := max(m.number("fileReservedTime"), defaultRetentionHours)
	return []setting{
		{"auto.create.topics.enable", m.settings["autoCreateTopicEnable"], kmsg.ConfigTypeBoolean, fixed},
		{"default.replication.factor", "1", kmsg.ConfigTypeInt, fixed},
		{"delete.topic.enable", "true", kmsg.ConfigTypeBoolean, fixed},
		{"log.cleanup.policy", "delete", kmsg.ConfigTypeList, fixed},
		{"log.message.timestamp.type", "CreateTime", kmsg.ConfigTypeString, fixed},
		{"log.retention.bytes", "-1", kmsg.ConfigTypeLong, fixed},
		{"log.retention.ms", millis(topicadmin.Retention{Hours: &hours}), kmsg.ConfigTypeLong, fixed},
		{"message.max.bytes", m.settings["maxMessageSize"], kmsg.ConfigTypeInt, fixed},
		{"min.insync.replicas", "1", kmsg.ConfigTypeInt, fixed},
		{"num.partitions", strconv.Itoa(defaultPartitions), kmsg.ConfigTypeInt, fixed},
	}
}
