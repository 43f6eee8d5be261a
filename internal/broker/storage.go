// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/broker/consume/growth"
	"github.com/goddard-mq/goddard/internal/broker/consume/readers"
	"github.com/goddard-mq/goddard/internal/broker/deferred/relocate"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/brokername"
	"github.com/goddard-mq/goddard/internal/broker/state/inventory"
	"github.com/goddard-mq/goddard/internal/broker/table/retry"
	"github.com/goddard-mq/goddard/internal/broker/table/stats"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/retain"
	"github.com/goddard-mq/goddard/internal/broker/view/brokermetrics"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/undelete"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// lockDirectory locks the data directory. It must run before any state file, such as topics.json, is opened. The broker
// renames a state file that it finds damaged. Without the lock, it could rename a file that another running broker
// uses.
//
// It also wraps the file system d.FS, so that files which another program deletes can be put back.
func (b *Broker) lockDirectory(_ context.Context, d *Deps) (err error) {
	root := b.cfg.Load().Store.Root
	b.undelete = undelete.New(d.FS, b.log, root, "config")
	d.FS = b.undelete
	b.lock, err = store.Lock(d.FS, root)
	return err
}

// checkRoot refuses a log without the rest of its store. A slave with a fixed role may start so: it builds queues for
// all messages, and copies the tables from its master.
func (b *Broker) checkRoot(_ context.Context, d *Deps) error {
	cfg := b.cfg.Load()
	if cfg.Identity.Role == brokerconfig.Slave && !cfg.Replication.Controller {
		return nil
	}
	return store.CheckRoot(d.FS, &cfg.Store)
}

// openInventory checks the state files, such as topics.json, against their saved checksums (the inventory), and repairs
// damaged files. It then wraps the file system d.FS, so that each later write of a state file also updates its
// checksum.
func (b *Broker) openInventory(_ context.Context, d *Deps) (err error) {
	root := b.cfg.Load().Store.Root
	// Refuse a store that a newer release has written in an unknown format. This check comes first, because
	// state.OpenInventory may repair files, and such a store must stay unchanged.
	if _, err := dataformat.Read(inventory.View(d.FS, root), root); errors.Is(err, dataformat.ErrNewer) {
		return err
	}
	o := inventory.Options{
		Logger:       b.log,
		SettingsPath: b.cfg.Load().Identity.ChangesPath,
		UseEdits:     d.reopened != nil && d.reopened.UseEdits,
	}
	if b.inventory, err = state.OpenInventory(d.FS, root, o); err != nil {
		return err
	}
	d.FS = b.inventory
	return nil
}

// openTables opens the files in the config directory. They hold the settings of topics and consumer groups, the offsets
// of consumers, and the progress of delayed messages.
func (b *Broker) openTables(_ context.Context, d *Deps) error {
	cfg := b.cfg.Load()
	dir := filepath.Join(cfg.Store.Root, "config")
	if err := vfs.CreateDir(d.FS, dir); err != nil {
		return fmt.Errorf("create the config directory: %w", err)
	}
	for _, open := range []func(*Deps, string) error{b.openTopics, b.openGroups, b.openDelay, b.openOffsets} {
		if err := open(d, dir); err != nil {
			return err
		}
	}
	b.retries = &retry.Owners{Topics: b.topics, Groups: b.groups, Offsets: b.offsets}
	b.createTransactions(d.FS, filepath.Join(dir, "transactions.json"))
	b.createTimers(d)
	b.stats = stats.New(stats.Options{
		Cluster:  cfg.Identity.Cluster,
		Store:    b.storeTotals,
		Details:  cfg.Send.DetailStats,
		IsSystem: b.topics.IsSystem,
		Commits:  b.offsets.TakeAdvances,
	})
	b.state = state.New(state.Deps{
		MoveSettings: func() relocate.Settings {
			c := b.cfg.Load()
			return relocate.Settings{
				PropertyLimit:  c.Store.PropertyLimit(),
				TimersEnabled:  c.Timer.Enable,
				TimerPrecision: c.Timer.Precision,
			}
		},
		Moved:        func(first int64, count int) { b.windows.Moved(first, count) },
		Logger:       b.log,
		FS:           d.FS,
		Dir:          dir,
		Host:         b.storeHost(),
		Replica:      cfg.Identity.Role == brokerconfig.Slave,
		FixedRole:    !cfg.Replication.Controller,
		CopyPause:    d.timings().Copy,
		Topics:       b.topics,
		Groups:       b.groups,
		Modes:        b.modes,
		Members:      b.members,
		Locks:        b.locks,
		Offsets:      b.offsets,
		Delay:        b.delay,
		Timers:       b.timers,
		Transactions: b.transactions,
		LogFileBytes: cfg.Store.LogFileBytes,
		Format:       b.format,
		Inventory:    b.inventory,
		Refusal:      func() *protocol.Error { return b.role.Refusal() }, // The role is created later.
	})
	b.offsets.CheckDeleted(func(name string) (logEnd int64, queues int32, ok bool) {
		c := b.topics.Get(name)
		if c == nil {
			return 0, 0, false
		}
		return c.Since, c.ReadQueueNums, true
	})
	return nil
}

// addLocalTables registers callbacks with b.state for data that is not replicated to other brokers, such as the
// statistics. For example, when a topic is deleted, b.state calls a callback that removes the topic's statistics.
func (b *Broker) addLocalTables(context.Context, *Deps) error {
	b.readers = &readers.List{Topics: b.topics, Groups: b.groups, Clients: b.members, Offsets: b.offsets}
	lost := &brokermetrics.Unconsumed{
		Logger: b.log,
		Count:  b.metrics.Unconsumed,
		Groups: b.readers.GroupsWithOffsets,
		Next:   b.readers.Next,
		Delay:  b.delay.Offset,
	}
	b.state.Add(state.Component{
		Name: "held pulls",
		Wake: func(a store.Arrival) { b.pendingPulls.Arrived(a.Topic, a.QueueID, a.Next, a.TagsCode) },
	}, state.Component{
		Name:    "filters of groups",
		Files:   []string{"consumerFilter.json"},
		Derived: true,
		Close:   b.filters.Flush,
	}, b.retryComponent(), state.Component{
		Name: "statistics",
		Expired: func(removals []store.Removal, why store.Cause) {
			// An elected master reports the losses of its group. Other slaves and mirrors remove messages by themselves.
			if !b.role.FollowsKnownMaster() {
				lost.Removed(removals, why)
			}
		},
		Cleaned: lost.Report,
		RemoveTopic: func(name string) {
			// Skip lite topics. A lite topic has no counters to remove, because its messages are counted under its
			// parent topic. Trying to remove them anyway would search through all counters.
			if stats.CountedAs(name) == name {
				b.stats.RemoveTopic(name)
				b.metrics.RemoveTopic(name)
			}
		},
		RemoveGroup: func(name string, _ bool) {
			b.stats.RemoveGroup(name)
			b.metrics.Unconsumed.DeletePartialMatch(prometheus.Labels{"consumer_group": name})
		},
	})
	return nil
}

// openStore opens the message store.
func (b *Broker) openStore(ctx context.Context, d *Deps) (err error) {
	cfg := b.cfg.Load()
	tables := state.ForStore{State: b.state}
	b.redirector = &growth.Redirector{Topics: b.topics}
	deps := store.Deps{
		FS:         d.FS,
		Logger:     b.log,
		Clock:      d.Clock,
		Recovering: d.Recovering,
		Topics:     tables,
		State:      tables,
		Placer:     b.redirector,
		Tier:       b.tier,
		Hold:       b.holds,
		Segments:   b.tier.Segments,
		Format:     b.format,
		Turns:      b.tier.Segments.Turns(),
		Moved:      retain.Lookup{Segments: b.tier.Segments},
		DelayOf:    b.levels.DelayOf,
		FilterBits: b.filterBits,
	}
	if err := b.createRole(d, &deps); err != nil {
		return err
	}
	if b.store, err = store.Open(ctx, b.shares.StoreConfig(), deps); err != nil {
		return fmt.Errorf("open the store in %s: %w", cfg.Store.Root, err)
	}
	b.tier.SetStore(b.store)
	return b.role.LogOpened(b.store)
}

// startRole brings the broker's tables (topics, offsets and so on) up to date, by replaying the changes that are
// recorded in the log. It then starts the broker in its initial replication role, such as master or slave.
func (b *Broker) startRole(context.Context, *Deps) error {
	// b.state.Open replays the log, which may record that a deleted topic was created again. Consumer groups must read
	// the new topic from its start, so set a temporary hook that resets their offsets.
	//
	// Without the hook, the offsets would be reset only at the broker's next start (by b.offsets.CheckDeleted). The
	// groups would then receive again what they have consumed in the meantime.
	b.topics.SetHooks(topic.Hooks{
		Created: func(c *topic.Config) { b.offsets.TopicCreated(c.TopicName, c.ReadQueueNums) },
	})
	if err := b.state.Open(b.store); err != nil {
		return err
	}
	// The log has been replayed, so remove the hook set above. createParts later sets the hooks for normal operation.
	b.topics.SetHooks(topic.Hooks{})
	return b.role.Start()
}

// saveName records the broker's name in its store, for a later start without brokerName. In a group with controllers,
// the broker saves its name with its id, once they have admitted it.
func (b *Broker) saveName(_ context.Context, d *Deps) error {
	cfg := b.cfg.Load()
	if cfg.Replication.Controller {
		return nil
	}
	// A broker must start with a full disk, too.
	if err := brokername.Save(d.FS, cfg.Store.Root, cfg.Identity.Name, b.topics); err != nil {
		b.log.Warn("the broker may get another name at its next start: set brokerName", "err", err)
	}
	return nil
}

// filterBits returns the bit map of the SQL92 filters that match a message. It returns nil if enableCalcFilterBitMap is
// off. The result may use the memory of dst.
func (b *Broker) filterBits(dst []byte, topic string, properties []byte) []byte {
	if !b.cfg.Load().Filter.Bits {
		return nil
	}
	return b.filters.Bits(dst, topic, properties)
}

// close saves the broker's state (topics, offsets and so on), and closes the store and the other components. It skips
// components that were never opened. It releases the lock of the data directory last.
func (b *Broker) close() error {
	b.shares.Close()
	b.background.Stop()
	if b.undelete != nil {
		defer b.undelete.Close()
		b.undelete.Check() // This is the last chance for the files that were deleted since the previous check.
	}
	if pops := b.Pop(); pops != nil {
		defer pops.Close()()
	}
	var errs []error
	closed := func(what string, err error) {
		if err != nil {
			errs = append(errs, fmt.Errorf("close %s: %w", what, err))
		}
	}
	for _, client := range []*remoting.Client{b.client, b.registrations} {
		if client != nil {
			_ = client.Close()
		}
	}
	if b.state != nil {
		errs = append(errs, b.state.Close())
	}
	if b.groups != nil {
		closed("consumer groups", b.groups.Close())
	}
	if b.topics != nil {
		closed("topics", b.topics.Close())
	}
	if b.store != nil {
		err := b.store.Close()
		if err == nil {
			err = b.role.Closed()
		}
		closed("the store", err)
	}
	if b.inventory != nil {
		b.inventory.Close()
	}
	if b.lock != nil {
		closed("the lock of the data directory", b.lock.Close())
	}
	return errors.Join(errs...)
}

// core returns the parts that most services and handlers use. The store must be open.
func (b *Broker) core() state.Core { return b.state.Core(b.store) }
