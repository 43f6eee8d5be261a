// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package attr

import (
	"strings"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// KeyDependence is the reason why the keys of a topic must stay in their queues. It completes the sentence "the topic is ...".
type KeyDependence string

// Values of KeyDependence.
const (
	KeysMayMove     KeyDependence = ""
	KeysOrdered     KeyDependence = "ordered" // also FIFO topics, and the parents of lite topics
	KeysCompacted   KeyDependence = "compacted"
	KeysDedup       KeyDependence = "deduplicated by key"
	KeysReadInOrder KeyDependence = "read by an orderly group"
)

// KeyUse is what the settings of a topic do not show about its keys. A caller sets what it knows.
type KeyUse struct {
	Listed      bool // the topic has an entry in ORDER_TOPIC_CONFIG
	ReadInOrder bool // a consumer group receives its messages in order
}

// ReadInOrder is the attribute by which a broker passes KeyUse.ReadInOrder to name servers. It exists only in registrations.
const ReadInOrder = "goddard.readInOrder"

// DependsOnKeyPlaces returns why the keys of a topic must stay in their queues, or KeysMayMove. Producers choose the queue of a key by the
// number of writable queues, so everything that changes this number calls DependsOnKeyPlaces first.
func DependsOnKeyPlaces(c *protocol.TopicConfig, use KeyUse) KeyDependence {
	kind, window := c.Attributes["message.type"], protocol.DedupOf(c.Attributes)
	switch {
	case protocol.IsRetryTopic(c.TopicName), protocol.IsDeadLetterTopic(c.TopicName): // those of orderly groups have Order, but no keys
		return KeysMayMove
	case c.Order, use.Listed, strings.EqualFold(kind, "FIFO"), strings.EqualFold(kind, "LITE"):
		return KeysOrdered
	case protocol.IsCompacted(c.Attributes):
		return KeysCompacted
	case use.ReadInOrder:
		return KeysReadInOrder
	case window.On() && window.ByKey:
		return KeysDedup
	}
	return KeysMayMove
}

// RouteKeepsQueues reports whether producers keep the queues that a topic has at a broker group while that lacks a master, or
// is closed for the topic. A topic with a deduplication window does not need that: its producers keep to one group for each key.
func RouteKeepsQueues(c *protocol.TopicConfig) bool {
	why := DependsOnKeyPlaces(c, KeyUse{})
	return why == KeysOrdered || why == KeysCompacted
}
