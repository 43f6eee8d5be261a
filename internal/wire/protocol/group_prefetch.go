// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import "strconv"

// AttrPrefetch is the attribute of a group that limits the unacknowledged messages of each member that pops. Goddard only.
const AttrPrefetch = "member.prefetch"

// MaxPrefetch is the highest value of AttrPrefetch.
const MaxPrefetch = 100_000

// Prefetch returns the value of AttrPrefetch, or 0 if the members have no limit. c may be nil.
func (c *SubscriptionGroupConfig) Prefetch() int {
	if c == nil || c.Attributes[AttrPrefetch] == "" {
		return 0
	}
	limit, _ := strconv.Atoi(c.Attributes[AttrPrefetch]) // Brokers store only valid values.
	return min(max(limit, 0), MaxPrefetch)
}

// CreditHeader is the header of CLAIM_CREDIT (900807), with which a master reports what a member of a group with AttrPrefetch holds, and
// asks whether the member may get more. Goddard only.
type CreditHeader struct {
	ConsumerGroup string `header:"consumerGroup,required"`
	MemberID      string `header:"memberId,required"`
	Broker        string `header:"broker,required"` // the broker group of the sender
	Limit         int32  `header:"limit"`
	Held          int32  `header:"held"` // messages at the sender, including its unused credit
	Want          int32  `header:"want"` // further messages
	Wait          bool   `header:"wait"` // the response waits until the member has room, or the sender's next request arrives
}

// CreditResponse is the header of the response.
type CreditResponse struct {
	Granted int32 `header:"granted"` // messages
}
