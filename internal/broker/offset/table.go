// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package offset

import (
	"log/slog"
	"strings"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/goddard-mq/goddard/internal/broker/nametable"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// separator separates topic and group in the keys of the file. Some names contain it, see protocol.SplitGroupKey.
const separator = '@'

// Options of a Table. Functions are called at each use.
type Options struct {
	FS     vfs.FS // nil: vfs.OS
	Path   string // of consumerOffset.json, or lmqConsumerOffset.json; its directory exists
	Before string // the other of these two files, which is moved to Path if there is none; "": none
	LMQ    bool   // LMQ topics are enabled: see file
	Logger *slog.Logger

	// Sync is called before the file is written and makes all stored messages durable: a saved offset must not be ahead of the
	// retry of a message that the group failed on. With ASYNC_FLUSH a power failure would lose the message. nil: not needed.
	Sync func() error

	// Exists reports whether both a topic and a group exist. Clients get no new progress in others: their request may have been checked just
	// before the deletion. It is called with locks held and must not block. nil: all exist.
	Exists func(topic, group string) bool

	// ReadsLite reports whether a group is bound to a parent of lite topics. It is called with locks held and must not block. nil: no group is.
	ReadsLite func(group string) bool

	// AllowJournal is that of statefile.TableOptions.
	AllowJournal func() error

	// Since returns the end of the log when a topic was created, or 0: see Generation. It must not block. nil: always 0.
	Since func(topic string) int64

	FlushInterval func() time.Duration // between writes of the file (flushConsumerOffsetInterval)
	VersionStep   func() int64         // commits that make a new data version (consumerOffsetUpdateVersionStep)
	Recorded      func() bool          // changes are recorded, for TakeChanges; nil: never
	// LogOffset returns the physical offset below which the table contains all state records of the log. It is saved in the file, and
	// the next start continues there. -1: there are no such records. nil: the same.
	LogOffset func() int64
	Now       func() time.Time // nil: time.Now
}

// Table holds the progress of all groups of a broker. All methods may be called concurrently. They allocate only for new
// pairs of topic and group.
//
// Lock order: writing, generations.committing, mu, entry.mu, feed.mu.
type Table struct {
	o Options
	// entries finds the entries of ordinary topics without a lock. Light queues are too many for that table, and are searched in byTopic.
	entries *nametable.Table[entry]

	mu               vsync.RWMutex // guards the fields below, and adding and removing entries
	byTopic, byGroup index
	deleted          deletedTopics
	unsavedMarks     map[string]struct{} // keys of deleted that have changed since the last Flush
	version          protocol.DataVersion

	generations generations

	unrecorded, unsaved, uncounted feed // for TakeChanges, Flush and TakeAdvances
	changed                        chan struct{}
	liteChanged                    atomic.Pointer[func(queue, group string)]
	commits                        atomic.Int64 // since start
	pending                        atomic.Int64 // number of pending resets
	dirty                          atomic.Bool  // the file lacks a change

	writing   vsync.Mutex // held while the file is written, which may wait for the slaves; guards the fields below
	file      *statefile.Table
	saving    atomic.Pointer[[]*entry] // taken from unsaved, and not on disk yet
	savingAt  int64                    // logOffset of the write in progress
	logOffset int64                    // in the file: see Options.LogOffset
}

// Commit sets the next offset of a queue. It may decrease.
func (t *Table) Commit(topic, group string, queue int32, offset int64) {
	for !t.entryFor(topic, group).commit(t, queue, offset, true) {
	}
}

// CommitBytes is like Commit, for the request of a client: see Options.Exists. It does not allocate strings.
func (t *Table) CommitBytes(topic, group []byte, queue int32, offset int64) {
	for {
		if e := t.entryForClient(topic, group); e == nil || e.commit(t, queue, offset, true) {
			return
		}
	}
}

// Publish is like CommitBytes, but keeps the Revision. The POP service uses it, so that it can tell the changes of others from its own.
func (t *Table) Publish(topic, group []byte, queue int32, offset int64) {
	for {
		if e := t.entryForClient(topic, group); e == nil || e.commit(t, queue, offset, false) {
			return
		}
	}
}

// MaxStray is the number of queue ids that a topic does not have and in which a group may still commit offsets. RocketMQ
// has no limit: a faulty client can fill its memory and its file.
const MaxStray = 64

// CommitStray commits an offset for a queue id that the topic does not have; queues is its number of queues. It returns
// false, and nothing changes, if the group has offsets in MaxStray such ids.
func (t *Table) CommitStray(topic, group []byte, queue, queues int32, offset int64) (kept bool) {
	for {
		e := t.entryForClient(topic, group)
		if e == nil {
			return true // as if it had been committed before the deletion
		}
		if kept, gone := e.commitStray(t, queue, queues, offset); !gone {
			return kept
		}
	}
}

func (e *entry) commitStray(t *Table, queue, queues int32, offset int64) (kept, gone bool) {
	e.mu.Lock()
	_, known := e.findLocked(queue).get(committed)
	gone, kept = e.gone, known || e.strayLocked(queues) < MaxStray
	if !gone && kept {
		e.setLocked(t, e.ensureLocked(queue), offset, true)
	}
	e.mu.Unlock()
	if !gone && kept {
		t.count()
	}
	return kept, gone
}

// strayLocked returns the number of queue ids with offsets that a topic with this number of queues does not have.
func (e *entry) strayLocked(queues int32) (n int) {
	if len(e.queues) < MaxStray {
		return 0 // at least one more
	}
	for i := range e.queues {
		if q := &e.queues[i]; q.has[committed] && (q.id < 0 || q.id >= queues) {
			n++
		}
	}
	return n
}

// commit returns false if the entry was removed from the table.
func (e *entry) commit(t *Table, queue int32, offset int64, revises bool) bool {
	e.mu.Lock()
	if e.gone {
		e.mu.Unlock()
		return false
	}
	q := e.ensureLocked(queue)
	e.advanceLocked(t, q, offset)
	e.setLocked(t, q, offset, revises)
	e.mu.Unlock()
	t.count()
	return true
}

func (e *entry) setLocked(t *Table, q *queue, offset int64, revises bool) {
	switch {
	case q.restarts(): // an offset of the old topic
	case !t.put(q, committed, offset):
	case revises:
		t.revisedLocked(e)
	default:
		t.changedLocked(e)
	}
}

// count counts a commit. Every VersionStep commits create a new version.
func (t *Table) count() {
	if t.commits.Add(1)%max(t.o.VersionStep(), 1) == 0 {
		t.advance()
	}
}

// Query returns the next offset of a group in a queue: that of a pending reset, or else the committed one. It returns false
// if there is none or if it is negative.
func (t *Table) Query(topic, group string, queue int32) (int64, bool) {
	return t.find(topic, group).query(queue)
}

// QueryBytes is like Query, without allocating strings.
func (t *Table) QueryBytes(topic, group []byte, queue int32) (int64, bool) {
	return t.entryOf(topic, group).query(queue)
}

func (e *entry) query(queue int32) (int64, bool) {
	if e == nil {
		return 0, false
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	q := e.findLocked(queue)
	if offset, ok := q.get(reset); ok {
		return max(offset, 0), true
	}
	offset, ok := q.get(committed)
	return offset, ok && offset >= 0
}

// Offsets returns the committed offsets of a group in a topic by queue id, or nil.
func (t *Table) Offsets(topic, group string) map[int32]int64 {
	e := t.find(topic, group)
	if e == nil {
		return nil
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if offsets := e.offsetsLocked(committed); len(offsets) > 0 {
		return offsets
	}
	return nil
}

// Clone copies the committed offsets of a group in a topic to another group. It reports whether they changed.
func (t *Table) Clone(topic, from, to string) (changed bool) {
	offsets := t.Offsets(topic, from)
	if offsets == nil {
		return false
	}
	e := t.lock(topic, to)
	if changed = e.replaceLocked(t, committed, offsets); changed {
		t.revisedLocked(e)
	}
	e.mu.Unlock()
	if changed {
		t.advance()
	}
	return changed
}

// TopicsOf returns the topics in which a group has committed offsets, sorted.
func (t *Table) TopicsOf(group string) []string { return t.TopicsWithout(group, "") }

// TopicsWithout is like TopicsOf, but leaves out the lite topics of a parent topic, unless parent is "". Their number adds no cost.
func (t *Table) TopicsWithout(group, parent string) (names []string) {
	collect := func(from, to string) {
		for e := range t.walk(&t.byGroup, group, from) {
			if e.group != group || to != "" && e.topic >= to {
				return
			}
			if e.used() {
				names = append(names, e.topic)
			}
		}
	}
	rest := ""
	if parent != "" {
		prefix := protocol.LiteQueue(parent, "")
		collect("", prefix)
		rest = prefix + "\xff"
	}
	collect(rest, "")
	return names
}

// GroupsOf returns the groups that have committed offsets in a topic, sorted.
func (t *Table) GroupsOf(topic string) (names []string) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, e := range t.byTopic.with(topic) {
		if e.used() && !isBroadcast(e.group) {
			names = append(names, e.group)
		}
	}
	return names
}

// RemoveGroup removes all progress of a group. It reports whether there was any; see Flush.
//
// Members that are still connected create the group again and continue at the offsets in their memory. With hasMembers, topics that
// were deleted, or deleted and created again, are therefore still read from their start: see TopicCreated.
func (t *Table) RemoveGroup(group string, hasMembers bool) bool {
	t.mu.Lock()
	restarts := map[string][]int32{} // queues by topic
	if hasMembers {
		for _, e := range t.byGroup.with(group) {
			if queues := e.restarts(); queues != nil {
				restarts[e.topic] = queues
			}
		}
	} else {
		for topic, d := range t.deleted {
			if _, ok := d.Groups[group]; ok {
				t.markChangedLocked(topic)
			}
			if delete(d.Groups, group); len(d.Groups) == 0 {
				delete(t.deleted, topic)
			}
		}
	}
	removed := t.removeLocked(t.byGroup.with(group)...)
	t.mu.Unlock()
	for topic, queues := range restarts {
		for _, queue := range queues {
			t.setReset(topic, group, queue, fromStart)
		}
	}
	return removed
}

// Remove removes the progress of a group in a topic.
func (t *Table) Remove(topic, group string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if e := t.byTopic.get(topic, group); e != nil {
		t.removeLocked(e)
	}
}

// removeLocked removes all entries of a topic or of a group. It reports whether there were any.
func (t *Table) removeLocked(entries ...*entry) bool {
	if len(entries) == 0 {
		return false
	}
	for _, e := range entries {
		t.removeEntryLocked(e)
	}
	t.version.Advance(t.o.Now(), 0)
	return true
}

func (t *Table) removeEntryLocked(e *entry) {
	e.mu.Lock()
	e.replaceLocked(t, reset, nil)
	e.gone, e.queues = true, nil
	t.revisedLocked(e)
	e.mu.Unlock()
	t.unindexLocked(e)
}

func (t *Table) unindexLocked(e *entry) {
	if !protocol.IsLMQ(e.topic) {
		t.entries.Delete(e.key())
	}
	t.byTopic.remove(e)
	t.byGroup.remove(e)
}

// Version returns the version of the table. It changes with every VersionStep commits, and with resets and removals.
func (t *Table) Version() protocol.DataVersion {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.version
}

func (t *Table) advance() {
	t.mu.Lock()
	t.version.Advance(t.o.Now(), 0)
	t.mu.Unlock()
	t.touch()
}

func (t *Table) touch() {
	if !t.dirty.Load() {
		t.dirty.Store(true)
	}
}

// keySize is the length of the longest allowed pair of names. Longer keys are allocated.
const keySize = protocol.MaxRetryTopicLength + 1 + protocol.MaxRetryTopicLength

// find returns the progress of a group in a topic, nil if there is none.
func (t *Table) find(topic, group string) *entry {
	if protocol.IsLMQ(topic) {
		t.mu.RLock()
		defer t.mu.RUnlock()
		return t.byTopic.get(topic, group)
	}
	var key [keySize]byte
	return t.entries.GetBytes(append(append(append(key[:0], topic...), separator), group...))
}

// entryOf is find for the names in a request. They are not copied, because find does not keep them.
func (t *Table) entryOf(topic, group []byte) *entry {
	return t.find(unsafe.String(unsafe.SliceData(topic), len(topic)), unsafe.String(unsafe.SliceData(group), len(group)))
}

// entryForClient is like entryFor, but returns nil instead of adding an entry for a deleted topic or group.
func (t *Table) entryForClient(topic, group []byte) *entry {
	if e := t.entryOf(topic, group); e != nil {
		return e
	}
	t.mu.Lock() // RemoveGroup and RemoveTopic follow the deletion. So they find the entry, or it is not added
	defer t.mu.Unlock()
	if !t.exists(string(topic), string(group)) {
		return nil
	}
	return t.addLocked(string(topic), string(group))
}

func (t *Table) exists(topic, group string) bool {
	return t.o.Exists == nil || t.o.Exists(topic, group)
}

func (t *Table) entryFor(topic, group string) *entry {
	if e := t.find(topic, group); e != nil {
		return e
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.addLocked(topic, group)
}

// lock returns the locked entry of a group in a topic, which it adds if necessary.
func (t *Table) lock(topic, group string) *entry {
	for {
		e := t.entryFor(topic, group)
		e.mu.Lock()
		if !e.gone {
			return e
		}
		e.mu.Unlock()
	}
}

// addLocked returns the entry of a group in a topic, which it adds if necessary. It copies the names.
func (t *Table) addLocked(topic, group string) *entry {
	if e := t.byTopic.get(topic, group); e != nil {
		return e
	}
	e := &entry{topic: strings.Clone(topic)}
	if other := t.byGroup.next(group, ""); other != nil && other.group == group {
		e.group = other.group // the entries of a group share its name
	} else {
		e.group = strings.Clone(group)
	}
	t.byTopic.add(e)
	t.byGroup.add(e)
	if !protocol.IsLMQ(topic) {
		t.entries.Put(e.key(), e)
	}
	return e
}
