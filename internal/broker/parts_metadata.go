// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file creates the parts that follow the metadata of the cluster and the settings of the master.

package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/broker/handler/admin"
	"github.com/goddard-mq/goddard/internal/broker/replica/datasettings"
	"github.com/goddard-mq/goddard/internal/broker/replica/metasync"
	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// inheritSettings applies the settings that are saved with the data, before anything uses them.
func (b *Broker) inheritSettings(ctx context.Context, d *Deps) error {
	cfg := b.cfg.Load()
	deps := datasettings.Deps[Config]{
		Format: b.format,
		Logger: b.log, FS: d.FS, Root: cfg.Store.Root, Config: b.cfg, Defaults: new(DefaultConfig()),
		Chosen: slices.Concat(d.Pinned, d.InFile), Reopened: d.reopened != nil, Decides: cfg.Identity.Role != brokerconfig.Slave,
		Unset: b.unsetAtStart,
		Apply: func(keys []string) error {
			if !b.state.Leads() { // The values come from the master, which shows those that it has accepted.
				b.losses.keeper.Accept(keys)
			}
			return b.applySettings(keys)
		},
		Mirrors: b.mirrors, Leads: func() bool { return b.state.Leads() },
		Announce: func() {
			b.state.Term().Write(statelog.Settings, nil)
			b.store.Commit()
		},
		Members: func() (calls []datasettings.Call, err error) {
			members, err := b.otherMembers()
			for _, m := range members {
				calls = append(calls, func(ctx context.Context, timeout time.Duration, req *remoting.Command) (*remoting.Command, error) {
					return b.client.Download(ctx, m.Addr, req, timeout)
				})
			}
			return calls, err
		},
	}
	if d.Mirror != nil {
		deps.Seed = d.Mirror.Settings
	} else if b.beginsWithNamespaces(ctx, d) {
		deps.Seed = map[string]string{namespace.Setting: "true"}
	}
	if path := cfg.Identity.ChangesPath; path != "" {
		changes, _ := config.LoadChanges(d.FS, path) // whoever has loaded the settings has reported a damaged file
		for _, change := range changes.Settings {
			deps.Chosen = append(deps.Chosen, change.Key)
			if change.Key == config.DefaultsKey && change.Value != config.SafeDefaults {
				b.discardChosenDefaults(d.FS, path)
			}
		}
	}
	b.inherited = datasettings.Open(deps)
	return nil
}

// discardChosenDefaults replaces a saved choice of RocketMQ's defaults. It has no effect here, but after a downgrade it
// would remove the unread messages that this broker keeps.
func (b *Broker) discardChosenDefaults(fsys vfs.FS, path string) {
	b.log.Warn("the saved choice of RocketMQ's defaults no longer applies: see docs/rocketmq/defaults.md")
	if err := config.SaveChanges(fsys, path, []config.KV{{Key: config.DefaultsKey, Value: config.SafeDefaults}}); err != nil {
		b.log.Error("cannot discard that choice", "err", err)
	}
}

// reopenForSettings returns a *role.ReopenError when an inherited setting needs that, or nil when ctx ends.
func (b *Broker) reopenForSettings(ctx context.Context) error {
	if key := b.inherited.AwaitReopen(ctx); key != "" {
		return &role.ReopenError{Reason: "it inherits " + key + " from its master"}
	}
	return nil
}

// ChangeSettings changes settings of the running broker that its configuration file or environment changed. Those that are read at the
// start take effect after a restart.
func (b *Broker) ChangeSettings(changes []config.KV) error {
	return b.settings.Reload(changes)
}

// DisownSettings is called after settings were removed from the configuration file, and have returned to their defaults.
func (b *Broker) DisownSettings(keys []string) { b.inherited.Disown(keys, nil) }

// followSettings applies the shared settings that have changed while the broker did not run, before anything uses them.
func (b *Broker) followSettings(_ context.Context, d *Deps) error {
	cfg := b.cfg.Load()
	b.sharing = &admin.Sharing{Group: cfg.Identity.Name, Store: d.Metadata, Running: b.background.Context, Settings: metasync.NewSettings(metasync.SettingsDeps{
		Logger: b.log, Store: d.Metadata, Cluster: cfg.Identity.Cluster, Group: cfg.Identity.Name, Controlled: cfg.Replication.Controller,
		FS: d.FS, ChangesPath: cfg.Identity.ChangesPath, Pinned: d.Pinned,
		Refused:  func(key string) bool { return key == config.DefaultsKey || admin.CheckSetting(b.cfg, key) != nil },
		Original: d.originalValues,
		Discarded: func(keys []string) {
			if b.inherited == nil {
				b.unsetAtStart = keys
				return
			}
			b.inherited.Disown(keys, slices.Concat(d.Pinned, d.InFile))
		},
	})}
	err := b.sharing.Settings.Follow(func(changes []config.KV) []string {
		return admin.SetEach(changes, func(kv config.KV) error {
			b.losses.decidedAtStart = append(b.losses.decidedAtStart, kv.Key)
			return b.cfg.Update(func(c *Config) error {
				_, err := config.Set(c, kv.Key, kv.Value)
				return err
			})
		})
	})
	if err != nil {
		b.log.Error("cannot save the settings of the cluster, retrying", "err", err)
	}
	return nil
}

// originalValues returns the values that settings have without the changes by requests. It leaves out unknown keys.
func (d *Deps) originalValues(keys []string) (values []config.KV, err error) {
	original := new(DefaultConfig())
	if d.Original != nil {
		original, err = d.Original()
	}
	if err != nil {
		return nil, fmt.Errorf("read the server's configuration: %w", err)
	}
	for _, key := range keys {
		if value, known := config.Get(original, key); known {
			values = append(values, config.KV{Key: key, Value: value})
		}
	}
	return values, nil
}

// openAgreements adds the replicated table whose task compares the topics and groups of a master with the metadata.
func (b *Broker) openAgreements(_ context.Context, d *Deps) error {
	cfg := b.cfg.Load()
	agreed := metasync.OpenAgreements(b.mapDeps(d), b.state.AllowJournal)
	messages := metasyncLog{b.store, b.state}
	b.sharing.Master = metasync.NewMaster(metasync.Deps{
		Logger: b.log, Store: d.Metadata, Cluster: cfg.Identity.Cluster, Group: cfg.Identity.Name, Controlled: cfg.Replication.Controller,
		Topics: b.topics, Groups: b.groups, Agreements: agreed, Log: messages, Import: b.sharing.Settings.Import,
		Admit: b.limits.Admit,
		Save: func() error {
			if !b.state.Replayed() {
				return errors.Join(b.topics.Flush(), b.groups.Flush(), agreed.Flush())
			}
			if b.state.WaitCommitted() == nil {
				return nil
			}
			return messages.WaitCommitted() // the slaves may have been late only
		},
		RemoveTopics: func(names []string) error { return b.newRemovals().RemoveTopics(names...) },
		RemoveGroup:  func(name string, offsets bool) error { return b.newRemovals().RemoveGroup(name, offsets) },
	})
	c := agreed.Component()
	c.Lead = b.sharing.Master.Lead
	c.Run = b.sharing.Master.Run
	b.state.Add(c, b.inherited.Component())
	return nil
}

// metasyncLog implements metasync.Log.
type metasyncLog struct {
	*store.Store
	state *state.State
}

// WaitCommitted implements metasync.Log.
func (l metasyncLog) WaitCommitted() error {
	committed := make(chan error, 1)
	l.state.Barrier(func(err error) { committed <- err })
	return <-committed
}

// HideBefore also reaches the messages that tables keep outside the log.
func (l metasyncLog) HideBefore(topic string, physicalOffset int64) {
	l.Store.HideBefore(topic, physicalOffset)
	l.state.RemoveBefore(topic, physicalOffset)
}
