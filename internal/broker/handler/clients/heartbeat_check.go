// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file limits the size of heartbeats, and replaces invalid values in them before they are stored. The broker
// passes the contents of heartbeats on to other members of a consumer group and to admin tools. An unknown value or an
// oversized response could make those clients fail.

package clients

import (
	"cmp"

	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/nametable"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	MaxHeartbeatGroups = 10_000  // the maximum number of producer and consumer groups of one client
	MaxClientID        = 1 << 10 // the longest client id, in bytes
	// maxProducerGroup is the maximum length of the name of a producer group, in bytes. Client libraries limit an
	// application's group name to 255 bytes, but build a longer name from it for the producer that sends traces.
	maxProducerGroup = 1 << 10
	// MaxSubscriptionBytes limits the size, in bytes, of the subscriptions that one heartbeat lists for one consumer
	// group. The size includes an overhead for each topic and tag.
	MaxSubscriptionBytes = 1 << 20
	// MaxMembersSize limits the memory, in bytes, for the groups and subscriptions of all clients together.
	MaxMembersSize = 256 << 20
)

// checkHeartbeat returns an error if a heartbeat has no client id, or if its contents are too large. The broker later
// includes these contents in responses, such as the list of a consumer group's members. One oversized heartbeat could
// make those responses too large for everybody.
func checkHeartbeat(hb *protocol.HeartbeatData) error {
	switch n := len(hb.ConsumerDataSet) + len(hb.ProducerDataSet); {
	case hb.ClientID == "":
		return protocol.Errorf(protocol.SystemError, "the heartbeat has no clientID")
	case len(hb.ClientID) > MaxClientID:
		return protocol.Errorf(protocol.InvalidParameter,
			"the client id has %d bytes, at most %d are allowed: set a shorter instance name", len(hb.ClientID),
			MaxClientID)
	case n > MaxHeartbeatGroups:
		return protocol.Errorf(protocol.InvalidParameter,
			"the client is in %d groups, at most %d are allowed: use fewer groups or several clients", n,
			MaxHeartbeatGroups)
	}
	for _, p := range hb.ProducerDataSet {
		if n := len(p.GroupName); n > maxProducerGroup {
			return protocol.Errorf(protocol.InvalidParameter,
				"the name of producer group %.64s... has %d bytes, at most %d are allowed", p.GroupName, n,
				maxProducerGroup)
		}
	}
	for i := range hb.ConsumerDataSet {
		c := &hb.ConsumerDataSet[i]
		if n := subscriptionBytes(c.SubscriptionDataSet); n > MaxSubscriptionBytes {
			return protocol.Errorf(protocol.InvalidParameter,
				"the subscriptions of group %.255s take %d bytes, at most %d are allowed: "+
					"subscribe to fewer topics or tags",
				c.GroupName, n, MaxSubscriptionBytes)
		}
	}
	return nil
}

func subscriptionBytes(subs []*protocol.SubscriptionData) int {
	const perTopic, perTag = 128, 16
	n := 0
	for _, s := range subs {
		if s == nil {
			continue
		}
		n += perTopic + 2*len(s.Topic) + len(s.SubString) + len(s.ExpressionType) + perTag*len(s.CodeSet)
		for _, tag := range s.TagsSet {
			n += len(tag) + perTag
		}
	}
	return n
}

// clientOf returns the client that sent a heartbeat. It replaces a negative version by 0, because Java tools use the
// version as an array index, and would fail on a negative index.
func clientOf(x *remoting.Exchange, id string) group.Client {
	language := x.Request.Language
	if language == remoting.LanguageUnknown {
		language = remoting.LanguageOther
	}
	return group.Client{
		Conn:     ConnPeer{x.Conn},
		ID:       id,
		Language: language.String(),
		Version:  max(x.Request.Version, 0),
		User:     x.User,
		Prompt:   x.Conn.PeerIsGoddard(),
	}
}

// membershipOf converts c, the entry for one consumer group in the heartbeat hb, to a group.Membership. It replaces
// missing and unknown values by RocketMQ's defaults.
func membershipOf(hb *protocol.HeartbeatData, c *protocol.ConsumerData) group.Membership {
	m := group.Membership{
		Group:         c.GroupName,
		Type:          cmp.Or(c.ConsumeType, protocol.ConsumePassively),
		Model:         cmp.Or(c.MessageModel, protocol.Clustering),
		From:          cmp.Or(c.ConsumeFromWhere, protocol.ConsumeFromLastOffset),
		Subscriptions: make([]*protocol.SubscriptionData, 0, len(c.SubscriptionDataSet)),
		Size:          subscriptionBytes(c.SubscriptionDataSet),
		Unchanged:     hb.WithoutSub && hb.HeartbeatFingerprint != 0,
		Fingerprint:   hb.HeartbeatFingerprint,
	}
	for _, s := range c.SubscriptionDataSet {
		if s == nil || !nametable.ValidTopic(s.Topic) {
			continue
		}
		s.Complete()
		if s.CodeSet == nil {
			s.CodeSet = []int32{}
		}
		if s.TagsSet == nil {
			s.TagsSet = []string{}
		}
		m.Subscriptions = append(m.Subscriptions, s)
	}
	return m
}
