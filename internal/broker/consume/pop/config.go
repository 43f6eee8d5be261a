// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pop

import "github.com/goddard-mq/goddard/internal/wire/protocol"

// Config holds the settings of POP consumption.
type Config struct {
	// RetryFirst is the share of pops that read the retry topic before the topic, in percent. PriorityRetryFirst replaces it in topics with
	// priorities.
	RetryFirst         int32 `rmq:"popFromRetryProbability,min=0,max=100"`
	PriorityRetryFirst int32 `rmq:"popFromRetryProbabilityForPriority,min=0,max=100"`
	PriorityAscending  bool  `rmq:"priorityOrderAsc"`      // 0 is the lowest priority
	RetryQueues        bool  `rmq:"useSeparateRetryQueue"` // a new retry topic has a queue for each queue of its topic
	RetryV2            bool  `rmq:"enableRetryTopicV2"`    // copies go to %RETRY%group+topic instead of %RETRY%group_topic
	StartInMemory      bool  `rmq:"initPopOffsetByCheckMsgInMem"`

	// Assignment by the broker: whether members share the queues, and the mode of groups for which none is set.
	Balance      bool   `rmq:"serverLoadBalancerEnable"`
	DefaultMode  string `rmq:"defaultMessageRequestMode,oneof=PULL|POP"`
	DefaultShare int32  `rmq:"defaultPopShareQueueNum"`

	// Requests that wait for messages: of a group with the same topic and queue id, and of all groups.
	MaxPollsPerKey int `rmq:"popPollingSize,min=1"`
	MaxPolls       int `rmq:"maxPopPollingSize,min=1"`

	// Messages in flight: of a group in a queue if LimitQueue is set, of a group in a topic, and of all groups.
	LimitQueue          bool `rmq:"enablePopMessageThreshold"`
	MaxInFlightPerQueue int  `rmq:"popInflightMessageThreshold,min=1"`
	MaxInFlightPerTopic int  `rmq:"popInflightLimitPerTopic,min=1"` // Goddard's own key
	MaxInFlight         int  `rmq:"popInflightLimit,min=1"`         // Goddard's own key

	// LookAhead is the number of messages in a queue that a group which orders by key may pass over.
	LookAhead int `rmq:"popOrderLookAhead,min=1,max=1000000"` // Goddard's own key
}

// DefaultConfig returns RocketMQ's defaults, and those of Goddard's own settings.
func DefaultConfig() Config {
	return Config{
		Balance: true, DefaultMode: protocol.ModePull, DefaultShare: -1,
		RetryFirst: 20, PriorityAscending: true, StartInMemory: true, MaxPollsPerKey: 1024, MaxPolls: 100_000,
		MaxInFlightPerQueue: 10_000, MaxInFlightPerTopic: 2_000_000, MaxInFlight: 10_000_000, LookAhead: 10_000,
	}
}
