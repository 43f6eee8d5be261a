// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topic

import (
	"bytes"
	"cmp"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/nametable"
	"github.com/goddard-mq/goddard/internal/broker/table/versioned"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Options holds the settings and dependencies of a Table. The functions are called at each use, so their results may
// change.
type Options struct {
	FS     vfs.FS // the file system; nil means vfs.OS
	Path   string // the path of topics.json, whose directory must exist
	Logger *slog.Logger

	Cluster, Broker string // the names of the cluster and the broker; each is also a system topic
	System          System // selects the system topics to create

	// AutoCreate reports whether TBW102 may be used as a template for new topics (autoCreateTopicEnable).
	AutoCreate func() bool
	// Limit returns the number of topics from which no more topics are auto-created (autoCreateTopicLimit). If it is
	// nil, there is no limit.
	Limit func() int
	// AllowMixed reports whether a topic may get the attribute message.type=MIXED (enableMixedMessageType).
	AllowMixed func() bool
	// LMQ makes all topics with an LMQ name exist without being created (enableLmq).
	LMQ bool

	// Known, if set, is asked before Table.AutoCreate creates a topic. If the cluster has the topic on other brokers,
	// Known returns the settings to use. A nil result selects the settings of the template. An error says why the topic
	// must not get queues on this broker.
	Known func(name string) (*protocol.TopicConfig, error)

	// Admit, if set, returns a *protocol.Error if a request or a send must not give a topic these settings. It is called
	// with Table.mu held, and may use only the methods of the table that take no lock.
	Admit func(c *protocol.TopicConfig) error

	// AllowNumbers, if set, returns a *protocol.Error if topics cannot get numbered queues yet. It may block.
	AllowNumbers func() error

	Now func() time.Time // returns the current time; nil means time.Now
}

// Hooks holds callbacks into the parts of the broker that are opened after the table. Each callback may be nil.
type Hooks struct {
	// LogEnd returns the end of the commit log, which becomes Config.Since of a new topic. It is called with Table.mu
	// held, and must not block.
	LogEnd func() int64
	// Created is called for each new topic, also at a slave, before other goroutines can find the topic. It is called
	// with Table.mu held, so it must neither block nor use the table.
	Created func(c *Config)
	// Expanded is like Created, but is called for a topic that gets more readable queues. It is not called for changes
	// that a slave copies from its master.
	Expanded func(before, after *Config)
	// Expanding is called before topics get more readable queues at the request of an administrator, to save what must
	// not be missing once the queues exist. It is called without Table.mu, and may block. The change can still fail.
	Expanding func(list []Replacement)
	// Shrunk is like Expanded, for a topic that gets fewer readable queues.
	Shrunk func(before, after *Config)
	// Record is called with each change, in the order of the changes, so that the slaves can pass them to Apply. It is
	// called with Table.mu held, so it must neither block nor use the table.
	Record func(change []byte)
	// Committed blocks until the slaves have all recorded changes. It is called without Table.mu.
	Committed func() error
	// Changed is called with the names of topics that were created, changed or deleted. The change is visible, but may
	// not be on disk yet. Changed is called without Table.mu, and must not block.
	Changed func(names []string)
}

// Table holds the topics of a broker. All methods may be called concurrently. Get and GetBytes take no lock and do not
// allocate.
type Table struct {
	versioned.View[Config]

	o      Options
	system map[string]struct{} // the names of the system topics, including those named after this broker
	names  *nametable.Table[Config]
	stored *versioned.Table[Config] // holds the data version, the state file and the journal

	missing faultlog.Fault // limits the log messages about sends to unknown topics
	full    faultlog.Fault // limits the log messages about reaching Options.Limit
	hooks   Hooks          // set by SetHooks

	retention vsync.Pointer[retentionTimes] // the cached result of retentionTimes

	refused vsync.Pointer[map[string]bool] // the names that RefuseSends was called with, or nil

	// mu is held during each change of a topic, so that names, version and journal agree. Follow two rules:
	//   - Hold mu while you make the change in memory and append it to the journal. The journal then has the changes in
	//     the order in which they were made.
	//   - Unlock mu before you wait for the disk. The goroutine that rewrites topics.json needs this lock too.
	mu         vsync.Mutex
	removing   map[string]struct{} // the topics whose queues are being removed, see BeginRemoval
	unfinished map[string]struct{} // the topics whose removal has begun but not succeeded, see BeginRemoval
	removed    sync.Cond
}

// Open reads the topics from o.Path, and adds missing system topics. The caller must close the table.
func Open(o Options) (*Table, error) {
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Admit == nil {
		o.Admit = func(*protocol.TopicConfig) error { return nil }
	}
	if o.AllowNumbers == nil {
		o.AllowNumbers = func() error { return nil }
	}
	o.FS = cmp.Or(o.FS, vfs.OS)
	t := &Table{
		o:          o,
		system:     systemNames(&o),
		names:      nametable.New[Config](),
		removing:   map[string]struct{}{},
		unfinished: map[string]struct{}{},
	}
	t.removed.L = &t.mu
	t.names.Select(hasOwnRetention)
	t.stored = versioned.New(versioned.Options[Config]{
		File:      versioned.File{FS: o.FS, Path: o.Path, Logger: o.Logger, Content: "topics"},
		Now:       o.Now,
		Entries:   t.names,
		Lock:      &t.mu,
		NameOf:    func(c *Config) string { return c.TopicName },
		ValidName: nametable.ValidTopic,
		Encode:    t.encode,
	})
	t.View = t.stored.View()
	if err := t.load(); err != nil {
		return nil, err
	}
	return t, nil
}

// Get returns the settings of a topic, or nil if it does not exist.
func (t *Table) Get(name string) *Config {
	if t.isLMQ(name) {
		return lmqConfig(name)
	}
	return t.names.Get(name)
}

// Current is like Get, but waits for a change in progress. So it finds a topic for which Hooks.Created was called.
func (t *Table) Current(name string) *Config {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.Get(name)
}

// Each calls f for the topics in no order, until f returns false. Unlike All, it does not hold up changes.
func (t *Table) Each(f func(name string, c *Config) bool) { t.names.Each(f) }

// Exists reports whether Get finds a topic. It does not allocate the settings of an LMQ topic.
func (t *Table) Exists(name string) bool { return t.isLMQ(name) || t.names.Get(name) != nil }

// HasBatchQueues reports whether a topic has the queue type BatchQueue, and whether the topic exists.
func (t *Table) HasBatchQueues(name string) (batch, exists bool) {
	if t.isLMQ(name) {
		return false, true
	}
	c := t.names.Get(name)
	return c != nil && c.QueueType == BatchQueue, c != nil
}

// Existed reports whether a topic exists and already existed when the record at a physical offset of the log was
// written.
func (t *Table) Existed(name string, physicalOffset int64) bool {
	if t.isLMQ(name) {
		return physicalOffset >= 0
	}
	c := t.names.Get(name)
	return c != nil && physicalOffset >= c.Since
}

// QueueFor returns the queue for a message that was sent to queueID earlier, and is delivered now. The result is
// another queue if that queue has been removed or is being removed, because consumers would not get the message there.
func (t *Table) QueueFor(name string, queueID int32) int32 {
	if c := t.Get(name); c != nil {
		if n := min(c.ReadQueueNums, c.WriteQueueNums); n > 0 {
			return queueID % n
		}
	}
	return queueID
}

// GetBytes is like Get, but does not allocate a string for the name.
func (t *Table) GetBytes(name []byte) *Config {
	if t.o.LMQ && bytes.HasPrefix(name, []byte(protocol.LMQPrefix)) {
		return t.Get(string(name))
	}
	return t.names.GetBytes(name)
}

// isLMQ reports whether a name belongs to a light message queue (LMQ). RocketMQ allows any characters in such names.
func (t *Table) isLMQ(name string) bool {
	return t.o.LMQ && protocol.IsLMQ(name) && nametable.ValidTopic(name)
}

// lmqConfig returns the settings of an LMQ topic. All LMQ topics have the same settings, are not listed, and have no
// route (RocketMQ: LmqTopicConfigManager).
func lmqConfig(name string) *Config {
	c := protocol.NewTopicConfig(name)
	c.ReadQueueNums, c.WriteQueueNums = 1, 1
	return newConfig(c)
}

// Update creates a topic or changes its settings, on behalf of an administrator. The caller must have checked the name.
// The attributes are changed by changes, and c.Attributes is ignored. Update refuses more than protocol.MaxQueues
// queues, unless the topic already has that many.
//
// changed is false if the topic already had these settings. After an error that is not a *protocol.Error, the change is
// in effect but may be lost in a crash.
func (t *Table) Update(c *protocol.TopicConfig, changes Changes) (changed bool, err error) {
	return t.updateDurably(c, changes, false)
}

// Define is like Update, for an administrator who believes that the topic does not exist. If a send has auto-created
// the topic meanwhile, its queues stay readable (see KeepReadable).
func (t *Table) Define(c *protocol.TopicConfig, changes Changes) error {
	_, err := t.updateDurably(c, changes, true)
	return err
}

// KeepReadable returns the settings for a topic that a send auto-created (byUse) just before an administrator defined
// it. The result has the defined settings, but all existing queues stay readable, because they may hold acknowledged
// messages.
func KeepReadable(byUse, defined *protocol.TopicConfig) *protocol.TopicConfig {
	c := *defined
	c.ReadQueueNums = max(c.ReadQueueNums, byUse.ReadQueueNums)
	return &c
}

func (t *Table) updateDurably(c *protocol.TopicConfig, changes Changes, keepReadable bool) (changed bool, err error) {
	t.announce([]Replacement{{Old: t.names.Get(c.TopicName), New: c}})
	n, err := t.update(c, changes, keepReadable)
	if err != nil {
		return false, err
	}
	if n != 0 {
		err = t.settle(n, c.TopicName)
	}
	return n != 0, cmp.Or(err, t.committed())
}

// UpdateList is like Update for several topics. The Attributes of each topic contain the changes of its attributes.
// UpdateList waits for the disk only once. If a topic is invalid, the topics before it in the list stay changed.
func (t *Table) UpdateList(list []*protocol.TopicConfig) error {
	planned := make([]Replacement, len(list))
	for i, c := range list {
		planned[i] = Replacement{Old: t.names.Get(c.TopicName), New: c}
	}
	t.announce(planned)
	var last uint64
	var changed []string
	var fault error
	for _, c := range list {
		settings := *c
		settings.Attributes = nil
		n, err := t.update(&settings, c.Attributes, false)
		if err != nil {
			fault = err
			break
		}
		if n != 0 {
			last = n
			changed = append(changed, c.TopicName)
		}
	}
	if last != 0 {
		fault = cmp.Or(fault, t.settle(last, changed...))
	}
	return cmp.Or(fault, t.committed())
}

// announce calls Hooks.Expanding with those of the planned changes that add readable queues.
func (t *Table) announce(planned []Replacement) {
	var growing []Replacement
	for _, r := range planned {
		if r.Old != nil && r.New.ReadQueueNums > r.Old.ReadQueueNums && !tooManyQueues(r.New, r.Old) {
			growing = append(growing, r)
		}
	}
	if len(growing) > 0 && t.hooks.Expanding != nil {
		t.hooks.Expanding(growing)
	}
}

// update changes a topic in memory. It returns the number of the change in the journal, or 0 if nothing changed.
func (t *Table) update(c *protocol.TopicConfig, changes Changes, keepReadable bool) (n uint64, err error) {
	if t.isLMQ(c.TopicName) {
		return 0, nil // the settings of LMQ topics cannot be changed
	}
	if err := t.allowNumbers(changes); err != nil {
		return 0, err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := t.awaitNameLocked(c.TopicName); err != nil {
		return 0, err
	}
	before := t.names.Get(c.TopicName)
	if err := checkCreatesNumbered(before, changes); err != nil {
		return 0, err
	}
	if keepReadable && before != nil {
		c = KeepReadable(&before.TopicConfig, c)
	}
	next, err := t.updated(before, c, changes)
	if err != nil {
		return 0, err
	}
	if before != nil && next.Equal(&before.TopicConfig) {
		return 0, nil
	}
	if err := t.o.Admit(next); err != nil {
		return 0, err
	}
	n = t.putLocked(newConfig(next))
	t.o.Logger.Info("topic settings changed by an administrator", "topic", c.TopicName, "read", c.ReadQueueNums,
		"write", c.WriteQueueNums, "perm", c.Perm)
	return n, nil
}

// updated returns the settings that a topic has after an update. before is nil for a new topic.
func (t *Table) updated(
	before *Config, c *protocol.TopicConfig, changes Changes,
) (next *protocol.TopicConfig, err error) {
	if changes.setsMixed() && !t.o.AllowMixed() {
		return nil, &protocol.Error{Code: protocol.InvalidParameter, Remark: "MIXED message type is not supported."}
	}
	if tooManyQueues(c, before) {
		return nil, protocol.Errorf(protocol.InvalidParameter,
			"topic %s: %d queues to read and %d to write are too many, at most %d are allowed",
			c.TopicName, c.ReadQueueNums, c.WriteQueueNums, protocol.MaxQueues)
	}
	next = c.Clone()
	next.Attributes, err = changes.Growing(0).apply(attributesOf(before), before == nil)
	if err == nil {
		err = cmp.Or(checkCompaction(attributesOf(before), next.Attributes), checkTieredTimes(next))
	}
	if err != nil {
		return nil, &protocol.Error{Code: protocol.SystemError, Remark: err.Error()}
	}
	if err := cmp.Or(t.checkNumbersKept(before, next), updateGrowth(before, next, changes)); err != nil {
		return nil, err
	}
	return next, nil
}

// tooManyQueues reports whether the settings c give a topic more queues than it may have. before is nil for a new
// topic.
func tooManyQueues(c *protocol.TopicConfig, before *Config) bool {
	read, write := int32(protocol.MaxQueues), int32(protocol.MaxQueues)
	if before != nil {
		read, write = max(read, before.ReadQueueNums), max(write, before.WriteQueueNums)
	}
	return c.ReadQueueNums > read || c.WriteQueueNums > write
}

func attributesOf(c *Config) map[string]string {
	if c == nil {
		return nil
	}
	return c.Attributes
}

// Delete removes topics, and returns the names of those that existed. Errors have the same meaning as for Update.
func (t *Table) Delete(names ...string) (deleted []string, err error) {
	last, deleted := t.remove(names)
	if len(deleted) > 0 {
		err = t.settle(last, deleted...)
	}
	return deleted, cmp.Or(err, t.committed())
}

// remove deletes topics in memory. It returns the number of the last change in the journal, and the names of those that
// existed.
func (t *Table) remove(names []string) (last uint64, deleted []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, name := range names {
		if t.names.Delete(name) == nil {
			continue
		}
		last = t.appendLocked(change{Deleted: name})
		deleted = append(deleted, name)
	}
	if len(deleted) > 0 {
		t.o.Logger.Info("topics deleted", "topic", deleted)
	}
	return last, deleted
}

// SetOrder marks the named topics as ordered. The names come from the ordered-topic configuration of a name server.
// Other topics do not change.
func (t *Table) SetOrder(names []string) error {
	var last uint64
	var changed []string
	t.mu.Lock()
	for _, name := range names {
		c := t.names.Get(name)
		if c == nil || c.Order {
			continue
		}
		next := c.TopicConfig
		next.Order = true
		last = t.putLocked(newConfig(&next))
		changed = append(changed, name)
	}
	t.mu.Unlock()
	if len(changed) == 0 {
		return nil
	}
	return t.settle(last, changed...)
}

// putLocked stores a topic and advances the version. It returns the number of the change in the journal.
func (t *Table) putLocked(c *Config) uint64 {
	before := t.names.Get(c.TopicName)
	if before != nil {
		c.Since = before.Since
		if c.ReadQueueNums > before.ReadQueueNums && t.hooks.Expanded != nil {
			t.hooks.Expanded(before, c)
		}
		if c.ReadQueueNums < before.ReadQueueNums && t.hooks.Shrunk != nil {
			t.hooks.Shrunk(before, c)
		}
	} else {
		if t.hooks.LogEnd != nil {
			c.Since = t.hooks.LogEnd()
		}
		if t.hooks.Created != nil {
			t.hooks.Created(c)
		}
	}
	return t.replaceLocked(before, c)
}

// replaceLocked is like putLocked, for a Config whose Since is already set. It does not call the hooks Created,
// Expanded and Shrunk.
func (t *Table) replaceLocked(before, c *Config) uint64 {
	n := t.appendLocked(change{Topic: stored(c)})
	c.creation = n
	if before != nil {
		c.creation = before.creation
	}
	t.names.Put(c.TopicName, c)
	return n
}

// appendLocked advances the version, and adds a change to the journal. It returns the number of the change there.
func (t *Table) appendLocked(c change) uint64 { return t.stored.AppendLocked(c.At, t.hooks.Record) }

// committed blocks until all changes are on disk and the slaves have them. A request that changes nothing waits, too,
// because it may repeat a request whose change was made in memory but could not be written.
//
// Only the changes of administrators wait for the slaves. An auto-created topic need not wait, because its first
// message comes after the topic's record in the log.
func (t *Table) committed() error {
	if err := t.Flush(); err != nil || t.hooks.Committed == nil {
		return err
	}
	return t.hooks.Committed()
}

// SetHooks sets the hooks. It must be called before topics are changed concurrently. Topics that are created before the
// call get 0 as Config.Since.
func (t *Table) SetHooks(h Hooks) { t.hooks = h }

// LogRecovered must be called after recovery, with the end of the log. If a crash removed the last part of the log, the
// Since of some topics may lie beyond the end. LogRecovered lowers it, because new messages would otherwise be treated
// as messages of a deleted topic.
func (t *Table) LogRecovered(end int64) {
	_, all := t.All()
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, c := range all {
		if c.Since > end {
			next := *c
			next.Since = end
			t.replaceLocked(c, &next)
		}
	}
}

// Durable reports whether a topic is on disk. Until then, no message in the topic may be acknowledged, because recovery
// after a crash would not find the topic and would ignore its messages. Durable takes no lock.
func (t *Table) Durable(c *Config) bool { return t.stored.Durable(c.creation) }

// WaitDurable blocks until a topic is on disk. An error means that the topic is not on disk.
//
// The wait is short, because concurrent callers share one fsync. For example, the first heartbeats of 20,000 consumer
// groups, which each create a retry topic, take one second in total.
func (t *Table) WaitDurable(c *Config) error {
	if t.Durable(c) {
		return nil
	}
	if err := t.stored.WaitDurable(c.creation); err != nil {
		return fmt.Errorf("save topic %s: %w", c.TopicName, err)
	}
	return nil
}

// settle blocks until the change with the number n is on disk, and then calls Hooks.Changed. It calls the hook even
// after an error, because the change is in effect.
func (t *Table) settle(n uint64, names ...string) error {
	err := t.stored.WaitDurable(n)
	if t.hooks.Changed != nil {
		t.hooks.Changed(names)
	}
	if err != nil {
		what := names[0]
		if len(names) > 1 {
			what = fmt.Sprintf("%s and %d others", what, len(names)-1)
		}
		return fmt.Errorf("save the change of topic %s: %w", what, err)
	}
	return nil
}
