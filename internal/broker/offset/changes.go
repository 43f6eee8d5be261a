// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package offset

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/goddard-mq/goddard/internal/broker/nametable"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// The master of a replica group writes the changes of the table to its log, for its slaves. A change contains all offsets of a group in
// a topic, so that it can be applied again.

// change is the content of a state record.
type change struct {
	Removed       []string                   `json:"removed"` // keys; before the others are set
	OffsetTable   map[string]map[int32]int64 `json:"offsetTable"`
	PendingResets map[string]map[int32]int64 `json:"pendingResets"`
	Generations   map[string]int64           `json:"generations"`
}

// changes are the entries that were changed since the last call of TakeChanges. Its lock is the last one to be taken.
type changes struct {
	mu      sync.Mutex
	entries []*entry
}

// changedLocked is called after each change of an entry, with its lock held.
func (t *Table) changedLocked(e *entry) {
	t.touch()
	if e.listed || !t.recorded() {
		return
	}
	e.listed = true
	t.changes.mu.Lock()
	t.changes.entries = append(t.changes.entries, e)
	first := len(t.changes.entries) == 1
	t.changes.mu.Unlock()
	if first {
		t.notifyChanged()
	}
}

func (t *Table) recorded() bool { return t.o.Recorded != nil && t.o.Recorded() }

func (t *Table) notifyChanged() {
	select {
	case t.changed <- struct{}{}:
	default:
	}
}

// Changed returns a channel that has an element when TakeChanges has something to return.
func (t *Table) Changed() <-chan struct{} { return t.changed }

// maxChanges is the number of offsets from which on a result of TakeChanges contains no further group, so that it is not larger than a message.
const maxChanges = 10_000

// TakeChanges returns what has changed since the last call, for Apply, or nil. There may be more for the next call. Options.Recorded
// determines what is recorded.
func (t *Table) TakeChanges() []byte {
	t.changes.mu.Lock()
	entries := t.changes.entries
	t.changes.mu.Unlock()
	begun := t.generations.take()
	if len(entries) == 0 && len(begun) == 0 {
		return nil
	}
	c := change{OffsetTable: map[string]map[int32]int64{}, PendingResets: map[string]map[int32]int64{}, Generations: begun}
	taken := 0
	for size := 0; taken < len(entries) && size < maxChanges; taken++ {
		e := entries[taken]
		key := e.topic + string(separator) + e.group
		e.mu.Lock()
		e.listed = false
		if e.gone {
			c.Removed = append(c.Removed, key)
		} else {
			c.OffsetTable[key] = maps.Clone(e.committed)
			if len(e.reset) > 0 {
				c.PendingResets[key] = maps.Clone(e.reset)
			}
		}
		size += max(len(e.committed), 1)
		e.mu.Unlock()
	}
	t.changes.mu.Lock()
	if t.changes.entries = t.changes.entries[taken:]; len(t.changes.entries) == 0 {
		t.changes.entries = nil
	}
	t.changes.mu.Unlock()
	return javajson.Marshal(&c, javajson.Bare)
}

// Apply applies the result of TakeChanges of the master.
func (t *Table) Apply(content []byte) error {
	var c change
	if err := javajson.Unmarshal(content, &c); err != nil {
		return fmt.Errorf("decode changed offsets: %w", err)
	}
	t.mu.Lock()
	for _, key := range c.Removed {
		topic, group, _ := strings.Cut(key, string(separator))
		if e := t.topics[topic][group]; e != nil {
			t.removeEntryLocked(e)
		}
	}
	t.mu.Unlock()
	t.set(c.OffsetTable, c.PendingResets)
	t.setGenerations(c.Generations) // last: until then, commits here are of the old one
	return nil
}

// Restore replaces the offsets of a slave by those of its master. parts are the results of Snapshot there, or the table of a Java broker.
// Offsets that the master does not have are removed: otherwise a group would miss messages after its topic was deleted and created again.
func (t *Table) Restore(parts ...[]byte) error {
	all := file{OffsetTable: map[string]map[int32]int64{}, PendingResets: map[string]map[int32]int64{}, DeletedTopics: deletedTopics{}, Generations: map[string]int64{}}
	for _, part := range parts {
		var f file
		if err := javajson.Unmarshal(part, &f); err != nil {
			return fmt.Errorf("decode the offsets of the master: %w", err)
		}
		for key, offset := range f.LMQTable {
			all.OffsetTable[key] = map[int32]int64{0: offset}
		}
		maps.Copy(all.OffsetTable, f.OffsetTable)
		maps.Copy(all.PendingResets, f.PendingResets)
		maps.Copy(all.DeletedTopics, f.DeletedTopics)
		maps.Copy(all.Generations, f.Generations)
	}
	t.mu.Lock()
	for _, groups := range t.topics {
		for _, e := range groups {
			if all.OffsetTable[e.topic+string(separator)+e.group] == nil && !t.isLMQ(e) {
				t.removeEntryLocked(e)
			}
		}
	}
	clear(t.deleted)
	t.addDeletedLocked(all.DeletedTopics)
	t.mu.Unlock()
	t.set(all.OffsetTable, all.PendingResets)
	t.setGenerations(all.Generations)
	return nil
}

// A part of a snapshot ends behind the entry with which it has so many bytes, so that it fits into a response. An offset needs 28 at most.
const (
	snapshotBytes = protocol.MaxBody / 2
	offsetBytes   = 28
)

// Snapshot returns a part of the table for Restore, which begins behind a key. next is the last key in it, or "" if nothing follows.
func (t *Table) Snapshot(after string) (part []byte, next string) {
	f := file{DataVersion: t.Version(), OffsetTable: map[string]map[int32]int64{}, PendingResets: map[string]map[int32]int64{}, DeletedTopics: t.copyDeleted()}
	if after == "" {
		f.Generations = t.generations.all()
	}
	topic, group, _ := strings.Cut(after, string(separator))
	size := 0
	for _, e := range t.sorted() {
		if e.compare(topic, group) <= 0 {
			continue
		}
		if size >= snapshotBytes {
			next = after
			break
		}
		after = e.topic + string(separator) + e.group
		e.mu.Lock()
		if !e.gone && len(e.committed) > 0 {
			f.OffsetTable[after] = maps.Clone(e.committed)
			if len(e.reset) > 0 {
				f.PendingResets[after] = maps.Clone(e.reset)
			}
		}
		size += 2*len(after) + offsetBytes*(1+len(e.committed)+len(e.reset))
		e.mu.Unlock()
	}
	maps.Copy(f.DeletedTopics, t.copyDeleted()) // see encode
	return javajson.Marshal(&f, javajson.Bare), next
}

// set sets offsets and pending resets, by TOPIC@GROUP and queue id. Names that are not valid are skipped.
func (t *Table) set(committed, resets map[string]map[int32]int64) {
	for _, key := range slices.Sorted(maps.Keys(committed)) {
		topic, group, ok := strings.Cut(key, string(separator))
		if !ok || len(key) > maxKey || !nametable.ValidTopic(topic) {
			continue
		}
		for !t.entryFor(topic, group).replace(t, committed[key], resets[key]) {
		}
	}
}

// replace sets the committed offsets and the pending resets. It returns false if the entry was removed from the table.
func (e *entry) replace(t *Table, committed, reset map[int32]int64) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.gone {
		return false
	}
	if !maps.Equal(e.reset, reset) || !maps.Equal(e.committed, committed) {
		t.pending.Add(int64(len(reset) - len(e.reset)))
		e.reset, e.committed = maps.Clone(reset), maps.Clone(committed)
		if e.committed == nil {
			e.committed = map[int32]int64{}
		}
		t.count()
		t.changedLocked(e)
	}
	return true
}
