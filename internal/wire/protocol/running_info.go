// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"regexp"
	"strconv"

	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

// ConsumerRunningInfo is the response of a consumer to GET_CONSUMER_RUNNING_INFO (307).
type ConsumerRunningInfo struct {
	Jstack           string                            `json:"jstack,omitempty"`
	MQPopTable       map[MessageQueue]PopQueueInfo     `json:"mqPopTable"`
	MQTable          map[MessageQueue]ProcessQueueInfo `json:"mqTable"`
	Properties       map[string]string                 `json:"properties"` // settings of the client, and those below
	StatusTable      map[string]ConsumeStatus          `json:"statusTable"`
	SubscriptionSet  []*SubscriptionData               `json:"subscriptionSet"`
	UserConsumerInfo map[string]string                 `json:"userConsumerInfo"`
}

// Properties of a ConsumerRunningInfo that all clients report.
const (
	PropConsumerThreads = "PROP_THREADPOOL_CORE_SIZE"
	PropConsumerStarted = "PROP_CONSUMER_START_TIMESTAMP" // ms
	PropConsumeOrderly  = "PROP_CONSUMEORDERLY"
	PropConsumeType     = "PROP_CONSUME_TYPE"
)

// PopQueueInfo is the state of a queue that a client pops from.
type PopQueueInfo struct {
	Droped           bool  `json:"droped"`
	LastPopTimestamp int64 `json:"lastPopTimestamp"`
	WaitAckCount     int32 `json:"waitAckCount"`
}

// ProcessQueueInfo is the state of a queue that a client pulls from. Times are in ms, 0 for never.
type ProcessQueueInfo struct {
	CachedMsgCount          int32 `json:"cachedMsgCount"` // pulled, but not yet consumed
	CachedMsgMaxOffset      int64 `json:"cachedMsgMaxOffset"`
	CachedMsgMinOffset      int64 `json:"cachedMsgMinOffset"`
	CachedMsgSizeInMiB      int32 `json:"cachedMsgSizeInMiB"`
	CommitOffset            int64 `json:"commitOffset"`
	Droped                  bool  `json:"droped"` // true: the client no longer consumes the queue
	LastConsumeTimestamp    int64 `json:"lastConsumeTimestamp"`
	LastLockTimestamp       int64 `json:"lastLockTimestamp"`
	LastPullTimestamp       int64 `json:"lastPullTimestamp"`
	Locked                  bool  `json:"locked"`
	TransactionMsgCount     int32 `json:"transactionMsgCount"`
	TransactionMsgMaxOffset int64 `json:"transactionMsgMaxOffset"`
	TransactionMsgMinOffset int64 `json:"transactionMsgMinOffset"`
	TryUnlockTimes          int64 `json:"tryUnlockTimes"`
}

var longNumber = regexp.MustCompile(`[-.\d]{19,}`)

// ParseJSON implements javajson.Parser. The C++ client writes its offsets as unsigned numbers, so that -1 arrives as
// 18446744073709551615.
func (p *ProcessQueueInfo) ParseJSON(raw []byte) error {
	signed := longNumber.ReplaceAllFunc(raw, func(number []byte) []byte {
		n, err := strconv.ParseUint(string(number), 10, 64)
		if err != nil {
			return number
		}
		return strconv.AppendInt(nil, int64(n), 10)
	})
	type plain ProcessQueueInfo
	return javajson.Unmarshal(signed, (*plain)(p))
}

// ConsumeStatus has the rates of a client in one topic: per second, and times in ms.
type ConsumeStatus struct {
	ConsumeFailedMsgs int64   `json:"consumeFailedMsgs"` // in the last hour; from Go clients, in the last minute
	ConsumeFailedTPS  float64 `json:"consumeFailedTPS"`
	ConsumeOKTPS      float64 `json:"consumeOKTPS"`
	ConsumeRT         float64 `json:"consumeRT"`
	PullRT            float64 `json:"pullRT"`
	PullTPS           float64 `json:"pullTPS"`
}

// RunningInfoRequest is the header of GET_CONSUMER_RUNNING_INFO (307) as administrators send it.
type RunningInfoRequest struct {
	ConsumerGroup string `header:"consumerGroup,required"`
	ClientID      string `header:"clientId"`
	JstackEnable  bool   `header:"jstackEnable"`
}

// ConsumeDirectlyRequest is the header of CONSUME_MESSAGE_DIRECTLY (309) as administrators send it.
type ConsumeDirectlyRequest struct {
	ConsumerGroup string `header:"consumerGroup,required"`
	ClientID      string `header:"clientId"`
	MsgID         string `header:"msgId"` // offset id
	Topic         string `header:"topic"`
}

// ConsumeDirectlyResult is the response of a consumer to CONSUME_MESSAGE_DIRECTLY (309).
type ConsumeDirectlyResult struct {
	AutoCommit     bool   `json:"autoCommit"`
	ConsumeResult  string `json:"consumeResult"` // CR_SUCCESS, CR_LATER, CR_ROLLBACK, CR_COMMIT, CR_THROW_EXCEPTION, CR_RETURN_NULL
	Order          bool   `json:"order"`
	Remark         string `json:"remark,omitempty"`
	SpentTimeMills int64  `json:"spentTimeMills"`
}

// ConsumedOK is the ConsumeResult of a message that was consumed.
const ConsumedOK = "CR_SUCCESS"
