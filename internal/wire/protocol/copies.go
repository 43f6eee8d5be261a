// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

// FindCopies finds the stored copies of the messages with a key or id, in all topics. Only Goddard has this request.
//
// A copy is any record of a message: the one in its topic, one that waits for its time or its transaction, a retry,
// or a dead letter. The response has only the copies, and the consumer groups, that the caller may see.
const FindCopies int32 = 900820

// FindCopiesHeader is the header of FindCopies.
type FindCopiesHeader struct {
	Key string `header:"key,required"`
	// Origin selects the messages that were sent to one topic, and Within those of one namespace. Both may be empty.
	Origin string `header:"origin,omitempty"`
	Within string `header:"within,omitempty"`
	// Begin and End limit the store times, in Unix milliseconds.
	Begin int64 `header:"beginTimestamp"`
	End   int64 `header:"endTimestamp,required"`
	// Max is the number of copies that are returned from each topic, the newest ones.
	Max int32 `header:"maxNum,required"`
	// Readers asks for MessageCopy.Readers, and Expiry for CopyList.Expiry.
	Readers bool `header:"readers,omitempty"`
	Expiry  bool `header:"expiry,omitempty"`
}

// CopyList is the response to FindCopies.
type CopyList struct {
	Copies []MessageCopy `json:"copies"`
	// Topics is the number of topics of applications that the request selects and the caller may read.
	Topics int32 `json:"topics"`
	// More is true if a topic has more copies than the request allows.
	More bool `json:"more,omitempty"`
	// Cut is true if the broker could not search everything, for example because of its limits on time and size.
	Cut bool `json:"cut,omitempty"`
	// NoIndex is true if the broker does not index messages, and so finds none.
	NoIndex bool    `json:"noIndex,omitempty"`
	Expiry  *Expiry `json:"expiry,omitempty"`
}

// Expiry describes which messages of some topics have expired or were purged. Its times are Unix milliseconds.
type Expiry struct {
	// Oldest is the store time of the oldest message that is left. It is 0 if there is none.
	Oldest int64 `json:"oldest"`
	// CompleteFrom is the time from which on no message is missing. It is 0 if none was ever removed.
	CompleteFrom int64 `json:"completeFrom"`
}

// Add extends e by further queues.
func (e *Expiry) Add(other Expiry) {
	if e.Oldest == 0 || (other.Oldest != 0 && other.Oldest < e.Oldest) {
		e.Oldest = other.Oldest
	}
	e.CompleteFrom = max(e.CompleteFrom, other.CompleteFrom)
}

// MessageCopy describes a record of a message, without its body. Its times are Unix milliseconds.
type MessageCopy struct {
	// ID is the same for all copies of a message. It is the unique id, or else the offset id of the first copy.
	ID             string `json:"id"`
	Topic          string `json:"topic"`
	QueueID        int32  `json:"queueId"`
	Offset         int64  `json:"offset"`
	PhysicalOffset int64  `json:"physicalOffset"`
	Stored         int64  `json:"stored"`
	Born           int64  `json:"born"`
	Sender         string `json:"sender,omitempty"`
	Tag            string `json:"tag,omitempty"`
	Keys           string `json:"keys,omitempty"`

	// Origin is the topic that the producer has sent the message to.
	Origin string `json:"origin"`
	// Target is the topic to which a copy in a system topic is delivered later. It is empty for other copies.
	Target string `json:"target,omitempty"`
	// Due is the time of that delivery, or 0 if it is unknown.
	Due int64 `json:"due,omitempty"`
	// Cancels is true for the record that cancels a timed message, and Early if the message is delivered at once instead.
	Cancels bool `json:"cancels,omitempty"`
	Early   bool `json:"early,omitempty"`

	// Group is the consumer group of a retry or dead letter. Member is the label of its member, with deliver.to=all.
	Group  string `json:"group,omitempty"`
	Member string `json:"member,omitempty"`
	// Popped is true for a copy in a retry topic of POP consumers.
	Popped bool `json:"popped,omitempty"`
	// Attempts is the number of failed attempts, and Reason what the consumer has reported about the last one.
	Attempts int32  `json:"attempts,omitempty"`
	Reason   string `json:"reason,omitempty"`
	// Resent is true if the copy stems from a dead letter that was sent again.
	Resent bool `json:"resent,omitempty"`
	// ReturnedBy is the consumer lane that has handed the message back to its base.
	ReturnedBy string `json:"returnedBy,omitempty"`

	Readers []MessageReader `json:"readers,omitempty"`
}

// MessageReader is what a consumer group has done with one copy of a message. Its times are Unix milliseconds. A group
// with deliver.to=all has one MessageReader for each member.
type MessageReader struct {
	Group string `json:"group"`
	// Member is the client id of such a member, and Label its name in MessageCopy.Member.
	Member string `json:"member,omitempty"`
	Label  string `json:"label,omitempty"`
	// Status, Pops and Side are as in MessageState, but without regard to later copies.
	Status string `json:"status"`
	Pops   bool   `json:"pops,omitempty"`
	Side   string `json:"side,omitempty"`
	// Lane is true if the group is a consumer lane. It is set only with StatusOtherSide.
	Lane bool `json:"lane,omitempty"`
	// Filter is the group's present filter expression, if that excludes the message.
	Filter string `json:"filter,omitempty"`

	// Connected is the number of connected members. OnlyMember is the client id if there is exactly one.
	Connected  int32  `json:"connected,omitempty"`
	OnlyMember string `json:"onlyMember,omitempty"`
	// Stopped is true if the group may not consume, and Unsubscribed if no member reads the topic or the lite topic.
	Stopped      bool `json:"stopped,omitempty"`
	Unsubscribed bool `json:"unsubscribed,omitempty"`
	// Ahead is the number of unfinished messages before a waiting message in its queue.
	Ahead int64 `json:"ahead,omitempty"`

	// Holder is the client id of the member that has a message in flight, if the broker knows it.
	Holder string `json:"holder,omitempty"`
	// Behind is the distance from the committed offset to a pulled message. A member may have finished it unless that is 0.
	Behind int64 `json:"behind,omitempty"`
	// Deliveries is how often an unacknowledged copy was popped, and VisibleAt when its invisible time ends.
	Deliveries int32 `json:"deliveries,omitempty"`
	VisibleAt  int64 `json:"visibleAt,omitempty"`

	// SkippedAt is the time of the reset or skip that has moved the group past the message, if the broker remembers it.
	// MayBeFinished is true if a member had received the message by then, and may have finished it.
	SkippedAt     int64 `json:"skippedAt,omitempty"`
	MayBeFinished bool  `json:"mayBeFinished,omitempty"`
	// NotSkipped is true if the broker knows all resets and skips since the message was stored, and none has passed it.
	NotSkipped bool `json:"notSkipped,omitempty"`
	// AfterStart is true if the broker also knows that the group has not first started after the message.
	AfterStart bool `json:"afterStart,omitempty"`
	// BeforeStart is true if SkippedAt is the time at which the group has first started after the message.
	BeforeStart bool `json:"beforeStart,omitempty"`
	// MayHaveFailed is true if a retry or dead letter of the message may be gone by now. Status is then StatusPassed.
	MayHaveFailed bool `json:"mayHaveFailed,omitempty"`
}

// PropReturnedByLane is the property that names the lane in a copy that the lane has handed back to its base.
const PropReturnedByLane = "RETURNED_BY_LANE"

// DeliversLater reports whether a system topic holds copies that are delivered to another topic later, if at all.
func DeliversLater(topic string) bool {
	return topic == TopicSchedule || topic == TopicWheelTimer || topic == TopicTransHalf || topic == TopicTransCheckMax
}

// CopyOf describes a record. The result shares no memory with it. Its Origin is the record's own topic if the record
// does not name another one.
func CopyOf(r *message.Record) MessageCopy {
	property := func(name string) string {
		value, _ := message.FindProperty(r.Properties, name)
		return string(value)
	}
	c := MessageCopy{
		ID:             property(message.PropUniqueKey),
		Topic:          string(r.Topic),
		QueueID:        r.QueueID,
		Offset:         r.QueueOffset,
		PhysicalOffset: r.PhysicalOffset,
		Stored:         r.StoreTimestamp,
		Born:           r.BornTimestamp,
		Sender:         r.BornHost.Addr().String(),
		Tag:            property(message.PropTags),
		Keys:           property(message.PropKeys),
		Resent:         property(message.PropDLQOriginID) != "",
	}
	if c.ID == "" {
		c.ID = cmp.Or(property(message.PropDLQOriginID), property(message.PropOriginID), message.OffsetID(r.StoreHost, r.PhysicalOffset))
	}
	if DeliversLater(c.Topic) {
		c.Target = property(message.PropRealTopic)
	}
	if c.Topic == TopicWheelTimer {
		c.Due, _ = strconv.ParseInt(property(message.PropTimerOutMs), 10, 64)
		c.Cancels = property(message.PropTimerDelUniqueKey) != ""
		c.Early = c.Cancels && property(message.PropTimerEarlyMs) != ""
	}
	topic := cmp.Or(c.Target, c.Topic)
	c.Origin = topic
	if !IsRetryTopic(topic) && !IsDeadLetterTopic(topic) {
		return c
	}
	c.Group = property(message.PropOriginGroup)
	origin, mark := SplitPopRetryTopic(c.Group, topic)
	c.Popped = c.Group != "" && mark != NotRetried
	if !c.Popped {
		c.Group = strings.TrimPrefix(topic, RetryPrefix)
		if IsDeadLetterTopic(topic) {
			c.Group = strings.TrimPrefix(topic, DeadLetterPrefix)
		}
		origin = cmp.Or(property(message.PropRetryTopic), topic)
		c.Reason = property(message.PropFailureReason) // A POP retry has only the reason of an earlier failure.
	}
	if parent, _, lite := SplitLiteQueue(origin); lite {
		origin = parent
	}
	c.Origin = origin
	c.Member = property(message.PropOriginMember)
	c.Attempts = r.ReconsumeTimes
	c.ReturnedBy = property(PropReturnedByLane)
	return c
}

// HiddenGroup stands for a consumer group whose name the user may not see. No group has this name.
const HiddenGroup = "(hidden)"

// Hide removes from a copy what it reveals about the groups for which visible returns false.
func (c *MessageCopy) Hide(visible func(group string) bool) {
	if c.ReturnedBy != "" && !visible(c.ReturnedBy) {
		c.ReturnedBy = HiddenGroup
	}
	kept := c.Readers[:0]
	for _, r := range c.Readers {
		if !visible(r.Group) {
			continue
		}
		if r.Side != "" && !visible(r.Side) {
			r.Side = HiddenGroup
		}
		kept = append(kept, r)
	}
	c.Readers = kept
}
