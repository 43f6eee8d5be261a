// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topic

import (
	"errors"
	"fmt"

	"github.com/goddard-mq/goddard/internal/broker/table/nametable"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Replace creates and changes the topics of a slave like those of its master, and returns the names of those that the master does not
// have. The caller deletes these with their queues. Topics of the system are never among them. Config.Since of new topics is 0,
// because their first messages may already be in the log; see SetSince.
func (t *Table) Replace(topics map[string]*protocol.TopicConfig) (deleted []string, err error) {
	var last uint64
	var changed []string
	t.mu.Lock()
	for name, c := range topics {
		if c == nil || !nametable.ValidTopic(name) || t.isLMQ(name) {
			continue
		}
		before := t.names.Get(name)
		next := c.Clone()
		next.TopicName = name // the key counts, as in RocketMQ
		if before != nil && next.Equal(&before.TopicConfig) {
			continue
		}
		created := newConfig(next)
		if before != nil {
			created.Since = before.Since
		} else if t.hooks.Created != nil {
			t.hooks.Created(created)
		}
		last = t.replaceLocked(before, created)
		changed = append(changed, name)
	}
	t.mu.Unlock()
	_, all := t.All()
	for _, c := range all {
		if topics[c.TopicName] == nil && !t.IsSystem(c.TopicName) {
			deleted = append(deleted, c.TopicName)
		}
	}
	if len(changed) == 0 {
		return deleted, nil
	}
	return deleted, t.settle(last, changed...)
}

// SetSince sets Config.Since of topics to that of the master.
func (t *Table) SetSince(physicalOffsets map[string]int64) error {
	var last uint64
	t.mu.Lock()
	for name, at := range physicalOffsets {
		if c := t.names.Get(name); c != nil {
			next := *c
			next.Since = at
			last = t.replaceLocked(c, &next)
		}
	}
	t.mu.Unlock()
	if err := t.stored.WaitDurable(last); err != nil {
		return fmt.Errorf("save where %d topics begin in the log: %w", len(physicalOffsets), err)
	}
	return nil
}

// Apply applies a change of the master (Hooks.Record) to the topics of a slave. If the change is the deletion of a topic, it returns the
// name in deleted, and the caller deletes the topic. Otherwise it returns the name in changed.
func (t *Table) Apply(record []byte) (deleted, changed string, err error) {
	var c change
	if err := javajson.Unmarshal(record, &c); err != nil {
		return "", "", fmt.Errorf("decode the change of a topic: %w", err)
	}
	switch {
	case c.Deleted != "":
		return c.Deleted, "", nil
	case c.Topic == nil || !nametable.ValidTopic(c.Topic.TopicName):
		return "", "", errors.New("change without the name of a topic")
	}
	next := c.Topic.config()
	name := next.TopicName
	t.mu.Lock()
	before := t.names.Get(name)
	if before != nil && before.Since == next.Since && next.Equal(&before.TopicConfig) {
		t.mu.Unlock()
		return "", name, nil
	}
	if before == nil && t.hooks.Created != nil {
		t.hooks.Created(next)
	}
	t.replaceLocked(before, next)
	t.mu.Unlock()
	if t.hooks.Changed != nil {
		t.hooks.Changed([]string{name})
	}
	return "", name, nil
}

// ApplyDeletion deletes topics of a slave that the master has deleted. It does not wait for the disk, like Apply.
func (t *Table) ApplyDeletion(names ...string) {
	if _, deleted := t.remove(names); len(deleted) > 0 && t.hooks.Changed != nil {
		t.hooks.Changed(deleted)
	}
}

// TypeOf returns the name of the topic that a change creates or changes, and the type of its queues. The name is "" if there is none.
func TypeOf(record []byte) (name string, queues QueueType) {
	var c change
	if javajson.Unmarshal(record, &c) != nil || c.Topic == nil {
		return "", ""
	}
	return c.Topic.TopicName, c.Topic.config().QueueType
}
