// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import "slices"

// CheckGroupsHeader is the header of CHECK_CONSUMER_GROUPS (900001, Goddard only), which returns the faults of one group
// or of all groups.
type CheckGroupsHeader struct {
	Group   string `header:"group"`             // "": all groups
	Rosters bool   `header:"rosters,omitempty"` // asks for GroupCheck.Rosters
}

// GroupCheck is the response: the result of the broker's last check of its consumer groups.
type GroupCheck struct {
	CheckedAt int64        `json:"checkedAt"`  // time of the check, ms; 0: not checked yet, or checks are disabled
	Groups    []string     `json:"groupNames"` // groups with members, sorted; empty if one group was requested
	Faults    []GroupFault `json:"faults"`
	More      int          `json:"more"` // number of faults left out of Faults
	// Throttled has the rates, in messages per second, of the groups whose requests have recently waited for their quota. That is no fault.
	Throttled map[string]int64 `json:"throttled,omitempty"`
	// Lanes has the consumer lanes of the requested group, or the group itself if it is a lane.
	Lanes []LaneStatus `json:"lanes,omitempty"`
	// Paused has the entries of AttrPausedMembers, by group. A pause is no fault while another member consumes.
	Paused map[string][]string `json:"paused,omitempty"`
	// Dropped has the topics with unread messages that groups no longer subscribe to. That is no fault.
	Dropped []DroppedTopic `json:"droppedTopics,omitempty"`
	// Unattended has the messages for which nobody cares, with the kinds below. They are no faults.
	Unattended []GroupFault `json:"unattended,omitempty"`
	// ParentWaits has the new queues of ordered topics that groups do not get yet.
	ParentWaits []ParentWait `json:"parentWaits,omitempty"`
	// Stopped has the groups whose settings let them receive no messages. That is no fault.
	Stopped []string `json:"stopped,omitempty"`
	// Rosters has the members that the broker knows. Only their comparison with other brokers shows FaultMemberMissesBroker.
	Rosters []GroupRoster `json:"rosters,omitempty"`
	// Suspected has what looks like FaultUnconsumedQueue or UnattendedInFlight of POP consumers. Each holds unless the
	// Work of some broker explains it.
	Suspected []GroupFault `json:"suspected,omitempty"`
	Work      []GroupWork  `json:"work,omitempty"`
}

// GroupWork is what POP consumers have recently done with the messages of a topic at one broker.
type GroupWork struct {
	Group string `json:"group"`
	Topic string `json:"topic"`
	// Finishes is true if they have finished a message. That rules out UnattendedInFlight.
	Finishes bool `json:"finishes,omitempty"`
	// Busy is true if they have kept a message from one check to the next. That explains why they take no others.
	Busy bool `json:"busy,omitempty"`
}

// GroupRoster lists those members of a group at one master that must connect to each broker of their topics themselves.
type GroupRoster struct {
	Group  string   `json:"group"`
	Topics []string `json:"topics"` // are the subscribed topics that the broker has, without retry topics
	// Settled has the sorted ids of the clients that have had time to reach all brokers.
	Settled []string `json:"settled,omitempty"`
	// Passing has the sorted ids of those that have just joined or left, or that are expected back.
	Passing []string `json:"passing,omitempty"`
	// Complete is true if the broker has had the group for so long that all members could have joined.
	Complete bool  `json:"complete,omitempty"`
	Changed  int64 `json:"changed"` // is when a client last joined or left, in ms
}

// Values of GroupFault.Kind in GroupCheck.Unattended.
const (
	UnattendedBacklog  = "no_members"   // old unread messages of a group without members
	UnattendedLetters  = "dead_letters" // recent dead letters that were not resent
	UnattendedInFlight = "no_progress"  // unread messages of POP consumers that have long finished none
)

// Values of GroupFault.Kind, which are also label values of the metric.
const (
	FaultUnequalSubscriptions = "unequal_subscriptions"
	FaultSharedClientID       = "shared_client_id"
	FaultUnconsumedQueue      = "unconsumed_queue"
	FaultStuckMember          = "stuck_member"
	FaultFallingBehind        = "falling_behind"
	FaultOffsetBeyondEnd      = "offset_beyond_end"
	FaultHiddenMessages       = "hidden_messages"
	FaultNotOrderly           = "not_orderly"
	FaultBlockingMessage      = "blocking_message"
	FaultBlockedLane          = "blocked_lane"
	FaultAllMembersPaused     = "all_members_paused"
	FaultHoldsLog             = "holds_log"
	FaultInvalidFilter        = "invalid_filter"
	FaultBlockedByFilters     = "blocked_by_filters"
	FaultMissingGroup         = "missing_group"
	FaultMemberMissesBroker   = "member_misses_broker"
	FaultUnassignedQueue      = "unassigned_queue"
)

// FaultKinds lists all kinds. Causes come before the kinds that can be their symptoms.
var FaultKinds = [...]string{
	FaultMissingGroup, FaultAllMembersPaused, FaultHiddenMessages, FaultInvalidFilter, FaultMemberMissesBroker,
	FaultUnequalSubscriptions, FaultBlockedByFilters, FaultSharedClientID, FaultBlockingMessage, FaultOffsetBeyondEnd,
	FaultNotOrderly, FaultBlockedLane, FaultUnassignedQueue, FaultUnconsumedQueue, FaultStuckMember,
	FaultFallingBehind, FaultHoldsLog,
}

// Rank returns the position of the fault's kind in FaultKinds.
func (f *GroupFault) Rank() int { return slices.Index(FaultKinds[:], f.Kind) }

// GroupFault is a fault of a consumer group.
type GroupFault struct {
	Kind     string   `json:"kind"`
	Group    string   `json:"group"`
	Topic    string   `json:"topic,omitempty"`
	Queues   []int32  `json:"queues,omitempty"`
	Clients  []string `json:"clients,omitempty"` // affected clients, or those that cause the fault
	Addrs    []string `json:"addrs,omitempty"`   // addresses that share a client id
	Waiting  int64    `json:"waiting"`           // unconsumed messages in Queues
	Since    int64    `json:"since"`             // ms
	LastPull int64    `json:"lastPull"`          // last pull from Queues by the group, ms; 0: unknown
	Text     string   `json:"text"`              // description

	Blocking []BlockingMessage `json:"blocking,omitempty"` // with FaultBlockingMessage and FaultStuckMember
	Rates    *LagRates         `json:"rates,omitempty"`    // with FaultFallingBehind
}

// LagRates describes how a group falls behind in a topic at one broker.
type LagRates struct {
	In  float64 `json:"inPerSecond"`
	Out float64 `json:"outPerSecond"`
	// Hindered is true if the group has another fault or a quota, so that more members may not help.
	Hindered bool `json:"hindered,omitempty"`
}

// BlockingMessage is a message that a group does not get past. It has neither key nor id, which need the right to read the topic.
type BlockingMessage struct {
	QueueID    int32  `json:"queue"`
	Offset     int64  `json:"offset"`
	Deliveries int32  `json:"deliveries"`       // 0 with pulls; a push consumer retries without a further delivery
	Client     string `json:"client,omitempty"` // the push consumer that has the message
	Waiting    int64  `json:"waiting"`          // later messages of its queue, key or lite topic
	// Beyond is the number of further messages of any key that wait because the look-ahead of order by key is full.
	Beyond int64 `json:"beyondLookAhead,omitempty"`
}
