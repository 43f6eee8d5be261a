// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// Broadcasting at the server: groups in which each member gets every message. Goddard only.

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/text/textvalue"
)

// AttrDeliverTo is the attribute of a consumer group that says who gets a message: one member, which is the default, or
// all members.
const (
	AttrDeliverTo = "deliver.to"
	DeliverToOne  = "one"
	DeliverToAll  = "all"
)

// AttrMemberExpiry is the attribute that says for how long a broker keeps the messages of a member that has left a
// group with deliver.to=all.
const AttrMemberExpiry = "member.expiry"

// The default and the limits of AttrMemberExpiry.
const (
	DefaultMemberExpiry = 24 * time.Hour
	minMemberExpiry     = time.Second
	maxMemberExpiry     = 168 * time.Hour
)

// DeliversToAll reports whether each member of the group gets every message. c may be nil.
func (c *SubscriptionGroupConfig) DeliversToAll() bool {
	return c != nil && c.Attributes[AttrDeliverTo] == DeliverToAll
}

// MemberExpiry returns the value of AttrMemberExpiry, or the default.
func (c *SubscriptionGroupConfig) MemberExpiry() time.Duration {
	text, set := c.Attributes[AttrMemberExpiry]
	if !set {
		return DefaultMemberExpiry
	}
	expiry, err := ParseMemberExpiry(text)
	if err != nil {
		return DefaultMemberExpiry
	}
	return expiry
}

// ParseMemberExpiry returns the time that a value of AttrMemberExpiry stands for.
func ParseMemberExpiry(text string) (time.Duration, error) {
	expiry, err := textvalue.Duration(text)
	if err != nil || len(text) > 40 || expiry < minMemberExpiry || expiry > maxMemberExpiry {
		return 0, fmt.Errorf("%s is %.40q: want a time from 1s to 168h, such as 30m", AttrMemberExpiry, text)
	}
	return expiry, nil
}

// MemberFields are the header fields with which a request for messages names the member that sends it. A request
// without them belongs to the client that has sent heartbeats on its connection.
type MemberFields struct {
	MemberID string `header:"memberId,omitempty"` // the client id
	// MemberSince is the time of the member's first receive from the topic, in Unix milliseconds by the sender's clock.
	// A broker that has not heard of the member yet starts it at that time. 0 means unknown.
	MemberSince int64 `header:"memberSince,omitempty"`
	// MemberAge is the number of milliseconds from MemberSince until the request was sent. With it, the broker limits
	// the effect of a wrong clock.
	MemberAge int64 `header:"memberAge,omitempty"`
	// MemberShared says that several programs use MemberID, so that only the client's address tells them apart.
	MemberShared bool `header:"memberShared,omitempty"`
}

// NewMemberFields returns the fields for a member whose first receive was at the time since.
func NewMemberFields(clientID string, since, now time.Time) MemberFields {
	return MemberFields{MemberID: clientID, MemberSince: since.UnixMilli(), MemberAge: now.Sub(since).Milliseconds()}
}

// MaxMemberNumber is the highest number of a member of a group with deliver.to=all. The lowest is 1.
const MaxMemberNumber = 1_000_000_000

// MemberGroup returns the internal group name under which a broker keeps the progress of a member of a group with
// deliver.to=all. The name is not valid for a consumer group, so no client can create it. It ends with BroadcastSuffix,
// which keeps it out of the lists of groups.
func MemberGroup(group string, number int32) string {
	return group + "#" + strconv.Itoa(int(number)) + BroadcastSuffix
}

// SplitMemberGroup is the inverse of MemberGroup. It returns any other name unchanged, with the number 0.
func SplitMemberGroup(name string) (group string, number int32) {
	numbered, internal := strings.CutSuffix(name, BroadcastSuffix)
	if !internal || IsLMQ(name) {
		return name, 0
	}
	group, digits, _ := strings.Cut(numbered, "#")
	n, err := strconv.ParseInt(digits, 10, 32)
	if err != nil || n < 1 {
		return name, 0
	}
	return group, int32(n)
}

// IsMemberGroup reports whether a name comes from MemberGroup.
func IsMemberGroup(name string) bool {
	_, number := SplitMemberGroup(name)
	return number > 0
}

// memberReviveQueues is the base of the revive queues in the receipt handles of members. See MemberReviveQueue.
const memberReviveQueues = 1000

// MemberReviveQueue returns the ReviveQueue in the receipt handles of a member of a group with deliver.to=all. Clients
// return that field unchanged, so an acknowledgement names its member on any connection and through any server.
func MemberReviveQueue(number int32, ordered bool) int32 {
	queue := memberReviveQueues + 2*number
	if ordered {
		queue++
	}
	return queue
}

// MemberOfReviveQueue returns the number of the member in a result of MemberReviveQueue, or 0 for other revive queues.
func MemberOfReviveQueue(queue int32) int32 {
	return (max(queue, memberReviveQueues) - memberReviveQueues) / 2
}
