// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"iter"
	"strings"
)

// GetTopicContents asks a broker what it stores of many topics. The request has a TopicContentsHeader and a body from
// JoinTopics, and is answered with TopicContents. Only Goddard has it.
const GetTopicContents int32 = 901102

// TopicContentsHeader is the header of GetTopicContents. It selects the parts that may have to be read from disk.
type TopicContentsHeader struct {
	Sizes  bool `header:"sizes,omitempty"`
	Queues bool `header:"queues,omitempty"`
}

// topicSeparator cannot be part of a topic's name, which is also the name of a directory.
const topicSeparator = "\x00"

// JoinTopics returns the body of GetTopicContents.
func JoinTopics(topics []string) []byte { return []byte(strings.Join(topics, topicSeparator)) }

// SplitTopics returns the topics in the body of GetTopicContents.
func SplitTopics(body []byte) iter.Seq[string] { return strings.SplitSeq(string(body), topicSeparator) }

// TopicContents is the response to GetTopicContents.
type TopicContents struct {
	// Answered is the number of topics, from the first one on, that the response covers. It is at least 1. A broker
	// stops early if it needs too long or the response gets too large, and the caller then asks for the others.
	Answered int32 `json:"answered"`
	// Topics has those of the answered topics that exist at the broker, by name.
	Topics map[string]TopicContent `json:"topics"`
}

// TopicContent is what a broker stores of a topic.
type TopicContent struct {
	// Offsets is the number of offsets in all queues. It includes TopicSize.RemovedMessages.
	Offsets int64 `json:"offsets,omitempty"`
	// Size is set if TopicContentsHeader.Sizes asks for it.
	Size *TopicSize `json:"size"`
	// Queues is set if TopicContentsHeader.Queues asks for it. Its index is the id of the queue.
	Queues []TopicOffset `json:"queues"`
}

// Messages returns the number of stored messages. Without Size, it includes those that compaction has removed.
func (c *TopicContent) Messages() int64 {
	if c.Size == nil {
		return c.Offsets
	}
	return max(c.Offsets-c.Size.RemovedMessages, 0)
}
