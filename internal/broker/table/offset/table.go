// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package offset

import (
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/goddard-mq/goddard/internal/broker/table/nametable"
	"github.com/goddard-mq/goddard/internal/broker/table/offset/skips"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// separator stands between the topic and the consumer group in the keys of the offset file ("topic@group"). The names
// of light message queues can contain "@" themselves, so use protocol.SplitGroupKey to split a key.
const separator = '@'

// Options holds the settings and dependencies of a Table. Some settings are functions. The table calls such a function
// each time it needs the value, so the value may change while the table is open.
type Options struct {
	FS vfs.FS // the file system; nil means vfs.OS
	// Path is the path of consumerOffset.json or of lmqConsumerOffset.json. Its directory must exist.
	Path string
	// Before is the path that the offset file may have had in an earlier run, or "". If there is no file at Path, the
	// table renames the file at Before to Path.
	//
	// For example, an operator switches on enableLmq, which changes the file's name from consumerOffset.json to
	// lmqConsumerOffset.json. Without the renaming, the broker would start with no offsets.
	Before string
	LMQ    bool // true if LMQ topics are enabled (enableLmq)
	Logger *slog.Logger

	// Sync, if set, makes all stored messages durable. It is called before the offset file is written. Without this
	// call, a broker with ASYNC_FLUSH could lose a message:
	//  1. A consumer fails to process the message, and the broker stores a copy for the retry.
	//  2. The consumer commits an offset past the original, and the broker writes the offset file.
	//  3. The power fails before the copy is on disk. The group never gets the original or the copy again.
	Sync func() error

	// Exists reports whether both a topic and a consumer group exist. The table calls it before it adds an entry for a
	// client's commit, because the topic or group may have been deleted since the request handler checked them.
	//
	// Exists is called with locks held, and must not block. If it is nil, all topics and groups count as existing.
	Exists func(topic, group string) bool

	// ReadsLite reports whether a consumer group reads lite topics, which are small streams inside a parent topic. The
	// consumers of such a group keep no offsets in memory. So the group needs no reset to offset 0 when a lite topic is
	// deleted and created again (see recreated.go).
	//
	// ReadsLite is called with locks held, and must not block. A nil function means false.
	ReadsLite func(group string) bool

	// AllowJournal returns nil if the table may append its changes to a journal beside the offset file. If it returns
	// an error, the table rewrites the whole offset file instead. That is needed for Java brokers, which do not read
	// journals. A nil function allows the journal.
	AllowJournal func() error

	// Since returns the position in the log (a physical offset) at which a topic was created, or 0 if that is unknown.
	// The table uses this value to tell a re-created topic from a deleted topic of the same name (see Generation).
	//
	// Since must not block. If it is nil, the value is always 0.
	Since func(topic string) int64

	// FlushInterval returns the time between two writes of the file consumerOffset.json. The setting is
	// flushConsumerOffsetInterval.
	FlushInterval func() time.Duration
	// VersionStep returns the number of offset commits after which the table's version number (Table.Version) is
	// increased. The setting is consumerOffsetUpdateVersionStep.
	VersionStep func() int64
	// Recorded reports whether the broker writes the changes of this table to the commit log, for the slaves to copy.
	// If so, the table keeps its changes until the broker fetches them with TakeChanges. A nil function means false.
	Recorded func() bool
	// LogOffset returns the position in the commit log (a physical offset) up to which the table is current. The table
	// contains all changes that were logged before this position. It saves the position in the offset file, so that the
	// next start replays only the later changes.
	//
	// LogOffset returns -1 if the log has no records for this table. A nil function means the same.
	LogOffset func() int64
	Now       func() time.Time // returns the current time; nil means time.Now
}

// Table holds the offsets of all consumer groups of a broker. All methods may be called concurrently. Committing or
// querying an offset normally allocates no memory.
//
// Lock order: writing, reporting, generations.committing, mu, entry.mu, feed.mu.
type Table struct {
	o Options
	// entries maps a key "topic@group" to its offsets. It can be read without a lock.
	//
	// The offsets of light message queues (LMQs) are not in this map, only in byTopic and byGroup. A broker can have
	// very many LMQs, and adding them here would be too slow: each insertion copies a part of the map.
	entries *nametable.Table[entry]

	mu               vsync.RWMutex // guards the fields below, and adding and removing entries
	byTopic, byGroup index
	// deleted lists, for each deleted topic, the consumer groups that have read it. If the topic is created again,
	// these groups start at offset 0 instead of their old offsets.
	deleted deletedTopics
	// unsavedDeletedTopics holds the topics whose entry in Table.deleted was added, changed or removed since the table
	// was last saved.
	unsavedDeletedTopics map[string]struct{}
	version              protocol.DataVersion

	generations generations
	resetIDs    resetIDs
	skips       skips.Record
	// logEnd is nil until the broker is the master: see LeadSkips.
	logEnd vsync.Pointer[func() int64]

	// watcher is nil until Watch is called. unreported holds the changed entries for ReportMoves, which holds reporting.
	watcher    vsync.Pointer[Watcher]
	unreported feed
	reporting  vsync.Mutex

	// These three lists hold changed entries that still have to be processed. A different method empties each list:
	//   - unrecorded is emptied by TakeChanges, which passes the changes on to the commit log.
	//   - unsaved is emptied by Flush, which writes the changes to the offset file.
	//   - uncounted is emptied by TakeAdvances, which passes the changes on to the statistics.
	unrecorded, unsaved, uncounted feed
	changed                        chan struct{}
	liteChanged                    vsync.Pointer[func(queue, group string)]
	lightChanged                   vsync.Pointer[func(queue string)]
	removing                       vsync.Pointer[func(topic string)]
	commits                        atomic.Int64 // the number of commits since the table was opened
	// pendingResets is the number of offset resets that no consumer has received yet.
	pendingResets atomic.Int64
	// rewinds remembers recent resets to an earlier offset. A consumer that was disconnected during such a reset may
	// come back and pull at its old offset. The broker then tells it about the reset (see rewind.go).
	rewinds rewinds
	dirty   atomic.Bool // true if the table has a change that the file lacks

	// writing guards the fields below, and is held while the offset file is written. That can take long, because the
	// write first waits for Options.Sync to make the stored messages durable.
	writing vsync.Mutex
	file    *statefile.Table
	// saving holds the changed entries that are being written to the offset file at this moment.
	saving vsync.Pointer[[]*entry]
	// savingAt is the commit log position that is being written to the offset file, together with the offsets.
	//
	// Unlike RocketMQ, Goddard can also record offset changes in the commit log. After a restart, the broker loads the
	// offset file, and replays the changes from this position on.
	savingAt int64
	// logOffset is the position in the commit log up to which the offset file on disk is current. The file contains
	// every change of this table that was logged before this position.
	logOffset int64
}

// Commit sets the committed offset of a consumer group in a queue. The new offset may be lower than the old one.
func (t *Table) Commit(topic, group string, queue int32, offset int64) {
	for !t.entryFor(topic, group).commit(t, queue, offset, true) {
	}
}

// CommitBytes stores an offset that a client commits. It takes the names as byte slices, to avoid allocations.
//
// If the topic or group has been deleted and its offsets have been removed, CommitBytes ignores the commit. So a late
// commit does not bring the offsets back.
func (t *Table) CommitBytes(topic, group []byte, queue int32, offset int64) {
	for {
		if e := t.entryForClient(topic, group); e == nil || e.commit(t, queue, offset, true) {
			return
		}
	}
}

// Publish commits an offset for the POP service. It works like CommitBytes, but does not change Table.Revision.
//
// The POP service watches the revision to notice when someone else changes its offsets, for example with a reset. So
// the service's own commits must leave the revision as it is.
func (t *Table) Publish(topic, group []byte, queue int32, offset int64) {
	for {
		if e := t.entryForClient(topic, group); e == nil || e.commit(t, queue, offset, false) {
			return
		}
	}
}

// MaxStray is the maximum number of stray queue ids for which a consumer group can commit offsets in one topic. A queue
// id is stray if the topic has no such queue. Without this limit, a faulty client could fill the broker's memory and
// offset file, as it can in RocketMQ.
const MaxStray = 64

// CommitStray commits an offset for a queue id that does not exist in the topic, which has queueCount queues.
//
// A group may have offsets for at most MaxStray such ids in each topic. If this commit would exceed that limit,
// CommitStray changes nothing and returns false.
func (t *Table) CommitStray(topic, group []byte, queue, queueCount int32, offset int64) (kept bool) {
	for {
		e := t.entryForClient(topic, group)
		if e == nil {
			// The topic or group was deleted. Report success, as if the commit had come first and the deletion had then
			// removed the offset.
			return true
		}
		if kept, gone := e.commitStray(t, queue, queueCount, offset); !gone {
			return kept
		}
	}
}

func (e *entry) commitStray(t *Table, queue, queueCount int32, offset int64) (kept, gone bool) {
	e.mu.Lock()
	_, known := e.findLocked(queue).get(committed)
	gone = e.gone
	kept = known || e.strayLocked(queueCount) < MaxStray
	if !gone && kept {
		e.setLocked(t, e.ensureLocked(queue), offset, true)
	}
	e.mu.Unlock()
	if !gone && kept {
		t.count()
	}
	return kept, gone
}

// strayLocked counts the committed offsets in e that belong to queues that do not exist. For example, if queueCount is
// 4, an offset for the queue id 7 is counted. If the count is below MaxStray, strayLocked may return 0 instead.
func (e *entry) strayLocked(queueCount int32) (n int) {
	if len(e.queues) < MaxStray {
		// Skip the counting. The caller only asks whether the result reaches MaxStray. That is impossible here, because
		// e has fewer than MaxStray queues in total.
		return 0
	}
	for i := range e.queues {
		if q := &e.queues[i]; q.has[committed] && (q.id < 0 || q.id >= queueCount) {
			n++
		}
	}
	return n
}

// commit sets the committed offset of a queue. It returns false, and changes nothing, if e has been removed from the
// table. The caller must then look up the entry again and repeat the commit.
//
// If bumpRevision is true and the offset changes, commit increases the entry's revision number. Only the POP service
// commits without that increase (see Table.Publish).
func (e *entry) commit(t *Table, queue int32, offset int64, bumpRevision bool) bool {
	e.mu.Lock()
	if e.gone {
		e.mu.Unlock()
		return false
	}
	q := e.ensureLocked(queue)
	t.noteCommitLocked(e, q, offset, !bumpRevision)
	e.advanceLocked(t, q, offset)
	e.setLocked(t, q, offset, bumpRevision)
	e.mu.Unlock()
	t.count()
	return true
}

func (e *entry) setLocked(t *Table, q *queue, offset int64, bumpRevision bool) {
	if q.restarts() {
		// Ignore the commit. The topic was deleted and created again, and the group has not started to read the new
		// topic yet, so the offset belongs to the deleted one.
		return
	}
	t.watchCommitLocked(e, q, offset)
	changed := t.put(q, committed, offset)
	switch {
	case changed && bumpRevision:
		t.revisedLocked(e)
	case changed:
		t.changedLocked(e)
	}
}

// count adds 1 to the number of offset commits. After every Options.VersionStep commits, it increases the table's
// version number (Table.Version).
func (t *Table) count() {
	if t.commits.Add(1)%max(t.o.VersionStep(), 1) == 0 {
		t.advance()
	}
}

// Query returns the offset at which a consumer group continues in a queue. Usually that is the committed offset. If an
// operator has reset the offset and no consumer has been told yet, Query returns the offset that the operator chose.
//
// Query returns false if there is no offset, or if the committed offset is negative.
func (t *Table) Query(topic, group string, queue int32) (int64, bool) {
	return t.find(topic, group).query(queue)
}

// QueryBytes returns the offset at which a consumer group continues in a queue, as Query does. It takes the names as
// byte slices, to avoid allocations.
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

// Offsets returns the committed offsets of a consumer group in a topic, by queue id. It returns nil if there are none.
func (t *Table) Offsets(topic, group string) map[int32]int64 {
	e := t.find(topic, group)
	if e == nil {
		return nil
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	offsets := e.offsetsLocked(committed)
	maps.DeleteFunc(offsets, func(id int32, _ int64) bool { return !e.findLocked(id).hasCommit() })
	if len(offsets) == 0 {
		return nil
	}
	return offsets
}

// Clone replaces the committed offsets of toGroup in one topic with those of fromGroup. It reports whether that changed
// any offset. If fromGroup has no offsets in the topic, Clone does nothing.
func (t *Table) Clone(topic, fromGroup, toGroup string) (changed bool) {
	offsets := t.Offsets(topic, fromGroup)
	if offsets == nil {
		return false
	}
	e := t.lock(topic, toGroup)
	for id, offset := range offsets {
		t.noteResetLocked(e, e.ensureLocked(id), offset)
	}
	changed = e.replaceLocked(t, committed, offsets)
	if changed {
		t.revisedLocked(e)
	}
	e.mu.Unlock()
	if changed {
		t.advance()
	}
	return changed
}

// TopicsOf returns the topics in which a consumer group has committed offsets, sorted by name.
func (t *Table) TopicsOf(group string) []string { return t.TopicsWithout(group, "") }

// TopicsWithout returns the topics in which a consumer group has committed offsets, sorted by name. It leaves out the
// lite topics of parent, which are the small streams inside that topic. If parent is "", nothing is left out.
func (t *Table) TopicsWithout(group, parent string) (names []string) {
	rest := ""
	if parent != "" {
		// A group can have offsets in very many lite topics. Their names share a prefix, so skip them as one range.
		// Their number then does not slow the call down.
		prefix := protocol.LiteQueue(parent, "")
		names = slices.Collect(t.topicsBetween(group, "", prefix))
		rest = prefix + "\xff"
	}
	return slices.AppendSeq(names, t.topicsBetween(group, rest, ""))
}

// GroupsOf returns the consumer groups that have committed offsets in a topic, sorted by name.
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

// RemoveGroup removes all offsets of a consumer group, and reports whether there were any. The removal is on disk after
// the next Flush.
//
// Pass true for hasMembers if consumers of the group are still connected. The table then still remembers which deleted
// topics the group has read, so that these consumers start at offset 0 in a new topic of the same name:
//  1. A consumer reads the topic "orders" up to offset 500, and keeps that offset in memory.
//  2. An operator deletes "orders", and then the group. The consumer keeps running, and auto-creates the group again.
//  3. The operator creates a new topic "orders".
//  4. The table moves the consumer to offset 0. Otherwise the consumer would skip the first 500 messages.
func (t *Table) RemoveGroup(group string, hasMembers bool) bool {
	for _, topic := range t.TopicsOf(group) {
		t.announceRemoval(topic, group)
	}
	t.mu.Lock()
	// Removing a group does not stop its running consumers, and they may still need a reset to offset 0. For example:
	//  1. A consumer has read the topic "orders" up to offset 500.
	//  2. "orders" is deleted and created again. The table stores a reset, to move the consumer to 0 at its next pull.
	//  3. Before that pull, the group is removed. Without the reset, the consumer would continue at 500.
	//
	// removeLocked below erases all resets of the group. So save the resets of this kind, and put them back afterwards.
	restarts := map[string][]int32{}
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
			delete(d.Groups, group)
			if len(d.Groups) == 0 {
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

// Remove removes the offsets of a consumer group in a topic.
func (t *Table) Remove(topic, group string) {
	t.announceRemoval(topic, group)
	t.mu.Lock()
	defer t.mu.Unlock()
	if e := t.byTopic.get(topic, group); e != nil {
		t.removeLocked(e)
	}
}

// removeLocked removes the given entries from the table. It reports whether there were any.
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
	t.skips.Remove(e.key())
	e.gone = true
	e.queues = nil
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

// Version returns the table's version number. It changes after every Options.VersionStep commits, and whenever offsets
// are reset or removed.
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

// keySize is the maximum length of the lookup key "topic@group". Table.find builds the key in an array of this size, so
// that a lookup does not allocate.
const keySize = protocol.MaxRetryTopicLength + 1 + protocol.MaxRetryTopicLength

// find returns the entry with the offsets of a consumer group in a topic, or nil if there is none.
func (t *Table) find(topic, group string) *entry {
	if protocol.IsLMQ(topic) {
		t.mu.RLock()
		defer t.mu.RUnlock()
		return t.byTopic.get(topic, group)
	}
	var key [keySize]byte
	return t.entries.GetBytes(append(append(append(key[:0], topic...), separator), group...))
}

// entryOf returns the entry with the offsets of a consumer group in a topic, or nil. It converts the names to strings
// without copying them. That is safe, because the lookup does not keep the strings.
func (t *Table) entryOf(topic, group []byte) *entry {
	return t.find(unsafe.String(unsafe.SliceData(topic), len(topic)),
		unsafe.String(unsafe.SliceData(group), len(group)))
}

// entryForClient returns the entry of a consumer group in a topic, and adds the entry if necessary. It returns nil
// instead of adding an entry for a deleted topic or group.
func (t *Table) entryForClient(topic, group []byte) *entry {
	if e := t.entryOf(topic, group); e != nil {
		return e
	}
	// Hold t.mu from the existence check until the entry is added. If the topic or group were deleted between these two
	// steps, the new entry would stay forever. RemoveTopic and RemoveGroup need the same lock, so they cannot run in
	// between.
	t.mu.Lock()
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

// lock returns the entry of a consumer group in a topic with its mutex locked. It adds the entry if necessary.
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

// addLocked returns the entry of a consumer group in a topic, and adds the entry if necessary. A new entry gets its own
// copies of the two names, so that it keeps no reference to the caller's memory.
func (t *Table) addLocked(topic, group string) *entry {
	if e := t.byTopic.get(topic, group); e != nil {
		return e
	}
	e := &entry{topic: strings.Clone(topic)}
	if other := t.byGroup.next(group, ""); other != nil && other.group == group {
		e.group = other.group // all entries of a group share one copy of the name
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
