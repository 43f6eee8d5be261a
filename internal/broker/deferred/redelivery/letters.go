// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package redelivery

// A group can read dead letters, and fail on them. These rules keep such a letter apart from its earlier life.

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Failures returns how often the group that has read a record has failed on it before. The count in a dead letter is that
// of the group which has given it up.
func Failures(r *message.Record) int32 {
	if protocol.IsDeadLetterTopic(string(r.Topic)) {
		return 0
	}
	return r.ReconsumeTimes
}

// sourceProperties can name the dead-letter topic that a copy comes from. A client that sends a retry itself sets only the second.
var sourceProperties = [...]string{message.PropReadFrom, message.PropRetryTopic}

// LetterTopic returns the dead-letter topic from which a group has read a message, or "" if the message is neither a
// dead letter nor the retry of one. stored is the topic that has the message now.
func LetterTopic(stored string, properties []byte) string {
	if protocol.IsDeadLetterTopic(stored) {
		return stored
	}
	if !protocol.IsRetryTopic(stored) {
		return ""
	}
	for _, name := range sourceProperties {
		if value, _ := message.FindProperty(properties, name); protocol.IsDeadLetterTopic(string(value)) {
			return string(value)
		}
	}
	return ""
}

// IsOwnLetter reports whether a message is, or comes from, a dead letter of a group. If that group gives it up again, it
// must not be stored a second time.
func IsOwnLetter(group, stored string, properties []byte) bool {
	own := protocol.DeadLetterTopic(group)
	names := func(property string) bool {
		value, _ := message.FindProperty(properties, property)
		return string(value) == own
	}
	return stored == own || (HoldsCopies(stored) && slices.ContainsFunc(sourceProperties[:], names))
}
