// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// CheckGroupsHeader is the header of CHECK_CONSUMER_GROUPS (900001, Goddard only), which returns the faults of one group
// or of all groups.
type CheckGroupsHeader struct {
	Group string `header:"group"` // "": all groups
}

// GroupCheck is the response: the result of the broker's last check of its consumer groups.
type GroupCheck struct {
	CheckedAt int64        `json:"checkedAt"`  // time of the check, ms; 0: not checked yet, or checks are disabled
	Groups    []string     `json:"groupNames"` // groups with members, sorted; empty if one group was requested
	Faults    []GroupFault `json:"faults"`
	More      int          `json:"more"` // number of faults left out of Faults
}

// Values of GroupFault.Kind, which are also label values of the metric.
const (
	FaultUnequalSubscriptions = "unequal_subscriptions"
	FaultSharedClientID       = "shared_client_id"
	FaultUnconsumedQueue      = "unconsumed_queue"
	FaultStuckMember          = "stuck_member"
	FaultOffsetBeyondEnd      = "offset_beyond_end"
	FaultNotOrderly           = "not_orderly"
)

// FaultKinds lists all kinds.
var FaultKinds = [...]string{FaultUnequalSubscriptions, FaultSharedClientID, FaultUnconsumedQueue, FaultStuckMember, FaultOffsetBeyondEnd, FaultNotOrderly}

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
}
