// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// SkipHeader is the header of SKIP_MESSAGES (900803, Goddard only), which finishes messages for a group that pops and leaves its other
// messages as they are. The request names a range of offsets, so a repeated request skips nothing more.
//
// PREVIEW_SKIP (900804, Goddard only) changes nothing, and returns the range that holds Count unfinished messages.
//
// A message of a lite group is named by its place in the parent topic.
type SkipHeader struct {
	Group   string `header:"group,required"`
	Topic   string `header:"topic,required"`
	QueueID int32  `header:"queueId,required"`
	Offset  int64  `header:"offset,required"` // of the first message; in a preview also NextUnfinished
	Count   int64  `header:"count,required"`  // offsets; in a preview, unfinished messages
	// DeadLetter copies the message to the dead-letter topic of the group first. Count must be 1.
	DeadLetter bool `header:"deadLetter,omitempty"`
	// CopyOnly makes the dead letter and finishes nothing. It is for a group that pulls, whose offset the sender then moves.
	CopyOnly bool `header:"copyOnly,omitempty"`
}

// NextUnfinished is the SkipHeader.Offset of the first message that the group has not finished.
const NextUnfinished int64 = -1

// SkipResult is the response to SKIP_MESSAGES and PREVIEW_SKIP.
type SkipResult struct {
	Pops    bool   `json:"pops"`  // false: the group does not pop from the queue, and no other field is set
	First   int64  `json:"first"` // the range of offsets
	End     int64  `json:"end"`
	Skipped int64  `json:"skipped"` // unfinished messages in the range
	Before  int64  `json:"before"`  // the offset of the group
	After   int64  `json:"after"`
	Holder  string `json:"holder,omitempty"` // id of a push consumer that has one of the messages in its memory
}

// RenewHeldBody is the body of RENEW_HELD_MESSAGES (900805, Goddard only). A gRPC endpoint sends it for its push consumers. The broker
// renews their leases that no endpoint renews any more, see ChangeInvisibleHeader.Holder.
type RenewHeldBody struct {
	Group         string   `json:"group"`
	Clients       []string `json:"clients"`
	Within        int64    `json:"within"`        // ms; only leases that end within this time are renewed
	InvisibleTime int64    `json:"invisibleTime"` // ms from now
	MaxAge        int64    `json:"maxAge"`        // ms after its delivery from which on a lease is not renewed
}

// ConsumeModeHeader is the header of GET_CONSUME_MODE (900806, Goddard only), which returns how a further member has to read a topic.
// Like a pop, the request creates the group if groups are created by use.
type ConsumeModeHeader struct {
	Group      string `header:"consumerGroup,required"`
	Topic      string `header:"topic,required"`
	ClientAddr string `header:"clientAddr,omitempty"` // see PopHeader
	MemberFields
}

// ConsumeMode is the response to GET_CONSUME_MODE.
type ConsumeMode struct {
	Poppable    bool     `json:"poppable"`
	Paused      bool     `json:"paused"` // the group or the topic is not readable at present
	Orderly     bool     `json:"orderly"`
	Retries     int32    `json:"retries"`
	PullMembers []string `json:"pullMembers,omitempty"` // client ids of the members that divide the queues among themselves

	MemberPaused  bool `json:"memberPaused,omitempty"`  // the group has paused the member that the request names
	DeliversToAll bool `json:"deliversToAll,omitempty"` // see AttrDeliverTo
}
