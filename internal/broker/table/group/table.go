// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

import (
	"bytes"
	"cmp"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/nametable"
	"github.com/goddard-mq/goddard/internal/broker/table/versioned"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Config holds the settings of a consumer group. A Config is shared between goroutines, and must not be modified.
type Config = protocol.SubscriptionGroupConfig

// maxAutoCreatedName is the maximum length of the name of an auto-created consumer group: 248 characters. The group's
// retry topic is named "%RETRY%" plus the group's name, and that must fit in 255 characters. Not all clients enforce
// this limit themselves.
const maxAutoCreatedName = protocol.MaxRetryTopicLength - len(protocol.RetryPrefix)

// maxConfigBytes is the maximum size of the settings of a consumer group as JSON. Slaves receive the settings in one
// record of the log, and refuse a record that is too large.
const maxConfigBytes = 64 << 10

// Options holds the settings and dependencies of a Table. Some settings are functions, such as AutoCreate. The table
// calls them each time it needs the value, so these settings can change while the broker runs.
type Options struct {
	FS     vfs.FS // the file system; nil means vfs.OS
	Path   string // the path of subscriptionGroup.json, whose directory must exist
	Logger *slog.Logger
	// AutoCreate returns the setting autoCreateSubscriptionGroup. If it is true, a missing consumer group is created at
	// its first use.
	AutoCreate func() bool
	// Limit returns the setting autoCreateSubscriptionGroupLimit. Once the broker has this many consumer groups, it
	// auto-creates no more, but administrators can still create groups. If Limit is nil, there is no limit.
	Limit func() int
	// Reserved, if set, reports whether a name must not be used for an auto-created group. It must not block.
	Reserved func(name string) bool
	// CreateSystem returns the setting enableCreateSysGroup. If it is true, system consumer groups are auto-created
	// even if AutoCreate returns false.
	CreateSystem func() bool
	// LMQ is the setting enableLmq, which enables light message queues. Every consumer group whose name starts with
	// %LMQ% then counts as existing, although it was never created.
	LMQ bool
	// Now returns the current time. If it is nil, the table uses time.Now.
	Now func() time.Time

	// Record is a callback that queues an encoded change of the table for replication. The table calls it for each
	// change, in order. Each slave later passes the bytes to its own Table.Apply. The callback must not block or call
	// methods of the Table. It may be nil.
	Record func(change []byte)
	// Committed is a callback that waits until the slaves have all changes that were passed to Options.Record. It may
	// be nil.
	Committed func() error

	// Changed, if set, is called after a group was created or its settings were changed. The table's lock is not held
	// during the call. Changed must not block.
	Changed func(c *Config)
	// Replaced, if set, is called with a group's old and new settings when they change. For a new group, the old
	// settings are nil. It is also called on a slave that copies a change from its master.
	//
	// Replaced runs with the table's lock held. It must not block, or call methods that take this lock.
	Replaced func(before, after *Config)
}

// Table holds the settings of the consumer groups of a broker. All methods may be called concurrently. Lookups take no
// lock and do not allocate, unless they create a group.
type Table struct {
	versioned.View[Config]

	o     Options
	names *nametable.Table[Config]
	// stored writes the groups' settings, which are in t.names, to disk. It also keeps a version number that rises with
	// each change.
	stored *versioned.Table[Config]

	// mu is held while a consumer group is created, changed or deleted.
	mu vsync.Mutex
	// forbidden stores which topics each consumer group may not read. A group's entry maps a topic to a bit mask of
	// denied permissions. Never modify a stored map: to change a permission, replace the whole map.
	forbidden *nametable.Table[map[string]int32]
	full      faultlog.Fault // limits the log messages about reaching Options.Limit
	// creationSeqs holds the consumer groups that were created since Open. It maps a group's name to the sequence
	// number (a uint64) of the journal entry that created the group. Table.Durable uses that number to check whether
	// the group is on disk yet. Hold mu to change the map.
	creationSeqs vsync.Map

	missing Missing
}

// Open reads the groups from o.Path, and adds missing predefined groups. The caller must close the table.
func Open(o Options) (*Table, error) {
	if o.Now == nil {
		o.Now = time.Now
	}
	o.FS = cmp.Or(o.FS, vfs.OS)
	t := &Table{o: o, names: nametable.New[Config](), forbidden: nametable.New[map[string]int32]()}
	t.stored = versioned.New(versioned.Options[Config]{
		File:      versioned.File{FS: o.FS, Path: o.Path, Logger: o.Logger, Content: "consumer groups"},
		Now:       o.Now,
		Entries:   t.names,
		Lock:      &t.mu,
		NameOf:    func(c *Config) string { return c.GroupName },
		ValidName: nametable.ValidGroup,
		Encode:    t.encode,
	})
	t.View = t.stored.View()
	if err := t.load(); err != nil {
		return nil, err
	}
	return t, nil
}

// predefined lists the consumer groups that exist on every broker.
var predefined = []string{
	protocol.GroupTools, protocol.GroupFilterServer, protocol.GroupSelfTestConsumer, protocol.GroupONSProxy,
	protocol.GroupONSPull, protocol.GroupONSPermission, protocol.GroupONSOwner, protocol.GroupSysTrans,
}

func (t *Table) addPredefined() (added bool) {
	for _, name := range predefined {
		_, made := t.names.GetOrPut(name, func() *Config { return protocol.NewSubscriptionGroupConfig(name) })
		if made {
			added = true
		}
	}
	return added
}

// Get returns the settings of a consumer group, or nil if it does not exist. It never adds a group to the table.
//
// If light message queues are enabled, every valid group name that starts with "%LMQ%" counts as existing. Such groups
// are not stored, so Get returns the default settings for them.
func (t *Table) Get(name string) *Config {
	if t.isLMQ(name) {
		return protocol.NewSubscriptionGroupConfig(name)
	}
	return t.names.Get(name)
}

// Exists reports whether a consumer group exists.
func (t *Table) Exists(name string) bool { return t.Get(name) != nil }

// Each calls f for each group, in no particular order, until f returns false. It does not copy the table.
func (t *Table) Each(f func(name string, c *Config) bool) { t.names.Each(f) }

// GetBytes is like Get, but takes the group's name as a byte slice, so that the caller need not allocate a string.
func (t *Table) GetBytes(name []byte) *Config {
	if t.o.LMQ && bytes.HasPrefix(name, []byte(protocol.LMQPrefix)) {
		return t.Get(string(name))
	}
	return t.names.GetBytes(name)
}

// isLMQ reports whether a name belongs to a consumer group for light message queues (LMQ). These groups have the
// default settings, are not listed, and cannot be changed. RocketMQ implements these rules in
// LmqSubscriptionGroupManager.
func (t *Table) isLMQ(name string) bool {
	return t.o.LMQ && protocol.IsLMQ(name) && nametable.ValidGroup(name)
}

// Find returns the settings of a consumer group. It auto-creates a missing group with default settings, or returns nil
// if that is not allowed. It corresponds to RocketMQ's method findSubscriptionGroupConfig.
//
// Find does not wait until a new group is on disk. To wait for that, call WaitDurable.
func (t *Table) Find(name string) *Config {
	if c := t.Get(name); c != nil {
		return c
	}
	return t.create(name, false)
}

// FindToPop is like [Table.Find] for a consumer that pops. If fifo is true, it reads a FIFO topic, so a missing group is
// created with order by key.
func (t *Table) FindToPop(name string, fifo bool) *Config {
	if c := t.Get(name); c != nil {
		return c
	}
	return t.create(name, fifo)
}

// FindFor is like [Table.Find], but it auto-creates a missing consumer group only while the requesting client is still
// connected. It does not allocate if the group exists.
func (t *Table) FindFor(client Asker, name []byte) *Config {
	return t.FindForConsumer(client, name, false)
}

// FindForConsumer is like [Table.FindFor], with the argument fifo of [Table.FindToPop].
func (t *Table) FindForConsumer(client Asker, name []byte, fifo bool) *Config {
	if c := t.GetBytes(name); c != nil {
		return c
	}
	// A request can arrive late, after its client has left and an operator has deleted the group. Such a request must
	// not create the group again.
	//
	// Call PeerClosed only after the lookup above. In the opposite order, a deleted group could come back:
	//  1. PeerClosed reports that the client is still connected.
	//  2. The client disconnects, and an operator deletes the group.
	//  3. The lookup finds nothing, and this request creates the group again.
	if client.PeerClosed() {
		return nil
	}
	return t.create(string(name), fifo)
}

func (t *Table) create(name string, byKey bool) *Config {
	allowed := t.o.AutoCreate() || (protocol.IsSystemGroup(name) && t.o.CreateSystem())
	if !allowed || !creatable(name) || (t.o.Reserved != nil && t.o.Reserved(name)) {
		return nil
	}
	t.mu.Lock()
	if c := t.names.Get(name); c != nil {
		t.mu.Unlock()
		return c
	}
	if err := t.Full(); err != nil {
		t.full.Failed(t.o.Logger, slog.LevelWarn, "no more consumer groups are created by use", "group", name,
			"err", err)
		t.mu.Unlock()
		return nil
	}
	c := protocol.NewSubscriptionGroupConfig(name)
	if byKey {
		c.SetOrderByKey()
	}
	t.putLocked(c)
	t.mu.Unlock()
	t.o.Logger.Info("consumer group created by its first use", "group", name, "orderly", byKey)
	t.changed(c)
	return c
}

// Full returns a *protocol.Error if the broker has so many consumer groups that no more are auto-created. Otherwise it
// returns nil.
func (t *Table) Full() error {
	if t.o.Limit == nil || t.names.Len() < t.o.Limit() {
		return nil
	}
	return protocol.Errorf(protocol.SubscriptionGroupNotExist,
		"the group does not exist and is not created, because the broker has %d consumer groups: "+
			"delete unused ones, create it with an administration tool, or raise autoCreateSubscriptionGroupLimit",
		t.names.Len())
}

func (t *Table) changed(c *Config) {
	if t.o.Changed != nil {
		t.o.Changed(c)
	}
}

// creatable reports whether the name is allowed for an auto-created consumer group.
func creatable(name string) bool {
	if len(name) <= protocol.MaxGroupLength {
		return protocol.CheckGroup(name) == nil
	}
	return len(name) <= maxAutoCreatedName && protocol.CheckTopic(protocol.RetryTopic(name)) == nil
}

// Update creates consumer groups or replaces their settings, and blocks until the changes are on disk and the slaves
// have them. The caller must have checked the names.
//
// If any settings are invalid, Update returns an error and changes nothing. If saving or replicating fails, it also
// returns an error. The changes are then in effect, but may be lost in a crash.
func (t *Table) Update(list ...*Config) error {
	list = slices.DeleteFunc(slices.Clone(list), func(c *Config) bool { return t.isLMQ(c.GroupName) })
	if len(list) == 0 {
		return nil
	}
	for _, c := range list {
		if err := checkSize(c); err != nil {
			return err
		}
	}
	next := make([]*Config, len(list))
	t.mu.Lock()
	for i, c := range list {
		next[i] = c.Clone()
		var err error
		if next[i].Attributes, err = applyAttributes(t.names.Get(c.GroupName), c.Attributes); err != nil {
			t.mu.Unlock()
			return &protocol.Error{Code: protocol.SystemError, Remark: err.Error()}
		}
	}
	var last uint64
	for _, c := range next {
		last = t.putLocked(c)
	}
	t.mu.Unlock()
	for _, c := range next {
		t.o.Logger.Info("consumer group changed by an administrator", "group", c.GroupName)
		t.changed(c)
	}
	return t.waitCommitted(last, "settings")
}

// checkSize returns an error if the settings of a consumer group ask for too many retry queues, or take more than
// maxConfigBytes as JSON.
func checkSize(c *Config) error {
	if c.RetryQueueNums > protocol.MaxQueues {
		return protocol.Errorf(protocol.InvalidParameter,
			"group %s: %d retry queues are too many, at most %d are allowed",
			c.GroupName, c.RetryQueueNums, protocol.MaxQueues)
	}
	if n := len(javajson.Marshal(c, javajson.Bare)); n > maxConfigBytes {
		return protocol.Errorf(protocol.InvalidParameter,
			"group %s: its settings have %d bytes, at most %d are allowed", c.GroupName, n, maxConfigBytes)
	}
	return nil
}

// Delete removes the settings of a consumer group. It returns false if the group does not exist. If auto-creation is
// on, the next heartbeat of a member creates the group again.
func (t *Table) Delete(name string) (bool, error) {
	t.mu.Lock()
	if t.names.Get(name) == nil {
		t.mu.Unlock()
		// An earlier call may have deleted the group in memory, but failed to write the deletion to disk. So write the
		// table before reporting success.
		return false, t.Flush()
	}
	n := t.deleteLocked(name)
	t.mu.Unlock()
	t.o.Logger.Info("consumer group deleted", "group", name)
	return true, t.waitCommitted(n, "deletion")
}

// putLocked stores the settings of a consumer group in memory and appends the change to the journal. It returns the
// sequence number of this change, with which the caller can wait until the change is on disk.
func (t *Table) putLocked(c *Config) uint64 {
	before := t.names.Get(c.GroupName)
	if before == nil {
		// Mark the group as not yet on disk, before lookups can find it.
		t.creationSeqs.Store(c.GroupName, notAppended)
	}
	t.names.Put(c.GroupName, c)
	if t.o.Replaced != nil {
		t.o.Replaced(before, c)
	}
	n := t.appendLocked(change{Group: c})
	if before == nil {
		t.creationSeqs.Store(c.GroupName, n)
	}
	return n
}

// deleteLocked removes a consumer group, and the list of topics that the group may not read. It returns the sequence
// number of this change in the journal, with which the caller can wait until the change is on disk.
func (t *Table) deleteLocked(name string) uint64 {
	t.names.Delete(name)
	t.creationSeqs.Delete(name)
	t.setForbiddenLocked(name, nil)
	return t.appendLocked(change{Deleted: name})
}

// appendLocked appends a change to the table's journal, and returns the change's sequence number. It also increases the
// table's version (RocketMQ's DataVersion).
func (t *Table) appendLocked(c change) uint64 { return t.stored.AppendLocked(c.At, t.o.Record) }

// waitCommitted blocks until change number n of the journal is on disk and the slaves have it. The parameter "what"
// names the change in error messages, for example "settings" or "deletion".
func (t *Table) waitCommitted(n uint64, what string) error {
	if err := t.stored.WaitDurable(n); err != nil {
		return fmt.Errorf("save the %s of a consumer group: %w", what, err)
	}
	if t.o.Committed == nil {
		return nil
	}
	return t.o.Committed()
}
