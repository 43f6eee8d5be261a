// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// startInNewQueues gives the groups that consume a topic an offset in its new queues. Without one, a group that is stopped would later start
// there as a new group does, at the end. It does not block.
func (b *Broker) startInNewQueues(before, after *topic.Config) {
	name := after.TopicName
	groups := b.offsets.GroupsOf(name)
	if len(groups) == 0 {
		return
	}
	for id := max(before.ReadQueueNums, 0); id < min(after.ReadQueueNums, protocol.MaxQueues); id++ {
		start, end := b.store.QueueRange(name, id)
		if id >= before.WriteQueueNums { // its messages, if any, are from before the queue was removed
			start = end
		}
		for _, group := range groups {
			if _, ok := b.offsets.Query(name, group, id); !ok {
				b.offsets.Commit(name, group, id, max(start, 0))
			}
		}
	}
	if b.background.Begin() {
		go func() {
			defer b.background.Done()
			_ = b.state.SaveOffsets() // the table logs the error, and is saved again at intervals
		}()
	}
}
