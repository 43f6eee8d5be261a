// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package offset

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// feed lists the entries that have changed, each once, for a task that must not scan the table. Its lock is the last one to be taken.
type feed struct {
	bit uint8 // in entry.listed

	mu      vsync.Mutex
	entries []*entry
}

// addLocked adds a locked entry. It reports whether the feed was empty before.
func (f *feed) addLocked(e *entry) (first bool) {
	if e.listed&f.bit != 0 {
		return false
	}
	e.listed |= f.bit
	f.mu.Lock()
	defer f.mu.Unlock()
	f.entries = append(f.entries, e)
	return len(f.entries) == 1
}

// peek returns the entries. The caller must not change the slice.
func (f *feed) peek() []*entry {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clip(f.entries)
}

// take removes the oldest entries, and calls use with each one locked, until use returns false. Calls must not run concurrently.
func (f *feed) take(use func(*entry) (more bool)) {
	entries, taken := f.peek(), 0
	for more := true; more && taken < len(entries); taken++ {
		e := entries[taken]
		e.mu.Lock()
		e.listed &^= f.bit
		more = use(e)
		e.mu.Unlock()
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.entries = f.entries[taken:]; len(f.entries) < taken {
		f.entries = append([]*entry(nil), f.entries...) // releases the memory of a burst
	}
}

// changedLocked is called after a change of the committed offsets or pending resets of a locked entry.
func (t *Table) changedLocked(e *entry) {
	t.touchLocked(e)
	if t.recorded() && t.unrecorded.addLocked(e) {
		t.notifyChanged()
	}
}

// revisedLocked is changedLocked for all changes but those of Publish.
func (t *Table) revisedLocked(e *entry) {
	e.revision++
	t.changedLocked(e)
}

// touchLocked is called after any change of a locked entry.
func (t *Table) touchLocked(e *entry) {
	t.unsaved.addLocked(e)
	if t.watcher.Load() != nil && !protocol.IsLMQ(e.topic) {
		t.unreported.addLocked(e)
	}
	t.touch()
	if e.isLite() {
		if f := t.liteChanged.Load(); f != nil {
			(*f)(e.topic, e.group)
		}
	} else if f := t.lightChanged.Load(); f != nil {
		(*f)(e.topic)
	}
}

// OnLiteChange sets a function that is called after each change of the progress in a lite topic. Locks are held, so the function must neither
// block nor use the table.
func (t *Table) OnLiteChange(f func(queue, group string)) { t.liteChanged.Store(&f) }

// Revision is a comparable value that changes with the committed offsets and pending resets of a group in a topic, except by Publish.
type Revision struct {
	of *entry
	n  uint32
}

// Revision returns the present revision of the progress of a group in a topic.
func (t *Table) Revision(topic, group string) Revision {
	e := t.find(topic, group)
	if e == nil {
		return Revision{}
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	return Revision{e, e.revision}
}

// Unsaved calls f for each pair of topic and group with a change that is not on disk yet. No lock is held during the calls.
func (t *Table) Unsaved(f func(topic, group string)) {
	lists := [2][]*entry{t.unsaved.peek()}
	if saving := t.saving.Load(); saving != nil {
		lists[1] = *saving
	}
	for _, list := range lists {
		for _, e := range list {
			f(e.topic, e.group)
		}
	}
}
