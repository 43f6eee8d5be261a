// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topicadmin

import (
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
	"time"
)

// QueueChange is the change of a topic's number of queues at one broker.
type QueueChange struct {
	Broker   admin.Broker
	From, To int32 // From is 0 if the broker did not have the topic

	Config *protocol.TopicConfig // with the old numbers
	// Settle is passed to GrowTopicAt.
	Settle time.Duration
}

// Creation returns the attributes as changes for a new topic.
func Creation(attributes map[string]string) map[string]string {
	changes := map[string]string{}
	for key, value := range attributes {
		changes["+"+key] = value
	}
	delete(changes, "+"+protocol.AttrGrowth) // It describes the queues of one broker.
	return changes
}
