// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topicadmin

import (
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// QueueChange is the change of a topic's number of queues at one broker.
type QueueChange struct {
	Broker   admin.Broker
	From, To int32 // From is 0 if the broker did not have the topic

	Config *protocol.TopicConfig // with the old numbers
}

// Creation returns the attributes as changes for a new topic.
func Creation(attributes map[string]string) map[string]string {
	changes := map[string]string{}
	for key, value := range attributes {
		changes["+"+key] = value
	}
	return changes
}
