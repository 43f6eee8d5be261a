// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package offset

import (
	"maps"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// A client keeps the offset that it reads next in its memory. When a topic is deleted and created again, its members go on at their
// offsets in the old topic and would skip the first messages of the new one. They may do so long after that, when the broker has
// restarted and they have reconnected. Therefore the table remembers which groups have read a deleted topic, also in the file:
//
//	a topic is about to be deleted   MarkDeleted writes down the groups that read it
//	it is deleted                    RemoveTopic removes their progress
//	it is created again              TopicCreated makes a pending reset for each queue of each of these groups
//	a member pulls at offset N       it is sent to offset 0, and what it commits is ignored
//	a member pulls at offset 0       the reset is over

// fromStart is the offset of a pending reset to the start of a topic that was created again. Unlike the resets of administrators
// it stays until the group pulls at offset 0.
const fromStart = -1

// maxDeletedTopics is the number of deleted topics that are remembered.
const maxDeletedTopics = 10_000

// deletedTopic is what is known of a topic that was deleted.
type deletedTopic struct {
	Groups map[string]int32 `json:"groups"` // that have read it, and the number of queues in which they may have an offset
	LogEnd int64            `json:"logEnd"` // physical offset; a topic created before it is the old one
}

type deletedTopics map[string]deletedTopic

// addReaderLocked adds a group to those that have read a topic. If there are too many topics it drops another one.
func (t *Table) addReaderLocked(topic, group string, queues int32) {
	if isBroadcast(group) || protocol.IsPredefinedGroup(group) {
		return // the progress of all members in broadcasting mode (BroadcastGroup), or of tools, which read anywhere
	}
	if protocol.IsRetryTopic(topic) && topic != protocol.RetryTopic(group) {
		return // POP consumers keep no offsets, and the next topic of this name may belong to another group
	}
	if _, _, lite := protocol.SplitLiteQueue(topic); lite && t.o.ReadsLite != nil && t.o.ReadsLite(group) {
		return // its clients keep no offsets either, and a pending reset for each expired lite topic would stay forever
	}
	d, known := t.deleted[topic]
	if !known {
		for other := range t.deleted {
			if len(t.deleted) < maxDeletedTopics {
				break
			}
			t.unmarkLocked(other)
		}
		d.Groups = map[string]int32{}
		t.deleted[topic] = d
	}
	d.Groups[group] = max(d.Groups[group], queues)
	t.markChangedLocked(topic)
}

// unmarkLocked forgets that a topic was deleted.
func (t *Table) unmarkLocked(topic string) {
	delete(t.deleted, topic)
	t.markChangedLocked(topic)
}

// markChangedLocked is called after a change of t.deleted.
func (t *Table) markChangedLocked(topic string) {
	if t.unsavedDeletedTopics == nil {
		t.unsavedDeletedTopics = map[string]struct{}{}
	}
	t.unsavedDeletedTopics[topic] = struct{}{}
	t.touch()
}

// copyDeleted returns a copy that no other goroutine changes.
func (t *Table) copyDeleted() deletedTopics {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := maps.Clone(t.deleted)
	for topic, d := range c {
		d.Groups = maps.Clone(d.Groups)
		c[topic] = d
	}
	return c
}

// MarkDeleted remembers that a topic is deleted, where the log ends, and who has read the topic: all groups that have progress, and
// those of the caller. It reports whether there are any. The caller deletes the topic after the next Flush.
func (t *Table) MarkDeleted(topic string, logEnd int64, groups ...string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, group := range groups {
		t.addReaderLocked(topic, group, 0)
	}
	t.markDeletedLocked(topic)
	d, ok := t.deleted[topic]
	if ok {
		d.LogEnd = logEnd
		t.deleted[topic] = d
		t.markChangedLocked(topic)
	}
	return ok
}

func (t *Table) markDeletedLocked(topic string) {
	for _, e := range t.byTopic.with(topic) {
		t.addReaderLocked(topic, e.group, e.queueCount())
	}
}

// queueCount returns the number of queues in which the group may have an offset.
func (e *entry) queueCount() (n int32) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for i := range e.queues {
		if q := &e.queues[i]; q.id < protocol.MaxQueues && (q.has[committed] || q.has[pulled]) {
			n = max(n, q.id+1)
		}
	}
	return n
}

// restarts returns the queues with a pending reset to the start of a topic that was created again.
func (e *entry) restarts() []int32 {
	e.mu.Lock()
	defer e.mu.Unlock()
	var queues []int32
	for i := range e.queues {
		if q := &e.queues[i]; q.restarts() {
			queues = append(queues, q.id)
		}
	}
	return queues
}

// RemoveTopic removes all progress in a topic: committed, pulled and pending. It reports whether there was any. The groups are
// remembered as by MarkDeleted.
func (t *Table) RemoveTopic(topic string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.markDeletedLocked(topic)
	return t.removeLocked(t.byTopic.with(topic)...)
}

// TopicCreated has all groups start over that have read a deleted topic of that name. It must be called before the new topic can
// be read.
func (t *Table) TopicCreated(topic string, queues int32) {
	t.RemoveTopic(topic) // what was committed after the deletion, or was there still because of a crash
	t.mu.Lock()
	groups := maps.Clone(t.deleted[topic].Groups)
	t.mu.Unlock()
	if len(groups) == 0 {
		return
	}
	for group, had := range groups {
		for queue := range max(queues, had) {
			t.setReset(topic, group, queue, fromStart)
		}
	}
	t.mu.Lock()
	t.unmarkLocked(topic) // only now: see writeFile
	t.mu.Unlock()
	t.advance()
}

// PulledAtStart ends the pending reset of a queue to the start of a topic that was created again. It reports whether there was one.
func (t *Table) PulledAtStart(topic, group []byte, queue int32) bool {
	e := t.entryIfResets(topic, group)
	if e == nil {
		return false
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	q := e.findLocked(queue)
	if !q.restarts() {
		return false
	}
	t.unset(q, reset)
	t.revisedLocked(e)
	return true
}

// CheckDeleted compares the deleted topics of the file with those that exist, after a start. createdAt returns the end of the log
// when a topic was created and its number of queues; ok is false if there is no such topic.
func (t *Table) CheckDeleted(createdAt func(topic string) (logEnd int64, queues int32, ok bool)) {
	for topic, d := range t.copyDeleted() {
		switch logEnd, queues, ok := createdAt(topic); {
		case !ok:
			t.RemoveTopic(topic)
		case logEnd >= d.LogEnd:
			t.TopicCreated(topic, queues)
		default: // the broker stopped before it deleted the topic
			t.mu.Lock()
			t.unmarkLocked(topic)
			t.mu.Unlock()
		}
	}
}
