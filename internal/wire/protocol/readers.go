// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import "cmp"

// ListReaders returns the readers of a topic at one master. A broker group that gets the topic sends it to the others.
// Only Goddard has this request.
const ListReaders int32 = 902110

// ListReadersHeader is the header of ListReaders.
type ListReadersHeader struct {
	Topic string `header:"topic,required"`
	// Definitions is true if the response must have TopicReaders.Definitions.
	Definitions bool `header:"definitions,omitempty"`
}

// TopicReaders is the response to ListReaders.
type TopicReaders struct {
	// Groups has the consumer groups and lanes with offsets in the topic.
	Groups  []string      `json:"groups"`
	Members []TopicMember `json:"members"`
	// Broadcasters has the connected clients in the mode BROADCASTING, which keep their own offsets.
	Broadcasters []Broadcaster `json:"broadcasters,omitempty"`
	// HadGroup is true if the offsets of a group in the topic were deleted, so that it has no first group any more.
	HadGroup bool `json:"hadGroup,omitempty"`
	// Namespaces has the namespace that uses the topic at a broker without enableNamespaces, or * if several do.
	Namespaces []string `json:"namespaces,omitempty"`
	// Definitions has the settings of all groups with a Delivery and of their bases, whichever topics they read. They
	// are in the order in which a broker must create them.
	Definitions []*SubscriptionGroupConfig `json:"definitions"`
}

// Broadcaster is a client of a consumer group in the mode BROADCASTING.
type Broadcaster struct {
	Group  string `json:"group"`
	Client string `json:"client"`
}

// TopicMember is a member of a group with deliver.to=all that reads a topic.
type TopicMember struct {
	Group  string `json:"group"`
	Client string `json:"client"`
	// Since is the time from which the member gets the messages of the topic, in Unix milliseconds.
	Since int64 `json:"since"`
	// Filter is a checksum of the member's filter expression, or 0 if that is not known.
	Filter int64 `json:"filter,omitempty"`
	// Departed is true if the client is gone, or no longer reads the topic.
	Departed bool `json:"departed,omitempty"`
	// Expired is true if the member has been away for member.expiry. It has its place, but no message waits for it.
	Expired bool `json:"expired,omitempty"`
}

// TopicGroupsHeader is the header of QUERY_TOPIC_CONSUME_BY_WHO.
type TopicGroupsHeader struct {
	Topic string `header:"topic,required"`
	// Departed is true if the response must have GroupList.Departed, and must list the groups whose members have all
	// departed. Goddard only.
	Departed bool `header:"goddardDeparted,omitempty"`
}

// DepartedBacklog is what waits in a queue only for departed members of a group with deliver.to=all.
type DepartedBacklog struct {
	Group    string `json:"group"`
	QueueID  int32  `json:"queueId"`
	Messages int64  `json:"messages"`
}

// Delivery returns the attribute that makes a group a lane, a broadcasting group or a lite group, as "key=value". It
// returns "" for an ordinary group. An auto-created group cannot stand in for a group with a Delivery. c may be nil.
func (c *SubscriptionGroupConfig) Delivery() string {
	pair := func(key string) string {
		if c == nil || c.Attributes[key] == "" {
			return ""
		}
		return key + "=" + c.Attributes[key]
	}
	if c.DeliversToAll() {
		return pair(AttrDeliverTo)
	}
	return cmp.Or(pair(AttrLaneOf), pair("lite.bind.topic"))
}
