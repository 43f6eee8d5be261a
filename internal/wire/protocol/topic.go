// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// CreateTopicHeader is the header of UPDATE_AND_CREATE_TOPIC (17). DefaultTopic and Force are
// ignored.
type CreateTopicHeader struct {
	Topic           string `header:"topic,required"`
	DefaultTopic    string `header:"defaultTopic"`
	ReadQueueNums   int32  `header:"readQueueNums,required"`
	WriteQueueNums  int32  `header:"writeQueueNums,required"`
	Perm            int32  `header:"perm,required"`
	TopicFilterType string `header:"topicFilterType"`
	TopicSysFlag    *int32 `header:"topicSysFlag"`
	Order           bool   `header:"order"`
	Attributes      string `header:"attributes"` // changes: "+key=value,-key"
	Force           bool   `header:"force"`
	// New is set if the sender has found no such topic. If a send has created it since, its queues stay readable. Goddard only.
	New bool `header:"goddardNew,omitempty"`
}

// CreateTopicListBody is the body of UPDATE_AND_CREATE_TOPIC_LIST (18). The attributes of each topic are changes, as in
// CreateTopicHeader: "+key": "value".
type CreateTopicListBody struct {
	TopicConfigList []*TopicConfig `json:"topicConfigList"`
}

// TopicHeader is the header of requests about one topic: DELETE_TOPIC_IN_BROKER (215), GET_TOPIC_CONFIG (351),
// GET_TOPIC_STATS_INFO (202), QUERY_TOPIC_CONSUME_BY_WHO (300).
type TopicHeader struct {
	Topic string `header:"topic,required"`
}

// AllTopicConfigHeader is the header of GET_ALL_TOPIC_CONFIG (21). Without any field the answer holds all topics.
type AllTopicConfigHeader struct {
	TopicSeq    *int32 `header:"topicSeq"`    // number of the first topic wanted
	DataVersion string `header:"dataVersion"` // JSON; version of the topics that the first part had
	MaxTopicNum *int32 `header:"maxTopicNum"`
	CreatedAt   *bool  `header:"createdAtLogOffset"` // the response has TopicConfigWrapper.CreatedAt; Goddard only
	// After is the value of Next in the previous response, "" for the first part. Then the number of the first topic and the version are
	// ignored. Goddard only.
	After *string `header:"after"`
}

// AllTopicConfigResponse is the header of the response to GET_ALL_TOPIC_CONFIG (21); the body is a TopicConfigWrapper.
type AllTopicConfigResponse struct {
	TotalTopicNum int32   `header:"totalTopicNum"`
	Next          *string `header:"next"` // with After: the last name in the response, or "" if no topic follows
}

// TopicConfigAndMapping is the response to GET_TOPIC_CONFIG (351).
type TopicConfigAndMapping struct {
	TopicConfig
	MappingDetail *TopicQueueMappingDetail `json:"mappingDetail"`
}
