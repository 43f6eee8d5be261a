// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import "maps"

// TopicFilterType defines whether the messages of a topic have one tag or several.
type TopicFilterType string

// Topic filter types, in RocketMQ's order.
const (
	SingleTag TopicFilterType = "SINGLE_TAG"
	MultiTag  TopicFilterType = "MULTI_TAG"
)

// JSONNames returns the names in the order of their ordinals.
func (TopicFilterType) JSONNames() []string { return []string{string(SingleTag), string(MultiTag)} }

// Bits of TopicConfig.TopicSysFlag (RocketMQ: TopicSysFlag).
const (
	TopicFlagUnit    int32 = 1
	TopicFlagUnitSub int32 = 2
)

// DefaultTopicQueues is the default number of queues of a topic.
const DefaultTopicQueues int32 = 16

// TopicConfig holds the settings of a topic on a broker.
type TopicConfig struct {
	Attributes      map[string]string `json:"attributes"`
	Order           bool              `json:"order"`
	Perm            int32             `json:"perm"`
	ReadQueueNums   int32             `json:"readQueueNums"`
	TopicFilterType TopicFilterType   `json:"topicFilterType,omitempty"`
	TopicName       string            `json:"topicName,omitempty"`
	TopicSysFlag    int32             `json:"topicSysFlag"`
	WriteQueueNums  int32             `json:"writeQueueNums"`
}

// MaxQueues is the maximum number of queues of a topic on one broker, and in a route (see LimitQueues). Clients keep a list
// of all queues of a topic. RocketMQ has no limit.
const MaxQueues = 1 << 16

// NewTopicConfig returns the settings of a topic with RocketMQ's defaults.
func NewTopicConfig(topic string) *TopicConfig {
	c := new(TopicConfig)
	c.JSONDefaults()
	c.TopicName = topic
	return c
}

// JSONDefaults sets the values of fields that are missing in the JSON.
func (c *TopicConfig) JSONDefaults() {
	*c = TopicConfig{
		Attributes:      map[string]string{},
		Perm:            PermReadWrite,
		ReadQueueNums:   DefaultTopicQueues,
		TopicFilterType: SingleTag,
		WriteQueueNums:  DefaultTopicQueues,
	}
}

// Clone returns a deep copy of c.
func (c *TopicConfig) Clone() *TopicConfig {
	d := *c
	d.Attributes = maps.Clone(c.Attributes)
	return &d
}

// Equal reports whether all fields are equal. Nil and empty attributes are equal.
func (c *TopicConfig) Equal(o *TopicConfig) bool {
	return c.Order == o.Order && c.Perm == o.Perm && c.ReadQueueNums == o.ReadQueueNums &&
		c.TopicFilterType == o.TopicFilterType && c.TopicName == o.TopicName && c.TopicSysFlag == o.TopicSysFlag &&
		c.WriteQueueNums == o.WriteQueueNums && maps.Equal(c.Attributes, o.Attributes)
}

// TopicConfigWrapper holds the settings of all topics of a broker, and their version. Brokers send it to name servers and
// slaves. RocketMQ 4.x has only DataVersion and TopicConfigTable (RocketMQ: TopicConfigSerializeWrapper,
// TopicConfigAndMappingSerializeWrapper).
type TopicConfigWrapper struct {
	DataVersion                DataVersion                         `json:"dataVersion"`
	MappingDataVersion         *DataVersion                        `json:"mappingDataVersion"`
	TopicConfigTable           map[string]*TopicConfig             `json:"topicConfigTable"`
	TopicQueueMappingDetailMap map[string]*TopicQueueMappingDetail `json:"topicQueueMappingDetailMap"`
	TopicQueueMappingInfoMap   map[string]*TopicQueueMappingInfo   `json:"topicQueueMappingInfoMap"`
	// CreatedAt has the end of the log, a physical offset, when each topic was created. Goddard sends it to slaves that request it.
	CreatedAt map[string]int64 `json:"createdAtLogOffset,omitempty"`
}

// JSONDefaults sets the values of fields that are missing in the JSON.
func (w *TopicConfigWrapper) JSONDefaults() {
	*w = TopicConfigWrapper{TopicConfigTable: map[string]*TopicConfig{}}
}

// ScopeGlobal is the scope of a queue mapping that applies to all brokers.
const ScopeGlobal = "__global__"

// TopicQueueMappingInfo maps the logical queues of a static topic to the queues of one broker.
type TopicQueueMappingInfo struct {
	BrokerName  string          `json:"bname,omitempty"`
	CurrIDMap   map[int32]int32 `json:"currIdMap,quoted"` // queue id on the broker by logical queue id
	Dirty       bool            `json:"dirty"`
	Epoch       int64           `json:"epoch"`
	Scope       string          `json:"scope,omitempty"`
	Topic       string          `json:"topic,omitempty"`
	TotalQueues int32           `json:"totalQueues"`
}

// JSONDefaults sets the values of fields that are missing in the JSON.
func (m *TopicQueueMappingInfo) JSONDefaults() {
	*m = TopicQueueMappingInfo{CurrIDMap: map[int32]int32{}, Scope: ScopeGlobal}
}

// TopicQueueMappingDetail is TopicQueueMappingInfo with the history of each queue.
type TopicQueueMappingDetail struct {
	TopicQueueMappingInfo
	HostedQueues map[int32][]QueueMappingItem `json:"hostedQueues,quoted"`
}

// JSONDefaults sets the values of fields that are missing in the JSON.
func (m *TopicQueueMappingDetail) JSONDefaults() {
	m.TopicQueueMappingInfo.JSONDefaults()
	m.HostedQueues = map[int32][]QueueMappingItem{}
}

// QueueMappingItem is a range of offsets of a logical queue that one broker holds (RocketMQ: LogicQueueMappingItem).
type QueueMappingItem struct {
	BrokerName  string `json:"bname,omitempty"`
	EndOffset   int64  `json:"endOffset"`
	Gen         int32  `json:"gen"`
	LogicOffset int64  `json:"logicOffset"`
	QueueID     int32  `json:"queueId"`
	StartOffset int64  `json:"startOffset"`
	TimeOfEnd   int64  `json:"timeOfEnd"`
	TimeOfStart int64  `json:"timeOfStart"`
}

// JSONDefaults sets the values of fields that are missing in the JSON.
func (i *QueueMappingItem) JSONDefaults() {
	*i = QueueMappingItem{EndOffset: -1, TimeOfEnd: -1, TimeOfStart: -1}
}
