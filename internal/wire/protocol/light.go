// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// AllLightQueues is the topic name under which a broker reports the summed progress of a group in its light message
// queues. The queue id is AllLiteTopics.
const AllLightQueues = LMQPrefix + "*"

// FewLightQueues is the number of light message queues of a group up to which a web page shows each queue separately.
const FewLightQueues = 100

// MaxProgressRows is the maximum number of queues in a report of progress. More do not fit into a frame. Output that
// programs read keeps a row for each light message queue of an ordinary group up to this number.
const MaxProgressRows = 150_000

// MaxLightGroups is the number of groups that a broker lists only because of their offsets in light message queues.
const MaxLightGroups = 2000

// IsPlainLMQ reports whether a topic is a light message queue that does not store a lite topic.
func IsPlainLMQ(topic string) bool {
	if !IsLMQ(topic) {
		return false
	}
	_, _, lite := SplitLiteQueue(topic)
	return !lite
}
