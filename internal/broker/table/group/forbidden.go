// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

import (
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// forbidRead is the bit that forbids a group to read a topic (RocketMQ: 1 shifted by PermName.INDEX_PERM_READ).
const forbidRead = 1 << 2

// Readable reports whether a group may read a topic. It takes no lock and does not allocate.
func (t *Table) Readable(group, topic []byte) bool {
	topics := t.forbidden.GetBytes(group)
	return topics == nil || (*topics)[string(topic)]&forbidRead == 0
}

// SetReadable allows or forbids a group to read a topic. It blocks until the change is on disk (RocketMQ does not save the
// removal of the last restriction).
func (t *Table) SetReadable(group, topic string, readable bool) error {
	t.mu.Lock()
	before := t.forbiddenOf(group)
	bits := before[topic] | forbidRead
	if readable {
		bits = before[topic] &^ forbidRead
	}
	if bits == before[topic] {
		t.mu.Unlock()
		return t.Flush() // see Delete
	}
	if size := len(javajson.Marshal(before, javajson.Bare)) + len(topic); !readable && size > maxConfigBytes {
		t.mu.Unlock()
		return protocol.Errorf(protocol.InvalidParameter, "group %s: the list of the %d topics that it may not read has more than %d bytes", group, len(before), maxConfigBytes)
	}
	c := change{ForbiddenGroup: group, ForbiddenTopic: topic, Forbidden: map[string]int32{topic: bits}}
	t.applyForbiddenLocked(&c)
	n := t.appendLocked(c)
	t.mu.Unlock()
	return t.waitCommitted(n, "permissions")
}

// applyForbiddenLocked applies a change of the restrictions of a group.
func (t *Table) applyForbiddenLocked(c *change) {
	t.setForbiddenLocked(c.ForbiddenGroup, c.MergeForbidden(t.forbiddenOf(c.ForbiddenGroup)))
}

// setForbiddenLocked replaces the restrictions of a group; an empty map removes them.
func (t *Table) setForbiddenLocked(group string, topics map[string]int32) {
	if len(topics) == 0 {
		t.forbidden.Delete(group)
	} else {
		t.forbidden.Put(group, &topics)
	}
}

// forbiddenOf returns the forbidden operations of a group by topic, as bits. The caller must not modify the map.
func (t *Table) forbiddenOf(group string) map[string]int32 {
	if topics := t.forbidden.Get(group); topics != nil {
		return *topics
	}
	return nil
}

// Forbidden returns the forbidden operations by group and topic, as bits. The caller must not modify the inner maps.
func (t *Table) Forbidden() map[string]map[string]int32 {
	all := make(map[string]map[string]int32, t.forbidden.Len())
	t.forbidden.Each(func(group string, topics *map[string]int32) bool {
		all[group] = *topics
		return true
	})
	return all
}
