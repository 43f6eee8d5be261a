// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package offset

import (
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/nametable"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// separator separates topic and group in the keys of the file. Neither name may contain it.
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
// Lock order: writing, generations.committing, mu, entry.mu, changes.mu.
type Table struct {
	o       Options
	entries *nametable.Table[entry]

	mu      sync.Mutex                   // guards names and version, and adding and removing entries
	groups  map[string]map[string]*entry // group: topic
	topics  map[string]map[string]*entry // topic: group
	deleted deletedTopics
	version protocol.DataVersion

	generations generations

	changes changes
	changed chan struct{}
	commits atomic.Int64 // since start
	pending atomic.Int64 // number of pending resets
	dirty   atomic.Bool  // the file lacks a change

	writing   sync.Mutex // held while the file is written
	logOffset int64      // in the file: see Options.LogOffset. Guarded by writing
}

// entry is the progress of a group in a topic, by queue id.
type entry struct {
	topic, group string

	mu        sync.Mutex
	gone      bool // removed from the table: look it up again
	listed    bool // in Table.changes
	committed map[int32]int64
	pulled    map[int32]*pull
	reset     map[int32]int64 // pending resets; see fromStart
	advanced  int64           // sum of the changes by commits since TakeAdvances
}

// Commit sets the next offset of a queue. It may decrease.
func (t *Table) Commit(topic, group string, queue int32, offset int64) {
	for !t.entryFor(topic, group).commit(t, queue, offset) {
	}
}

// CommitBytes is like Commit, for the request of a client: see Options.Exists. It does not allocate strings.
func (t *Table) CommitBytes(topic, group []byte, queue int32, offset int64) {
	for {
		if e := t.entryForClient(topic, group); e == nil || e.commit(t, queue, offset) {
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
	_, known := e.committed[queue]
	gone, kept = e.gone, known || e.strayLocked(queues) < MaxStray
	if !gone && kept {
		e.setLocked(t, queue, offset)
	}
	e.mu.Unlock()
	if !gone && kept {
		t.count()
	}
	return kept, gone
}

// strayLocked returns the number of queue ids with offsets that a topic with this number of queues does not have.
func (e *entry) strayLocked(queues int32) (n int) {
	if len(e.committed) < MaxStray {
		return 0 // at least one more
	}
	for queue := range e.committed {
		if queue < 0 || queue >= queues {
			n++
		}
	}
	return n
}

// commit returns false if the entry was removed from the table.
func (e *entry) commit(t *Table, queue int32, offset int64) bool {
	e.mu.Lock()
	if e.gone {
		e.mu.Unlock()
		return false
	}
	e.advanceLocked(queue, offset)
	e.setLocked(t, queue, offset)
	e.mu.Unlock()
	t.count()
	return true
}

func (e *entry) setLocked(t *Table, queue int32, offset int64) {
	if e.reset[queue] == fromStart {
		return // an offset of the old topic
	}
	if before, known := e.committed[queue]; !known || before != offset {
		e.committed[queue] = offset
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
	return t.entries.Get(topic + string(separator) + group).query(queue)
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
	if offset, ok := e.reset[queue]; ok {
		return max(offset, 0), true
	}
	offset, ok := e.committed[queue]
	return offset, ok && offset >= 0
}

// Reset sets the next offset of a queue for an administrator. The group receives it with its next pull. Until then its
// commits have no effect on Query.
func (t *Table) Reset(topic, group string, queue int32, offset int64) {
	t.setReset(topic, group, queue, max(offset, 0))
	t.advance()
}

func (t *Table) setReset(topic, group string, queue int32, offset int64) {
	for {
		e := t.entryFor(topic, group)
		e.mu.Lock()
		if e.gone {
			e.mu.Unlock()
			continue
		}
		if _, known := e.reset[queue]; !known {
			t.pending.Add(1)
		}
		if e.reset == nil {
			e.reset = map[int32]int64{}
		}
		e.reset[queue] = offset
		e.committed[queue] = max(offset, 0)
		if p := e.pulled[queue]; p != nil {
			p.offset = max(offset, 0) // nothing is in flight: the next pull begins there
		}
		t.changedLocked(e)
		e.mu.Unlock()
		return
	}
}

// entryIfResets is like entryOf, but returns nil without a look-up if the table has no pending reset.
func (t *Table) entryIfResets(topic, group []byte) *entry {
	if t.pending.Load() == 0 {
		return nil
	}
	return t.entryOf(topic, group)
}

// PendingReset reports whether a reset of the queue waits for the group's next pull.
func (t *Table) PendingReset(topic, group []byte, queue int32) bool {
	e := t.entryIfResets(topic, group)
	if e == nil {
		return false
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	_, ok := e.reset[queue]
	return ok
}

// TakeReset returns the offset of a pending reset for a pull of the queue at offset asked, and ends the reset. One to the start of
// a topic that was created again ends when the group pulls there; then ok is false, because the pull is right. Without any pending
// reset the call costs next to nothing.
func (t *Table) TakeReset(topic, group []byte, queue int32, asked int64) (offset int64, ok bool) {
	e := t.entryIfResets(topic, group)
	if e == nil {
		return 0, false
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	offset, ok = e.reset[queue]
	switch {
	case !ok:
		return 0, false
	case offset == fromStart && asked != 0:
		return 0, true
	}
	delete(e.reset, queue)
	t.pending.Add(-1)
	t.changedLocked(e)
	return max(offset, 0), offset != fromStart
}

// Offsets returns the committed offsets of a group in a topic by queue id, or nil.
func (t *Table) Offsets(topic, group string) map[int32]int64 {
	e := t.entries.Get(topic + string(separator) + group)
	if e == nil {
		return nil
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.committed) == 0 {
		return nil
	}
	return maps.Clone(e.committed)
}

// Clone copies the committed offsets of a group in a topic to another group. It reports whether they changed.
func (t *Table) Clone(topic, from, to string) (changed bool) {
	offsets := t.Offsets(topic, from)
	if offsets == nil {
		return false
	}
	for {
		e := t.entryFor(topic, to)
		e.mu.Lock()
		if e.gone {
			e.mu.Unlock()
			continue
		}
		if maps.Equal(e.committed, offsets) {
			e.mu.Unlock()
			return false
		}
		e.committed = offsets
		t.changedLocked(e)
		e.mu.Unlock()
		t.advance()
		return true
	}
}

// TopicsOf returns the topics in which a group has committed offsets, sorted.
func (t *Table) TopicsOf(group string) []string { return t.withOffsets(t.groups, group) }

// GroupsOf returns the groups that have committed offsets in a topic, sorted.
func (t *Table) GroupsOf(topic string) []string { return t.withOffsets(t.topics, topic) }

func (t *Table) withOffsets(index map[string]map[string]*entry, name string) []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	var names []string
	for other, e := range index[name] {
		if e.used() && strings.IndexByte(other, separator) < 0 { // see BroadcastGroup
			names = append(names, other)
		}
	}
	slices.Sort(names)
	return names
}

// used reports whether the group has committed an offset.
func (e *entry) used() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return len(e.committed) > 0
}

// RemoveGroup removes all progress of a group. It reports whether there was any; see Flush.
//
// Members that are still connected create the group again and continue at the offsets in their memory. With hasMembers, topics that
// were deleted, or deleted and created again, are therefore still read from their start: see TopicCreated.
func (t *Table) RemoveGroup(group string, hasMembers bool) bool {
	t.mu.Lock()
	restarts := map[string][]int32{} // queues by topic
	if hasMembers {
		for topic, e := range t.groups[group] {
			restarts[topic] = e.restarts()
		}
	} else {
		for topic, d := range t.deleted {
			if delete(d.Groups, group); len(d.Groups) == 0 {
				delete(t.deleted, topic)
			}
		}
	}
	removed := t.removeLocked(t.groups[group])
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
	if e := t.topics[topic][group]; e != nil {
		t.removeLocked(map[string]*entry{group: e})
	}
}

// removeLocked removes all entries of a topic or of a group. It reports whether there were any.
func (t *Table) removeLocked(entries map[string]*entry) bool {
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
	e.gone = true
	t.pending.Add(-int64(len(e.reset)))
	t.changedLocked(e)
	e.mu.Unlock()
	t.entries.Delete(e.topic + string(separator) + e.group)
	unindex(t.groups, e.group, e.topic)
	unindex(t.topics, e.topic, e.group)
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

func appendKey[T string | []byte](dst []byte, topic, group T) []byte {
	return append(append(append(dst, topic...), separator), group...)
}

// entryOf returns the progress of a group in a topic, nil if there is none.
func (t *Table) entryOf(topic, group []byte) *entry {
	var key [keySize]byte
	return t.entries.GetBytes(appendKey(key[:0], topic, group))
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
	if e := t.entries.Get(topic + string(separator) + group); e != nil {
		return e
	}
	return t.add(topic, group)
}

func (t *Table) add(topic, group string) *entry {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.addLocked(strings.Clone(topic), strings.Clone(group))
}

func (t *Table) addLocked(topic, group string) *entry {
	e, made := t.entries.GetOrPut(topic+string(separator)+group, func() *entry {
		return &entry{topic: topic, group: group, committed: map[int32]int64{}}
	})
	if made {
		index(t.groups, group, topic, e)
		index(t.topics, topic, group, e)
	}
	return e
}

func index(m map[string]map[string]*entry, a, b string, e *entry) {
	if m[a] == nil {
		m[a] = map[string]*entry{}
	}
	m[a][b] = e
}

func unindex(m map[string]map[string]*entry, a, b string) {
	if delete(m[a], b); len(m[a]) == 0 {
		delete(m, a)
	}
}
