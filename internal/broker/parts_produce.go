// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file creates the parts of the family produce.

package broker

import (
	"context"
	"path/filepath"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/broker/deferred/delay"
	"github.com/goddard-mq/goddard/internal/broker/produce"
	"github.com/goddard-mq/goddard/internal/broker/produce/dedup"
	"github.com/goddard-mq/goddard/internal/broker/produce/producers"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// newWindows returns the windows of the topics. clock is that of the store, or nil.
func (b *Broker) newWindows(clock store.Clock) *dedup.Windows {
	return dedup.New(dedup.Deps{
		Logger: b.log, Store: b.store, Topics: b.topics, Now: clock.Now, IsMaster: b.role.IsMaster, Pending: b.transactions.IsPending,
		Limit: func() int { return b.shares.Load().Send.DedupIDs },
	})
}

// createProducers adds the table of idempotent producers to the state.
func (b *Broker) createProducers(_ context.Context, d *Deps) error {
	const file = "producers.json"
	t := producers.New(producers.Deps{
		Logger:   b.log,
		FS:       d.FS,
		Path:     filepath.Join(b.cfg.Load().Store.Root, "config", file),
		Format:   b.format,
		Log:      b.store,
		Recorder: b.state,
		Clock:    d.Clock,
	})
	b.producers = t
	b.state.Add(state.Component{
		Name:     "idempotent producers",
		Kind:     "producers",
		Page:     t.Page,
		Restore:  t.Restore,
		Files:    []string{file},
		Derived:  true,
		Open:     t.Open,
		Replayed: t.Add,
		Flush:    t.Flush,
		Close:    t.Close,
		Cut:      t.Cut,
		Lead:     t.Lead,
		Run:      t.Run,
		Arrived:  t.Arrived,
		Cleaned:  t.Cleaned,
		Backup: func(to *state.Backup) {
			if content := t.File(); content != nil {
				to.Files[file] = content
			}
		},
	})
	return nil
}

func (b *Broker) newSender() *produce.Sender {
	return produce.New(produce.Deps{
		Settings:         brokerconfig.Derived(b.shares, sendSettings),
		Role:             b.role,
		Format:           b.format,
		Topics:           b.topics,
		Groups:           b.groups,
		Members:          b.members,
		Locks:            b.locks,
		Store:            b.store,
		Levels:           b.levels.Current,
		Timers:           b.timers,
		Transactions:     b.transactions,
		StoreHost:        b.storeHost(),
		Stats:            b.stats,
		DeadLetter:       b.metrics.DeadLetters.Inc,
		Windows:          b.windows,
		Producers:        b.producers,
		TopicRefusal:     b.holds.Refusal,
		NamespaceRefusal: b.budget.Refusal,
		MaySee:           func(user, topic string, h *protocol.LogHold) bool { return senderMaySee(b.gate.Guard, user, topic, h) },
	})
}

// senderMaySee reports whether the refusal of a user's send to a topic may name a hold. An endpoint may send for its
// clients under its own name, so the names must also be in the namespace of the topic.
func senderMaySee(guard *auth.Guard, user, topic string, h *protocol.LogHold) bool {
	if guard == nil {
		return true
	}
	own := namespace.OfName(topic)
	caller := auth.Caller{User: user, Relayed: true}
	return namespace.Contains(own, h.Group) && namespace.Contains(own, h.Topic) &&
		guard.May(caller, auth.Get|auth.Sub, auth.Group, h.Group) &&
		guard.May(caller, auth.Get|auth.Sub|auth.Pub, auth.Topic, h.Topic)
}

func sendSettings(c *Config) produce.Settings {
	id := &c.Identity
	t := &c.Timer
	return produce.Settings{
		Cluster:            id.Cluster,
		Broker:             id.Name,
		IP:                 id.IP,
		Perm:               id.Perm,
		RegionID:           id.RegionID,
		TraceOn:            id.TraceOn,
		Accept:             id.Accept,
		Capacity:           c.Pools.SendCapacity,
		BusyAfter:          c.Send.BusyAfter,
		AllowNoWait:        c.Send.AllowNoWait,
		QuickRetries:       c.Send.QuickRetries && c.Send.DelayLevels == delay.DefaultLevels,
		FailUnconfirmed:    c.Send.FailUnconfirmed,
		WaitsForAll:        c.Replication.Controller && c.Replication.AllAck,
		RejectTransactions: c.Transactions.Reject,
		MaxTransactions:    c.Transactions.MaxOpen,
		TransactionTimeout: c.Transactions.Timeout,
		Timer: produce.TimerSettings{
			Enable:       t.Enable,
			MaxDelay:     t.MaxDelay,
			Precision:    t.Precision,
			Recall:       t.Recall,
			RecallAlways: t.RecallAlways,
		},
		Store: &c.Store,
	}
}

// Sender returns the component that stores the messages of producers. An endpoint in this process, such as gRPC, can
// call it directly, but must first check the rights of its callers with Broker.Gate.
func (b *Broker) Sender() *produce.Sender { return b.sender }
