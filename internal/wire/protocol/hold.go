// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import "fmt"

// Only Goddard has these requests.
const (
	// GetLogHolds has a TopicHeader, and is answered with LogHolds.
	GetLogHolds int32 = 902710
	// DeleteOffsets has a DeleteOffsetsHeader, and is answered with DeletedOffsets.
	DeleteOffsets int32 = 902711
	// PreviewDeleteOffsets is like DeleteOffsets, but changes nothing.
	PreviewDeleteOffsets int32 = 902712
)

// AttrHoldLog is an attribute of a consumer group. With the value "false", retention does not wait for the group's unread
// messages and dead letters.
const AttrHoldLog = "hold.log"

// HoldsLog reports whether AttrHoldLog is on, which is the default. c may be nil.
func (c *SubscriptionGroupConfig) HoldsLog() bool {
	return c == nil || c.Attributes[AttrHoldLog] != "false"
}

// LogHolds lists the groups that keep the messages of a topic in the log of a master.
type LogHolds struct {
	// Holds is sorted by LogBytes, the largest first.
	Holds []LogHold `json:"holds"`
	// UnreadHours is the age up to which unread messages of the topic stay while the disk has space. It is 0 if they
	// expire like the others.
	UnreadHours int64 `json:"unreadHours,omitempty"`
}

// LogHold describes the messages of a topic that retention keeps for a group.
type LogHold struct {
	Group    string `json:"group" doc:"name of the consumer group"`
	Topic    string `json:"topic" doc:"name of the topic"`
	Messages int64  `json:"messages" doc:"number of unread messages, or of dead letters that were not resent"`
	LogBytes int64  `json:"logBytes" doc:"size of the log from the oldest of these messages on, including all other topics"`
	Oldest   int64  `json:"oldest,omitempty" doc:"store time of the oldest of these messages, in Unix milliseconds"`
	// Percent is 0 for a hold that cannot cause a refusal.
	Percent int `json:"percent" doc:"logBytes in percent of the space that the log can use; sends are refused at 100"`
}

// Remedy returns the ways to end the hold of unread messages.
func (h *LogHold) Remedy() string {
	return fmt.Sprintf("let the group consume them, add disk space, or give them up with 'goddard offset skip %s %s'",
		h.Group, h.Topic)
}

// DeleteOffsetsHeader is the header of DeleteOffsets.
type DeleteOffsetsHeader struct {
	Group string `header:"group,required"`
	Topic string `header:"topic,required"`
}

// DeletedOffsets is the response to DeleteOffsets.
type DeletedOffsets struct {
	// Found is false if the group had no offsets in the topic.
	Found bool `json:"found"`
	// Unread is the number of messages of the topic that the group had not consumed, including their POP retries.
	Unread int64 `json:"unread"`
}

// DroppedTopic is a topic in which a group has offsets, although none of its members subscribes to it.
type DroppedTopic struct {
	Group  string `json:"group"`
	Topic  string `json:"topic"`
	Unread int64  `json:"unread"`
}

// Remedy returns the command that ends the lag.
func (d DroppedTopic) Remedy() string { return "goddard offset delete " + d.Group + " " + d.Topic }
