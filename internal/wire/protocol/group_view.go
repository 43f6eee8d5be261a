// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import "cmp"

// AllLiteTopics is the queue id under which a broker reports the progress of a lite group in its parent topic. The offsets are sums over
// the lite topics at that broker.
const AllLiteTopics int32 = -1

// MessageStateHeader is the header of GET_MESSAGE_STATE (900800, Goddard only), which returns what a group has done with a message.
type MessageStateHeader struct {
	Group   string `header:"group,required"`
	Topic   string `header:"topic,required"`
	QueueID int32  `header:"queueId,required"`
	Offset  int64  `header:"offset,required"`
}

// MessageState is the response to GET_MESSAGE_STATE.
type MessageState struct {
	Status string `json:"status"`
	Pops   bool   `json:"pops"` // the group acknowledges messages one by one
	// Side is the base group or the consumer lane that gets the message instead. It is set with StatusOtherSide.
	Side string `json:"side,omitempty"`
}

// Values of MessageState.Status. A message that was retried or resent has the status of its newest copy.
const (
	StatusWaiting      = "waiting"
	StatusInFlight     = "in-flight"
	StatusAcknowledged = "acknowledged"
	StatusPassed       = "passed" // consumed or skipped: the broker does not know which
	StatusFiltered     = "filtered"
	StatusOtherSide    = "other-side" // see MessageState.Side
	StatusDeadLetter   = "dead-letter"
	StatusBroadcast    = "broadcast" // the members store their offsets themselves
	StatusUnknown      = "unknown"
)

// LiteMoveHeader is the header of PREVIEW_LITE_MOVE (900801, Goddard only), which returns what INVOKE_BROKER_TO_RESET_OFFSET or
// CLONE_GROUP_OFFSET would do to a lite group.
type LiteMoveHeader struct {
	Topic     string `header:"topic,required"`
	Group     string `header:"group,required"`
	Timestamp int64  `header:"timestamp"`          // as in ResetOffsetHeader
	Source    string `header:"srcGroup,omitempty"` // the group whose offsets are copied; replaces Timestamp
}

// LiteMove is the response to PREVIEW_LITE_MOVE. Each number is a sum over the lite topics.
type LiteMove struct {
	From    int64 `json:"from"`
	To      int64 `json:"to"`
	Again   int64 `json:"again"`
	Skipped int64 `json:"skipped"`
}

// MaxLiteTopicsListed is the largest number of lite topics in a response.
const MaxLiteTopicsListed = 10_000

// ListLiteTopicsHeader is the header of LIST_LITE_TOPICS (900802, Goddard only).
type ListLiteTopicsHeader struct {
	Topic  string `header:"topic,required"`  // the parent
	Group  string `header:"group,omitempty"` // "": in each lite topic, the group that is furthest behind
	Prefix string `header:"prefix,omitempty"`
	Max    int32  `header:"maxCount"`
}

// LiteTopicList is the response to LIST_LITE_TOPICS.
type LiteTopicList struct {
	Total  int64            `json:"total"` // lite topics with the prefix
	Topics []LiteTopicState `json:"topics"`
}

// LiteTopicState describes a lite topic at one broker.
type LiteTopicState struct {
	Name        string `json:"name"`
	Messages    int64  `json:"messages"`
	Unread      int64  `json:"unread"`
	InFlight    int64  `json:"inFlight"`
	Subscribers int32  `json:"subscribers"`
	LastStored  int64  `json:"lastStored"` // ms; 0: unknown
}

// Compare orders lite topics by unread messages, the most first, and then by name.
func (s LiteTopicState) Compare(other LiteTopicState) int {
	return cmp.Or(cmp.Compare(other.Unread, s.Unread), cmp.Compare(s.Name, other.Name))
}

// ErrLiteRetry is the response to a message for the retry topic of a lite group, which would never receive it.
var ErrLiteRetry = Errorf(InvalidParameter, "a lite group reads only its lite topics, so a message cannot be sent to this group alone: resend it to the topic (--to-topic)")
