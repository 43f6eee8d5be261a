// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

import (
	"fmt"
	"log/slog"
	"maps"

	"github.com/goddard-mq/goddard/internal/broker/table/versioned"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Modes stores the request modes that administrators have set: whether the members of a group pull or pop the messages of a
// topic (RocketMQ: MessageRequestModeManager, config/messageRequestMode.json).
type Modes struct {
	fs   vfs.FS
	path string

	// Record is called with each mode that was set, for Apply at the slaves. Committed blocks until the slaves have it. Both may be nil.
	Record    func(change []byte)
	Committed func() error

	mu     vsync.Mutex // held while the file is written
	byName modeTable   // replaced, never modified
}

// modeTable maps topic and group to a mode.
type modeTable = map[string]map[string]*protocol.MessageRequestMode

// OpenModes reads the file at path.
func OpenModes(fsys vfs.FS, path string, logger *slog.Logger) (*Modes, error) {
	f := versioned.File{FS: fsys, Path: path, Logger: logger, Content: "request modes"}
	content, err := versioned.Read(f, func(c *protocol.MessageRequestModes) bool { return c.MessageRequestModeMap != nil })
	if err != nil {
		return nil, err
	}
	if content == nil {
		content = new(protocol.MessageRequestModes)
	}
	return &Modes{fs: fsys, path: path, byName: content.MessageRequestModeMap}, nil
}

// Get returns the mode of a group for a topic, or nil if none is set. It must not be modified.
func (m *Modes) Get(topic, group string) *protocol.MessageRequestMode {
	return m.All()[topic][group]
}

// All returns all modes by topic and group. They must not be modified.
func (m *Modes) All() map[string]map[string]*protocol.MessageRequestMode {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.byName
}

// Part returns a part of the modes, which begins behind a key. next is the last key in it, or "" if nothing follows.
func (m *Modes) Part(after string) (part map[string]map[string]*protocol.MessageRequestMode, next string) {
	all := map[string]*protocol.MessageRequestMode{} // by topic and group
	for topic, groups := range m.All() {
		for group, mode := range groups {
			all[topic+"@"+group] = mode
		}
	}
	part = modeTable{}
	size := 0
	next = versioned.PageOf(all, after, func(key string, mode *protocol.MessageRequestMode) bool {
		size += 2 * len(key) // the mode has the names, too
		topic, group, _ := protocol.SplitGroupKey(key)
		if part[topic] == nil {
			part[topic] = map[string]*protocol.MessageRequestMode{}
		}
		part[topic][group] = mode
		return size >= partBytes
	})
	return part, next
}

// Set sets a mode and blocks until it is on disk, and the slaves have it.
func (m *Modes) Set(mode protocol.MessageRequestMode) error {
	if err := m.set(mode); err != nil || m.Committed == nil {
		return err
	}
	return m.Committed()
}

// Apply applies a change of the master (Record) to the modes of a slave.
func (m *Modes) Apply(record []byte) error {
	var mode protocol.MessageRequestMode
	if err := javajson.Unmarshal(record, &mode); err != nil {
		return fmt.Errorf("decode a request mode: %w", err)
	}
	return m.set(mode)
}

// set sets a mode and blocks until it is on disk. After an error nothing has changed.
func (m *Modes) set(mode protocol.MessageRequestMode) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	next := maps.Clone(m.byName)
	if next == nil {
		next = modeTable{}
	}
	groups := maps.Clone(next[mode.Topic])
	if groups == nil {
		groups = map[string]*protocol.MessageRequestMode{}
	}
	groups[mode.ConsumerGroup] = &mode
	next[mode.Topic] = groups
	if err := statefile.Write(m.fs, m.path, javajson.Marshal(protocol.MessageRequestModes{MessageRequestModeMap: next}, javajson.Bare)); err != nil {
		return fmt.Errorf("save the request mode of group %s in topic %s: %w", mode.ConsumerGroup, mode.Topic, err)
	}
	m.byName = next
	if m.Record != nil {
		m.Record(javajson.Marshal(mode, javajson.Bare))
	}
	return nil
}
