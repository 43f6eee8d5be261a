// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

import (
	"bytes"
	"errors"
	"fmt"
	"maps"

	"github.com/goddard-mq/goddard/internal/broker/table/nametable"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Replace replaces the groups of a slave by those of its master, with the topics that they may not read. System groups stay.
func (t *Table) Replace(groups map[string]*Config, forbidden map[string]map[string]int32) error {
	var last uint64
	t.mu.Lock()
	for name, c := range groups {
		if c == nil || !nametable.ValidGroup(name) || t.isLMQ(name) {
			continue
		}
		next := c.Clone()
		next.GroupName = name // the key counts, as in RocketMQ
		next.RetryQueueNums = min(next.RetryQueueNums, protocol.MaxQueues)
		if before := t.names.Get(name); before == nil || !bytes.Equal(javajson.Marshal(before, javajson.Bare), javajson.Marshal(next, javajson.Bare)) {
			last = t.putLocked(next)
		}
	}
	for _, c := range t.names.Sorted() {
		if name := c.GroupName; groups[name] == nil && !protocol.IsPredefinedGroup(name) {
			last = t.deleteLocked(name)
		}
	}
	for _, c := range t.names.Sorted() {
		name := c.GroupName
		if topics := forbidden[name]; !maps.Equal(topics, t.forbiddenOf(name)) {
			t.setForbiddenLocked(name, topics)
			last = t.appendLocked(change{ForbiddenGroup: name, Forbidden: topics})
		}
	}
	t.mu.Unlock()
	if last == 0 {
		return nil
	}
	return t.waitCommitted(last, "settings")
}

// Apply applies a change of the master (Options.Record) to the groups of a slave.
func (t *Table) Apply(record []byte) error {
	var c change
	if err := javajson.Unmarshal(record, &c); err != nil {
		return fmt.Errorf("decode the change of a consumer group: %w", err)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case c.Group != nil && nametable.ValidGroup(c.Group.GroupName):
		t.putLocked(c.Group)
	case c.Deleted != "":
		t.deleteLocked(c.Deleted)
	case c.ForbiddenGroup != "":
		t.applyForbiddenLocked(&c)
		t.appendLocked(change{ForbiddenGroup: c.ForbiddenGroup, ForbiddenTopic: c.ForbiddenTopic, Forbidden: c.Forbidden})
	default:
		return errors.New("change without the name of a group")
	}
	return nil
}

// Replace replaces the request modes of a slave by those of its master.
func (m *Modes) Replace(modes map[string]map[string]*protocol.MessageRequestMode) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	content := javajson.Marshal(protocol.MessageRequestModes{MessageRequestModeMap: modes}, javajson.Bare)
	if len(modes) == 0 && len(m.byName) == 0 ||
		bytes.Equal(content, javajson.Marshal(protocol.MessageRequestModes{MessageRequestModeMap: m.byName}, javajson.Bare)) {
		return nil
	}
	if err := statefile.Write(m.fs, m.path, content); err != nil {
		return fmt.Errorf("save the request modes: %w", err)
	}
	m.byName = modes
	return nil
}
