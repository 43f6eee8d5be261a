// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// LockBatchBody is the body of LOCK_BATCH_MQ (41) and UNLOCK_BATCH_MQ (42).
type LockBatchBody struct {
	ClientID       string         `json:"clientId,omitempty"`
	ConsumerGroup  string         `json:"consumerGroup,omitempty"`
	MQSet          []MessageQueue `json:"mqSet"`
	OnlyThisBroker bool           `json:"onlyThisBroker"` // do not lock on the other brokers of the same name
}

// LockBatchResponse is the response to LOCK_BATCH_MQ (41): the queues that the client has locked.
type LockBatchResponse struct {
	LockOKMQSet []MessageQueue `json:"lockOKMQSet"`
}
