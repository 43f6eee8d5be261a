// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// ConsumeType is the way in which a consumer receives messages.
type ConsumeType string

// Consume types, in RocketMQ's order.
const (
	ConsumeActively  ConsumeType = "CONSUME_ACTIVELY"  // pull
	ConsumePassively ConsumeType = "CONSUME_PASSIVELY" // push
	ConsumePop       ConsumeType = "CONSUME_POP"
)

// JSONNames returns the names in the order of their ordinals.
func (ConsumeType) JSONNames() []string {
	return []string{string(ConsumeActively), string(ConsumePassively), string(ConsumePop)}
}

// MessageModel defines whether the members of a group share the messages (clustering) or each member receives all of them
// (broadcasting).
type MessageModel string

// Message models, in RocketMQ's order.
const (
	Broadcasting MessageModel = "BROADCASTING"
	Clustering   MessageModel = "CLUSTERING"
)

// JSONNames returns the names in the order of their ordinals.
func (MessageModel) JSONNames() []string { return []string{string(Broadcasting), string(Clustering)} }

// ConsumeFromWhere defines where a group starts in a queue for which it has no offset.
type ConsumeFromWhere string

// Start positions, in RocketMQ's order. The second to fourth are obsolete and mean the last offset.
const (
	ConsumeFromLastOffset           ConsumeFromWhere = "CONSUME_FROM_LAST_OFFSET"
	ConsumeFromLastOffsetAndFromMin ConsumeFromWhere = "CONSUME_FROM_LAST_OFFSET_AND_FROM_MIN_WHEN_BOOT_FIRST"
	ConsumeFromMinOffset            ConsumeFromWhere = "CONSUME_FROM_MIN_OFFSET"
	ConsumeFromMaxOffset            ConsumeFromWhere = "CONSUME_FROM_MAX_OFFSET"
	ConsumeFromFirstOffset          ConsumeFromWhere = "CONSUME_FROM_FIRST_OFFSET"
	ConsumeFromTimestamp            ConsumeFromWhere = "CONSUME_FROM_TIMESTAMP"
)

// JSONNames returns the names in the order of their ordinals.
func (ConsumeFromWhere) JSONNames() []string {
	return []string{
		string(ConsumeFromLastOffset), string(ConsumeFromLastOffsetAndFromMin), string(ConsumeFromMinOffset),
		string(ConsumeFromMaxOffset), string(ConsumeFromFirstOffset), string(ConsumeFromTimestamp),
	}
}

// HeartbeatData is the body of HEART_BEAT (34), which a client sends to each broker every 30 seconds. It lists the groups
// that the client is a member of.
type HeartbeatData struct {
	ClientID             string         `json:"clientID,omitempty"`
	ConsumerDataSet      []ConsumerData `json:"consumerDataSet"`
	HeartbeatFingerprint int32          `json:"heartbeatFingerprint"` // not 0: heartbeat V2, since 5.1.3
	ProducerDataSet      []ProducerData `json:"producerDataSet"`
	WithoutSub           bool           `json:"withoutSub"` // heartbeat V2: subscriptions are unchanged and left out
}

// JSONDefaults sets the values of fields that are missing in the JSON.
func (h *HeartbeatData) JSONDefaults() {
	*h = HeartbeatData{ConsumerDataSet: []ConsumerData{}, ProducerDataSet: []ProducerData{}}
}

// ProducerData is a producer group of the client.
type ProducerData struct {
	GroupName string `json:"groupName,omitempty"`
}

// ConsumerData is a consumer group of the client.
type ConsumerData struct {
	ConsumeFromWhere    ConsumeFromWhere    `json:"consumeFromWhere,omitempty"`
	ConsumeType         ConsumeType         `json:"consumeType,omitempty"`
	GroupName           string              `json:"groupName,omitempty"`
	MessageModel        MessageModel        `json:"messageModel,omitempty"`
	SubscriptionDataSet []*SubscriptionData `json:"subscriptionDataSet"`
	UnitMode            bool                `json:"unitMode"`
}

// JSONDefaults sets the values of fields that are missing in the JSON.
func (c *ConsumerData) JSONDefaults() {
	*c = ConsumerData{SubscriptionDataSet: []*SubscriptionData{}}
}
