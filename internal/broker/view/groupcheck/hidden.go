// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcheck

import (
	"fmt"
	"log/slog"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// HiddenQueues finds unread messages in hidden queues. A queue is hidden if its id is not below the topic's number of
// queues for reading, so that no route lists it. The usual cause is an application that creates its topic at each
// start, after an operator has added queues.
type HiddenQueues struct {
	tables *Tables
	log    *slog.Logger

	// Only Faults uses these fields. They let it skip all other topics while the table of topics does not change.
	version  protocol.DataVersion
	affected []string // the topics that had hidden queues at that version
}

// NewHiddenQueues returns a HiddenQueues that reads from tables.
func NewHiddenQueues(tables *Tables, log *slog.Logger) *HiddenQueues {
	return &HiddenQueues{tables: tables, log: log}
}

// Shrunk implements topic.Hooks.Shrunk. It logs a warning, which is also an event, unless the removed queues were
// first closed for writing and then read to their end, as 'goddard topic shrink' does.
func (h *HiddenQueues) Shrunk(before, after *topic.Config) {
	name := after.TopicName
	groups := h.tables.Readers.GroupsWithOffsets(name)
	var unread int64
	for _, id := range h.idsOf(after) {
		if id < before.ReadQueueNums {
			unread += h.mostUnread(groups, name, id)
		}
	}
	if unread == 0 && before.WriteQueueNums <= after.ReadQueueNums {
		return
	}
	h.log.Warn("topic has fewer queues than before, which hides the messages in the removed queues",
		"topic", name, "queues", after.ReadQueueNums, "before", before.ReadQueueNums, "unread", unread,
		"remedy", h.remedy(name, before.ReadQueueNums), events.Topic.Attr())
}

// mostUnread returns the number of messages in a queue that the slowest group has not consumed. If no group has an
// offset in the queue, all messages count.
func (h *HiddenQueues) mostUnread(groups []string, name string, id int32) int64 {
	var q Queue
	q.First, q.End = h.tables.Store.QueueRange(name, id)
	for _, group := range groups {
		if offset, ok := h.tables.Readers.Next(name, group, id); ok && (!q.HasCommitted || offset < q.Committed) {
			q.Committed, q.HasCommitted = offset, true
		}
	}
	return q.waiting()
}

// Faults returns a fault for each group and topic with hidden messages, whether or not the group has members. It must
// not be called concurrently.
func (h *HiddenQueues) Faults() (faults []protocol.GroupFault) {
	if !h.tables.Master() {
		h.version = protocol.DataVersion{} // a slave may get the queues of a topic later than its settings
		return nil
	}
	for _, name := range h.affectedTopics() {
		t := h.tables.Topics.Get(name)
		if t == nil {
			continue
		}
		ids := h.idsOf(t)
		for _, group := range h.tables.Readers.GroupsWithOffsets(name) {
			if f := h.faultOf(group, t, ids); f != nil {
				faults = append(faults, *f)
			}
		}
	}
	return faults
}

// affectedTopics returns the topics that have hidden queues, or that get one with a send.
func (h *HiddenQueues) affectedTopics() []string {
	version := h.tables.Topics.Version()
	if version == h.version {
		return h.affected
	}
	h.version = version
	h.affected = nil
	h.tables.Topics.Each(func(name string, t *topic.Config) bool {
		if !t.IsSystem() && (t.WriteQueueNums > t.ReadQueueNums || len(h.idsOf(t)) > 0) {
			h.affected = append(h.affected, name)
		}
		return true
	})
	return h.affected
}

// idsOf returns the sorted ids of the hidden queues that the store has for a topic.
func (h *HiddenQueues) idsOf(t *topic.Config) []int32 {
	ids := slices.DeleteFunc(h.tables.Store.QueueIDs(t.TopicName), func(id int32) bool { return id < t.ReadQueueNums })
	slices.Sort(ids)
	return ids
}

// faultOf returns the fault of a group in the hidden queues of a topic, or nil if the group misses no message.
func (h *HiddenQueues) faultOf(group string, t *topic.Config, ids []int32) *protocol.GroupFault {
	settings := h.tables.Groups.Get(group)
	isInternal := protocol.IsPredefinedGroup(group) || protocol.IsSystemGroup(group)
	if isInternal || settings == nil {
		return nil
	}
	f := &protocol.GroupFault{Kind: protocol.FaultHiddenMessages, Group: group, Topic: t.TopicName}
	for _, id := range ids {
		if waiting := h.waiting(group, t, id); waiting > 0 {
			f.Queues = append(f.Queues, id)
			f.Waiting += waiting
		}
	}
	if f.Waiting == 0 {
		return nil
	}
	messages := fmt.Sprintf("%d unread messages are", f.Waiting)
	if f.Waiting == 1 {
		messages = "1 unread message is"
	}
	f.Text = fmt.Sprintf("%s hidden in %s of topic %s, whose number of queues for reading is only %d; "+
		"a client may have created the topic again with fewer queues: run '%s'",
		messages, queueList(f.Queues), f.Topic, t.ReadQueueNums, h.remedy(f.Topic, slices.Max(ids)+1))
	return f
}

// waiting returns the number of messages in a hidden queue that a group would get if the queue became readable.
func (h *HiddenQueues) waiting(group string, t *topic.Config, id int32) int64 {
	var q Queue
	q.Committed, q.HasCommitted = h.tables.Readers.Next(t.TopicName, group, id)
	if !q.HasCommitted && id >= t.WriteQueueNums {
		return 0 // the group has begun to consume after the queue was removed
	}
	q.First, q.End = h.tables.Store.QueueRange(t.TopicName, id)
	waiting := q.waiting()
	if h.tables.OtherGroups != nil {
		waiting -= h.tables.OtherGroups(group, t.TopicName, id, q.End-waiting, q.End)
	}
	return waiting
}

// remedy returns the command that makes a number of queues readable.
func (h *HiddenQueues) remedy(name string, queues int32) string {
	return fmt.Sprintf("goddard topic update %s --read-queues %d --broker %s", name, queues, h.tables.Broker)
}
