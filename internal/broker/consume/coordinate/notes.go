// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package coordinate

import (
	"strconv"
	"strings"

	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Notes holds the texts that clients have committed with their offsets. All methods may be called concurrently.
type Notes struct {
	table table[note] // by noteKey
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
func OpenNotes(s Storage) *Notes {
	n := &Notes{table[note]{name: "notes of offsets", kind: "offsetNotes", size: func(n *note) int { return len(n.Text) }}}
	n.table.open(s)
	return n
}

// Component returns the notes as a part of the broker's state.
func (n *Notes) Component() state.Component {
	t := &n.table
	c := t.component()
	c.Backup = func(b *state.Backup) {
		if len(t.all()) > 0 && t.log.Finished() {
			b.Files[t.fileName()] = t.encode()
		}
	}
	c.RemoveTopic = func(name string) {
		if !protocol.IsLMQ(name) { // These have no notes, and expire in large numbers.
			inKey := "@" + name + "@"
			t.remove(func(key string, _ *note) bool { return strings.Contains(key, inKey) })
		}
	}
	c.RemoveGroup = func(name string, progress bool) {
		if progress {
			prefix := name + "@"
			t.remove(func(key string, _ *note) bool { return strings.HasPrefix(key, prefix) })
		}
	}
	return c
}

// set replaces the notes of committed offsets. Beyond maxNoteBytes, it drops others. It may block.
func (n *Notes) set(group string, committed []protocol.GroupOffset) {
	t := &n.table
	c := change[note]{Set: map[string]*note{}}
	for i := range committed {
		at := &committed[i]
		key, now := noteKey(group, at), note{at.Offset, at.Note}
		switch old := t.get(key); {
		case now.Text == "" && old != nil:
			c.Removed = append(c.Removed, key)
		case now.Text != "" && (old == nil || *old != now):
			c.Set[key] = &now
		}
	}
	if len(c.Removed) == 0 && len(c.Set) == 0 {
		return
	}
	_ = t.log.Start() // Without records, the notes last as long as this master.
	t.mu.Lock()
	defer t.mu.Unlock()
	t.recordLocked(c)
	var dropped change[note]
	excess := t.bytes - maxNoteBytes
	for key, other := range t.entries {
		if excess <= 0 {
			break
		}
		if c.Set[key] == nil {
			excess -= t.bytesOf(key, other)
			dropped.Removed = append(dropped.Removed, key)
		}
	}
	t.recordLocked(dropped)
}

// get returns the text that was committed with an offset, or "".
func (n *Notes) get(group string, at *protocol.GroupOffset) string {
	if found := n.table.get(noteKey(group, at)); found != nil && found.Offset == at.Offset {
		return found.Text
	}
	return ""
}
