// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package redelivery

import (
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// HoldsCopies reports whether a topic is a retry or dead-letter topic. Only there does the property RETRY_TOPIC name the origin of a message. In
// other topics it is whatever the producer has set.
func HoldsCopies(topic string) bool {
	return protocol.IsRetryTopic(topic) || protocol.IsDeadLetterTopic(topic)
}

// Origin returns the topic of a message before its first retry.
func Origin(r *message.Record) string {
	stored := string(r.Topic)
	if topic, found := message.FindProperty(r.Properties, message.PropRetryTopic); found && HoldsCopies(stored) {
		return string(topic)
	}
	group, _ := message.FindProperty(r.Properties, message.PropOriginGroup) // a message in the retry topic of POP consumers has it
	if len(group) == 0 {
		return stored
	}
	topic, _ := protocol.SplitPopRetryTopic(string(group), stored)
	return topic
}
