// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import "strings"

// Only Goddard has these requests.
const (
	// GetLogHolds has a TopicHeader, and is answered with LogHolds.
	GetLogHolds int32 = 902710
	// DeleteOffsets has a DeleteOffsetsHeader, and is answered with DeletedOffsets.
	DeleteOffsets int32 = 902711
	// PreviewDeleteOffsets is like DeleteOffsets, but changes nothing.
	PreviewDeleteOffsets int32 = 902712
	// DeleteDepartedOffsets is like DeleteOffsets, but only for the departed members of a group with deliver.to=all.
	DeleteDepartedOffsets int32 = 902713
)

// AttrHoldLog is an attribute of a consumer group. With the value "false", retention does not wait for the group's unread
// messages and dead letters.
const AttrHoldLog = "hold.log"

// AttrHoldExcept is an attribute of a consumer group. It lists the topics in which retention does not wait for the group,
// separated by TopicSeparator.
const AttrHoldExcept = "hold.except"

// TopicSeparator separates the topics in AttrHoldExcept. A comma would end the attribute in the arguments of mqadmin.
const TopicSeparator = ":"

// HoldsLog reports whether retention waits for the group's messages in a topic, which is the default. c may be nil.
func (c *SubscriptionGroupConfig) HoldsLog(topic string) bool {
	if c == nil {
		return true
	}
	for excepted := range strings.SplitSeq(c.Attributes[AttrHoldExcept], TopicSeparator) {
		if excepted == topic {
			return false
		}
	}
	return c.Attributes[AttrHoldLog] != "false"
}

// NoDeadline is the number of hours from which a time for keeping messages stands for "for ever". It is about 100 years.
const NoDeadline = 100 * 365 * 24

// LogHolds lists the groups that keep the messages of a topic in the log of a master.
type LogHolds struct {
	// Holds is sorted by LogBytes, the largest first.
	Holds []LogHold `json:"holds"`
	// UnreadHours is the age up to which unread messages of the topic stay while the disk has space. It is 0 if they
	// expire like the others, and at least NoDeadline if their age does not matter.
	UnreadHours int64 `json:"unreadHours,omitempty"`
	// Refused is true while the broker refuses sends to this topic, because the messages that it must keep fill the disk.
	Refused bool `json:"refused,omitempty"`
}

// LogHold describes the messages of a topic that retention keeps for a group.
type LogHold struct {
	Group    string `json:"group" doc:"name of the consumer group"`
	Topic    string `json:"topic" doc:"name of the topic"`
	Messages int64  `json:"messages" doc:"number of unread messages, or of dead letters that were not resent"`
	LogBytes int64  `json:"logBytes" doc:"space that retention keeps for them: bytes, or where messages cannot move, the whole log from the oldest on"`
	Oldest   int64  `json:"oldest,omitempty" doc:"store time of the oldest of these messages, in Unix milliseconds"`
	// Percent is 0 for a hold that cannot cause a refusal.
	Percent int `json:"percent" doc:"logBytes in percent of the space that the hold can use; sends are refused at 100"`

	Bytes int64     `json:"bytes,omitempty" doc:"estimated size of these messages alone, in the log and in segments"`
	State HoldState `json:"state,omitempty" doc:"reading, idle (no member subscribes), departed (mostly unread by departed members) or abandoned"`
	Large bool      `json:"large,omitempty" doc:"true if the hold causes a refusal or soon will; 'goddard offset release' ends such holds"`
}

// HoldState says who waits for the messages of a LogHold. It is empty for dead letters.
type HoldState string

// The values of HoldState.
const (
	HoldReading   HoldState = "reading"   // A member subscribes to the topic.
	HoldIdle      HoldState = "idle"      // No member subscribes to the topic.
	HoldDeparted  HoldState = "departed"  // Most of the messages are unread only by departed members of deliver.to=all.
	HoldAbandoned HoldState = "abandoned" // The group is idle, and its oldest unread message has expired or is gone.
)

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
