// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"strings"
	"unicode"
)

// Prefixes of names.
const (
	RetryPrefix       = "%RETRY%" // retry topic of a group
	DeadLetterPrefix  = "%DLQ%"   // dead-letter topic of a group
	LMQPrefix         = "%LMQ%"   // light message queue
	SystemTopicPrefix = "rmq_sys_"
	SystemGroupPrefix = "CID_RMQ_SYS_"
)

// System topics (RocketMQ: TopicValidator).
const (
	TopicDefault           = "TBW102" // template of topics created on first use
	TopicSchedule          = "SCHEDULE_TOPIC_XXXX"
	TopicBenchmark         = "BenchmarkTest"
	TopicTransHalf         = "RMQ_SYS_TRANS_HALF_TOPIC"
	TopicTransOpHalf       = "RMQ_SYS_TRANS_OP_HALF_TOPIC"
	TopicTransCheckMax     = "TRANS_CHECK_MAX_TIME_TOPIC"
	TopicTrace             = "RMQ_SYS_TRACE_TOPIC"
	TopicSelfTest          = "SELF_TEST_TOPIC"
	TopicOffsetMoved       = "OFFSET_MOVED_EVENT"
	TopicCheckpoint        = "CHECKPOINT_TOPIC"
	TopicWheelTimer        = "rmq_sys_wheel_timer"
	TopicReplySuffix       = "_REPLY_TOPIC"                // follows the cluster name
	TopicRevivePrefix      = "rmq_sys_REVIVE_LOG_"         // precedes the cluster name
	TopicSyncMembersPrefix = "rmq_sys_SYNC_BROKER_MEMBER_" // precedes the broker name
)

// TopicOldDefault is the name that the Java client 4.3.0 uses for TopicDefault. Servers treat it as an alias.
const TopicOldDefault = "AUTO_CREATE_TOPIC_KEY"

// System groups (RocketMQ: MixAll).
const (
	GroupDefaultConsumer  = "DEFAULT_CONSUMER"
	GroupDefaultProducer  = "DEFAULT_PRODUCER"
	GroupTools            = "TOOLS_CONSUMER"
	GroupSchedule         = "SCHEDULE_CONSUMER"
	GroupFilterServer     = "FILTERSRV_CONSUMER"
	GroupMonitor          = "__MONITOR_CONSUMER"
	GroupInnerProducer    = "CLIENT_INNER_PRODUCER"
	GroupSelfTestProducer = "SELF_TEST_P_GROUP"
	GroupSelfTestConsumer = "SELF_TEST_C_GROUP"
	GroupONSProxy         = "CID_ONS-HTTP-PROXY"
	GroupONSPermission    = "CID_ONSAPI_PERMISSION"
	GroupONSOwner         = "CID_ONSAPI_OWNER"
	GroupONSPull          = "CID_ONSAPI_PULL"
	GroupSysTrans         = "CID_RMQ_SYS_TRANS"
)

// nameCharacters is the rule for topic and group names, as error messages quote it.
const nameCharacters = "^[%|a-zA-Z0-9_-]+$"

// Maximum lengths of names, in characters.
const (
	MaxTopicLength      = 127
	MaxRetryTopicLength = 255 // for retry and dead-letter topics
	MaxGroupLength      = 120
)

var systemTopics = set(TopicDefault, TopicSchedule, TopicBenchmark, TopicTransHalf, TopicTransOpHalf, TopicTrace,
	TopicTransCheckMax, TopicSelfTest, TopicOffsetMoved, TopicCheckpoint)

var notSendable = set(TopicSchedule, TopicTransHalf, TopicTransOpHalf, TopicTransCheckMax, TopicSelfTest, TopicOffsetMoved)

// systemGroups lists the system groups without SystemGroupPrefix. They have no namespace.
var systemGroups = set(GroupDefaultConsumer, GroupDefaultProducer, GroupTools, GroupSchedule, GroupFilterServer, GroupMonitor,
	GroupInnerProducer, GroupSelfTestProducer, GroupSelfTestConsumer, GroupONSProxy, GroupONSPermission, GroupONSOwner, GroupONSPull)

func set(names ...string) map[string]struct{} {
	m := make(map[string]struct{}, len(names))
	for _, n := range names {
		m[n] = struct{}{}
	}
	return m
}

// CheckTopic returns an error if a topic name is blank, too long or has illegal characters. The error is an *Error with
// code InvalidParameter and RocketMQ's text.
func CheckTopic(topic string) error {
	if legalName(topic) && len(topic) <= MaxTopicLength {
		return nil
	}
	switch retry := IsRetryTopic(topic) || IsDeadLetterTopic(topic); {
	case isBlank(topic):
		return &Error{InvalidParameter, "The specified topic is blank."}
	case !legalName(topic):
		return &Error{InvalidParameter, "The specified topic: " + topic + ", contains illegal characters, allowing only " + nameCharacters}
	case retry && len(topic) > MaxRetryTopicLength:
		return &Error{InvalidParameter, "The specified topic is DLQ or Retry topic: " + topic + ", and it's longer than topic max length: 255"}
	case !retry:
		return &Error{InvalidParameter, "The specified topic: " + topic + ", is longer than topic max length: 127"}
	}
	return nil
}

// CheckGroup is like CheckTopic for the name of a group.
func CheckGroup(group string) error {
	switch {
	case isBlank(group):
		return &Error{InvalidParameter, "The specified group is blank."}
	case !legalName(group):
		return &Error{InvalidParameter, "The specified group: " + group + ", contains illegal characters, allowing only " + nameCharacters}
	case len(group) > MaxGroupLength:
		return &Error{InvalidParameter, "The specified group: " + group + ", is longer than group max length: 120"}
	}
	return nil
}

// legalName reports whether name is not empty and has only characters that topics and groups may have.
func legalName(name string) bool {
	for i := range len(name) {
		c := name[i]
		switch {
		case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', c >= '0' && c <= '9':
		case c == '_', c == '-', c == '%', c == '|':
		default:
			return false
		}
	}
	return name != ""
}

// isBlank reports whether s is empty or only white space, as defined by Java.
func isBlank(s string) bool {
	return strings.IndexFunc(s, func(r rune) bool { return !javaWhitespace(r) }) < 0
}

func javaWhitespace(r rune) bool {
	switch {
	case r >= '\t' && r <= '\r', r >= 0x1C && r <= 0x1F:
		return true
	case r == 0xA0, r == 0x2007, r == 0x202F: // Java does not count no-break spaces
		return false
	}
	return unicode.Is(unicode.Z, r)
}

// IsSystemTopic reports whether the topic is a system topic on all brokers. It does not know the topics that are named
// after a broker or cluster.
func IsSystemTopic(topic string) bool {
	_, ok := systemTopics[topic]
	return ok || strings.HasPrefix(topic, SystemTopicPrefix)
}

// SystemTopicConflict returns the error for creating or deleting a system topic.
func SystemTopicConflict(topic string) *Error {
	return &Error{InvalidParameter, "The topic[" + topic + "] is conflict with system topic."}
}

// IsNotSendable reports whether clients may not send to the topic.
func IsNotSendable(topic string) bool {
	_, ok := notSendable[topic]
	return ok
}

// SendForbidden returns the error for sending to such a topic.
func SendForbidden(topic string) *Error {
	return &Error{NoPermission, "Sending message to topic[" + topic + "] is forbidden."}
}

// IsSystemGroup reports whether the group is internal to the brokers.
func IsSystemGroup(group string) bool { return strings.HasPrefix(group, SystemGroupPrefix) }

// IsPredefinedGroup reports whether the group exists in every cluster.
func IsPredefinedGroup(group string) bool {
	_, ok := systemGroups[group]
	return ok || IsSystemGroup(group)
}

// RetryTopic returns the topic that holds the messages to be redelivered to a group.
func RetryTopic(group string) string { return RetryPrefix + group }

// DeadLetterTopic returns the topic that holds the messages that a group failed to consume.
func DeadLetterTopic(group string) string { return DeadLetterPrefix + group }

// IsRetryTopic reports whether the topic is the retry topic of a group.
func IsRetryTopic(topic string) bool { return strings.HasPrefix(topic, RetryPrefix) }

// IsDeadLetterTopic reports whether the topic is the dead-letter topic of a group.
func IsDeadLetterTopic(topic string) bool { return strings.HasPrefix(topic, DeadLetterPrefix) }

// IsLMQ reports whether the topic is a light message queue.
func IsLMQ(topic string) bool { return strings.HasPrefix(topic, LMQPrefix) }

// GroupOfRetryTopic returns the group of a retry topic, and other topics unchanged.
func GroupOfRetryTopic(topic string) string { return strings.TrimPrefix(topic, RetryPrefix) }

// ReplyTopic returns the topic that holds the replies of request-reply calls in a cluster.
func ReplyTopic(cluster string) string { return cluster + TopicReplySuffix }
