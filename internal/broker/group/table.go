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

	"github.com/goddard-mq/goddard/internal/broker/nametable"
	"github.com/goddard-mq/goddard/internal/broker/versioned"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Config holds the settings of a group. It is shared and must not be modified.
type Config = protocol.SubscriptionGroupConfig

// maxAutoCreated is the maximum length of the name of a group that is created by use. Other clients allow up to 255
// characters, but the names of the retry and dead-letter topics must not be longer than that.
const maxAutoCreated = protocol.MaxRetryTopicLength - len(protocol.RetryPrefix)

// maxConfigBytes is the maximum size of the settings of a group, as JSON. Slaves have to copy them.
const maxConfigBytes = 64 << 10

// Options of a Table. Functions are called at each use.
type Options struct {
	FS           vfs.FS // nil: vfs.OS
	Path         string // of subscriptionGroup.json; its directory exists
	Logger       *slog.Logger
	AutoCreate   func() bool      // groups are created by use (autoCreateSubscriptionGroup)
	Limit        func() int       // maximum number of groups for AutoCreate (autoCreateSubscriptionGroupLimit); nil: no limit
	CreateSystem func() bool      // system groups are created by use even without AutoCreate (enableCreateSysGroup)
	LMQ          bool             // LMQ groups exist without being created (enableLmq)
	Now          func() time.Time // nil: time.Now

	// Record is called with each change, for Apply at the slaves, in the order of the changes. It must neither block nor use the table.
	// Committed blocks until the slaves have all recorded changes. Both may be nil.
	Record    func(change []byte)
	Committed func() error

	// Changed, if set, is called after a group was created or its settings were changed. It must not block.
	Changed func(c *Config)
}

// Table holds the settings of the consumer groups of a broker. All methods may be called concurrently. Lookups take no lock
// and do not allocate, unless they create a group.
type Table struct {
	versioned.View[Config]

	o      Options
	names  *nametable.Table[Config]
	stored *versioned.Table[Config] // the version, the state file and the journal

	mu        vsync.Mutex                        // serializes changes
	forbidden *nametable.Table[map[string]int32] // forbidden operations by group and topic, as bits; the maps are never modified
	full      faultlog.Fault                     // no more groups are created by use
}

// Open reads the groups from o.Path and adds missing predefined groups. The caller closes the table.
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
	t.View = t.stored
	if err := t.load(); err != nil {
		return nil, err
	}
	return t, nil
}

// predefined lists groups that exist on each broker.
var predefined = []string{
	protocol.GroupTools, protocol.GroupFilterServer, protocol.GroupSelfTestConsumer, protocol.GroupONSProxy,
	protocol.GroupONSPull, protocol.GroupONSPermission, protocol.GroupONSOwner, protocol.GroupSysTrans,
}

func (t *Table) addPredefined() (added bool) {
	for _, name := range predefined {
		if _, made := t.names.GetOrPut(name, func() *Config { return protocol.NewSubscriptionGroupConfig(name) }); made {
			added = true
		}
	}
	return added
}

// Get returns the settings of a group, or nil if it does not exist. It never creates a group.
func (t *Table) Get(name string) *Config {
	if t.isLMQ(name) {
		return protocol.NewSubscriptionGroupConfig(name)
	}
	return t.names.Get(name)
}

// Exists reports whether a group exists.
func (t *Table) Exists(name string) bool { return t.Get(name) != nil }

// GetBytes is like Get, without allocating a string.
func (t *Table) GetBytes(name []byte) *Config {
	if t.o.LMQ && bytes.HasPrefix(name, []byte(protocol.LMQPrefix)) {
		return t.Get(string(name))
	}
	return t.names.GetBytes(name)
}

// isLMQ reports whether a name is that of an LMQ group. These groups have the default settings, are not listed, and
// cannot be changed (RocketMQ: LmqSubscriptionGroupManager).
func (t *Table) isLMQ(name string) bool {
	return t.o.LMQ && protocol.IsLMQ(name) && nametable.ValidGroup(name)
}

// Find returns the settings of a group. If the group is missing and groups are created by use, Find creates it with default
// settings. It returns nil if there is no such group. It does not wait for the disk, see Flush (RocketMQ:
// findSubscriptionGroupConfig).
func (t *Table) Find(name string) *Config {
	if c := t.Get(name); c != nil {
		return c
	}
	return t.create(name)
}

// FindFor is like Find, but creates no group for a client that has closed its connection: the group may have been deleted after that. It does
// not allocate a string for existing groups.
func (t *Table) FindFor(client Asker, name []byte) *Config {
	if c := t.GetBytes(name); c != nil {
		return c
	}
	if client.PeerClosed() { // checked after the look-up, so that a group deleted after the close is never created again
		return nil
	}
	return t.create(string(name))
}

func (t *Table) create(name string) *Config {
	byUse := t.o.AutoCreate() || protocol.IsSystemGroup(name) && t.o.CreateSystem()
	if !byUse || !creatable(name) {
		return nil
	}
	t.mu.Lock()
	if c := t.names.Get(name); c != nil {
		t.mu.Unlock()
		return c
	}
	if err := t.Full(); err != nil {
		t.full.Failed(t.o.Logger, slog.LevelWarn, "no more consumer groups are created by use", "group", name, "err", err)
		t.mu.Unlock()
		return nil
	}
	c := protocol.NewSubscriptionGroupConfig(name)
	t.putLocked(c)
	t.mu.Unlock()
	t.o.Logger.Info("consumer group created by its first use", "group", name)
	t.changed(c)
	return c
}

// Full returns a *protocol.Error if the broker has the maximum number of groups that are created by use, else nil.
func (t *Table) Full() error {
	if t.o.Limit == nil || t.names.Len() < t.o.Limit() {
		return nil
	}
	return protocol.Errorf(protocol.SubscriptionGroupNotExist, "the group does not exist and is not created, because the broker has %d consumer groups: "+
		"delete unused ones, create it with an administration tool, or raise autoCreateSubscriptionGroupLimit", t.names.Len())
}

func (t *Table) changed(c *Config) {
	if t.o.Changed != nil {
		t.o.Changed(c)
	}
}

// creatable reports whether a group of that name can be created by use.
func creatable(name string) bool {
	if len(name) <= protocol.MaxGroupLength {
		return protocol.CheckGroup(name) == nil
	}
	return len(name) <= maxAutoCreated && protocol.CheckTopic(protocol.RetryTopic(name)) == nil
}

// Update creates groups or replaces their settings. The caller has checked the names. If the error is a *protocol.Error,
// nothing has changed; otherwise the changes are effective but may be lost in a crash.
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
	return t.settle(last, "settings")
}

// checkSize returns an error for settings that exceed a limit.
func checkSize(c *Config) error {
	if c.RetryQueueNums > protocol.MaxQueues {
		return protocol.Errorf(protocol.InvalidParameter, "group %s: %d retry queues are too many, at most %d are allowed",
			c.GroupName, c.RetryQueueNums, protocol.MaxQueues)
	}
	if n := len(javajson.Marshal(c, javajson.Bare)); n > maxConfigBytes {
		return protocol.Errorf(protocol.InvalidParameter, "group %s: its settings have %d bytes, at most %d are allowed", c.GroupName, n, maxConfigBytes)
	}
	return nil
}

// Delete removes the settings of a group. It returns false if the group does not exist. If groups are created by use, the
// next heartbeat of a member creates the group again.
func (t *Table) Delete(name string) (bool, error) {
	t.mu.Lock()
	if t.names.Get(name) == nil {
		t.mu.Unlock()
		return false, t.Flush() // this may repeat a deletion that could not be written
	}
	n := t.deleteLocked(name)
	t.mu.Unlock()
	t.o.Logger.Info("consumer group deleted", "group", name)
	return true, t.settle(n, "deletion")
}

// putLocked stores a group and advances the version. It returns the number of the change in the journal.
func (t *Table) putLocked(c *Config) uint64 {
	t.names.Put(c.GroupName, c)
	return t.appendLocked(change{Group: c})
}

// deleteLocked removes a group with its forbidden topics. It returns the number of the change in the journal.
func (t *Table) deleteLocked(name string) uint64 {
	t.names.Delete(name)
	t.setForbiddenLocked(name, nil)
	return t.appendLocked(change{Deleted: name})
}

// appendLocked advances the version, and adds a change to the journal. It returns the number of the change there.
func (t *Table) appendLocked(c change) uint64 { return t.stored.AppendLocked(c.at, t.o.Record) }

// settle blocks until change n is on disk, and the slaves have it.
func (t *Table) settle(n uint64, what string) error {
	if err := t.stored.WaitDurable(n); err != nil {
		return fmt.Errorf("save the %s of a consumer group: %w", what, err)
	}
	if t.o.Committed == nil {
		return nil
	}
	return t.o.Committed()
}
