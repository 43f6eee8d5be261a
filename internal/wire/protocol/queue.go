// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"cmp"
	"fmt"
)

// MessageQueue identifies a queue: topic, broker and queue id. JSON bodies also use it as a map key.
type MessageQueue struct {
	BrokerName string `json:"brokerName"`
	QueueID    int32  `json:"queueId"`
	Topic      string `json:"topic"`
}

// String returns the text that RocketMQ's tools and logs show. Consistent hashing depends on it: see package assign.
func (q MessageQueue) String() string {
	return fmt.Sprintf("MessageQueue [topic=%s, brokerName=%s, queueId=%d]", q.Topic, q.BrokerName, q.QueueID)
}

// Compare orders queues by topic, broker and queue id. All members of a group sort the queues in this order before they
// assign them (RocketMQ: MessageQueue.compareTo).
func (q MessageQueue) Compare(o MessageQueue) int {
	return cmp.Or(cmp.Compare(q.Topic, o.Topic), cmp.Compare(q.BrokerName, o.BrokerName), cmp.Compare(q.QueueID, o.QueueID))
}
