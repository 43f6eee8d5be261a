// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package coordinate

import (
	"strconv"
	"strings"

	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/state/statemap"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Notes holds the texts that clients have committed with their offsets. All methods may be called concurrently.
type Notes struct {
	table statemap.Map[note] // by noteKey
	term  *statelog.Term
}

// note is valid only while the group has its offset, which other clients and tools can change too.
type note struct {
	Offset int64  `json:"offset"`
	Text   string `json:"text"`
}

// noteKey returns GROUP@TOPIC@QUEUE. No name has an @.
func noteKey(group string, at *protocol.GroupOffset) string {
	return group + "@" + at.Topic + "@" + strconv.Itoa(int(at.QueueID))
}

// OpenNotes reads the notes from their file.
func OpenNotes(d statemap.Deps) *Notes {
	spec := statemap.Spec{
		Name:         "notes of offsets",
		Kind:         statelog.OffsetNotes,
		File:         "offsetNotes.json",
		AfterUpgrade: true,
		MaxBytes:     maxNoteBytes,
		Evicts:       true,
	}
	size := func(n *note) int { return len(n.Text) }
	return &Notes{table: statemap.OpenOptional(d, statemap.Options[note]{Spec: spec, Size: size}), term: d.Term}
}

// Component returns the notes as a part of the broker's state.
func (n *Notes) Component() state.Component {
	t := n.table
	c := t.Component()
	c.RemoveTopic = func(name string) {
		if !protocol.IsLMQ(name) { // These have no notes, and expire in large numbers.
			inKey := "@" + name + "@"
			t.RemoveIf(func(key string, _ *note) bool { return strings.Contains(key, inKey) })
		}
	}
	c.RemoveGroup = func(name string, progress bool) {
		if progress {
			prefix := name + "@"
			t.RemoveIf(func(key string, _ *note) bool { return strings.HasPrefix(key, prefix) })
		}
	}
	return c
}

// set replaces the notes of committed offsets. Beyond maxNoteBytes, it drops others. It may block.
func (n *Notes) set(group string, committed []protocol.GroupOffset) {
	t := n.table
	c := statemap.Change[note]{}
	for i := range committed {
		at := &committed[i]
		key, now := noteKey(group, at), note{at.Offset, at.Note}
		switch old := t.Get(key); {
		case now.Text == "" && old != nil:
			c[key] = nil
		case now.Text != "" && (old == nil || *old != now):
			c[key] = &now
		}
	}
	if len(c) == 0 {
		return
	}
	// Without records, the notes last as long as this master.
	_ = n.term.Prepare(statelog.OffsetNotes)
	_, _ = t.Change(c)
}

// get returns the text that was committed with an offset, or "".
func (n *Notes) get(group string, at *protocol.GroupOffset) string {
	if found := n.table.Get(noteKey(group, at)); found != nil && found.Offset == at.Offset {
		return found.Text
	}
	return ""
}
