// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// LiteInfoHeader is the header of the requests of tools about lite topics, 200074 to 200079. Each request uses some of the fields.
type LiteInfoHeader struct {
	Topic     string `header:"topic,omitempty"` // the parent topic in 200075
	Parent    string `header:"parentTopic,omitempty"`
	LiteTopic string `header:"liteTopic,omitempty"`
	Group     string `header:"group,omitempty"`
	ClientID  string `header:"clientId,omitempty"`
	MaxCount  int32  `header:"maxCount"` // of lite topics in 200077
	TopK      int32  `header:"topK"`     // of lite topics in 200078
}

// BrokerLiteInfo is the response to GET_BROKER_LITE_INFO (200074).
type BrokerLiteInfo struct {
	StoredTopics  int32               `json:"cqTableSize"`
	LMQs          int32               `json:"currentLmqNum"`
	Clients       int32               `json:"eventMapSize"`
	Groups        map[string][]string `json:"groupMeta"` // by parent topic
	Subscriptions int32               `json:"liteSubscriptionCount"`
	MaxLMQs       int32               `json:"maxLmqNum"`       // -1: no limit
	Offsets       int32               `json:"offsetTableSize"` // pairs of topic and group
	Ordered       int32               `json:"orderInfoCount"`  // pairs of lite topic and group
	StoreType     string              `json:"storeType"`
	Expirations   map[string]int32    `json:"topicMeta"` // minutes by parent topic
}

// ParentTopicInfo is the response to GET_PARENT_TOPIC_INFO (200075).
type ParentTopicInfo struct {
	Groups     []string `json:"groups"`
	LiteTopics int32    `json:"liteTopicCount"`
	LMQs       int32    `json:"lmqNum"` // of the broker
	Topic      string   `json:"topic"`
	Expiration int32    `json:"ttl"` // minutes; -1: none
}

// LiteTopicInfo is the response to GET_LITE_TOPIC_INFO (200076).
type LiteTopicInfo struct {
	LiteTopic   string           `json:"liteTopic"`
	Parent      string           `json:"parentTopic"`
	Responsible bool             `json:"shardingToBroker"` // proxies send the messages of the lite topic to this broker
	Subscribers []LiteSubscriber `json:"subscriber"`
	Offsets     TopicOffset      `json:"topicOffset"`
}

// LiteSubscriber is a client that has subscribed to a lite topic.
type LiteSubscriber struct {
	ClientID string `json:"clientId"`
	Group    string `json:"group"`
}

// LiteClientInfo is the response to GET_LITE_CLIENT_INFO (200077).
type LiteClientInfo struct {
	ClientID    string   `json:"clientId"`
	Group       string   `json:"group"`
	LastAccess  int64    `json:"lastAccessTime"`  // ms
	LastConsume int64    `json:"lastConsumeTime"` // ms
	Count       int32    `json:"liteTopicCount"`  // -1: the client is unknown
	Queues      []string `json:"liteTopicSet"`    // see LiteQueue
	Parent      string   `json:"parentTopic"`
}

// LiteGroupInfo is the response to GET_LITE_GROUP_INFO (200078): about one lite topic, or about all of the parent topic.
type LiteGroupInfo struct {
	Oldest    int64          `json:"earliestUnconsumedTimestamp"` // ms; -1: no message waits
	Group     string         `json:"group"`
	ByCount   []LiteLag      `json:"lagCountTopK"`
	ByTime    []LiteLag      `json:"lagTimestampTopK"`
	LiteTopic string         `json:"liteTopic,omitempty"`
	Offsets   *OffsetWrapper `json:"liteTopicOffsetWrapper"`
	Parent    string         `json:"parentTopic"`
	Lag       int64          `json:"totalLagCount"` // -1: the lite topic does not exist
}

// LiteLag describes the messages of a lite topic that wait for a group.
type LiteLag struct {
	Oldest    int64  `json:"earliestUnconsumedTimestamp"` // ms
	Lag       int64  `json:"lagCount"`
	LiteTopic string `json:"liteTopic"`
}
