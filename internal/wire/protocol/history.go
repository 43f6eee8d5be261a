// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import "time"

// HistoryHeader is the header of GET_GROUP_HISTORY and BEGIN_REPLAY (both Goddard only). The first returns a
// GroupHistory. The second changes nothing, and puts a replay into the audit log.
type HistoryHeader struct {
	Group string `header:"group,required"`
	Topic string `header:"topic,omitempty"` // selects one topic and its retries
	// From and Until are times of consumption in ms, and are inclusive.
	From  int64 `header:"from,required"`
	Until int64 `header:"until,required"`
}

// GroupHistory is what a group has consumed at a broker group in some time.
type GroupHistory struct {
	Obstacle Obstacle       `json:"obstacle,omitempty"` // is set for a kind of group that has no history
	Queues   []QueueHistory `json:"queues"`
}

// QueueHistory is the part of a GroupHistory for one queue. Its times are in ms.
type QueueHistory struct {
	Topic   string `json:"topic"`
	QueueID int32  `json:"queueId"`
	// Since is the time from which on the history is complete. It is 0 if the history begins with the group's start.
	Since int64 `json:"since"`
	// Started is the time of the oldest entry of the history.
	Started int64 `json:"started"`
	// Position is the committed offset at HistoryHeader.From, or a lower one.
	Position int64 `json:"position"`
	// Consumed has all stored messages that the group has consumed in the time, and some from shortly before and after.
	Consumed []OffsetRange `json:"consumed"`
	// Begin and End are the times that Consumed covers. They are 0 if the group has not moved.
	Begin int64 `json:"begin"`
	End   int64 `json:"end"`
	// Early, if set, has the messages in Consumed that were delivered more than UsualExcess before the time. They are included
	// because the first of them was still open, and the history does not know when the others were finished.
	Early *OffsetRange `json:"early,omitempty"`
	// Deleted is an upper limit of the consumed messages that are not stored any more.
	Deleted int64 `json:"deleted"`
	// Filtered is true if some messages in Consumed may not be for the group.
	Filtered bool     `json:"filtered"`
	Obstacle Obstacle `json:"obstacle,omitempty"`
}

// UsualExcess is by how much the history usually exceeds the requested time at either end, at most.
const UsualExcess = 20 * time.Second

// OffsetRange is a range of queue offsets. It does not include End.
type OffsetRange struct {
	First int64 `json:"first"`
	End   int64 `json:"end"`
}

// Obstacle is a reason why a group cannot get messages again through its retry topic.
type Obstacle string

// The values of Obstacle.
const (
	ObstacleBroadcast    Obstacle = "broadcast"    // each member has its own progress
	ObstacleLite         Obstacle = "lite"         // the group reads lite topics
	ObstacleOrderly      Obstacle = "orderly"      // copies would break the order
	ObstacleNoRetries    Obstacle = "noRetries"    // the members read no retry topic
	ObstacleNoMembers    Obstacle = "noMembers"    // the broker knows neither the filter nor the kind of the members
	ObstacleUnsubscribed Obstacle = "unsubscribed" // the members no longer read the topic
	ObstacleForeign      Obstacle = "foreign"      // the topic holds dead letters, or the retries of another group
)

// ReadConsumedHeader is the header of READ_CONSUMED (Goddard only). The body of the response has the next records of a
// queue that are for a group, according to its filter and its lanes. The request changes no offset.
type ReadConsumedHeader struct {
	Group   string `header:"group,required"`
	Topic   string `header:"topic,required"`
	QueueID int32  `header:"queueId,required"`
	Offset  int64  `header:"offset,required"`
	// Origin, if it is set, selects only the retries of that topic in the topic %RETRY%GROUP.
	Origin string `header:"origin,omitempty"`
}

// ReadConsumedResponse is the header of the response to READ_CONSUMED.
type ReadConsumedResponse struct {
	Next int64 `header:"next,required"` // is the offset at which to continue
}
