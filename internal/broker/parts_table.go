// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file creates the parts of the family table, and connects their callbacks.

package broker

import (
	"context"
	"path/filepath"
	"runtime"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/broker/consume/longpoll"
	"github.com/goddard-mq/goddard/internal/broker/handler/clients"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/namespacelimit"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/wire/filter"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// createClientTables creates the tables that describe connected clients. These tables exist only in memory.
func (b *Broker) createClientTables(context.Context, *Deps) error {
	b.members = group.NewMembers(group.MembersOptions{
		Logger:   b.log,
		Expiry:   func() time.Duration { return b.cfg.Load().Clients.ChannelExpiry },
		RealTime: func() bool { return b.cfg.Load().Groups.RealTimeNotify },
		MaxSize:  func() int { return b.shares.Part.Table(clients.MaxMembersSize) },
	})
	b.locks = group.NewLocks(func() time.Duration { return b.cfg.Load().Groups.LockLife })
	b.pendingPulls = longpoll.New(longpoll.Config{
		Capacity:    func() int { return b.cfg.Load().Pools.PullCapacity },
		Workers:     b.cfg.Load().Pools.PullWorkers,
		SlowWorkers: max(runtime.GOMAXPROCS(0)/2, 1), // slow pulls evaluate filters, so they are CPU-bound
	})
	return nil
}

// topicsChanged informs the other parts of the broker that topics were created, changed or deleted.
func (b *Broker) topicsChanged(names []string) {
	b.registrar.TopicsChanged(names)
	b.sharing.Changed(metadata.Topics, names...)
	b.losses.queues.Changed(names...)
	for _, name := range names {
		b.windows.Changed(name)
		b.growth.Changed(name)
		if b.topics.Get(name) == nil {
			b.wakeConsumers(name) // waiting consumers get the error that the topic does not exist
		}
	}
}

// retryComponent returns the owners of retry topics as a stateful part. They are stored with the topics.
func (b *Broker) retryComponent() state.Component {
	report := func(err error) {
		if err != nil {
			b.log.Error("cannot save the owner of a retry topic; the change is saved with the next change of a topic", "err", err)
		}
	}
	clears := func() bool { return b.cfg.Load().Topics.ClearRetryOnDelete }
	unregister := b.gate.Guard.AddRetryTopics(b.retries)
	return state.Component{
		Name:  "retry topics",
		Lead:  func() error { report(b.retries.RecordAll()); return nil },
		Close: func() error { unregister(); return nil },
		Dependents: func(d *state.Deletion) (names []string) {
			// A group with members keeps its retry topics, because their next heartbeat creates the group again.
			if d.Progress && b.members.Consumers(d.Group) == nil {
				return b.retries.OfGroup(d.Group)
			}
			if clears() {
				for _, name := range d.Topics {
					names = append(names, b.retries.OfTopic(name)...)
				}
			}
			return names
		},
		RemoveTopic: func(name string) {
			if b.state.Leads() && clears() {
				report(b.retries.TopicDeleted(name))
			}
		},
		RemoveGroup: func(name string, progress bool) {
			if b.state.Leads() && b.members.Consumers(name) == nil {
				report(b.retries.GroupDeleted(name, progress))
			}
		},
	}
}

// openTopics opens the table with the settings of topics.
func (b *Broker) openTopics(d *Deps, dir string) (err error) {
	cfg := b.cfg.Load()
	b.topics, err = topic.Open(topic.Options{
		FS:      d.FS,
		Path:    filepath.Join(dir, "topics.json"),
		Now:     d.Clock.Now,
		Logger:  b.log,
		Cluster: cfg.Identity.Cluster,
		Broker:  cfg.Identity.Name,
		System: topic.System{
			Template:       cfg.Topics.AutoCreate,
			TemplateQueues: cfg.Topics.DefaultQueues,
			ClusterTopic:   cfg.Topics.ClusterTopic,
			BrokerTopic:    cfg.Topics.BrokerTopic,
			TraceTopic:     cfg.Topics.EnabledTraceTopic(),
			ReviveQueues:   cfg.Topics.ReviveQueues,
			TimerWheel:     cfg.Timer.Enable,
		},
		AutoCreate: func() bool { return b.cfg.Load().Topics.AutoCreate },
		Limit:      func() int { return b.cfg.Load().Topics.AutoCreateLimit },
		AllowMixed: func() bool { return b.cfg.Load().Topics.MixedMessageType },
		Known: func(name string) (*protocol.TopicConfig, error) {
			if err := b.limits.CheckAutoCreation(name); err != nil {
				return nil, err
			}
			return b.sharing.Master.KnownTopic(name, b.view.HasOrderlyGroup)
		},
		Admit: func(c *protocol.TopicConfig) error {
			_, err := b.limits.Check(namespacelimit.Placed{Group: cfg.Identity.Name, Config: c})
			return err
		},
		AllowNumbers: func() error {
			if err := b.requireFinished(dataformat.Full); err != nil {
				return protocol.Errorf(protocol.IllegalOperation, "%v: %v", protocol.ErrNumbersUpgrade, err)
			}
			return nil
		},
		LMQ: cfg.Store.LMQ.Enable,
	})
	b.limits = &namespacelimit.Limiter{
		Store:      d.Metadata,
		Topics:     b.topics,
		Cluster:    cfg.Identity.Cluster,
		Group:      cfg.Identity.Name,
		Controlled: cfg.Replication.Controller,
	}
	return err
}

// openGroups loads the data of consumer groups: their settings, their filters, and whether they consume by pull or by
// POP. The topic table must be open already.
func (b *Broker) openGroups(d *Deps, dir string) (err error) {
	cfg := b.cfg.Load()
	b.groups, err = group.Open(group.Options{
		FS:           d.FS,
		Path:         filepath.Join(dir, "subscriptionGroup.json"),
		Now:          d.Clock.Now,
		Logger:       b.log,
		AutoCreate:   func() bool { return b.cfg.Load().Groups.AutoCreate },
		Limit:        func() int { return b.cfg.Load().Groups.AutoCreateLimit },
		Reserved:     func(name string) bool { return b.reservedForLane(name) || b.limits.CheckAutoCreation(name) != nil },
		CreateSystem: func() bool { return b.cfg.Load().Groups.CreateSystem },
		LMQ:          cfg.Store.LMQ.Enable,
		Record:       func(change []byte) { b.state.Term().Write(statelog.Group, change) },
		Committed:    func() error { return b.state.WaitCommitted() },
		Replaced:     b.groupReplaced,
		Changed: func(c *group.Config) {
			b.sharing.Changed(metadata.Groups, c.GroupName)
			if b.role.IsMaster() { // a slave gets the retry topic from its master
				state.EnsureRetryTopic(b.topics, c)
				b.pop.GroupChanged(c.GroupName)
				b.canary.GroupChanged(c)
				b.lite.CheckBinding(c)
			}
		},
	})
	if err != nil {
		return err
	}
	// Recovery of the log ignores messages whose topic does not exist. The log may hold retries for a retry topic that
	// is missing from topics.json, so create the retry topics of all groups now, before recovery. A slave skips this
	// step, because it gets its topics from the master.
	if cfg.Identity.Role != brokerconfig.Slave {
		state.EnsureRetryTopics(b.topics, b.groups)
	}
	if b.modes, err = group.OpenModes(d.FS, filepath.Join(dir, "messageRequestMode.json"), b.log); err != nil {
		return err
	}
	b.expressions = filter.NewCache(filter.DefaultCacheEntries, filter.DefaultCacheBytes)
	b.filters = group.OpenFilters(group.FiltersOptions{
		FS:        d.FS,
		Path:      filepath.Join(dir, "consumerFilter.json"),
		Now:       d.Clock.Now,
		Logger:    b.log,
		Compile:   b.expressions.Compile,
		Consumers: b.members.Consumers,
		Keep:      func() time.Duration { return b.cfg.Load().Filter.Keep },
		Bloom:     filter.NewBloom(int(cfg.Filter.BloomErrors), int(cfg.Filter.BloomGroups)),
		// b.store is still nil here. That is safe, because LogEnd is called only for the heartbeats of clients, which
		// arrive after the store has been opened.
		LogEnd: func() int64 { return b.store.Info().LogMax },
	})
	return nil
}

// openOffsets opens the committed offsets of consumer groups in the config directory.
func (b *Broker) openOffsets(d *Deps, dir string) (err error) {
	lmq := b.cfg.Load().Store.LMQ.Enable
	path, before := filepath.Join(dir, "consumerOffset.json"), filepath.Join(dir, "lmqConsumerOffset.json")
	if lmq { // with LMQ enabled, use lmqConsumerOffset.json, as a Java broker does
		path, before = before, path
	}
	b.offsets, err = offset.Open(offset.Options{
		FS:           d.FS,
		Path:         path,
		Now:          d.Clock.Now,
		Before:       before,
		LMQ:          lmq,
		Logger:       b.log,
		Sync:         func() error { return b.state.Sync() },
		Recorded:     func() bool { return b.state.Recording() },
		LogOffset:    func() int64 { return b.state.LogOffset() },
		Exists:       func(topic, group string) bool { return b.topics.Exists(topic) && b.hasProgress(group) },
		AllowJournal: func() error { return b.state.AllowJournal() },
		ReadsLite: func(group string) bool {
			g := b.groups.Get(group)
			return g != nil && g.LiteParent() != ""
		},
		Since: func(topic string) int64 {
			if c := b.topics.Get(topic); c != nil {
				return c.Since
			}
			return 0
		},
		FlushInterval: func() time.Duration { return b.cfg.Load().Offsets.FlushInterval },
		VersionStep:   func() int64 { return b.cfg.Load().Offsets.VersionStep },
	})
	return err
}
