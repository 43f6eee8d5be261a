// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// A purge removes the oldest messages of a topic, or all of them. It takes two requests to each master, so that a
// request which is repeated or delayed cannot remove messages that were sent in the meantime. Goddard only.
const (
	// PlanPurge has a PlanPurgeHeader, and is answered with a PurgePlan. It removes nothing.
	PlanPurge int32 = 900210
	// PurgeTopic has a PurgeHeader, and removes the messages of a PurgePlan. Repeating it is harmless.
	PurgeTopic int32 = 900211
	// TrimQueue has a TrimQueueHeader, and removes the oldest messages of one queue. The response has the field "offset",
	// which is the first offset of the queue afterwards. Repeating the request is harmless.
	TrimQueue int32 = 900212
)

// TrimQueueHeader is the header of TrimQueue.
type TrimQueueHeader struct {
	Topic   string `header:"topic,required"`
	QueueID int32  `header:"queueId,required"`
	// Offset is the queue offset of the first message that stays. It must not be beyond the end of the queue.
	Offset int64 `header:"offset,required"`
}

// Causes for which TrimQueue is refused.
const (
	ErrBeyondQueue Cause = "the offset is beyond the end of the queue"
	ErrStillUnread Cause = "consumer groups have not read these messages"
)

// PlanPurgeHeader is the header of PlanPurge.
type PlanPurgeHeader struct {
	Topic string `header:"topic,required"`
	// Before selects the messages that were stored before this time, in ms. nil selects all messages.
	Before *int64 `header:"before"`
	// Position selects the messages of an earlier PurgePlan, and replaces Before.
	Position *int64 `header:"position"`
}

// PurgePlan describes the messages that a purge removes at one broker group.
type PurgePlan struct {
	// Position is the physical offset of the newest of these messages plus 1, or 0 if there is no such message. A purge of all
	// messages reaches at least to the start of the log.
	Position int64 `json:"position"`
	// StoreTime is the store time of that message, in ms. A log that has lost its end can have another message at the
	// same physical offset, and the time tells the two apart.
	StoreTime int64         `json:"storeTime"`
	Queues    []PurgedQueue `json:"queues"`
}

// PurgedQueue is a queue in a PurgePlan. The purge removes the offsets [First, KeptFrom), and keeps [KeptFrom, End).
type PurgedQueue struct {
	ID       int32 `json:"id"`
	First    int64 `json:"first"`
	KeptFrom int64 `json:"keptFrom"`
	End      int64 `json:"end"`
}

// Count returns the number of messages that the purge removes, and the number that it keeps.
func (p *PurgePlan) Count() (removed, kept int64) {
	for _, q := range p.Queues {
		removed += q.KeptFrom - q.First
		kept += q.End - q.KeptFrom
	}
	return removed, kept
}

// PurgeHeader is the header of PurgeTopic. Position and StoreTime are copied from the PurgePlan.
type PurgeHeader struct {
	Topic     string `header:"topic,required"`
	Position  int64  `header:"position,required"`
	StoreTime int64  `header:"storeTime,required"`
}
