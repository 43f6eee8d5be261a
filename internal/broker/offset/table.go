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

// separator stands between the topic and the consumer group in the keys of the offset file ("topic@group"). Some names
// contain this character, see protocol.SplitGroupKey.
const separator = '@'

// Options holds the settings and dependencies of a Table. The functions are called at each use, so their results may
// change.
type Options struct {
	FS vfs.FS // the file system; nil means vfs.OS
	// Path is the path of consumerOffset.json or of lmqConsumerOffset.json. Its directory must exist.
	Path string
	// Before is the path of the other of these two files, or "". The setting enableLmq selects which file is used.
	// After the setting has changed, there is no file at Path yet, so the file at Before is renamed to Path.
	Before string
	LMQ    bool // true if LMQ topics are enabled (enableLmq)
	Logger *slog.Logger

	// Sync, if set, makes all stored messages durable. It is called before the offset file is written, so that a retry
	// cannot be lost.
	//
	// When a consumer fails to process a message, the broker stores a copy for the retry. The consumer then commits an
	// offset past the original. With ASYNC_FLUSH and without Sync, a power failure could keep that offset but lose the
	// copy. The message would then never be retried.
	Sync func() error

	// Exists reports whether both a topic and a consumer group exist. If one of them is missing, an offset commit of a
	// client adds no entry to the table. The request handler checks the same thing, but the topic or group may be
	// deleted between that check and the commit. Exists is called with locks held, and must not block. If it is nil,
	// all topics and groups count as existing.
	Exists func(topic, group string) bool

	// ReadsLite reports whether a consumer group is a lite group: a group that reads the lite topics of one parent
	// topic. It is called with locks held, and must not block. If it is nil, no group counts as a lite group.
	ReadsLite func(group string) bool

	// AllowJournal is passed on as statefile.TableOptions.AllowJournal.
	AllowJournal func() error

	// Since returns the physical offset at which the log ended when a topic was created, or 0 if that is unknown. If a
	// topic is deleted and created again, this offset distinguishes the new topic from the old one, see Generation.
	// Since must not block. If it is nil, the offset is always 0.
	Since func(topic string) int64

	// FlushInterval returns the time between two writes of the file (flushConsumerOffsetInterval).
	FlushInterval func() time.Duration
	// VersionStep returns the number of commits after which the data version advances
	// (consumerOffsetUpdateVersionStep).
	VersionStep func() int64
	// Recorded reports whether the broker writes the changes of this table to the log, as state records. If so, the
	// table collects its changes until the broker fetches them with TakeChanges. A nil function means false.
	Recorded func() bool
	// LogOffset returns the physical offset up to which the table is current: the table contains the changes of all
	// state records before that offset. The offset is saved in the offset file. At its next start, the broker reads the
	// file and then replays the state records from that offset on. A result of -1, or a nil function, means that the
	// log has no state records for this table.
	LogOffset func() int64
	Now       func() time.Time // returns the current time; nil means time.Now
}

// Table holds the offsets of all consumer groups of a broker. All methods may be called concurrently. They allocate
// only for new pairs of topic and group.
//
// Lock order: writing, generations.committing, mu, entry.mu, feed.mu.
type Table struct {
	o Options
	// entries holds the entries of ordinary topics, and is read without a lock. It does not hold the entries of LMQ
	// topics, which are looked up in byTopic instead. There are very many LMQ topics, and adding them here would be too
	// slow, because each write to a nametable.Table copies a part of that table.
	entries *nametable.Table[entry]

	mu               vsync.RWMutex // guards the fields below, and adding and removing entries
	byTopic, byGroup index
	deleted          deletedTopics
	unsavedMarks     map[string]struct{} // the topics whose entry in Table.deleted has changed since the last Flush
	version          protocol.DataVersion

	generations generations

	// Each of these feeds lists the entries that have changed since the feed was last read. Each has one reader.
	// TakeChanges reads t.unrecorded, to write the changes to the log. Flush reads t.unsaved, to write them to the
	// offset file. TakeAdvances reads t.uncounted, for the statistics.
	unrecorded, unsaved, uncounted feed
	changed                        chan struct{}
	liteChanged                    atomic.Pointer[func(queue, group string)]
	commits                        atomic.Int64 // the number of commits since the table was opened
	pending                        atomic.Int64 // the number of offset resets that consumers have not received yet
	dirty                          atomic.Bool  // true if the table has a change that the file lacks

	// writing is held while the file is written, which may wait for the slaves. It guards the fields below.
	writing   vsync.Mutex
	file      *statefile.Table
	saving    atomic.Pointer[[]*entry] // the entries from t.unsaved that are being written now
	savingAt  int64                    // the result of Options.LogOffset for the write in progress
	logOffset int64                    // the result of Options.LogOffset that the file contains
}

// Commit sets the committed offset of a consumer group in a queue. The new offset may be lower than the old one.
func (t *Table) Commit(topic, group string, queue int32, offset int64) {
	for !t.entryFor(topic, group).commit(t, queue, offset, true) {
	}
}

// CommitBytes is like Commit, but for the request of a client: it adds no entry for a deleted topic or group (see
// Options.Exists). It does not allocate strings.
func (t *Table) CommitBytes(topic, group []byte, queue int32, offset int64) {
	for {
		if e := t.entryForClient(topic, group); e == nil || e.commit(t, queue, offset, true) {
			return
		}
	}
}

// Publish is like CommitBytes, but does not change the result of Table.Revision. The POP service uses Publish for its
// own commits. So when the service sees a new revision, it knows that someone else has changed the offsets, for example
// an operator with a reset.
func (t *Table) Publish(topic, group []byte, queue int32, offset int64) {
	for {
		if e := t.entryForClient(topic, group); e == nil || e.commit(t, queue, offset, false) {
			return
		}
	}
}

// MaxStray is the maximum number of stray queue ids of a consumer group in a topic. A stray id is one that the topic
// does not have, but for which the group has committed an offset. RocketMQ has no such limit, so a faulty client can
// fill the memory and the offset file of a Java broker.
const MaxStray = 64

// CommitStray commits an offset for a queue id that the topic does not have. queues is the topic's number of queues. If
// the group already has offsets for MaxStray other such ids, CommitStray changes nothing and returns false.
func (t *Table) CommitStray(topic, group []byte, queue, queues int32, offset int64) (kept bool) {
	for {
		e := t.entryForClient(topic, group)
		if e == nil {
			return true // the topic or group was deleted: act as if the commit came before the deletion
		}
		if kept, gone := e.commitStray(t, queue, queues, offset); !gone {
			return kept
		}
	}
}

func (e *entry) commitStray(t *Table, queue, queues int32, offset int64) (kept, gone bool) {
	e.mu.Lock()
	_, known := e.findLocked(queue).get(committed)
	gone = e.gone
	kept = known || e.strayLocked(queues) < MaxStray
	if !gone && kept {
		e.setLocked(t, e.ensureLocked(queue), offset, true)
	}
	e.mu.Unlock()
	if !gone && kept {
		t.count()
	}
	return kept, gone
}

// strayLocked returns the number of queue ids that have a committed offset, but do not exist in a topic with the given
// number of queues. If the entry has fewer than MaxStray queues in total, the limit cannot be reached, so strayLocked
// returns 0 without counting.
func (e *entry) strayLocked(queues int32) (n int) {
	if len(e.queues) < MaxStray {
		return 0
	}
	for i := range e.queues {
		if q := &e.queues[i]; q.has[committed] && (q.id < 0 || q.id >= queues) {
			n++
		}
	}
	return n
}

// commit sets the committed offset of a queue. It returns false, and changes nothing, if the entry was removed from the
// table. The caller then looks up the entry again, and repeats the commit.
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
	if q.restarts() {
		return // the offset belongs to a deleted topic of the same name
	}
	changed := t.put(q, committed, offset)
	switch {
	case changed && revises:
		t.revisedLocked(e)
	case changed:
		t.changedLocked(e)
	}
}

// count adds 1 to the number of offset commits, and advances the data version after every VersionStep commits.
func (t *Table) count() {
	if t.commits.Add(1)%max(t.o.VersionStep(), 1) == 0 {
		t.advance()
	}
}

// Query returns the offset at which a consumer group continues in a queue. That is the offset of a pending reset, or
// else the committed offset. Query returns false if there is no offset, or if the committed offset is negative.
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

// Offsets returns the committed offsets of a consumer group in a topic, by queue id. It returns nil if there are none.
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

// Clone copies the committed offsets in a topic from one consumer group (the parameter from) to another (the parameter
// to). It reports whether the offsets of the target group changed.
func (t *Table) Clone(topic, from, to string) (changed bool) {
	offsets := t.Offsets(topic, from)
	if offsets == nil {
		return false
	}
	e := t.lock(topic, to)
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

// TopicsWithout is like TopicsOf, but omits the lite topics of a parent topic, unless parent is "". It skips all these
// lite topics in one step, so their number does not affect its speed.
func (t *Table) TopicsWithout(group, parent string) (names []string) {
	collect := func(from, to string) {
		for e := range t.walk(&t.byGroup, group, from) {
			if e.group != group || (to != "" && e.topic >= to) {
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
// The parameter hasMembers is true if consumers of the group are still connected. They will auto-create the group
// again, and continue at the offsets that they have in their own memory. Those offsets are wrong for a topic that
// was deleted and is created again. The table records for such a topic that the group must read it from the start
// (see TopicCreated). If hasMembers is true, RemoveGroup keeps this information.
func (t *Table) RemoveGroup(group string, hasMembers bool) bool {
	t.mu.Lock()
	restarts := map[string][]int32{} // for each topic, the queues that must be read from their start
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

// Version returns the data version of the table. It changes after every VersionStep commits, and with each reset or
// removal.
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

// keySize is the length of the lookup key "topic@group" for the longest allowed names. Table.find builds keys up to
// this size on the stack.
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

// entryOf is like find, for names that are byte slices of a request. It does not copy the names, which is safe because
// find does not keep them.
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
	// No entry can be left behind for a deleted topic or consumer group. After the deletion, RemoveTopic or RemoveGroup
	// is called, and locks t.mu. If it gets the lock after this function, it removes the new entry. If it gets the lock
	// first, the check below sees the deletion, and no entry is added.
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

// addLocked returns the entry of a consumer group in a topic, and adds the entry if necessary. A new entry keeps copies
// of the names.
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
