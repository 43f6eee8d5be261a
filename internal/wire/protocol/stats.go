// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// TopicStats is the response to GET_TOPIC_STATS_INFO (202).
type TopicStats struct {
	OffsetTable map[MessageQueue]TopicOffset `json:"offsetTable"`
	TopicPutTps float64                      `json:"topicPutTps"`
	Dedup       *DedupStatus                 `json:"goddardDedup,omitempty"` // nil: the topic has no deduplication window
}

// TopicOffset is the range of offsets in a queue. LastUpdateTimestamp is the store time of the last message in ms, 0 if
// there is none.
type TopicOffset struct {
	LastUpdateTimestamp int64 `json:"lastUpdateTimestamp"`
	MaxOffset           int64 `json:"maxOffset"`
	MinOffset           int64 `json:"minOffset"`
}

// ConsumeStatsHeader is the header of GET_CONSUME_STATS (208). TopicList has names separated by ";".
type ConsumeStatsHeader struct {
	ConsumerGroup string `header:"consumerGroup,required"`
	Topic         string `header:"topic"`
	TopicList     string `header:"topicList"`
	Estimate      bool   `header:"estimate,omitempty"`  // asks for OffsetWrapper.Matching. Goddard only
	Unstarted     bool   `header:"unstarted,omitempty"` // also asks for topics in which messages wait, and the group has no offset yet. Goddard only
	// MaxLight, if positive, is the number of light message queues above which Goddard returns only their sum, as
	// AllLightQueues.
	MaxLight int32 `header:"maxLight,omitempty"`
	// Stored asks for the progress that is stored, whichever clients are connected. Departed members count then, and so do
	// topics to which no member subscribes. Goddard only.
	Stored bool `header:"goddardStored,omitempty"`
}

// ConsumeStats is the response to GET_CONSUME_STATS (208).
type ConsumeStats struct {
	// CommittedTps is by how many messages per second the committed offsets have advanced in the last minute, if the request asks for it.
	CommittedTps *float64                       `json:"committedTps"`
	ConsumeTps   float64                        `json:"consumeTps"` // messages pulled per second
	OffsetTable  map[MessageQueue]OffsetWrapper `json:"offsetTable"`
	// WaitingMs is the age of the oldest unread message in a topic, if the request asks for it and the broker can tell.
	WaitingMs *int64 `json:"waitingMs"`
}

// OffsetWrapper is the progress of a group in a queue. LastTimestamp is the store time of the last consumed message.
type OffsetWrapper struct {
	BrokerOffset   int64  `json:"brokerOffset"`
	ConsumerOffset int64  `json:"consumerOffset"`
	LastTimestamp  int64  `json:"lastTimestamp"`
	Matching       *int64 `json:"matching"`    // estimate of the unread messages that the group's filter selects; nil: no filter, or not asked for
	MinOffset      *int64 `json:"minOffset"`   // of the queue; nil unless retention has removed messages behind ConsumerOffset
	PopInFlight    *int64 `json:"popInflight"` // unacknowledged messages before PullOffset; nil: the group does not pop
	PullOffset     int64  `json:"pullOffset"`
	// OtherSides is the number of unfinished messages that belong to another consumer lane or to the base group, and
	// OtherSidesPulled is how many of them lie before PullOffset. Both are estimates if many messages are unread.
	OtherSides       int64 `json:"otherSides,omitempty"`
	OtherSidesPulled int64 `json:"otherSidesPulled,omitempty"`
}

// BrokerConsumeStatsHeader is the header of GET_BROKER_CONSUME_STATS (317).
type BrokerConsumeStatsHeader struct {
	IsOrder   bool `header:"isOrder"`             // ordered topics only
	Committed bool `header:"committed,omitempty"` // asks for ConsumeStats.CommittedTps, for queues that are only readable, and for LMQ groups. Goddard only

	// Changes asks for ConsumeStatsList.Changes. The body of the request then has the digests of the groups that the
	// caller knows. RocketMQ ignores both.
	Changes bool `header:"goddardChanges,omitempty"`
	// Waiting asks for ConsumeStats.WaitingMs instead of OffsetWrapper.LastTimestamp. RocketMQ ignores it.
	Waiting bool `header:"goddardWaiting,omitempty"`
}

// ConsumeStatsList is the response to GET_BROKER_CONSUME_STATS (317): each map has one group.
type ConsumeStatsList struct {
	BrokerAddr        string                      `json:"brokerAddr"`
	ConsumeStatsList  []map[string][]ConsumeStats `json:"consumeStatsList"`
	TotalDiff         int64                       `json:"totalDiff"`
	TotalInflightDiff int64                       `json:"totalInflightDiff"`

	// Changes is set if the list lacks the groups that the caller knows. The totals still count all groups.
	Changes *ProgressChanges `json:"goddardChanges"`
}

// ConsumeTimeSpans is the response to QUERY_CONSUME_TIME_SPAN (303).
type ConsumeTimeSpans struct {
	ConsumeTimeSpanSet []QueueTimeSpan `json:"consumeTimeSpanSet"`
}

// QueueTimeSpan holds the store times of the first and last message of a queue, and of the last message that a group
// consumed. Times are in ms and, since 5.x, also text.
type QueueTimeSpan struct {
	ConsumeTimeStamp    int64        `json:"consumeTimeStamp"`
	ConsumeTimeStampStr string       `json:"consumeTimeStampStr"`
	DelayTime           int64        `json:"delayTime"` // ms since the next message was stored
	MaxTimeStamp        int64        `json:"maxTimeStamp"`
	MaxTimeStampStr     string       `json:"maxTimeStampStr"`
	MessageQueue        MessageQueue `json:"messageQueue"`
	MinTimeStamp        int64        `json:"minTimeStamp"`
	MinTimeStampStr     string       `json:"minTimeStampStr"`
}

// BrokerStatsHeader is the header of VIEW_BROKER_STATS_DATA (315).
type BrokerStatsHeader struct {
	StatsName string `header:"statsName,required"`
	StatsKey  string `header:"statsKey,required"`
}

// BrokerStatsData is the response to VIEW_BROKER_STATS_DATA (315).
type BrokerStatsData struct {
	StatsDay    BrokerStatsItem `json:"statsDay"`
	StatsHour   BrokerStatsItem `json:"statsHour"`
	StatsMinute BrokerStatsItem `json:"statsMinute"`
}

// BrokerStatsItem is a counter over a time window: the sum, the rate per second, and the average per update.
type BrokerStatsItem struct {
	AvgPt float64 `json:"avgpt"`
	Sum   int64   `json:"sum"`
	Tps   float64 `json:"tps"`
}

// QueryConsumeQueueHeader is the header of QUERY_CONSUME_QUEUE (321).
type QueryConsumeQueueHeader struct {
	Topic         string `header:"topic,required"`
	QueueID       int32  `header:"queueId"`
	Index         int64  `header:"index"`
	Count         int32  `header:"count"`
	ConsumerGroup string `header:"consumerGroup"`
}

// ConsumeQueueData is the response to QUERY_CONSUME_QUEUE (321).
type ConsumeQueueData struct {
	FilterData       *string             `json:"filterData"` // the group's SQL filter as Java prints it, "null" for none
	MaxQueueIndex    int64               `json:"maxQueueIndex"`
	MinQueueIndex    int64               `json:"minQueueIndex"`
	QueueData        []ConsumeQueueEntry `json:"queueData"`
	SubscriptionData *SubscriptionData   `json:"subscriptionData"`
}

// ConsumeQueueEntry is an entry of a consume queue. Eval is true if the message matches the group's SQL filter.
type ConsumeQueueEntry struct {
	BitMap         string `json:"bitMap,omitempty"`
	Eval           bool   `json:"eval"`
	ExtendDataJSON string `json:"extendDataJson,omitempty"`
	Msg            string `json:"msg,omitempty"`
	PhysicOffset   int64  `json:"physicOffset"`
	PhysicSize     int32  `json:"physicSize"`
	TagsCode       int64  `json:"tagsCode"`
}
