// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file connects package namespace with the broker.

package broker

import (
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/access/quota"
	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/broker/replica/isolation"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/binding"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/namespaceusage"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// newNamespaceEdge returns what translates the requests to this broker.
func (b *Broker) newNamespaceEdge() *namespace.Edge {
	return &namespace.Edge{
		Mode:        b.NamespaceMode,
		RetryGroups: func(topic string) []string { return b.retries.GroupsOf(topic) },
		Bind:        func(name, topic string, creates bool) error { return b.bindings.Claim(name, topic, creates) },
		Logger:      b.log,
	}
}

// createBindings creates the table that binds topics to namespaces while these are off.
func (b *Broker) createBindings(context.Context, *Deps) error {
	b.bindings = binding.New(binding.Deps{State: b.state, Learnt: b.learnt, Topics: b.topics, Mode: b.NamespaceMode})
	return nil
}

// createBudget creates the parts that measure the namespaces, and limit their stored bytes.
func (b *Broker) createBudget(_ context.Context, d *Deps) error {
	meter := namespaceusage.NewMeter(namespaceusage.Sources{
		Store:        b.store,
		Topics:       b.topics,
		Retries:      b.retries,
		Tiers:        b.tier,
		Delay:        b.delay,
		Timers:       b.timers,
		Transactions: b.transactions,
		Stats:        b.stats,
	})
	b.budget = &namespaceusage.Budget{Meter: meter, Limits: b.limits, Peers: b.peers(d)}
	b.state.Add(state.Component{
		Name:          "limits of stored bytes",
		Run:           b.budget.Run,
		QueuesRemoved: func(topics []string) { b.budget.Removed(topics...) },
	})
	return nil
}

// NamespaceMode returns how the broker treats a client that names a namespace. It does not block.
func (b *Broker) NamespaceMode() namespace.Mode { return b.isolation.Mode() }

// beginsWithNamespaces reports whether a new broker without controllers turns namespaces on: it begins a new
// installation, or joins one that has them. Other brokers may have data without namespaces, so no answer means no.
func (b *Broker) beginsWithNamespaces(ctx context.Context, d *Deps) bool {
	cfg := b.cfg.Load()
	switch {
	case !d.MayGetNamespaces, d.reopened != nil:
		return false
	case d.Alone && cfg.Identity.Role != brokerconfig.Slave:
		return true
	case d.Alone, len(cfg.Names.Addrs) == 0:
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, formatTimeout)
	defer cancel()
	client, nameServers := b.earlyClient(d)
	defer func() { _ = client.Close() }()
	resp, err := nameServers.Call(ctx, namespace.Query(cfg.Identity.Cluster))
	return err == nil && resp.Fields.Text(namespace.QueryField) == "true"
}

func (b *Broker) createIsolation(context.Context, *Deps) error {
	b.isolation = isolation.New(isolation.Deps{
		Logger:     b.log,
		Shared:     b.sharing.Settings,
		Enabled:    func() bool { return b.cfg.Load().Topics.Namespaces },
		Reported:   b.registrar.ClusterHasNamespaces,
		Unfinished: func() bool { return b.upgrade.Unfinished(dataformat.Full) },
		MayShare:   func() bool { return b.format.Finished() >= dataformat.Full && !b.mirrors() },
		Refresh: func() {
			b.registrar.Refresh()
			b.upgrade.Wake()
		},
	})
	return nil
}

// checkUpgradeFor returns an error if a setting would turn namespaces on while a Java broker can still become
// the master, which would mix them. A master also raises the data format, so that no such server can join afterwards.
// checkUpgradeFor may block.
func (b *Broker) checkUpgradeFor(setting config.KV) error {
	if setting.Key != namespace.Setting {
		return nil
	}
	next := *b.cfg.Load()
	wasEnabled := next.Topics.Namespaces
	_, _ = config.Set(&next, setting.Key, setting.Value) // the caller reports an invalid value
	if wasEnabled || !next.Topics.Namespaces {
		return nil
	}
	if err := b.requireFinished(dataformat.Full); err != nil {
		return protocol.Errorf(protocol.IllegalOperation,
			"cannot set %s=true, because a Java broker would mix the namespaces: %v", namespace.Setting, err)
	}
	return nil
}

// checkQuota returns an error if a quota would not have its effect. It may block.
func (b *Broker) checkQuota(c *quota.Change) error {
	switch {
	case c.Kind == quota.Group && c.Messages != nil && *c.Messages > 0:
		return b.members.CheckUncoordinated(c.Name, "a quota")
	case c.Kind == quota.Namespace:
		if err := b.requireFinishedForMetadata(dataformat.V11); err != nil {
			return protocol.Errorf(protocol.IllegalOperation, "cannot set the quota of a namespace: %v", err)
		}
	}
	return nil
}

// requireFinishedForMetadata is requireFinished for a change of the metadata. A slave with metadata of its own learns late that
// the upgrade is finished. It accepts the change, because tools send it to the masters first.
func (b *Broker) requireFinishedForMetadata(format int) error {
	if !b.role.IsMaster() && !b.limits.Store.Shared() {
		return nil
	}
	return b.requireFinished(format)
}

// requireFinished returns an error unless the upgrade to a data format is finished. A master also raises its format.
// It may block.
func (b *Broker) requireFinished(format int) error {
	if b.format.Finished() < format {
		b.upgrade.Status(b.background.Context()) // learns whether the controllers have just finished the upgrade
	}
	switch {
	case b.format.Finished() < format:
		return dataformat.ErrNotFinished
	case b.state.Term().Refusal() == nil && !b.mirrors():
		return b.format.Require(format)
	}
	return nil
}

// EarlyNamespacesWait is the pause before each check of warnOfEarlyNamespaces. A cluster that is made from existing data
// needs some of this time to take over the finished upgrade of that data.
const EarlyNamespacesWait = time.Minute

// warnOfEarlyNamespaces logs one warning if the broker has started with namespaces before the upgrade is finished.
// checkUpgradeFor does not see the settings of the start. It blocks until the state of the upgrade is known, or until
// ctx ends.
func (b *Broker) warnOfEarlyNamespaces(ctx context.Context) error {
	early := func() bool { return b.cfg.Load().Topics.Namespaces && b.format.Finished() < dataformat.Full }
	for early() && sleep.For(ctx, EarlyNamespacesWait) {
		if early() && b.upgrade.Unfinished(dataformat.Full) {
			b.log.Warn("namespaces are enabled before the upgrade is finished, so clients that name a namespace " +
				"are refused: upgrade all servers and run 'goddard cluster upgrade finish', " +
				"or start without " + namespace.Setting + "=true")
			break
		}
	}
	return nil
}
