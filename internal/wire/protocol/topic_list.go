// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// TopicListHeader has the fields that Goddard adds to GET_ALL_TOPIC_LIST_FROM_NAMESERVER (206) and
// GET_TOPICS_BY_CLUSTER (224). RocketMQ ignores them, and returns all names.
type TopicListHeader struct {
	// Layouts asks for TopicList.Layouts.
	Layouts bool `header:"goddardLayouts,omitempty"`
	// Known asks for TopicList.Digest. If that equals Known, the response has no names. It is 0 in the first request.
	Known *int64 `header:"goddardKnown"`
}

// TopicLayout lists the topics whose routes have the same queues.
type TopicLayout struct {
	Queues []QueueData `json:"queues"`
	Topics []string    `json:"topics"`
}
