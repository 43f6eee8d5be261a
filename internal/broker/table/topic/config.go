// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topic

import (
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Config holds the settings of a topic. It is shared and must not be modified.
type Config struct {
	protocol.TopicConfig

	QueueType     QueueType
	CleanupPolicy CleanupPolicy
	MessageType   MessageType
	Reserved      time.Duration // retention time of the messages (attribute reserve.time, hours); 0: that of the broker
	Dedup         protocol.Dedup
	Growth        protocol.Growth
	Traced        bool // the broker records the deliveries to POP consumers (attribute trace)

	// ReservedAssumed is true if nobody has chosen Reserved, see attr.ReserveAssumed.
	ReservedAssumed bool

	// Since is the end of the log, a physical offset, when the topic was created. Older messages with this topic name belong to
	// a deleted topic. 0: not known, as for topics of a Java broker.
	Since int64
	// AutoCreated is true if a send has created the topic with these settings. It is not saved.
	AutoCreated bool

	creation uint64 // number in the journal of the change that created the topic; 0: a file has it
}

// QueueType is the format of the queues on disk (attribute queue.type).
type QueueType string

// Queue types.
const (
	SimpleQueue QueueType = "SimpleCQ"
	BatchQueue  QueueType = "BatchCQ"
)

// CleanupPolicy determines which old messages are removed (attribute cleanup.policy).
type CleanupPolicy string

// Cleanup policies.
const (
	Delete     CleanupPolicy = "DELETE"
	Compaction CleanupPolicy = "COMPACTION" // the newest message of each key stays
)

// MessageType is the type of messages that the topic is meant for (attribute message.type). The broker does not check it;
// the proxy does.
type MessageType string

// Message types.
const (
	Unspecified MessageType = "UNSPECIFIED"
	Normal      MessageType = "NORMAL"
	FIFO        MessageType = "FIFO"
	Delay       MessageType = "DELAY"
	Transaction MessageType = "TRANSACTION"
	Mixed       MessageType = "MIXED"
	Priority    MessageType = "PRIORITY"
	Lite        MessageType = "LITE"
)

// newConfig returns the Config of c. It uses the maps of c.
func newConfig(c *protocol.TopicConfig) *Config {
	return &Config{
		TopicConfig:     *c,
		QueueType:       QueueType(attribute(c, attrQueueType)),
		CleanupPolicy:   CleanupPolicy(attribute(c, attrCleanupPolicy)),
		MessageType:     MessageType(attribute(c, attrMessageType)),
		Reserved:        reserved(c),
		ReservedAssumed: attr.IsAssumed(c.Attributes),
		Dedup:           dedup(c),
		Growth:          protocol.GrowthOf(c.Attributes),
		Traced:          c.Attributes[attrTrace] == "true",
	}
}

// dedup returns the deduplication window of a topic.
func dedup(c *protocol.TopicConfig) protocol.Dedup {
	if !protocol.CanDedup(c.TopicName) {
		return protocol.Dedup{}
	}
	return protocol.DedupOf(c.Attributes)
}

// reserved returns the value of the attribute reserve.time. Values that are not a number above 0 are ignored, as in the
// tiered store of RocketMQ, the only part of it that uses the attribute.
func reserved(c *protocol.TopicConfig) time.Duration {
	hours, err := strconv.ParseInt(attribute(c, attrReserveTime), 10, 64)
	if err != nil || hours <= 0 {
		return 0
	}
	return time.Duration(min(hours, mostHours)) * time.Hour
}

// NeverExpires reports whether the topic's own retention time stands for "for ever".
func (c *Config) NeverExpires() bool { return c.Reserved >= mostHours*time.Hour }

// mostHours prevents overflows.
const mostHours = protocol.NoDeadline

// attribute returns the value of an attribute, or its default.
func attribute(c *protocol.TopicConfig, key string) string {
	if v, ok := c.Attributes[key]; ok {
		return v
	}
	return attr.Topic[key].Default
}

// Queues returns the number of queues that can be written or read.
func (c *Config) Queues() int32 { return max(c.ReadQueueNums, c.WriteQueueNums, 0) }

// IsSystem reports whether the name is that of a system topic on any broker.
func (c *Config) IsSystem() bool { return protocol.IsSystemTopic(c.TopicName) }

// IsRetry reports whether it is the retry topic of a group.
func (c *Config) IsRetry() bool { return strings.HasPrefix(c.TopicName, protocol.RetryPrefix) }

// IsFIFO reports whether a topic exists, and has message.type=FIFO.
func (t *Table) IsFIFO(name string) bool {
	c := t.Get(name)
	return c != nil && c.MessageType == FIFO
}
