// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// removeTopics deletes topics that end at a physical offset, and the lite topics of parents. A slave does not wait for the disk, because it
// may apply thousands of deletions, and finds them in its log after a crash: see Sync.
func (s *State) removeTopics(end int64, names, parents []string) error {
	if len(names) == 0 {
		return nil
	}
	d, leads := &s.d, s.Leads()
	read := false
	for _, name := range names {
		readers := d.Members.GroupsOf(name)
		if g, ok := strings.CutPrefix(name, protocol.RetryPrefix); ok && d.Groups.Get(g) != nil { // a deleted group has read nothing
			readers = append(readers, g)
		}
		read = d.Offsets.MarkDeleted(name, end, readers...) || read
	}
	if leads && read {
		if err := d.Offsets.Flush(); err != nil {
			return fmt.Errorf("write down who has read topic %s before it is deleted: %w", names[0], err)
		}
	}
	if !leads {
		d.Topics.ApplyDeletion(names...)
	} else if _, err := d.Topics.Delete(names...); err != nil {
		return err
	}
	lite := s.liteQueues(parents) // only now no send creates further ones
	for _, name := range lite {
		d.Offsets.MarkDeleted(name, end)
	}
	names = slices.Concat(names, lite)
	light := false
	for _, name := range names {
		for _, c := range s.components() {
			if c.RemoveTopic != nil {
				c.RemoveTopic(name)
			}
		}
		light = d.Offsets.RemoveTopic(name) && protocol.IsLMQ(name) || light
	}
	if leads && light { // a light queue begins again with its next message, which an old offset would skip after a crash
		if err := d.Offsets.Flush(); err != nil {
			return fmt.Errorf("delete the offsets in topic %s: %w", names[0], err)
		}
	}
	if err := s.removeQueues(names, end, leads); err != nil {
		return fmt.Errorf("delete the queues of topic %s: %w", names[0], err)
	}
	for _, name := range names {
		if c := d.Topics.Get(name); c != nil { // an LMQ topic, or the retry topic of a group that has members again
			d.Offsets.TopicCreated(name, c.ReadQueueNums)
		}
	}
	return nil
}

// removeQueues removes the queues of deleted topics. Those of a slave may have messages of a new topic of that name already. If the deletion is
// not committed yet, they are removed when it is: see recordOffsets.
func (s *State) removeQueues(names []string, end int64, leads bool) error {
	if leads {
		defer s.queuesRemoved(names)
		return s.store.Deleter().DeleteTopic(names...)
	}
	ends := map[string]int64{}
	for _, name := range names {
		ends[name] = end
	}
	if end < s.store.Readable() {
		return s.store.Copier().RemoveOldQueues(ends)
	}
	maps.Copy(s.deleted, ends)
	return nil
}

// RemoveBefore calls Component.RemoveBefore of all components.
func (s *State) RemoveBefore(topic string, physicalOffset int64) {
	for _, c := range s.components() {
		if c.RemoveBefore != nil {
			c.RemoveBefore(topic, physicalOffset)
		}
	}
}

func (s *State) queuesRemoved(topics []string) {
	for _, c := range s.components() {
		if c.QueuesRemoved != nil {
			c.QueuesRemoved(topics)
		}
	}
}

// EnsureRetryTopics calls EnsureRetryTopic for all groups. A Java broker has no retry topic for a group that never had members.
func EnsureRetryTopics(topics *topic.Table, groups *group.Table) {
	_, all := groups.All()
	for _, c := range all {
		EnsureRetryTopic(topics, c)
	}
}

// EnsureRetryTopic creates the retry topic of a new group, or adds the queues that it lacks after a change of the settings.
// Members request the route of the topic when they start and then only every 30 s. If it were created by the first retried
// message, that message would be delivered later by this time. Groups without retries have no retry topic. Those of system
// groups are created for their first member.
func EnsureRetryTopic(topics *topic.Table, g *group.Config) {
	if g.RetryQueueNums <= 0 || protocol.IsPredefinedGroup(g.GroupName) {
		return
	}
	order, flag := false, int32(0)
	if have := topics.Get(protocol.RetryTopic(g.GroupName)); have != nil {
		order, flag = have.Order, have.TopicSysFlag
	}
	topics.EnsureRetry(g.GroupName, g.RetryQueueNums, order, flag)
}
