// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcheck

import (
	"fmt"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// MissingGroups returns a fault for each topic of this broker that clients cannot read, because the broker lacks their
// group. The usual cause is a new broker that has got the topics, but not the groups.
func (t *Tables) MissingGroups() (faults []protocol.GroupFault) {
	for group, topics := range t.Groups.Missing().Recent(time.Now()) {
		// The remedy would turn a deleted lane into an ordinary group, which gets all messages.
		if !t.Master() || t.Groups.Exists(group) || t.Reserved(group) {
			continue
		}
		for _, name := range topics {
			topic := t.Topics.Get(name)
			if topic == nil || topic.IsRetry() || !protocol.CanRead(topic.Perm) {
				continue
			}
			f := protocol.GroupFault{Kind: protocol.FaultMissingGroup, Group: group, Topic: name}
			f.Waiting = t.waiting(group, &topic.TopicConfig)
			f.Text = fmt.Sprintf("broker %s does not have the group, so its members get no messages of topic %s there; "+
				"messages that wait: %d; run 'goddard group create %s --broker %[1]s', with the settings that the group "+
				"has at other brokers", t.Broker, name, f.Waiting, group)
			faults = append(faults, f)
		}
	}
	return faults
}

// WriteOnlyTopics returns a fault for each topic with unread messages that its connected subscribers may not read.
func (t *Tables) WriteOnlyTopics() (faults []protocol.GroupFault) {
	if !t.Master() {
		return nil
	}
	t.Members.EachConsumers(func(c *group.Consumers) {
		for name := range c.Subscriptions {
			topic := t.Topics.Get(name)
			if topic == nil || protocol.CanRead(topic.Perm) || protocol.IsPredefinedGroup(c.Group) {
				continue
			}
			f := protocol.GroupFault{Kind: protocol.FaultHiddenMessages, Group: c.Group, Topic: name}
			f.Waiting = t.waiting(c.Group, &topic.TopicConfig)
			f.Text = fmt.Sprintf("topic %s is write-only or closed, so the group gets none of its messages; messages that wait: %d; "+
				"run 'goddard topic update %[1]s --perm rw'", name, f.Waiting)
			if f.Waiting > 0 {
				faults = append(faults, f)
			}
		}
	})
	return faults
}

// waiting returns the number of messages in a topic that a group has not consumed.
func (t *Tables) waiting(group string, topic *protocol.TopicConfig) (n int64) {
	for id := range min(topic.ReadQueueNums, protocol.MaxQueues) {
		var q Queue
		q.First, q.End = t.Store.QueueRange(topic.TopicName, id)
		q.Committed, q.HasCommitted = t.Offsets.Query(topic.TopicName, group, id)
		n += q.waiting()
	}
	return n
}
